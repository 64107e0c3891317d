"""Reads the inputs of the report: files of a results folder, any of which may be absent."""

import logging
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cache, cached_property
from pathlib import Path
from pkgutil import resolve_name
from typing import Any, NamedTuple

import numpy as np

from cocon.classifiers.clips.direction import oriented
from cocon.datasets.labelled_split import Split, labelled_split
from cocon.datasets.manifest import TEST, Video, in_order, read_manifest
from cocon.errors import CoConError, DatasetError
from cocon.evaluation.accuracy_table import Accuracy, is_published, ordered
from cocon.evaluation.audit import Audit, read_audit
from cocon.evaluation.summary import Summary, read_summary
from cocon.features.clips.table import Features, read_features
from cocon.files.checked import in_short
from cocon.registry.pretrainings import main_of
from cocon.registry.report_sections import ReportSection, all_sections
from cocon.registry.views import ENSEMBLE, ENSEMBLES, VIEWS, by_origin, shards_of, view_named
from cocon.report.pictures import filmstrip
from cocon.report.settings import ReportSettings
from cocon.report.signal_pictures import stretch
from cocon.shards import ShardSet
from cocon.shards.ranges import range_of
from cocon.shards.signals import SignalShard
from cocon.signals.sketch import Sketch

log = logging.getLogger(__name__)

Values = dict[str, Any]
"""What a template shows, by the names that it uses."""


class Missing(list[str]):
    """Sentences on what cannot be shown."""

    @contextmanager
    def on_failure(self, sentence: str) -> Iterator[None]:
        """End the block at what cannot be read, and add the sentence with the reason."""
        try:
            yield
        except ImportError:  # no fault of an input: the command says what to install
            raise
        except Exception as error:  # libraries raise errors of every kind at damaged files
            log.debug("%s", sentence, exc_info=True)
            reason = error.message if isinstance(error, CoConError) else in_short(error)
            self.append(f"{sentence} ({reason}).")


class Lead(NamedTuple):
    """A main result other than the accuracy of clips, and what it changes on the rest of the page.

    Attributes:
        result: what its own section shows.
        subject: completes "CoCon report on".
        counts: the numbers that describe the data, by name, in the place of videos and classes.
        accuracy: the titles that the section on accuracy gets instead of its own; None leaves it out.
    """

    result: object
    subject: str
    counts: dict[str, int]
    accuracy: ReportSection | None


class Training(NamedTuple):
    """How some encoders were trained: the ``settings`` that they depend on, and the ``code`` in words."""

    settings: dict[str, Any]
    code: str


