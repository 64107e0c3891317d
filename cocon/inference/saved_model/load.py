"""Opens the folder of a model."""

import logging
import os
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path
from typing import TypeVar

import numpy as np

from cocon.classifiers.clips.fitted import LinearEnsemble, Similarity
from cocon.classifiers.clips.multi_label import MultiLabelClassifier
from cocon.classifiers.clips.novelty import Novelty
from cocon.datasets.manifest import Video
from cocon.errors import CheckpointError, ConfigError
from cocon.files.checked import read_npz, read_object, reading
from cocon.files.folders import unmixed
from cocon.files.held import HeldFiles
from cocon.inference.events import EventSegmenter
from cocon.inference.labeller import Labeller
from cocon.inference.outputs.result import UNFAMILIAR, UNLIKE_ADAPTATION
from cocon.inference.saved_model.config import (
    CARD,
    CLASSIFIER,
    COPY_AGAIN,
    FAST_CLASSIFIER,
    LEARNED,
    NAME,
    OBSERVED_SIMILARITY,
    REFERENCE,
    SIMILARITY,
    STUDENT,
    Finetuned,
    ModelConfig,
    classifier_file,
    encoder_file,
    observed_file,
    read_config,
)
from cocon.inference.saved_model.learned import Learned
from cocon.inference.saved_model.onnx_files import Encodes, verified_onnx
from cocon.inference.views.extraction import Machine
from cocon.inference.views.features import FeatureExtractor
from cocon.inference.views.observed import ObservedModel
from cocon.inference.views.probabilities import WindowProbabilities
from cocon.inference.views.reference import Reference
from cocon.migrations.answers import corrected_answers
from cocon.registry.views import MOBILENET, PHOTOGRAPH, view_named
from cocon.text.words import counted
from cocon.timelines.classifier.files import EVENTS, FAST_EVENTS
from cocon.timelines.migrations.event_classifiers import read_classifier
from cocon.training.source_code import extraction_code, warn_of_changed_plugins

log = logging.getLogger(__name__)

T = TypeVar("T")
_NOT_FAST = "this model has no fast classifier; its ordinary one is used"


def model_folder(folder: Path) -> Path:
    """Return the folder of a model, given that folder or the ``results/<name>`` that holds it."""
    if not (folder / NAME).exists() and (folder / "model" / NAME).is_file():
        return folder / "model"
    return folder


@unmixed
def _opened(folder: Path) -> tuple[ModelConfig, list[str], dict[Encodes, Mapping[str, Path]], HeldFiles]:
    """Verify a model, and return its settings, its corrections, its ONNX files by kind, and all files."""
    config = read_config(folder)
    corrections = corrected_answers(read_object(folder / NAME))
    onnx_names = {
        kind: {view: path.name for view, path in verified_onnx(folder.absolute(), config, kind).items()}
        for kind in Encodes
    }
    all_onnx_names = [name for names in onnx_names.values() for name in names.values()]
    indices = [kind.index for kind, names in onnx_names.items() if names]
    card = [CARD] if (folder / CARD).is_file() else []
    files = HeldFiles(folder, [*config.files, *all_onnx_names, *indices, *card])
    return config, corrections, {kind: files.paths(names) for kind, names in onnx_names.items()}, files


