"""Training, prediction and search from Python, with the conventions of scikit-learn."""

import contextlib
import json
import logging
import math
import os
import tempfile
from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import chain
from pathlib import Path
from typing import Any, ClassVar, Literal, Self, overload

import numpy as np
from sklearn.base import BaseEstimator, ClassifierMixin, clone
from sklearn.utils.metadata_routing import UNUSED
from sklearn.utils.metaestimators import available_if
from sklearn.utils.validation import check_is_fitted

from cocon.config import merged
from cocon.config.schema import Columns
from cocon.datasets.label_sets import SEPARATOR, cell_of, indicators
from cocon.datasets.manifest import Video
from cocon.errors import ConfigError, DatasetError
from cocon.inference.adaptation.adapt import adapt_model
from cocon.inference.embedding import space_of_model
from cocon.inference.explanation.explain import explain
from cocon.inference.explanation.explanation import Explanations
from cocon.inference.in_memory import AnyVideos, InMemory, as_files, is_in_memory
from cocon.inference.live import Answer, WindowLabeller, answers, window_settings
from cocon.inference.metrics import (
    AllSeenError,
    classification_metrics,
    left_out_in_words,
    true_groups,
    unseen_labels,
    warn_if_unknown,
)
from cocon.inference.migrations import pickles
from cocon.inference.multi_label_metrics import ScoredLabelSets
from cocon.inference.observed import own_files, with_signals
from cocon.inference.outputs.remarks import log_warnings
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.results import Results
from cocon.inference.predictor import Predictor
from cocon.inference.readings import reading_for
from cocon.inference.retrieval import search as searching
from cocon.inference.retrieval.hits import Hits
from cocon.inference.saved_model.config import ModelConfig, read_config, write_config
from cocon.inference.saved_model.copy import ModelCopy
from cocon.inference.saved_model.load import Model, model_folder
from cocon.inference.streams.stream import Source, Window
from cocon.inference.timeline_metrics import scored_timelines
from cocon.inference.views.extraction import Machine
from cocon.inference.views.published import published_features
from cocon.installation import require_training
from cocon.machine.host import available_cores
from cocon.own.labels.folders import with_folder_labels
from cocon.own.labels.for_model import ModelReader
from cocon.own.labels.for_training import SeveralLabelsError, TrainingReader
from cocon.own.labels.values import labels_to_learn, per_video
from cocon.own.partners.given_views import Folders, GivenViews, Rates
from cocon.own.setup.fit import origin_of, trained
from cocon.own.tables.inputs import PathLike, Videos, listed_videos, unique_videos
from cocon.registry.published_models import DEFAULT_TEXT_MODEL
from cocon.registry.views import ENSEMBLE
from cocon.text.terminal import printable
from cocon.text.words import counted
from cocon.timelines.prediction.scores import Segment, check_decoding
from cocon.timelines.prediction.true_events import true_events
from cocon.workflow.records.times import ResultTimes

log = logging.getLogger(__name__)
pickles.register_stored_modules()

_TABLE = "a table must be given with a folder, and without y"


