"""Section ``datasets``: one class per kind."""

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal, Self

from pydantic import (
    BeforeValidator,
    Field,
    RootModel,
    ValidationError,
    ValidationInfo,
    WrapSerializer,
    WrapValidator,
    field_validator,
    model_validator,
)

from cocon.config.schema.base import (
    Extensible,
    Name,
    Place,
    PositiveFloat,
    PositiveInt,
    Section,
    ViewName,
    by_kind,
    sections_of_parts,
)
from cocon.config.schema.checkpoints import Checkpoint, CheckpointName
from cocon.config.schema.observed import GreyLevels, ObservedName, ObservedView, PrecomputedName
from cocon.errors import ConfigError
from cocon.registry.forms import CLIPS, RECORDINGS
from cocon.registry.published_models import PINNED, view_name
from cocon.registry.views import (
    SECOND_VIDEO,
    SIGNAL,
    STATISTICS,
    SWAY,
    VIEWS,
    WHOLE,
    shards_of,
    views_of_observed,
)

#: The number of the demo's first validation person. Training and test persons have lower numbers.
FIRST_VALIDATION_SUBJECT = 501
#: Values of pretrain_split that are not splits: see _Dataset.pretrained_on.
EACH = "each"
COMMON = "common"
ALL = "all"
#: The names of motifs have two digits, so that they sort by their number.
MOST_MOTIFS = 99
#: New projects get this number of motifs. The report has a colour for each of them.
USUAL_MOTIFS = 12
#: The ledger among the results of a data set; see cocon.datasets.known.
KNOWN_FILES = "known_files.json"
#: Matches the name of a reading of paths; see :mod:`cocon.own.split.names`.
READING = r"^([^\W\d_]+#|(word|folder)[1-9]\d*|subfolder|beginning|same_take)$"
VIDEOS_COME_FIRST = "where there are videos, they are the dataset, and tracks or sensors are its views"


def _folds(value: Any) -> Any:
    if value is None or value == "leave_one_group_out":
        return value
    if isinstance(value, bool) or not isinstance(value, int):
        raise ValueError("write a number of folds, 2 or more, or leave_one_group_out")
    if value < 2:
        raise ValueError("at least 2 folds are needed: one that is tested, and one to learn from")
    return value


#: The folds of a cross-validation.
Folds = Annotated[int | Literal["leave_one_group_out"], BeforeValidator(_folds)]