class Model(AbstractContextManager["Model"]):
    """A verified model. Its networks are loaded at their first use and stay until :meth:`close`.

    It remains the same model if a run replaces its folder.

    Args:
        folder: written by ``cocon model``, or the ``results/<name>`` that has it.
        machine: device, threads and interpreters; None: all that there is, and no progress is shown.
        batch_size: windows per forward pass.
        origin: if ``folder`` is a temporary copy, the original, in or near which its networks may lie.

    Raises:
        CheckpointError: the folder is no model, is of a later release, or is damaged.
    """

    def __init__(
        self,
        folder: str | os.PathLike[str],
        machine: Machine | None = None,
        batch_size: int = 16,
        origin: Path | None = None,
    ) -> None:
        folder = model_folder(Path(folder))
        config, corrections, onnx, self._files = _opened(folder)
        self.config = config
        warn_of_changed_plugins(folder, config.made_with, extraction_code(config.extraction, readers=True))
        self.folder = folder.absolute()
        self.origin = origin or self.folder
        encoded_views = [view for view in config.views if view_named(view).is_encoded]
        networks = {view: encoder_file(view) for view in encoded_views}
        if config.has_student:
            networks[MOBILENET] = STUDENT
        encoders = self._files.paths(networks)
        reference = None
        if REFERENCE in config.files:
            reference = Reference.model_validate_json(self._files.path(REFERENCE).read_bytes())
        self.features = FeatureExtractor(
            config.clip,
            config.extraction,
            encoders,
            config.mirror,
            machine,
            batch_size,
            onnx,
            config.subject,
            reference,
            self.observed,
            self.untrimmed,
            self.origin,
            corrections,
        )

    def __exit__(self, *error: object) -> None:
        self.close()

    def close(self) -> None:
        """End the processes of the extraction."""
        self.features.close()

    @property
    def file_names(self) -> list[str]:
        """The names of its files, except ``model.json`` and the networks of a bundle."""
        return self._files.names

    def file(self, name: str) -> Path:
        """Return a path at which one of these files can be read now."""
        return self._files.path(name)

    @property
    def untrimmed(self) -> bool:
        """Whether it was trained on recordings, and not on clips."""
        return EVENTS in self.config.files

    @cached_property
    def learned(self) -> Learned | None:
        """The footage that it has learned from; None if the model does not say."""
        if LEARNED not in self.config.files:
            return None
        return Learned.model_validate_json(self._files.path(LEARNED).read_bytes())

    def learned_among(self, videos: Sequence[Video]) -> list[bool] | None:
        """Return whether it has learned each video, if only as a copy; None if the model does not say."""
        if self.learned is None:
            return None
        answers = self.learned.among(videos)
        others = [replace(video, id=str(row)) for row, video in enumerate(videos) if not answers[row]]
        if others and self.learned.digests:
            for name in self.learned.copies_among(self.features.stored_frames(others, PHOTOGRAPH)):
                answers[int(name)] = True
        return answers

    def warn_of_pseudo_labelled(self, videos: Sequence[Video]) -> None:
        """Warn of the videos whose pseudo-labels it was fitted on. It is sure of these, right or wrong."""
        if not (self.config.pseudo_labelled_videos and self.learned and self.learned.pseudo_labelled):
            return
        if count := sum(self.learned.pseudo_labelled.among(videos)):
            log.warning(
                "the model has learned its own guesses for %s of the %s, so their scores are too high; "
                "`cocon suggest` finds those that it is unsure of",
                f"{count:,}",
                counted(len(videos), "video"),
            )

    @cached_property
    def similarity(self) -> Similarity:
        """The similarity of videos alone, which a model without videos lacks."""
        return self._read(SIMILARITY, Similarity.from_arrays)

    @cached_property
    def observed_similarity(self) -> Similarity | None:
        """The similarity in all views, including the observed ones; None unless the model has one."""
        if OBSERVED_SIMILARITY not in self.config.files:
            return None
        return self._read(OBSERVED_SIMILARITY, Similarity.from_arrays)

    @cached_property
    def observed(self) -> dict[str, ObservedModel]:
        """The tracks and sensors that a model of recordings reads, by name."""
        return {
            name: self._read(observed_file(name), ObservedModel.from_arrays)
            for name in self.config.signals_of_recordings
        }

    @cached_property
    def labeller(self) -> Labeller | EventSegmenter:
        """The classifier of whole videos; raises ConfigError if the training videos had no classes.

        Where marked ranges could not teach every class, as one behaviour or overlapping ones cannot, that of
        time steps takes its place.
        """
        if self.config.finetuned:
            return self._finetuned_labeller(self.config.finetuned)
        if self._of_events and CLASSIFIER not in self.config.files:
            return self._of_events[EVENTS]
        return self._labeller(CLASSIFIER, self.config.threshold)

    @cached_property
    def fast_labeller(self) -> Labeller | EventSegmenter:
        """The classifier of cheaper views; the ordinary one, with a warning, if the model has no other."""
        if FAST_CLASSIFIER in self.config.files:
            return self._labeller(FAST_CLASSIFIER, self.config.fast_threshold)
        if isinstance(labeller := self.labeller, EventSegmenter) and FAST_EVENTS in self._of_events:
            return self._of_events[FAST_EVENTS]
        log.warning(_NOT_FAST)
        return labeller

    def labels_frames_in_memory(self, fast: bool = False) -> bool:
        """Return whether its classifier of whole videos, or the fast one, takes frames without a file."""
        if not (self.config.has_student and self.config.classes) or self.config.needed:
            return False
        labeller = self.fast_labeller if fast else self.labeller
        return isinstance(labeller, Labeller) and self.features.reads_frames_in_memory(labeller.views)

    def segmenter(self, fast: bool = False) -> Labeller | EventSegmenter:
        """Return what scores videos for their timelines."""
        if not self._of_events:
            return self.fast_labeller if fast else self.labeller
        if fast and FAST_EVENTS not in self._of_events:
            log.warning(_NOT_FAST)
            fast = False
        return self._of_events[FAST_EVENTS if fast else EVENTS]

    @cached_property
    def _of_events(self) -> dict[str, EventSegmenter]:
        """The classifiers of time steps by their file names; a model of clips has none."""
        return {
            name: EventSegmenter(
                self.features,
                self.config.classes,
                self._read(name, read_classifier),
                subject=self.config.subject,
                observed=self.observed,
            )
            for name in (EVENTS, FAST_EVENTS)
            if name in self.config.files
        }

    def _labeller(self, name: str, threshold: float) -> Labeller:
        """Return the classifier of whole videos in the file of this name."""
        config = self.config
        if not config.classes:
            raise ConfigError(
                f"the model of {config.dataset} cannot predict: its videos had no classes",
                "it embeds and searches; to predict, train on a folder per class, "
                "or use --labels in place of --model",
            )
        classifier, novelty = self.classifier_in(name)
        remark = UNFAMILIAR
        if config.adaptation and config.adaptation.is_new_place:
            threshold = config.adaptation.thresholds.get(name, threshold)
            remark = UNLIKE_ADAPTATION
        return Labeller(
            self.features,
            config.classes,
            list(classifier.weights),
            classifier.probabilities,
            threshold,
            config.typical_frames,
            novelty=novelty,
            novelty_remark=remark,
            classifier=classifier,
        )

    def classifier_in(self, name: str) -> tuple[LinearEnsemble, Novelty]:
        """Return the classifier of clips in the file of this name, and its test for unfamiliar clips."""
        kind = MultiLabelClassifier if self.config.multi_label else LinearEnsemble
        classifier = self._read(name, kind.from_arrays)
        if self.untrimmed:  # it has learned only the marked ranges, so all other time would be unfamiliar
            return classifier, Novelty()
        training_clips = self.config.labelled_videos + self.config.pseudo_labelled_videos
        novelty = self._read(name, Novelty.from_arrays) or Novelty.of_classifier(classifier, training_clips)
        return classifier, novelty

    def _finetuned_labeller(self, finetuned: Finetuned) -> Labeller:
        """Return the classifier that averages the probabilities of windows, and then those of the views."""
        from cocon.evaluation.ensemble import mean_of_views  # other models start sooner without it

        config = self.config
        files = self._files.paths({view: classifier_file(view) for view in finetuned.shares})
        features = WindowProbabilities(self.features, files, finetuned.whole_height)
        fuse = partial(mean_of_views, weights=finetuned.shares, geometric=finetuned.geometric)
        return Labeller(features, config.classes, list(files), fuse, config.threshold, config.typical_frames)

    def _read(self, name: str, build: Callable[[Mapping[str, np.ndarray]], T]) -> T:
        """Build an object from the arrays of a file; raises CheckpointError if that is damaged."""
        path = self._files.path(name)
        with reading(path, "part of a model", CheckpointError, missing=COPY_AGAIN, damaged=COPY_AGAIN):
            return build(read_npz(path))