class VideoClassifier(ClassifierMixin, BaseEstimator):  # type: ignore[misc]
    """Learns classes from videos, and labels new ones.

    Wherever videos are asked for, give one path or several, of files, folders or tables; a column of paths;
    or a ``DataFrame`` with the columns of a table.
    A file's name may end in a range of seconds, as ``clip.mp4@12-15.5`` does.
    Except for :meth:`fit`, :meth:`search` and :meth:`watch`, a video may also be the bytes of a file, a file
    object, or RGB frames, ``uint8`` (T, H, W, 3), whose frames per second are given as ``rate``.

    Results have a row per video, in the order of :meth:`list_videos`. Networks stay loaded between calls,
    until :meth:`close` or the end of a ``with`` block. Threads may share a fitted model; their calls take
    turns, and each uses all of ``n_jobs``. A pickle holds the model's files, but no pretrained models, which
    are downloaded at their first use. Labels that are numbers or booleans keep their type in the model's
    folder, and other objects keep it only in a pickle.

    Args:
        workdir: where :meth:`fit` keeps its results and the report. A second fit reuses what it can, such as
            the views of the same videos. Fits at the same time, as in cross-validation, take turns, and every
            estimator keeps its own model.
        recipe: ``small`` for up to some hundred videos on a CPU, ``large`` for more on a GPU, ``recordings``
            for long ones of a fixed camera; None: as ``cocon run`` chooses.
        published_models: pretrained models that are further views, downloaded at their first use; None:
            X-CLIP and MobileNet for clips, with a GPU also V-JEPA 2, and none for recordings.
        settings: overrides of the configuration, for instance ``{"views": ["rgb", "flow"]}``.
        device: ``auto``, ``cpu`` or ``cuda``.
        n_jobs: CPU cores; None or -1: all, -2: all but one, and so on.
        verbose: show the progress on standard error.
        interpreters: the Python of each backend that is installed in another environment, by its name.
        model_views: the views that the model may use, such as ``["mobilenet"]``; the others only help to
            train it. None: all.

    Attributes:
        classes_: the labels, sorted or as in an indicator matrix; the columns of :meth:`predict_proba`.
        metrics_: the accuracies on held-out videos, a dictionary per view and protocol; with a table of
            events the last one, of the protocol ``timeline``, has the figures of the timelines.

    Examples:
        >>> model = cocon.VideoClassifier(workdir="run", published_models=[]).fit("videos/")
        >>> model.classes_.tolist()
        ['jump', 'walk']
    """

    # scikit-learn takes every argument but X and y for metadata
    __metadata_request__fit: ClassVar = dict.fromkeys(
        ("videos", "columns", "views", "training_views", "rate"), UNUSED
    )
    __metadata_request__predict: ClassVar = dict.fromkeys(("videos", "threshold", "views", "rate"), UNUSED)
    __metadata_request__predict_proba: ClassVar = dict.fromkeys(("videos", "views", "rate"), UNUSED)
    __metadata_request__decision_function: ClassVar = {"videos": UNUSED}

    def __init__(
        self,
        workdir: PathLike = "cocon_run",
        *,
        recipe: str | None = None,
        published_models: Sequence[str] | None = None,
        settings: Mapping[str, Any] | None = None,
        device: str = "auto",
        n_jobs: int | None = None,
        verbose: bool = True,
        interpreters: Mapping[str, PathLike] | None = None,
        model_views: Sequence[str] | None = None,
    ) -> None:
        self.workdir = workdir
        self.recipe = recipe
        self.published_models = published_models
        self.settings = settings
        self.device = device
        self.n_jobs = n_jobs
        self.verbose = verbose
        self.interpreters = interpreters
        self.model_views = model_views

    def fit(
        self,
        videos: Videos,
        y: Iterable[Any] | None = None,
        groups: Iterable[Any] | None = None,
        *,
        table: PathLike | None = None,
        columns: Mapping[str, Any] | None = None,
        views: Folders | None = None,
        rate: Rates | None = None,
        training_views: Folders | None = None,
    ) -> Self:
        """Run ``cocon run`` in ``workdir``, in another process, and load its model.

        A quarter of the groups, or the test rows of a table, are held out to measure ``metrics_``. The model
        then learns from all labels. A table's column ``split`` is obeyed, unless all its used rows have the
        same split: then a quarter is held out as well.

        Args:
            videos: without ``y`` a folder with a folder per class, or a table with labels.
            y: a label per video; None or "" for a video that is only pretrained on. For several labels per
                video, an indicator matrix (N, C), or a list or a set of labels for each. The columns of a
                ``DataFrame`` count by name, or by position where the model or the frame has only numbers.
            groups: a person or recording per video; the videos of a group are held out together.
            table: the labels or events of the folder ``videos``, as for ``cocon run FOLDER --table FILE``.
            columns: where either table has unusual names, as ``--column`` says: ``{"label": "Verhalten"}``.
            views: folders of second videos, tracks or sensors, as ``--view`` says: ``{"tracks": "dlc/"}``.
                The folder ``videos`` may also hold tracks or a sensor's files in the place of videos.
            rate: rows per second of files without times: a number, or one by view.
            training_views: like ``views``, but only pretraining needs them.

        Raises:
            CoConError: the videos or settings cannot be used, or a step failed.

        Examples:
            >>> paths = sorted(Path("videos").glob("*/*.mp4"))
            >>> model = cocon.VideoClassifier(workdir="run", published_models=[])
            >>> model.fit(paths, [path.parent.name for path in paths]).folder_.name
            'model'
        """
        named = Columns().changed_by(columns)
        training_videos, labels, several = _training_data(videos, y, groups, table, named)
        require_training()
        if not isinstance(training_videos, Path):  # their labels are written into a plain table
            columns = {"separator": SEPARATOR} if several else None
        machine = self._machine({})
        sources = self.published_models
        model_views = [self.model_views] if isinstance(self.model_views, str) else self.model_views
        overrides = merged({"device": self.device}, self.settings or {})
        if machine.interpreters:
            overrides = merged(overrides, {"interpreters": _as_json(machine.interpreters)})
        with trained(
            Path(self.workdir).absolute(),
            training_videos,
            Path(table).absolute() if table else None,
            columns=columns,
            recipe=self.recipe,
            published_models=[sources] if isinstance(sources, str) else sources,
            overrides=overrides,
            cores=machine.threads,
            verbose=self.verbose,
            views=GivenViews.of(views, rate, training_views),
            model_views=model_views,
        ) as (folder, interpreters):
            config = read_config(folder)
            non_text_labels = [label for label in labels if type(label) in (bool, int, float)]
            parameters = _as_json(
                {"labels": non_text_labels, "recipe": self.recipe, "settings": self.settings}
            )
            if several:  # their order, and those that no video has
                parameters["labels"] = _as_json(labels)
            if model_views:
                parameters["model_views"] = list(model_views)
            noted = config.table
            if given_columns := named.model_dump(mode="json", exclude_defaults=True):
                noted = noted | {"columns": given_columns}
            if (parameters, noted) != (config.estimator, config.table):
                _rewrite_config(folder, config.model_copy(update={"estimator": parameters, "table": noted}))
            backends = {extraction.get("backend") for extraction in config.extraction.values()}
            used = {backend: python for backend, python in interpreters.items() if backend in backends}
            return self._open(folder, labels, used)

    def adapt(
        self,
        videos: AnyVideos,
        y: Iterable[Any] | None = None,
        *,
        output: PathLike | None = None,
        views: Folders | None = None,
        rate: Rates | None = None,
    ) -> Self:
        """Return a new model for another camera or place, as ``cocon adapt`` does. This one stays as it is.

        Its ``metrics_`` are still those of the training's place.

        Args:
            videos: clips or uncut videos from there, in which every class occurs. Without ``y``, those in the
                folder of a class, or with a label in a table, count as labelled.
            y: a label per video; None or "" for one without.
            output: the folder to save it in. Without one, it lasts as long as the object or its pickle.
            views: the folders of extra modalities, as for :meth:`annotate`.
            rate: as for :meth:`annotate`.

        Raises:
            CoConError: this kind of model cannot be adapted, or the videos do not suffice.

        Examples:
            >>> model = cocon.load("run/results/videos/model")
            >>> model.adapt("new/", ["jump", "walk"], output="ward_b_model").folder_.name
            'ward_b_model'
        """
        reader = self._label_reader()
        reads_tables = y is None and not self._model.untrimmed
        with (
            self._given(videos, views, rate, labels=reader if reads_tables else None) as (model, listed),
            tempfile.TemporaryDirectory(prefix="cocon-adapted-") as temporary,
        ):
            if y is None:
                listed = with_folder_labels(listed, model.config.classes, quiet=model.untrimmed)
            else:
                names = {label: name for name, label in self._labels.items()}
                pairs = zip(listed, reader.of_values(y, len(listed)), strict=True)
                listed = [replace(video, label=names.get(label, _text(label))) for video, label in pairs]
            folder = Path(temporary, "model") if output is None else Path(output)
            _warn_if_unreadable(adapt_model(model, unique_videos(listed), folder).unreadable)
            adapted: Self = clone(self)._open(folder, self._labels.values(), self._interpreters)
        if output is None:  # the networks of a bundle are then read from this model's folder
            adapted.close()
            adapted._folder = self._folder
        return adapted

    def predict(
        self,
        videos: AnyVideos,
        *,
        threshold: float | None = None,
        views: Folders | None = None,
        rate: Rates | None = None,
    ) -> np.ndarray:
        """Return the likeliest class of each video, (N,); an unreadable one gets None and a warning.

        The arguments are those of :meth:`annotate`. A video below the ``threshold`` gets None as well.
        A model of several labels returns an indicator matrix (N, C), in which such videos have only zeros.

        Examples:
            >>> cocon.load("run/results/videos/model").predict("new/a.mp4").tolist()
            ['jump']
            >>> cocon.load("run/results/videos/model").predict(Path("new/b.mp4").read_bytes()).tolist()
            ['walk']
        """
        check_decoding(threshold, None)
        if self._model.config.multi_label:
            results = self.annotate(videos, threshold=threshold, views=views, rate=rate)
            _warn_if_unreadable({result.video: result.reason for result in results if not result.usable})
            cells = [cell_of(map(str, result.labels)) for result in results]
            return indicators(cells, list(map(str, self.classes_))).astype(int)
        return self._likeliest(self.predict_proba(videos, views=views, rate=rate), threshold or 0.0)

    def _likeliest(self, p_NC: np.ndarray, threshold: float = 0.0) -> np.ndarray:
        labels_N: np.ndarray = self.classes_[p_NC.argmax(1)]
        scores_N = p_NC.max(1).astype(float)
        has_no_class_N = np.isnan(scores_N) | (scores_N < threshold)
        if has_no_class_N.any():
            return np.where(has_no_class_N, np.array(None), labels_N.astype(object))
        return labels_N

    def predict_proba(
        self, videos: AnyVideos, *, views: Folders | None = None, rate: Rates | None = None
    ) -> np.ndarray:
        """Return the probabilities of ``classes_``, (N, C); NaN for a blank or unreadable video.

        The arguments are those of :meth:`annotate`.

        Raises:
            ConfigError: the training videos had no classes.

        Examples:
            >>> cocon.load("run/results/videos/model").predict_proba(["new/a.mp4", "new/b.mp4"]).shape
            (2, 2)
        """
        return self._probabilities(self.annotate(videos, views=views, rate=rate))

    def _probabilities(self, results: Results) -> np.ndarray:
        _warn_if_unreadable({result.video: result.reason for result in results if not result.usable})
        labels = list(self._labels.values())
        rows = []
        for result in results:
            default = 0.0 if result.scores else np.nan  # a column of zeros in training is no class
            rows.append([result.scores.get(labels[column], default) for column in self._columns])
        return np.array(rows, np.float32 if all(result.scores for result in results) else np.float64)

    @available_if(lambda self: self._has_decision_function())  # type: ignore[untyped-decorator]
    def decision_function(self, videos: AnyVideos) -> np.ndarray:
        """Return each label's score minus its threshold, (N, C). Only a model of several labels has this.

        scikit-learn's scorers need it, since they take the probabilities of two labels for those of a binary
        task. An unreadable video gets NaN and a warning.

        Examples:
            >>> hasattr(cocon.load("run/results/videos/model"), "decision_function")  # one class per clip
            False
        """
        results = self.annotate(videos)
        labels = self.classes_.tolist()
        # A column of zeros in training has no threshold, and is never predicted.
        thresholds_NC = [[result.label_thresholds.get(label, 1.0) for label in labels] for result in results]
        return np.asarray(self._probabilities(results) - np.array(thresholds_NC))

    def _has_decision_function(self) -> bool:
        if not (hasattr(self, "classes_") and self._model.config.multi_label):
            return False
        # Those scorers would turn the signs round if the first of two labels is 1.
        return len(self.classes_) != 2 or self.classes_.tolist()[0] != 1

    def score(self, X: AnyVideos, y: Iterable[Any], sample_weight: Sequence[float] | None = None) -> float:
        """Return the accuracy on new videos; one that cannot be read counts as wrong.

        Those that the model has learned from are left out, and counted in the log. Without others it is NaN.
        With several labels per video, all must be right, as in scikit-learn. A video whose label is missing
        is left out.

        Examples:
            >>> cocon.load("run/results/videos/model").score(["new/a.mp4", "gone.mp4"], ["jump", "walk"])
            0.5
        """
        with self._given(X, None, None) as (model, listed):
            results = _results(Predictor.of_model(model), listed, self._labels)
            is_learned = self._learned_among(listed)
        try:
            true, learned = unseen_labels(self._label_reader().of_values(y, len(results)), is_learned)
        except AllSeenError as error:  # an error would end a search that also scores its training videos
            log.warning("%s", error.message)
            return math.nan
        if learned:
            log.warning("%s", left_out_in_words(counted(learned, "video")))
        correct_N = self._are_correct(results, true)
        weights_N = np.ones(len(results)) if sample_weight is None else np.asarray(sample_weight)
        is_labelled_N = np.array([label not in (None, "") for label in true])
        if weights_N[is_labelled_N].any():
            weights_N = weights_N * is_labelled_N
        elif learned:
            return math.nan
        return float(np.average(correct_N, weights=weights_N))

    def _are_correct(self, results: Results, true: list[Any]) -> np.ndarray:
        predicted = self._likeliest(self._probabilities(results)).tolist()
        if self._model.config.multi_label:
            predicted = [cell_of(map(str, result.labels)) if result.usable else None for result in results]
        else:
            true = self._typed(true)
        return np.array(
            [label is not None and label == right for label, right in zip(predicted, true, strict=True)]
        )

    def evaluate(
        self,
        videos: AnyVideos,
        y: Iterable[Any] | None = None,
        *,
        table: PathLike | None = None,
        columns: Mapping[str, Any] | None = None,
        unmarked: str | None = None,
        views: Folders | None = None,
        rate: Rates | None = None,
    ) -> dict[str, Any]:
        """Score the model on new labelled videos, as ``cocon predict --evaluate`` does.

        Args:
            videos: without ``y`` a folder with a folder per class, or a table with labels.
            y: the labels of each video, as for :meth:`fit`.
            table: the events of the folder ``videos``, to score timelines.
            columns: unusual names in either table, as for :meth:`fit`; None: as in training.
            unmarked: what the table's unmarked time is, as ``--unmarked`` says; None: as in training.
            views: the folders of extra modalities, as for :meth:`timeline`.
            rate: their rows per second; None: as in training.

        Returns:
            ``n``, ``accuracy`` with its 95 % ``interval``, ``balanced_accuracy``, and by label ``classes``:
            ``n``, ``precision``, ``recall`` and ``f1``. A video that cannot be read counts as wrong. The
            interval respects a table's column ``group``, and ``groups`` is their number.
            With a ``table``, the figures of timelines, as in the last row of ``metrics_``.
            A model of several labels has ``map``, ``macro_f1`` and ``micro_f1`` in the place of accuracies,
            each with its ``value``, ``low`` and ``high``; ``map_without_none`` leaves out clips without any.
            No figure counts what the model has learned from. ``learned`` is the number of these videos, or
            with a ``table`` of seconds, and ``others`` has the figures once more. Both are None for a model
            that does not know its training videos.

        Raises:
            DatasetError: the model has learned from all of them.

        Examples:
            >>> metrics = cocon.load("run/results/videos/model").evaluate("new/", ["jump", "jump"])
            >>> metrics["accuracy"], metrics["classes"]["jump"]["precision"]
            (0.5, 1.0)
            >>> metrics["learned"], metrics["others"]["n"]
            (0, 2)
        """
        reader = self._label_reader(columns)
        reads_tables = y is None and table is None
        with self._given(videos, views, rate, labels=reader if reads_tables else None) as (model, listed):
            if table is not None:
                if y is not None or not isinstance(videos, str | os.PathLike):
                    raise ConfigError(_TABLE, 'call evaluate("new/", table="events.csv")')
                with own_files(listed):
                    annotated = true_events(Path(videos), Path(table), model.config.table, columns, unmarked)
                    names = list(self._labels)
                    listed = [video for video in listed if video.path.resolve() in annotated]
                    timelines = _results(Predictor.of_model(model, timeline=True), listed)
                    warn_if_unknown(model.learned)
                    return scored_timelines(annotated, timelines, names, model.learned).as_dict()
            true = reader.of_videos(listed) if y is None else reader.of_values(y, len(listed))
            is_learned = self._learned_among(listed)
            class_labels = None if model.config.multi_label else self._labels
            results = _results(Predictor.of_model(model), listed, class_labels)
            _warn_if_unreadable({result.video: result.reason for result in results if not result.usable})
            if model.config.multi_label:
                return ScoredLabelSets.of(listed, true, results, model.config.classes, is_learned).as_dict()
            predicted = [result.label for result in results]
            groups = true_groups(listed, [None if label is None else str(label) for label in true])
            return classification_metrics(
                self._typed(true), predicted, self.classes_.tolist(), is_learned, groups
            )

    def explain(
        self,
        videos: AnyVideos,
        *,
        fast: bool = False,
        views: Folders | None = None,
        rate: Rates | None = None,
    ) -> Explanations:
        """Say why each clip gets its labels, as ``cocon predict --explain`` does, by 33 predictions of it.

        The arguments are those of :meth:`annotate`.

        Returns:
            A list with an :class:`~cocon.inference.explanation.explanation.Explanation` for each label of
            each readable video. Its ``save`` writes the page.

        Raises:
            ConfigError: the model was trained on recordings.

        Examples:
            >>> (why,) = cocon.load("run/results/videos/model").explain("new/a.mp4")
            >>> why.label, why.runner_up, why.heat_map.shape
            ('jump', 'walk', (5, 5))
        """
        explanations = Explanations()
        with self._given(videos, views, rate) as (model, listed), own_files(listed):
            for result, of_video in explain(Predictor.of_model(model, fast=fast), listed):
                if not of_video:
                    log.warning("%s", printable(f"{result.video} has no explanation: {result.reason}"))
                    explanations.unreadable[result.video] = result.reason
                for one in of_video:
                    runner_up = self._labels.get(one.runner_up)
                    explanations.append(replace(one, label=self._labels[one.label], runner_up=runner_up))
        return explanations

    def timeline(
        self,
        video: PathLike | InMemory,
        *,
        threshold: float | None = None,
        min_duration: float | None = None,
        views: Folders | None = None,
        rate: Rates | None = None,
    ) -> list[Segment]:
        """Return the segments of one video in order: ``start`` and ``end`` (s), ``label`` and ``score``.

        Args:
            video: the path of a video of any length.
            threshold: score below which the label is None, "none of the classes"; None: the model's.
            min_duration: the shortest segment, s; None: the model's.
            views: the folders or files of its extra modalities, by the names that they had in training.
            rate: rows per second of files without times; None: as in training.

        Raises:
            CoConError: the video cannot be read, or the training videos had no classes.

        Examples:
            >>> segments = cocon.load("run/results/videos/model").timeline("match.mp4")
            >>> [segment.label for segment in segments], segments[0].start
            (['jump', 'walk'], 0.0)
        """
        with self._given(video, views, rate) as (model, listed):
            if len(listed) > 1:
                hint = "use annotate(videos, timeline=True)"
                raise ConfigError(f"a timeline covers one video, not {len(listed)}", hint)
            predictor = Predictor.of_model(model, timeline=True)
            (result,) = _results(predictor, listed, self._labels, threshold, min_duration)
        if not result.usable:
            raise DatasetError(f"{result.video} cannot be read: {result.reason}")
        return list(result.segments)

    def annotate(
        self,
        videos: AnyVideos,
        *,
        timeline: bool = False,
        threshold: float | None = None,
        min_duration: float | None = None,
        fast: bool = False,
        per_person: bool = False,
        views: Folders | None = None,
        rate: Rates | None = None,
    ) -> Results:
        """Return each video's label, scores or segments, and any fault, as ``cocon predict`` does.

        Args:
            videos: any number of files, folders or tables, or of videos in memory.
            timeline: segments along each video, instead of a label of the whole.
            threshold: the score below which the label is None, "none of the classes". None: no threshold
                for whole videos, and the model's own for timelines.
            min_duration: the shortest segment, s; None: the model's.
            fast: use the model's second classifier, of cheaper views.
            per_person: return a result for each person of a video, whose ``person`` has number and boxes.
            views: the folders of extra modalities, as for :meth:`timeline`.
            rate: their rows per second; None: as in training. For frames in memory it is their frames per
                second; beside extra modalities, write that as ``{"video": 25}``.

        Examples:
            >>> model = cocon.load("run/results/videos/model")
            >>> [(result.video, result.label) for result in model.annotate("new/")]
            [('new/a.mp4', 'jump'), ('new/b.mp4', 'walk')]
            >>> model.annotate("match.mp4", timeline=True).save("match.html")
        """
        keep_frames = not (timeline or per_person) and self._model.labels_frames_in_memory(fast)
        with self._given(videos, views, rate, keep_frames) as (model, listed):
            predictor = Predictor.of_model(model, timeline=timeline, fast=fast)
            if per_person:
                predictor = predictor.for_persons()
            return _results(predictor, listed, self._labels, threshold, min_duration)

    def watch(
        self,
        source: int | PathLike,
        *,
        threshold: float | None = None,
        fast: bool = False,
        per_person: bool = False,
    ) -> Generator[Answer, None, None]:
        """Yield answers about the last seconds of a camera or a stream, as ``cocon predict ADDRESS`` does.

        Each is for the newest frames, so a slow model or a slow loop drops frames. A lost source is logged
        and joined again. Closing or dropping the iterator disconnects.

        Args:
            source: a camera's number, an address such as ``rtsp://HOST/PATH``, or a file, which plays once in
                real time. Any address is contacted, so do not pass on what a stranger has sent.
            threshold: the score below which the label is None, "none of the classes".
            fast: use the model's second classifier, of cheaper views.
            per_person: yield an answer for each person in view, or one without ``person`` if there is none.

        Raises:
            CoConError: the model reads more than video; or, at the first answer, the source cannot be opened.

        Examples:
            >>> {answer.label for answer in cocon.load("run/results/videos/model").watch("new/a.mp4")}
            {'jump'}
        """
        check_decoding(threshold, None)

        @lru_cache(maxsize=1)
        def predictor_of(model: Model) -> Predictor:
            predictor = Predictor.of_model(model, timeline=model.untrimmed, fast=fast)
            return predictor.for_persons() if per_person else predictor

        # After close() or set_params(), the model is another object.
        labeller_of = lru_cache(maxsize=1)(lambda model: WindowLabeller(predictor_of(model), threshold))

        def label_window(window: Window) -> list[Result]:
            with self._copy.lock:
                results = labeller_of(self._model)(window)
            return [result.renamed(self._labels) for result in results]

        return answers(Source.of(source), window_settings(predictor_of(self._model)), label_window)

    def embed(
        self, videos: AnyVideos, *, views: Folders | None = None, rate: Rates | None = None
    ) -> np.ndarray:
        """Return a vector per video, float32 (N, E); their dot products are the similarities of search.

        A video that cannot be read has NaN, with a warning. This works without classes as well.
        ``views`` and ``rate`` are those of :meth:`predict`. Vectors with and without them cannot be compared.

        Examples:
            >>> vectors = cocon.load("run/results/videos/model").embed("new/")
            >>> round(float(vectors[0] @ vectors[0]), 3)
            1.0
        """
        config = self._model.config
        keep_frames = not config.needed and self._model.features.reads_frames_in_memory(config.views)
        with as_files(videos, rate, config.reads_signals, keep_frames=keep_frames) as given, self._copy.lock:
            space = space_of_model(self._model, GivenViews.of(views, given.rate))
            listed = space.with_files(given.videos)
            embeddings = space.embed(unique_videos(listed))
        _warn_if_unreadable(embeddings.skipped)
        vectors = dict(zip(embeddings.ids, embeddings.multi_view, strict=True))
        missing = np.full(sum(space.widths.values()), np.nan)
        return np.array([vectors.get(video.id, missing) for video in listed], np.float32)

    def search(
        self,
        query: PathLike,
        place: PathLike | None = None,
        k: int = 10,
        *,
        rank: str | None = None,
        views: Folders | None = None,
        rate: Rates | None = None,
    ) -> Hits:
        """Run :func:`search` with this model; without a ``place``, in its training videos.

        Examples:
            >>> hits = cocon.load("run/results/videos/model").search("videos/walk/3.mp4", k=1)
            >>> hits[0].video, round(hits[0].score, 3)
            ('videos/walk/3.mp4', 1.0)
        """
        check_is_fitted(self)
        where = self._folder.parent if place is None else Path(place)
        given = GivenViews.of(views, rate)
        with self._copy.lock:
            model = self._model
            return searching.search(
                os.fspath(query), where, k, model.features.machine, rank=rank, model=model, views=given
            )

    def close(self) -> None:
        """End the processes that keep the networks loaded, and remove the temporary files.

        A call that another thread is making is finished first. The next call starts new processes.

        Examples:
            >>> with cocon.load("run/results/videos/model") as model:  # closes it
            ...     labels = model.predict("new/")
        """
        if hasattr(self, "_copy"):
            self._copy.close()

    @staticmethod
    def list_videos(videos: Videos) -> list[str]:
        """Return the videos of files, folders and tables, in the order of the rows of results.

        Examples:
            >>> cocon.VideoClassifier.list_videos("new/")
            ['new/a.mp4', 'new/b.mp4']
        """
        return [video.id for video in listed_videos(videos)]

    @property
    def folder_(self) -> Path:
        """The model's folder, for :func:`load`; a temporary copy if that is gone or holds another model.

        Examples:
            >>> cocon.load("run/results/videos").folder_.name
            'model'
        """
        check_is_fitted(self)
        return self._folder if self._copy.is_in(self._folder) else self._copy.folder()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()

    def __sklearn_tags__(self) -> Any:
        tags = super().__sklearn_tags__()
        tags.input_tags.one_d_array = tags.input_tags.string = True
        tags.target_tags.required = False
        tags.classifier_tags.multi_label = True
        return tags

    def __setstate__(self, state: dict[str, Any]) -> None:
        super().__setstate__(pickles.upgraded_state(state))

    @property
    def _model(self) -> Model:
        check_is_fitted(self)
        return self._copy.open(self._machine(self._interpreters), self._folder)

    @contextlib.contextmanager
    def _given(
        self,
        videos: AnyVideos,
        views: Folders | None,
        rate: Rates | None,
        keep_frames: bool = False,
        labels: ModelReader | None = None,
    ) -> Iterator[tuple[Model, list[Video]]]:
        """Yield the model for this thread alone, and the videos with their files of tracks and sensors."""
        config = self._model.config
        with contextlib.ExitStack() as stack:
            with reading_for(config, GivenViews.of(views, rate)).applied():
                given = as_files(videos, rate, config.reads_signals, keep_frames=keep_frames, labels=labels)
                listed, rate = stack.enter_context(given)
            with self._copy.lock:  # only now, so that a slow upload keeps nobody waiting
                model = self._model
                yield model, with_signals(listed, model, GivenViews.of(views, rate))

    def _label_reader(self, columns: Mapping[str, Any] | None = None) -> ModelReader:
        """Return the reader of true labels, whose classes are the names of ``classes_``."""
        reader = self._model.config.label_reader(columns)
        names = list(self._labels)
        return replace(reader, classes=[names[column] for column in self._columns])

    def _typed(self, names: Iterable[Any]) -> list[Any]:
        """Return the names of classes as they are in ``classes_``. Any other label stays as it is."""
        return [self._labels.get(name, name) for name in names]

    def _learned_among(self, videos: Sequence[Video]) -> list[bool] | None:
        """Return whether the model has learned each video; None, with a warning, if it cannot tell."""
        warn_if_unknown(self._model.learned)
        with own_files(videos):
            return self._model.learned_among(videos)

    def _machine(self, interpreters: Mapping[str, Path]) -> Machine:
        """Return the device, threads and interpreters to use; the estimator's own take precedence."""
        user_interpreters = {
            backend: _executable(python) for backend, python in (self.interpreters or {}).items()
        }
        threads = None if self.n_jobs in (None, 0, -1) else self.n_jobs
        if threads and threads < 0:
            threads = max(1, available_cores() + 1 + threads)
        return Machine(self.device, threads, {**interpreters, **user_interpreters}, quiet=not self.verbose)

    def _open(
        self, folder: PathLike, labels: Iterable[Any] = (), interpreters: Mapping[str, Path] | None = None
    ) -> Self:
        """Load a model; its classes get the types that they have among ``labels``, or had in its fit."""
        folder = model_folder(Path(folder))
        copy = ModelCopy.of(folder)
        config = copy.open(self._machine(interpreters or {}), folder.absolute()).config
        self.close()
        self._copy: ModelCopy = copy
        self._folder = folder.absolute()
        self._interpreters = interpreters or {}
        typed_labels = {str(label).strip(): label for label in (*config.estimator.get("labels", ()), *labels)}
        names = [*typed_labels, *config.classes] if config.multi_label else config.classes
        self._labels = {name: typed_labels.get(name, name) for name in names}
        labels = list(self._labels.values())
        # numpy would make texts of all.
        has_mixed_types = len({isinstance(label, str) for label in labels}) > 1
        named_C = np.array(labels, object if has_mixed_types else None)
        self._columns = (
            np.arange(len(labels)) if has_mixed_types or config.multi_label else np.argsort(named_C)
        )
        self.classes_: np.ndarray = named_C[self._columns]
        self.metrics_ = list(config.accuracy)
        if config.timelines:
            self.metrics_.append({"view": ENSEMBLE, "protocol": "timeline", **config.timelines})
        return self