class _Dataset(Section):
    """What all kinds have in common.

    Attributes:
        rendered: whether its videos are made on the spot.
        published: whether others have published it, with official lists.
    """

    rendered: ClassVar[bool] = False
    published: ClassVar[bool] = False

    recipe: str = Field(
        examples=["my_recipe"],
        description="name of the recipe, under recipes, that this dataset is processed with",
    )
    shards: PositiveInt = Field(
        le=100_000,
        examples=[1],
        description="HDF5 files per view; aim at 100-300 videos each, 600 beyond 100,000",
    )
    splits: tuple[Name, ...] = Field(("1",), min_length=1, description="official splits to evaluate on")
    finetune_splits: tuple[Name, ...] = Field(
        (), description="those of the splits on which protocols train on frames; empty: all of them"
    )
    views: tuple[ViewName, ...] = Field(
        (), description="the views of this dataset, a subset of the top-level key views; empty: all of them"
    )
    model_views: tuple[str, ...] = Field(
        (),
        description="the views, modalities and pretrained models that the table, the model and the export "
        "may use, such as [mobilenet] or [rgb]; other views only help to train it; empty: all",
    )
    published_models: tuple[str, ...] = Field(
        (),
        description="pretrained models as frozen views: xclip, dinov2, vjepa2, mobilenet, or another encoder "
        "of transformers by its name on the model hub or its folder",
    )
    published_teachers: bool = Field(
        False,
        description="the published_models that model_views leaves out are extracted too, and help to label "
        "the unlabelled clips for the model; `--published-models` sets it",
    )
    observed: dict[ObservedName, ObservedView] = Field(
        {},
        description="extra modalities (cameras, tracks, sensors), as `--view` sets them: "
        "{gyro: {files: gyro, rate: 50, training_only: false}}",
    )
    precomputed: dict[PrecomputedName, Path] = Field(
        {}, description="folders of images that replace inference: {flow: rawframes}"
    )
    based_on: str = Field(
        "",
        description="dataset whose keys, recipe and shards this one takes, but not its encoders; the own "
        "recipe gives only what differs, and the report compares both",
    )
    shards_of: str = Field("", description="dataset of the same videos whose shards are used; empty: its own")
    pretrain_on: str = Field("", description="dataset whose encoders are evaluated; empty: this one")
    encoders: Place | None = Field(
        None, description="the folder pretrain of another project, whose encoders replace the pretraining"
    )
    checkpoints: dict[CheckpointName, dict[ViewName, Checkpoint]] = Field(
        {},
        description="weights of other code bases, by a name that `pretrainings` can list and then by view: "
        "{dpc_k400: {rgb: dpc.pth.tar}}",
    )
    start_from: Place | None = Field(
        None, description="a folder of encoders, <view>.safetensors, from which stage 2 continues"
    )
    evaluate_on: Literal["test", "validation"] = Field(
        "test",
        description="which videos are evaluated; choose validation while you compare settings, so that the "
        "test videos stay unseen",
    )
    pretrain_split: str = Field(
        "1",
        description="name of the split whose training videos are pretrained on; with each, every split "
        "gets its own encoders; common takes the videos that train in every split, and all "
        "takes all videos",
    )
    track_videos: bool = Field(
        True,
        description="extract again when the content of a video file changes; false plans faster beyond "
        "20,000 videos",
    )
    card_accuracies: bool = Field(
        False, description="export_<name> evaluates the encoders first, and the model card has the accuracies"
    )

    @field_validator("published_models")
    @classmethod
    def _none_is_no_model(cls, models: tuple[str, ...]) -> tuple[str, ...]:
        """Read ``none`` as the option ``--published-models`` does."""
        return () if models == ("none",) else models

    @field_validator("encoders")
    @classmethod
    def _has_one_source_of_encoders(cls, encoders: Path | None, info: ValidationInfo) -> Path | None:
        if encoders and (source := info.data.get("pretrain_on")):
            raise ValueError(f"this dataset takes the encoders of {source}, so give the key to {source}")
        return encoders

    @model_validator(mode="after")
    def _observed_views_fit(self) -> Self:
        if self.observed and self.form != CLIPS and (self.shards_of or self.pretrain_on):
            raise ValueError("recordings with other modalities have their own shards and encoders")
        in_own_folder = [view for view in self.observed.values() if view.files is None]
        if not in_own_folder:
            return self
        if not isinstance(self, FolderDataset):
            raise ValueError("each modality of this kind of dataset needs its `files`")
        if len(in_own_folder) > 1 or in_own_folder[0].training_only:
            raise ValueError("only one modality, and no training view, may lack its `files`")
        if self.published_models:
            raise ValueError("pretrained models need videos, and this dataset has only tracks or sensors")
        if self.precomputed or any(view.is_video for view in self.observed.values()):
            raise ValueError(VIDEOS_COME_FIRST)
        return self

    @model_validator(mode="after")
    def _checkpoints_fit(self) -> Self:
        if self.checkpoints and (self.form != CLIPS or self.is_multi_label):
            raise ValueError("`checkpoints` are compared on clips that have one label each")
        return self

    @property
    def in_place_of_videos(self) -> str:
        """The name of the observed view whose files are the clips or recordings, or "" if videos are."""
        return next((name for name, view in self.observed.items() if view.files is None), "")

    @property
    def second_cameras(self) -> dict[str, Path]:
        """The folder of each observed view that consists of videos, by its name."""
        return {name: view.files for name, view in self.observed.items() if view.files and view.is_video}

    @property
    def published_views(self) -> dict[str, str]:
        """The source of each pretrained model by its view: the ``published_models``, and any pinned one
        that only ``model_views`` names.
        """
        sources = {view_name(source): source for source in self.published_models}
        for name in self.model_views:
            is_other_view = name in self.observed or name in VIEWS
            if name in PINNED and not (is_other_view or self.in_place_of_videos):
                sources.setdefault(name, name)
        return sources

    def model_may_use(self, name: str) -> bool:
        """Return whether a prediction may read a view of the video, an observed one or a pretrained model."""
        if name in self.observed and self.observed[name].training_only:
            return False
        return name in self.model_views or not self.model_views

    def views_of(self, name: str) -> list[str]:
        """Return the views that are computed from the files which ``observed`` has under this name."""
        if self.observed[name].is_video:
            return [name + SECOND_VIDEO]
        return [name + SIGNAL, name + STATISTICS] if self.form == CLIPS else views_of_observed(name)

    def stored_view(self, name: str) -> str:
        """Return the view whose shards hold the files which ``observed`` has under this name."""
        return shards_of(self.views_of(name)[0])

    @property
    def own(self) -> bool:
        """Whether its videos and their table are a user's."""
        return not (self.rendered or self.published)

    @property
    def chosen_classes(self) -> frozenset[str]:
        """The classes to which it is limited, which only a public data set can be."""
        return frozenset()

    @property
    def form(self) -> str:
        """The name of the entry in :mod:`cocon.registry.forms` that handles this data set."""
        return CLIPS

    @property
    def is_multi_label(self) -> bool:
        """Whether its clips may have several labels, or none."""
        return False

    @property
    def idle(self) -> dict[str, str]:
        """The keys without effect because another data set provides the encoders."""
        if self.pretrain_on:
            return dict.fromkeys(("pretrain_split", "start_from"), f"pretrain_on is {self.pretrain_on}")
        return {"start_from": "encoders are given"} if self.encoders else {}

    @property
    def first_split(self) -> str:
        """The split that the details of a report are about."""
        return self.splits[0] if self.splits else "1"

    def pretrained_on(self, split: str) -> str:
        """Return what the encoders for a split are pretrained on: a split, ``common`` or ``all``."""
        return split if self.pretrain_split == EACH else self.pretrain_split


