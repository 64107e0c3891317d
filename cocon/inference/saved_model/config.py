"""``model.json``: the settings of a model and the checksums of its other files."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, Literal

from pydantic import Field

from cocon.config.schema import Clip, Columns, PositiveInt, Section
from cocon.config.schema.observed import ObservedName
from cocon.errors import CheckpointError
from cocon.export.folder import FolderFormat
from cocon.export.observed import ObservedConfig
from cocon.files import fingerprint, write_json
from cocon.files.folders import unmixed
from cocon.migrations.models import upgraded_model
from cocon.own.labels.for_model import ModelReader
from cocon.registry.backends import FROM_FILES
from cocon.registry.parts import missing_part
from cocon.registry.published_models import is_of_student
from cocon.registry.views import by_origin, view_named
from cocon.timelines.classifier.files import EVENTS, FAST_EVENTS
from cocon.video.subject import Subject

NAME = "model.json"
CARD = "README.md"
CLASSIFIER = "classifier.npz"
#: The similarity of videos alone, and that of videos with their observed views.
SIMILARITY = "similarity.npz"
OBSERVED_SIMILARITY = "similarity_observed.npz"
#: What the training data was like.
REFERENCE = "reference.json"
#: The hashes of the footage that it has learned from. A model may lack it.
LEARNED = "learned.json"
#: The classifier of cheaper views. A model has it only if they are nearly as accurate.
FAST_CLASSIFIER = "classifier_fast.npz"
#: The whole network of the view mobilenet, taught or not.
STUDENT = "mobilenet.onnx"
#: An adapted model keeps each file that it has changed, with this in front of its name.
UNADAPTED = "unadapted_"
FORMAT: Final = "cocon-model"
VERSION = 12
COPY_AGAIN = "copy the whole folder again, or delete it and run `cocon run` in its project"
FOLDER = FolderFormat(
    NAME, FORMAT, VERSION, "a", "model", "`cocon run VIDEOS` writes one to results/<name>/model", COPY_AGAIN
)


class Finetuned(Section):
    """The fine-tuned classifiers that a model has in the place of a linear one, one for each encoder."""

    protocol: str = Field(description="name of the protocol that has trained them")
    split: str = Field(description="they have learned the labels of its training videos")
    shares: dict[str, float] = Field(description="weight of each view's probabilities; their sum is 1")
    geometric: bool = Field(description="whether the views are joined by their geometric mean")
    whole_height: tuple[str, ...] = Field(description="views whose crop is the largest square of a frame")


class Adaptation(Section):
    """What a model was adapted to. Its accuracies are still those of the place of its training."""

    model: str = Field(description="checksum of the unadapted model")
    footage: str = Field(description="the folder or the file of the new camera")
    is_new_place: bool = Field(description="whether its features differed clearly from the training's")
    clips: int = Field(0, description="number of clips that it gave")
    labelled_clips: int = Field(0, description="number of these clips that had a label")
    seconds: float = Field(0, description="for a model of recordings: number of seconds with a subject")
    remarks: tuple[str, ...] = Field(
        (), description="what most of it differs in; predictions do not repeat it"
    )
    thresholds: dict[str, float] = Field({}, description="those of the adapted classifiers, by their files")


class ModelConfig(Section):
    """The whole of ``model.json``."""

    format: Literal["cocon-model"] = Field(FORMAT, description="what identifies the file")
    version: PositiveInt = Field(VERSION, description="number of the format's version")
    dataset: str = Field(description="name of the training data")
    pretraining: str = Field(description="random, stage1 or the preset of the loss")
    classes: tuple[str, ...] = Field(description="in the order of the probabilities; empty: no classifier")
    multi_label: bool = Field(False, description="whether a video may get several of the classes, or none")
    views: tuple[str, ...] = Field(
        description="all that have features, but for the tracks and sensors of recordings"
    )
    extraction: dict[str, dict[str, Any]] = Field(description="`parameters` of the training shards, by view")
    clip: Clip
    mirror: bool = Field(description="whether the skeleton and temporal pooling ignore mirroring")
    typical_frames: PositiveInt = Field(description="median number of stored frames of the training videos")
    threshold: float = Field(ge=0, le=1, description="score below which a timeline says none of the classes")
    fast_threshold: float = Field(0, ge=0, le=1, description="that score for the fast classifier")
    labelled_videos: int = Field(ge=0, description="number of videos that the classifier was fitted on")
    pseudo_labelled_videos: int = Field(0, ge=0, description="videos that self-training has labelled")
    accuracy: list[dict[str, Any]] = Field(description="rows of summary.json")
    finetuned: Finetuned | None = Field(None, description="of a model that classifies by fine-tuned networks")
    adaptation: Adaptation | None = Field(None, description="of a model that `cocon adapt` has written")
    timelines: dict[str, Any] = Field({}, description="of a model of recordings: its held-out figures")
    subject: Subject | None = Field(None, description="of a model of recordings: how its subject looked")
    observed: dict[ObservedName, ObservedConfig] = Field({}, description="second videos, tracks and sensors")
    table: dict[str, Any] = Field(
        {}, description="`columns` and `unmarked` of the training, if they were set"
    )
    misread: tuple[str, ...] = Field(
        (), description="views whose training files were read in another way than new ones would be"
    )
    estimator: dict[str, Any] = Field(
        {}, description="of `fit`: the classes with their types, its parameters"
    )
    files: dict[str, str] = Field(description="sha256 by name")
    made_with: dict[str, str] = Field(description="versions, and git revision if known")
    checksum: str = Field("", description="of all other keys; identifies the model")

    @property
    def columns(self) -> Columns:
        """How the table of its training was read, as far as ``table`` says."""
        return Columns().changed_by(self.table.get("columns"))

    def label_reader(self, columns: Mapping[str, Any] | None = None) -> ModelReader:
        """Return the reader of new videos' true labels. ``columns`` says what differs from the training."""
        return ModelReader(Columns().changed_by(columns), self.multi_label, self.classes, noted=self.columns)

    @property
    def unadapted_checksum(self) -> str:
        """Identifies its features, embeddings and search, none of which an adaptation changes."""
        return self.adaptation.model if self.adaptation else self.checksum

    @property
    def precomputed(self) -> list[str]:
        """The views whose pictures have to be given with new videos."""
        return [view for view, keys in self.extraction.items() if keys.get("backend") == FROM_FILES]

    @property
    def needed(self) -> list[str]:
        """The observed views that a prediction reads."""
        return [name for name, view in self.observed.items() if view.role != "training view"]

    @property
    def signals_of_recordings(self) -> list[str]:
        """The needed views that have an :func:`observed_file`, and are not among ``views``."""
        return [name for name in self.needed if name not in by_origin(self.views)]

    @property
    def reads_signals(self) -> bool:
        """Whether its recordings are files of a tracker or a sensor, and no videos."""
        return any(view.role == "recordings" for view in self.observed.values())

    @property
    def has_student(self) -> bool:
        """Whether it has views of the network in its file ``mobilenet.onnx``."""
        return any(map(is_of_student, self.extraction.values()))

    @property
    def published(self) -> dict[str, str]:
        """The sources of the pretrained models, by view."""
        return {
            view: str(parameters.get("model"))
            for view, parameters in self.extraction.items()
            if view_named(view).is_pretrained
        }