def load(
    folder: PathLike, device: str = "auto", *, interpreters: Mapping[str, PathLike] | None = None
) -> VideoClassifier:
    """Open the model that ``cocon run`` or :meth:`VideoClassifier.fit` wrote, and verify its files.

    The estimator has the parameters of that training, as far as the model and its project tell them.

    In a forked process, encoders that run in torch use one thread, and CUDA needs the start method ``spawn``.
    If a program crashes in libomp on macOS, import ``torch`` before ``cocon``, or set ``OMP_NUM_THREADS=1``.

    Args:
        folder: ``results/<name>/model`` or a copy of it, or ``results/<name>``.
        device: ``auto`` (a GPU if there is one), ``cpu`` or ``cuda``.
        interpreters: the Python of each backend that is installed in another environment, by its name.

    Raises:
        CheckpointError: the folder is no model, is of a later release, or is damaged.

    Examples:
        >>> model = cocon.load("run/results/videos/model")
        >>> model.classes_.tolist(), model.published_models, model.workdir.name
        (['jump', 'walk'], [], 'run')
    """
    model = VideoClassifier(device=device, interpreters=interpreters)._open(folder)
    config = model._model.config
    restored = ("recipe", "model_views", "settings")
    noted = {name: value for name, value in config.estimator.items() if name in restored}
    parameters = origin_of(model.folder_, config.dataset) | noted
    model.set_params(published_models=list(config.published.values()), **parameters)
    return model