class DemoDataset(_Dataset):
    """Synthetic human actions, rendered on this machine."""

    rendered: ClassVar[bool] = True

    kind: Literal["demo"] = Field(description="rendered people doing ten actions")
    root: Place = Field(
        Path("data/demo"), description="where the videos and their ground truth are rendered to"
    )
    train_subjects: PositiveInt = Field(8, description="people in the training split")
    test_subjects: PositiveInt = Field(4, description="other people, in the test split")
    validation_subjects: int = Field(
        0, ge=0, le=500, description="further people, in the validation split; rendered with the others"
    )
    takes: PositiveInt = Field(2, description="clips per person and action")
    frames: PositiveInt = Field(48, description="frames per clip, at 16 frames per second")
    size: PositiveInt = Field(160, description="width and height of a clip, px")
    seed: int = Field(0, description="seed of people, clothes, rooms and motion")
    truth_flow_every: PositiveInt = Field(
        6, description="ground-truth flow is rendered once in so many frames"
    )
    compare_backends: bool = Field(
        False,
        description="the report compares every installed backend with the ground truth, as score_<name> does",
    )

    @model_validator(mode="after")
    def _numbers_are_free(self) -> Self:
        if self.train_subjects + self.test_subjects > FIRST_VALIDATION_SUBJECT - 1:
            raise ValueError(
                f"train_subjects and test_subjects are at most {FIRST_VALIDATION_SUBJECT - 1} together: "
                "higher numbers belong to the validation people"
            )
        return self

    def rendered_as(self) -> dict[str, Any]:
        """Return the settings that determine the rendered videos."""
        demo_keys = set(DemoDataset.model_fields) - set(_Dataset.model_fields)
        return self.model_dump(include=demo_keys - {"kind", "compare_backends"})