def encoder_file(view: str) -> str:
    """Return the file name of a trained view's weights."""
    return f"{view}.safetensors"


def classifier_file(view: str) -> str:
    """Return the file name of a view's fine-tuned classifier."""
    return f"{view}.classifier.safetensors"


def observed_file(name: str) -> str:
    """Return the file name of the measures and encoders of a tracker or a sensor."""
    return f"{name}.observed.npz"


def write_config(folder: Path, config: ModelConfig) -> None:
    """Write ``model.json`` with its checksum."""
    document = config.model_dump(mode="json", by_alias=True, exclude={"checksum"}) | {"version": VERSION}
    write_json(folder / NAME, document | {"checksum": fingerprint(document)})


@unmixed
def read_config(folder: Path) -> ModelConfig:
    """Verify all files of a model, and return its settings.

    Raises:
        CheckpointError: the folder is no model, is of a later release, or a file is missing or changed.
    """
    path = folder / NAME
    document = FOLDER.read(folder)
    if document.get("checksum") != fingerprint({k: v for k, v in document.items() if k != "checksum"}):
        raise CheckpointError(f"{path} is damaged or was edited: its checksum is wrong", COPY_AGAIN)
    config = FOLDER.validated(folder, upgraded_model(document), ModelConfig)
    for view, parameters in config.extraction.items():
        if "short_side" in parameters and not view_named(view).is_picture:  # only pictures have that key
            raise missing_part(folder, "view", view)
    needed = [] if config.reads_signals else [SIMILARITY]
    needed += [observed_file(name) for name in config.signals_of_recordings]
    needed += [encoder_file(view) for view in config.views if view_named(view).is_encoded]
    if config.has_student:
        needed.append(STUDENT)
    optional = CLASSIFIER, FAST_CLASSIFIER, EVENTS, FAST_EVENTS, OBSERVED_SIMILARITY, REFERENCE, LEARNED
    needed += [name for name in optional if name in config.files]
    needed += [name for name in config.files if name.startswith(UNADAPTED)]
    if config.finetuned:
        needed += map(classifier_file, config.finetuned.shares)
    elif config.classes and CLASSIFIER not in config.files and EVENTS not in config.files:
        needed.append(CLASSIFIER)  # it will be reported as missing
    for name in needed:
        FOLDER.verify(folder / name, config.files.get(name))
    return config