@overload
def zero_shot(
    videos: int | PathLike,
    labels: Sequence[str],
    *,
    watch: Literal[True],
    threshold: float | None = ...,
    published_model: str = ...,
    device: str = ...,
    per_person: bool = ...,
) -> Generator[Answer, None, None]: ...
@overload
def zero_shot(
    videos: AnyVideos,
    labels: Sequence[str],
    *,
    timeline: bool = ...,
    threshold: float | None = ...,
    min_duration: float | None = ...,
    published_model: str = ...,
    device: str = ...,
    per_person: bool = ...,
    watch: Literal[False] = ...,
) -> Results: ...
def zero_shot(
    videos: Any,
    labels: Sequence[str],
    *,
    timeline: bool = False,
    threshold: float | None = None,
    min_duration: float | None = None,
    published_model: str = DEFAULT_TEXT_MODEL,
    device: str = "auto",
    per_person: bool = False,
    watch: bool = False,
) -> Results | Generator[Answer, None, None]:
    """Label videos by the names of classes, without any training, as ``cocon predict --labels`` does.

    Args:
        videos: one path or several, of files, folders or tables; or bytes or file objects.
        labels: two or more names or descriptions, in English.
        timeline: segments along each video, instead of a label of the whole.
        threshold: the score below which a segment has no class; None: 0.5.
        min_duration: the shortest segment, s.
        published_model: a pretrained model with a text encoder, downloaded at its first use.
        device: ``auto``, ``cpu`` or ``cuda``.
        per_person: label each person.
        watch: ``videos`` is a camera or a stream, whose answers are yielded as by
            :meth:`VideoClassifier.watch`.

    Examples:
        >>> results = cocon.zero_shot("new/", ["jumping", "walking"], published_model="my_clip")
        >>> list(results[0].scores)
        ['jumping', 'walking']
    """
    if isinstance(labels, str):
        raise ConfigError(
            "the labels are a single string", 'give a list, for instance ["waving", "sitting down"]'
        )
    source = os.path.abspath(published_model) if os.path.isdir(published_model) else published_model
    if not watch:
        with (
            as_files(videos) as (listed, _),
            _by_names(labels, source, Machine(device, quiet=False), timeline, per_person) as predictor,
        ):
            return _results(predictor, listed, threshold=threshold, min_duration=min_duration)
    if timeline or min_duration is not None:
        raise ConfigError("a camera or a stream has no timeline", "leave out timeline and min_duration")
    check_decoding(threshold, None)

    def live_answers(stream: Source) -> Generator[Answer, None, None]:
        with _by_names(labels, source, Machine(device), timeline, per_person) as predictor:
            yield from answers(stream, window_settings(predictor), WindowLabeller(predictor, threshold))

    return live_answers(Source.of(videos))