class PublicDataset(_Dataset):
    """A data set with official lists, which can be downloaded."""

    published: ClassVar[bool] = True

    if TYPE_CHECKING:  # each kind declares them, with a description of its own layout
        videos: Path
        lists: Path

    archives: Path | None = Field(
        None, description="where get_<name> puts its archives, or finds yours; null: next to the videos"
    )
    from_archives: tuple[Path, ...] = Field(
        (), description="archives or folders that get_<name> takes as they are, instead of downloading"
    )
    classes: tuple[str, ...] = Field(
        (),
        description="the classes that are used, named as in the official lists; the download stays whole, "
        "and a part gets no published figures beside it; empty: all",
    )

    @property
    def chosen_classes(self) -> frozenset[str]:
        """The classes to which the key ``classes`` limits it; none if it is whole."""
        return frozenset(self.classes)


class Ucf101Dataset(PublicDataset):
    """UCF101 in any layout, and its official split lists."""

    kind: Literal["ucf101"] = Field(description="UCF101 (Soomro et al. 2012)")
    videos: Path = Field(
        examples=["data/ucf101/videos"], description="folder with the videos or their frames anywhere below"
    )
    lists: Path = Field(
        examples=["data/ucf101/lists"],
        description="folder with classInd.txt, trainlist01.txt, testlist01.txt, ...",
    )


class Hmdb51Dataset(PublicDataset):
    """HMDB51 in any layout, and its official split lists."""

    kind: Literal["hmdb51"] = Field(description="HMDB51 (Kuehne et al. 2011)")
    videos: Path = Field(
        examples=["data/hmdb51/videos"], description="folder with the videos or their frames anywhere below"
    )
    lists: Path = Field(
        examples=["data/hmdb51/lists"], description="folder with <class>_test_split1.txt, ..."
    )


class Kinetics400Dataset(PublicDataset):
    """Kinetics-400 in ``videos/<split>/<label>/<id>_<start>_<end>.mp4`` and its csv lists."""

    kind: Literal["kinetics400"] = Field(description="Kinetics-400 (Kay et al. 2017)")
    videos: Path = Field(
        examples=["data/kinetics400/videos"], description="folder with <id>_<start>_<end>.mp4 anywhere below"
    )
    lists: Path = Field(
        examples=["data/kinetics400/lists"],
        description="folder with train.csv and val.csv (test.csv if it has labels)",
    )


class Columns(Section):
    """Which columns of a table, or tiers of ELAN, hold what; an empty key takes the usual names."""

    video: str = Field("", description="the column with the video")
    label: tuple[str, ...] = Field(
        (),
        description="the columns, tiers or Label Studio's tags with the labels; tier: the names of ELAN's "
        "tiers are the labels",
    )
    start: str = Field("", description="the column with the start, or with the time of each row")
    end: str = Field("", description="the column with the end")
    duration: str = Field("", description="the column with the duration, in place of the end")
    unit: Literal["auto", "s", "ms", "min", "frames"] = Field(
        "auto",
        description="unit of times that are plain numbers; auto takes it from the column's name, and "
        "otherwise seconds",
    )
    observer: str = Field("", description="the column that says who has scored a row")
    reference: str = Field(
        "",
        description="the observer whose labels are used for training if several have scored a recording; "
        "empty: the one with the most recordings",
    )
    separator: str = Field(
        "",
        pattern="^(auto|space|and|.?)$",
        description="what stands between the labels of a clip that has several: a character, space, and, or "
        "auto for whatever clearly separates them; any of these implies multi_label",
    )
    empty: Literal["unlabelled", "none"] = Field(
        "unlabelled",
        description="with multi_label, what an empty cell means: that nobody has labelled the clip, or that "
        "it has none of the labels",
    )

    @property
    def names(self) -> dict[str, str]:
        """The column names that the user has given, each mapped to its key, such as "video"."""
        single = {
            getattr(self, key): key
            for key in ("video", "start", "end", "duration", "observer")
            if getattr(self, key)
        }
        return single | dict.fromkeys(self.label, "label")

    @property
    def imply_several_labels(self) -> bool:
        """Whether a separator is named, or several columns of labels."""
        return bool(self.separator) or len(self.label) > 1

    def changed_by(self, changes: Mapping[str, Any] | None) -> Self:
        """Return a copy with some keys changed. Raise ConfigError if a value is invalid."""
        try:
            return self.model_validate(self.model_dump(exclude_defaults=True) | dict(changes or {}))
        except ValidationError as error:
            fault = error.errors()[0]
            raise ConfigError(f"columns: '{fault['loc'][0]}': {fault['msg'].lower()}") from None