class Inputs:
    """Everything that the sections read; the paths default to their places in ``results``.

    Args:
        results: folder ``results/<dataset>``.
        manifest: table of the videos.
        shards: folder with one folder of shards per view.
        summary: the collected accuracies.
        title: name to show; by default that of the folder.
        views: trained views to show, in this order; by default all that have shards or accuracies.
        pretraining: what the detailed sections are about; by default ``cocon``, or whatever was
            trained furthest.
        encoders: folder with one folder of checkpoints and logs per pretraining.
        settings: the part of the configuration that was used.
        shard_count: shards of a view; by default all that are there.
        trainings: those of the encoders, by pretraining, and in stage 1 by view too: ``stage1/rgb``.
        kept_settings: the file in which the run that writes the report keeps its settings.

    Attributes:
        videos: the manifest by id; empty when it is absent.
        shards: the shards of each of the trained views that has any, in their order.
        signals: the shard of each observed view, by the name that the user has given it.
        has_videos: False if the recordings are only tracks or channels.
        noun: what the page calls a row of the manifest: "video", or "clip" if there are no videos.
        published: the shards of the pretrained models, by view.
        evaluated: the views, then the skeleton and pretrained models that the shown pretraining has rows of.
        ensembles: those that the shown pretraining has rows of; without any rows, that of all views.
        summary: accuracies and what to read with them; empty when it is absent.
        pretrainings: those that have rows, from the least to the most trained.
        missing: sentences on what could not be read of ``manifest``, ``summary``, ``shards`` and ``signals``.
    """

    def __init__(
        self,
        results: Path,
        *,
        manifest: Path | None = None,
        shards: Path | None = None,
        summary: Path | None = None,
        title: str = "",
        views: Sequence[str] = (),
        pretraining: str = "",
        encoders: Path | None = None,
        settings: ReportSettings | None = None,
        shard_count: int | None = None,
        trainings: Mapping[str, Training] | None = None,
        kept_settings: Path | None = None,
    ) -> None:
        self.trainings = trainings or {}
        self.kept_settings = kept_settings
        self.results = results
        self.title = title or results.name
        self.encoders = encoders or results / "pretrain"
        self.settings = settings or ReportSettings()
        self.missing = {
            "manifest": Missing(),
            "summary": Missing(),
            "shards": Missing(),
            "signals": Missing(),
        }
        self._read_manifest(manifest or results / "manifest.csv")
        self._read_summary(summary or results / "summary.json")
        pictures = [view for view in views or VIEWS if view_named(view).is_picture]
        self.shards = self._open_shards(shards or results / "shards", pictures, shard_count)
        available = {row.task.view for row in self.summary.results} | set(self.shards)
        self.views = tuple(views) or (
            *(view for view in VIEWS if view in available),
            *(view.name for view in map(view_named, sorted(available)) if view.origin and view.is_encoded),
        )
        self.signals = self._open_signals(shards or results / "shards")
        self.has_videos = not self.views or any(view_named(view).is_picture for view in self.views)
        self.noun = "video" if self.has_videos else "clip"
        self.pretrainings = ordered("pretraining", (row.task.pretraining for row in self.summary.results))
        self.pretraining = pretraining or main_of(self.summary.pretrainings)
        self._rows = [row for row in self.summary.results if row.task.pretraining == self.pretraining]
        shown = ordered("view", (row.task.view for row in self._rows))
        # An observed view without a row is a training view too.
        encoded = [view for view in self.views if view in shown or not view_named(view).origin]
        encoded = [view for view in encoded if view not in self.settings.training_views]
        weighted = self.summary.multi_label.weights if self.summary.multi_label else shown
        self.evaluated = (*encoded, *(view for view in weighted if view_named(view).is_frozen))
        self.ensembles = (
            tuple(view for view in reversed(shown) if view in ENSEMBLES) if shown else (ENSEMBLE,)
        )
        self.published = self._open_shards(
            shards or results / "shards", filter(is_published, shown), shard_count
        )
        self._read_features = cache(read_features)

    def _read_manifest(self, path: Path) -> None:
        self.videos: dict[str, Video] = {}
        with self.missing["manifest"].on_failure(f"The table of videos {path} cannot be read"):
            self.videos = {video.id: video for video in read_manifest(path)}

    def _read_summary(self, path: Path) -> None:
        self.summary = Summary([])
        with self.missing["summary"].on_failure(f"The summary {path} cannot be read"):
            self.summary = read_summary(path)
            if not (self.summary.results or self.summary.multi_label):
                self.missing["summary"].append(
                    self.summary.no_accuracy or f"The summary {path} has no accuracies yet."
                )

    def _open_shards(self, folder: Path, views: Iterable[str], count: int | None) -> dict[str, ShardSet]:
        by_view = {}
        for view in views:
            with self.missing["shards"].on_failure(f"The view {view} has no shards to show"):
                shards = ShardSet.of_folder(folder / view, count)
                if self.videos:
                    shards.check_videos(self.videos.values())
                by_view[view] = shards
        return by_view

    def _open_signals(self, folder: Path) -> dict[str, SignalShard]:
        by_name = {}
        for name, views in by_origin(view for view in self.views if view_named(view).is_observed).items():
            with self.missing["signals"].on_failure(f"The view {name} has no shard to show"):
                by_name[name] = SignalShard(folder, shards_of(views[0]))
        return by_name

    def filmstrip(self, video_id: str) -> list[str]:
        """Return pictures of a clip or a range as data URIs: frames, or else skeletons or curves."""
        recording, start, end = range_of(video_id)
        signals = (
            shard.signal(stored)
            for shard in self.signals.values()
            for stored in dict.fromkeys([video_id, recording])
            if stored in shard.videos
        )
        drawn = (stretch(Sketch(signal), start, end) for signal in signals)
        return filmstrip(self.shards, video_id) or next(filter(None, drawn), [])

    @cached_property
    def lead(self) -> Lead | None:
        """The main result, from the first section that has one; None if it is the accuracy of clips."""
        for module, section in all_sections().items():
            if section.leads:
                with self.missing["summary"].on_failure(f"The {section.title.lower()} cannot be shown"):
                    lead: Lead | None = resolve_name(f"{module}:lead")(self)
                    if lead:
                        return lead
        return None

    def audit(self) -> Audit | None:
        """Return what `cocon audit` found, or None for results without an audit.

        Raises:
            DatasetError: when its file is damaged.
        """
        path = self.results / "audit.json"
        return read_audit(path) if path.exists() else None

    def count_files(self) -> int:
        """Return the number of files that the manifest lists, whole or in several ranges."""
        return len({range_of(video_id)[0] for video_id in self.videos})

    def label(self, video_id: str) -> str:
        """Return the label of a video, or "" if it is not in the manifest."""
        video = self.videos.get(video_id)
        return video.label if video else ""

    def is_test(self, video_id: str) -> bool:
        """Return whether a video is tested in any split."""
        return video_id in self.videos and TEST in self.videos[video_id].splits.values()

    def with_frames(self) -> list[str]:
        """Return the sorted ids of the videos that have frames in all views with shards."""
        usable = [{row.id for row in shards.videos.values() if row.usable} for shards in self.shards.values()]
        return sorted(set.intersection(*usable)) if usable else []

    def scores(self, pretraining: str, view: str, protocol: str) -> tuple[str, dict[str, np.ndarray]]:
        """Read the scores of the first split for one pretraining, view and protocol.

        Returns:
            The split's name and the arrays by name, strings decoded.

        Raises:
            DatasetError: when there is no such file, or it is damaged.
        """
        folder = self.results / "evaluation" / pretraining / view
        paths = sorted(folder.glob(f"{protocol}_split*.npz"))
        if not paths:
            raise DatasetError(f"there is no {protocol}_split*.npz in {folder}")
        for path in paths:
            split = path.stem.split("_split", 1)[1]
            arrays = self.summary.gate.scores(path, split).read()
            if len(arrays["ids"]):
                return split, arrays
        raise DatasetError("the training has seen all test videos")

    def split_names(self) -> Sequence[str]:
        """Return the names of the manifest's splits, in their order."""
        return in_order({name for video in self.videos.values() for name in video.splits})

    def split(self) -> Split:
        """Return the first split that has labelled training and test videos.

        Raises:
            DatasetError: when there is none.
        """
        names = self.split_names()
        tested = [
            name
            for name in names
            if any(video.splits.get(name) == TEST and video.label for video in self.videos.values())
        ]
        return self.summary.gate.split(
            labelled_split(list(self.videos.values()), (tested or names or ["1"])[0])
        )

    def features(self, pretraining: str, views: Iterable[str]) -> dict[str, Features]:
        """Return the features of the labelled videos by view; each file is read only once.

        Raises:
            DatasetError: when a file is missing or damaged.
        """
        folder = self.results / "features" / pretraining
        tables = {view: self._read_features(folder / f"{view}.h5") for view in views}
        return oriented(tables, list(self.videos.values()), next(iter(self.split_names()), ""))

    def shown_features(self, views: Sequence[str], missing: Missing) -> dict[str, Features]:
        """Return the shown pretraining's features by view; unreadable ones are noted in ``missing``."""
        if not views:
            missing.append("There are no views, so there are no features to show.")
        by_view: dict[str, Features] = {}
        for view in views:
            with missing.on_failure(f"The features of {self.pretraining}, {view}, cannot be shown"):
                by_view |= self.features(self.pretraining, [view])
        return by_view

    def fusion_shares(self, views: Collection[str]) -> dict[str, float]:
        """Return the weights of these views in the ensemble, summing to 1; equal if it has none of them."""
        rows = [row for row in self._rows if row.task.view == ENSEMBLE and row.weights]
        configured = dict.fromkeys(views, 1.0) | dict(self.settings.recipe.evaluation.ensemble.items())
        weights = Accuracy(rows).weights if rows else configured
        total = sum(weights.get(view, 0) for view in views)
        return {view: weights.get(view, 0) / total if total else 1 / len(views) for view in views}