@contextlib.contextmanager
def _by_names(
    names: Sequence[str], published_model: str, machine: Machine, timeline: bool, per_person: bool
) -> Iterator[Predictor]:
    with published_features([published_model], machine) as features:
        predictor = Predictor.of_names(names, features, timeline=timeline)
        yield predictor.for_persons() if per_person else predictor


def search(
    query: PathLike,
    place: PathLike,
    k: int = 10,
    *,
    rank: str | None = None,
    encoder: PathLike | None = None,
    device: str = "auto",
    views: Folders | None = None,
    rate: Rates | None = None,
) -> Hits:
    """Return the videos or moments that are most like an example or a text, as ``cocon search`` does.

    Args:
        query: a video, a range of one (``"clip.mp4@12-15.5"``), or an English text.
        place: ``results/<name>`` of a project, or a file of ``cocon embed``.
        k: number of results, at most.
        rank: ``videos`` or ``windows`` of a project; None: videos for a whole video, else windows.
        encoder: for a file of an exported encoder that lacks the example: that encoder's folder.
        device: ``auto``, ``cpu`` or ``cuda``.
        views: for a new example, the file or the folder of each of its extra modalities, by name.
        rate: the rows per second of such files without times; by default as in training.

    Returns:
        A list of ``video``, ``start``, ``end`` (s) and ``score``, best first; ``save`` writes CSV or a page.

    Examples:
        >>> hits = cocon.search("new/b.mp4", "run/results/videos", k=3)
        >>> len(hits), Path(hits[0].video).parent.name
        (3, 'walk')
        >>> hits.save("found.html")
    """
    folder = Path(encoder) if encoder else None
    return searching.search(
        os.fspath(query),
        Path(place),
        k,
        Machine(device),
        rank=rank,
        encoder=folder,
        views=GivenViews.of(views, rate),
    )