class OwnDataset(_Dataset):
    """A user's videos, which may be folders of frames or have more than 8 bit."""

    frame_rate: PositiveFloat | None = Field(
        None, le=1e6, description="frames per second of image folders; null: 25"
    )
    timestamps: bool = Field(False, description="Unix timestamps in image names override frame_rate")
    series: str | None = Field(
        None, description="a word in the names of the images to read; null: the colour frames"
    )
    grey_levels: GreyLevels | None = Field(
        None,
        description="the values of 16-bit videos that become [black, white]; null: measured once for all "
        "videos; each: measured per video",
    )


class FolderDataset(OwnDataset):
    """Your own videos: a folder and a CSV table with the columns video, label, split (or split_1, ...)."""

    kind: Literal["folder"] = Field(description="your own videos and their table")
    videos: Path = Field(
        examples=["/path/to/videos"], description="folder that the paths of the table are relative to"
    )
    table: Path | None = Field(
        None,
        examples=["/path/to/table.csv"],
        description="CSV, Excel or JSON with the columns video, label, split (or split_1, ...), group; "
        "null: the folders are the classes",
    )
    columns: Columns = Field(
        Columns(), description="how the table is read, where its names are unusual; `--column` sets it"
    )
    splits: tuple[Name, ...] = Field((), description="those to evaluate on; empty: all of the table")
    pretrain_split: str = Field(
        EACH,
        description="which videos are pretrained on; with each, every split gets encoders from its own "
        "training videos; all splits share one pretraining with common (the videos that train "
        "in every split), with all, or with the name of a split",
    )
    folds: Folds | None = Field(
        None,
        description="cross-validation instead of the column split: a number of folds, or leave_one_group_out",
    )
    auto_split: bool = Field(
        False,
        description="without a column split and without folds, a quarter of the groups is tested",
    )
    group_by: tuple[Annotated[str, Field(pattern=READING)], ...] | None = Field(
        None,
        description="the parts of the paths that name a group: subject# (these letters and a number), word2 "
        "(of the name, without classes), folder1 (that of the file), subfolder (that below the class), "
        "beginning, same_take; null: all that leave each class a quarter to test; `--group-by` sets it",
    )
    use_unlabelled: bool = Field(
        False,
        description="videos that the table does not list are trained on without a label, and a changed "
        "label reruns neither pretraining nor features; the encoders are kept until a quarter "
        "of the training clips is new to them or gone; cocon run FOLDER sets it",
    )
    follow_folders: bool = Field(
        False,
        description="each run updates the table that cocon run FOLDER has written with the clips that were "
        "added, moved or deleted, and keeps your edits; `--follow-folders` sets it",
    )
    known_files: Place | None = Field(
        None,
        description="where runs record the files, so that known ones keep their groups, splits and paired "
        "files; the table of files lies beside it, as .csv; null: known_files.json among its results",
    )
    untrimmed: bool = Field(
        False,
        description="all videos of the folder are recordings that are stored whole, and the table marks "
        "events in them; `cocon run FOLDER` sets it for a table with times, and for long unlabelled videos",
    )
    unmarked: Literal["auto", "background", "unknown"] = Field(
        "auto",
        description="what the unmarked time of annotated recordings is; auto: background, but unknown where "
        "the events of a recording clearly begin late or stop early",
    )
    extra_views: tuple[str, ...] = Field(
        (),
        description="further views for timelines, which need no training: rgb_whole and flow_whole (the "
        "whole frame in addition to a crop), and NAME.sway (faint, slow deviations of a sensor at rest)",
    )
    motifs: int | None = Field(
        None,
        ge=2,
        le=MOST_MOTIFS,
        description="number of recurring behaviours that are found while the table has no event; null: none",
    )
    motif_names: Path | None = Field(
        None,
        examples=["names.csv"],
        description="table with the columns motif, name; equal names merge motifs",
    )
    max_hours: float = Field(
        10,
        gt=0,
        description="largest number of hours that are extracted; of longer footage, half of them are a "
        "sample of all recordings, and the rest favours chunks with events",
    )
    multi_label: bool = Field(
        False,
        description="a clip may have several labels, or none; `cocon run FOLDER` sets it for such a table",
    )
    literal_labels: bool = Field(
        False,
        description="every text in the column label is a class, also 'talk;walk' and 'nan'",
    )

    @model_validator(mode="after")
    def _extra_views_exist(self) -> Self:
        possible = [*WHOLE.values(), *(name + SWAY for name in self.observed)]
        for view in self.extra_views:
            if view not in possible:
                raise ValueError(f"extra_views has '{view}', but may only have {', '.join(possible)}")
        return self

    @property
    def form(self) -> str:
        """The name of the entry in :mod:`cocon.registry.forms` that handles this data set."""
        return RECORDINGS if self.untrimmed else CLIPS

    @property
    def is_multi_label(self) -> bool:
        """Whether ``multi_label`` is set, or ``columns`` names a separator or several columns of labels."""
        return not self.untrimmed and (self.multi_label or self.columns.imply_several_labels)

    @property
    def idle(self) -> dict[str, str]:
        """The keys without effect, including those for recordings in a data set of clips, and vice versa."""
        keys = (
            ("multi_label",)
            if self.untrimmed
            else ("unmarked", "extra_views", "motifs", "motif_names", "max_hours")
        )
        return super().idle | dict.fromkeys(keys, f"untrimmed is {str(self.untrimmed).lower()}")


class PluginDataset(OwnDataset, Extensible):
    """Videos that a function of a plugin lists."""

    kind: str = Field(description="the name that the plugin has registered")
    videos: Path = Field(examples=["data/mine"], description="the folder that contains the videos")

    @classmethod
    def added_keys(cls) -> dict[str, Any]:
        """Return the sections of the plugins' data sets."""
        return sections_of_parts("dataset")


def _validate_any_kind(value: Any, validate_ours: Callable[[Any], Any]) -> Any:
    if isinstance(value, Mapping) and str(value.get("kind")) in PluginDataset.added_keys():
        return PluginDataset.model_validate(value)
    return validate_ours(value)


def _dump_any_kind(value: Any, dump_ours: Callable[[Any], Any]) -> Any:
    return value if isinstance(value, PluginDataset) else dump_ours(value)


Dataset = Annotated[
    DemoDataset | Ucf101Dataset | Hmdb51Dataset | Kinetics400Dataset | FolderDataset,
    Field(discriminator="kind"),
    WrapValidator(_validate_any_kind),
    WrapSerializer(_dump_any_kind),
    by_kind("kind"),
]


class AnyDataset(RootModel[Dataset]):
    """One data set by itself, of the kind that its key ``kind`` says."""