def _results(
    predictor: Predictor,
    videos: Sequence[Video],
    labels: Mapping[str, Any] | None = None,
    threshold: float | None = None,
    min_duration: float | None = None,
) -> Results:
    """Return the results of each video, also of a repeated one; ``labels`` maps names to classes."""
    check_decoding(threshold, min_duration)
    if not predictor.timeline and min_duration is not None:
        raise ConfigError("min_duration is an option of a timeline", "add timeline=True")
    by_video = {}
    with own_files(videos):
        for results in predictor.results_by_video(unique_videos(videos)):
            if labels:
                results = [result.renamed(labels) for result in results]
            by_video[results[0].video] = [result.decoded(threshold, min_duration) for result in results]
        predictor.warn_of_pseudo_labelled(videos)
    log_warnings(chain.from_iterable(by_video.values()))
    return Results(chain.from_iterable(by_video[video.id] for video in videos), predictor.timeline)


def _training_data(
    videos: Videos,
    y: Iterable[Any] | None,
    groups: Iterable[Any] | None,
    table: PathLike | None,
    columns: Columns,
) -> tuple[Path | list[Video], list[Any], bool]:
    """Return a folder or the labelled videos, the labels as given, and whether a clip may have several."""
    several = columns.imply_several_labels
    without_table = ConfigError(
        "columns can only be named with a table", 'call fit("videos/", table="events.csv", columns=...)'
    )
    if y is None and isinstance(videos, str | os.PathLike) and os.path.isdir(videos):
        if groups is not None:
            raise ConfigError("groups need labels as well", "call fit(paths, labels, groups=groups)")
        if columns.names and table is None:
            raise without_table
        return Path(videos).absolute(), [], several
    if table is not None:
        raise ConfigError(_TABLE, 'call fit("videos/", table="events.csv")')
    if is_in_memory(videos):
        raise ConfigError("training needs the paths of videos", "write them to files first")
    videos = list(videos) if isinstance(videos, Iterator) else videos
    try:
        listed = listed_videos(videos, labels=TrainingReader(columns, several) if y is None else None)
    except SeveralLabelsError:
        several = True
        listed = listed_videos(videos, labels=TrainingReader(columns, several))
    if columns.names and (y is not None or not any(video.origin for video in listed)):
        raise without_table
    labels: list[Any] = []
    if y is not None:
        cells, labels, several = labels_to_learn(y, len(listed), columns)
        listed = [replace(video, label=cell) for video, cell in zip(listed, cells, strict=True)]
    if groups is not None:
        names = map(_text, per_video(groups, "groups", len(listed)))
        listed = [replace(video, group=name) for video, name in zip(listed, names, strict=True)]
    return listed, labels, several


def _rewrite_config(folder: Path, config: ModelConfig) -> None:
    """Change the settings of a project's model, so that its next run does not take that for a user's edit."""
    results = folder.parents[1]
    dataset = folder.parent.name
    times = ResultTimes(results)
    with times.kept(folder):
        write_config(folder, config)
    times.save([dataset])


def _text(value: Any) -> str:
    return "" if value is None else str(value)


def _as_json(value: Any) -> Any:
    """Return a value as it would be read back from JSON."""
    return json.loads(json.dumps(value, default=str))


def _executable(python: PathLike) -> Path:
    """Make a path absolute, since the training runs in another folder; a bare name is left to PATH."""
    return Path(python).absolute() if os.sep in os.fspath(python) else Path(python)


def _warn_if_unreadable(reasons: Mapping[str, str]) -> None:
    for video, reason in reasons.items():
        log.warning("%s", printable(f"{video} cannot be read: {reason}"))
