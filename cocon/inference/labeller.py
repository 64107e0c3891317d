"""Labels whole videos and windows of them, with a model's clip classifier or zero-shot by class names.

Axes: W windows, F frames, D features, C classes, P numbers of consecutive windows that are pooled.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import islice

import numpy as np

from cocon.classifiers.clips.fitted import LinearEnsemble
from cocon.classifiers.clips.multi_label import MultiLabelClassifier
from cocon.classifiers.clips.novelty import Novelty
from cocon.config.schema import Clip
from cocon.data.windows import stride_of
from cocon.datasets.manifest import Video
from cocon.errors import ConfigError
from cocon.inference.outputs.result import UNFAMILIAR
from cocon.inference.timeline import MultiLabelScores, WindowScores
from cocon.inference.views.chunked_windows import (
    as_chunk,
    as_windows,
    chunks_if_long,
    concatenated,
    joined_chunks,
)
from cocon.inference.views.features import FeatureExtractor
from cocon.inference.views.kept_chunks import EncodedChunk, KeptChunks, reasons_of, resumed_chunks
from cocon.inference.views.windows import Windows
from cocon.text.words import joined_clauses

#: The windows of a timeline span at least this many stored frames.
_FEWEST_FRAMES = 6
#: A frame of a timeline is labelled from this multiple of a training video's length. Chosen on folds.
_CONTEXT = 1.5
#: This many windows are classified in one call.
_AT_ONCE = 256
#: Fewer seconds between two chunks are only the time until the next frame, and not a gap in the recording.
_SEAM = 1.0


@dataclass(frozen=True)
class Labeller:
    """A classifier with the extractor of its features.

    Attributes:
        features: computes what the classifier reads.
        classes: the class names, in the order of the probabilities.
        views: the views that the classifier reads.
        probabilities: maps the features (N, D) of each view to probabilities (N, C).
        threshold: the score below which a timeline says "none of the classes".
        typical_frames: the number of stored frames in a typical training video, or 0 if unknown.
        kept: holds the finished chunks of long recordings, so that a stopped command resumes.
        novelty: tells which videos are unlike those that the classifier knows.
        novelty_remark: what is said of these.
        classifier: the linear classifier behind ``probabilities``, if it is one.
    """

    features: FeatureExtractor
    classes: tuple[str, ...]
    views: Sequence[str]
    probabilities: Callable[[Mapping[str, np.ndarray]], np.ndarray]
    threshold: float
    typical_frames: int = 0
    kept: KeptChunks | None = None
    novelty: Novelty = field(default_factory=Novelty)
    novelty_remark: str = UNFAMILIAR
    classifier: LinearEnsemble | None = None

    @property
    def label_thresholds(self) -> dict[str, float]:
        """The threshold of each label if a clip may have several; empty if it has one class."""
        if not isinstance(self.classifier, MultiLabelClassifier):
            return {}
        return dict(zip(self.classes, self.classifier.thresholds_C.tolist(), strict=True))

    @property
    def timeline_clip(self) -> Clip:
        """The settings of a timeline's windows."""
        clip = self.features.clip
        if not self.typical_frames:
            return clip
        # Training videos that were shorter than a window were stretched to fill it. So are these windows.
        stride = stride_of(max(self.typical_frames, _FEWEST_FRAMES), clip)
        return clip.model_copy(update={"stride": stride})

    def predict(self, videos: Sequence[Video]) -> Iterator[tuple[Windows, np.ndarray]]:
        """Yield every video with its class probabilities, (C,); (0,) if it is unreadable or blank."""
        for video in self.features.of_videos(videos, self.views):
            yield self._classified(video)

    def predict_chunks(
        self, chunks_by_video: Sequence[Sequence[Video]]
    ) -> Iterator[tuple[Windows, np.ndarray]]:
        """Yield what :meth:`predict` does, for videos that are given as their consecutive chunks."""
        encoded = resumed_chunks(chunks_by_video, partial(self._encoded, self.features.clip), self.kept)
        for chunks in chunks_by_video:
            yield self._classified(joined_chunks(chunks[0].id, chunks, islice(encoded, len(chunks))))

    def _classified(self, video: Windows) -> tuple[Windows, np.ndarray]:
        if not video.usable:
            return video, np.zeros(0)
        video = self.features.with_doubt_about_length(video, self.typical_frames)
        x = video.mean()
        if self.novelty.is_unfamiliar(x)[0]:
            video = replace(video, reason=joined_clauses(video.reason, self.novelty_remark))
        return video, self.probabilities(x)[0]

    def scores(self, videos: Sequence[Video]) -> Iterator[tuple[WindowScores | None, str]]:
        """Yield each video's window scores, or None if it is unreadable, and what is wrong with it.

        A long video is processed in chunks, and no window crosses from one chunk into the next.
        """
        chunks_by_video = [chunks_if_long(replace(video, stretch="never")) for video in videos]
        yield from self.score_chunks(chunks_by_video)

    def score_chunks(
        self, chunks_by_video: Sequence[Sequence[Video]]
    ) -> Iterator[tuple[WindowScores | None, str]]:
        """Yield what :meth:`scores` does, for videos that are given as their consecutive chunks."""
        encoded = resumed_chunks(chunks_by_video, partial(self._encoded, self.timeline_clip), self.kept)
        for chunks in chunks_by_video:
            reasons: list[str] = []
            usable = self._usable(islice(encoded, len(chunks)), reasons)
            first = next(usable, None)
            scores = self.window_scores(first, usable) if first else None
            yield scores, reasons_of(chunks, reasons)

    def _usable(self, chunks: Iterable[EncodedChunk], reasons: list[str]) -> Iterator[Windows]:
        """Yield the chunks that have windows, and append what is wrong with each chunk to ``reasons``."""
        for windows in map(as_windows, chunks):
            reasons.append(windows.reason)
            if windows.usable:
                yield windows

    def _encoded(self, clip: Clip, chunks: Sequence[Video], at_once: int) -> Iterator[EncodedChunk]:
        """Yield the features and times of each chunk's windows, extracting ``at_once`` chunks together."""
        for video in self.features.of_videos(chunks, self.views, clip, at_once):
            if np.isnan(video.frames).any():
                yield EncodedChunk({}, "it has neither timestamps nor a frame rate")
            else:
                yield as_chunk(video)

    def window_scores(self, video: Windows, following: Iterable[Windows] = ()) -> WindowScores:
        """Score every window, alone and pooled with the next ones.

        For a long video, ``video`` is the first chunk and ``following`` are the others.
        """
        # Windows overlap by half, and each lasts at most as long as the median training video.
        clip = self.features.clip
        max_pooled = round(2 * _CONTEXT * max(1, self.typical_frames / (clip.frames * clip.stride)))
        frames = [video.frames.copy()]
        times = [video.times]
        waiting = video.features
        scored = []
        unfamiliar = [self._unfamiliar_clips(video)]
        for chunk in following:
            unfamiliar.append(self._unfamiliar_clips(chunk))
            if chunk.frames[0, 0] - frames[-1][-1, 1] < _SEAM:
                frames[-1][-1, 1] = chunk.frames[0, 0]
            frames.append(chunk.frames.copy())
            times.append(chunk.times)
            p_PWC = self._pooled(waiting, max_pooled)
            ready = max(p_PWC.shape[1] - max_pooled + 1, 0)  # later windows wait for the next chunk
            scored.append(p_PWC[:, :ready])
            waiting = {view: x_WD[ready:] for view, x_WD in concatenated(waiting, chunk.features).items()}
        p_PWC = np.concatenate([*scored, self._pooled(waiting, max_pooled)], axis=1)
        times_W2 = np.concatenate(times)
        frames_F2 = np.concatenate(frames)
        pooled_PWC = p_PWC[1 : len(times_W2)]
        warnings = (self.novelty_remark,) if np.concatenate(unfamiliar).mean() > 0.5 else ()
        fields = self.classes, times_W2, p_PWC[0], frames_F2, pooled_PWC, self.threshold
        if thresholds := self.label_thresholds:
            return MultiLabelScores(*fields, tuple(thresholds.values()), warnings=warnings)
        return WindowScores(*fields, warnings=warnings)

    def clips_in(self, video: Windows) -> dict[str, np.ndarray]:
        """Cut the windows of a timeline into N clips of the training's length, and return (N, D) by view."""
        window_count = len(video.times)
        clip_count = round(len(video.frames) / max(self.typical_frames, _FEWEST_FRAMES))
        runs = np.array_split(np.arange(window_count), np.clip(clip_count, 1, window_count))
        return concatenated(*(video.mean(slice(run[0], run[-1] + 1)) for run in runs))

    def _unfamiliar_clips(self, video: Windows) -> np.ndarray:
        return self.novelty.is_unfamiliar(self.clips_in(video))

    def _pooled(self, features: Mapping[str, np.ndarray], max_pooled: int) -> np.ndarray:
        """Classify the mean features of runs of windows, and return (P, W, C).

        Entry [p, w] is for the p + 1 windows that start at w, and 0 if fewer are left.
        """
        window_count = len(next(iter(features.values())))
        p_PWC = np.zeros((max_pooled, window_count, len(self.classes)), np.float32)
        for first in range(0, window_count, _AT_ONCE):
            sums = {view: np.zeros((_AT_ONCE, x_WD.shape[1])) for view, x_WD in features.items()}
            for extra in range(min(max_pooled, window_count - first)):
                rows = min(_AT_ONCE, window_count - first - extra)
                for view, x_WD in features.items():
                    sums[view] = sums[view][:rows] + x_WD[first + extra : first + extra + rows]
                means = {view: (sum_ND / (extra + 1)).astype(np.float32) for view, sum_ND in sums.items()}
                p_PWC[extra, first : first + rows] = self.probabilities(means)
        return p_PWC


def zero_shot_labeller(labels: Sequence[str], features: FeatureExtractor) -> Labeller:
    """Return a labeller in which a pretrained model compares videos with the names of the classes.

    Args:
        labels: the class names, which :func:`~cocon.features.text.prompt_of` turns into prompts.
        features: an extractor that includes a pretrained model with a text encoder.

    Raises:
        CoConError: there are not two different names, or no pretrained model with a text encoder.
    """
    from cocon.features.text import zero_shot
    from cocon.inference.views.published import text_view

    if len(set(labels)) < max(2, len(labels)) or not all(label.strip() for label in labels):
        raise ConfigError(
            "zero-shot labels are two or more different names",
            'type them, since no file is read: --labels waving "sitting down"',
        )
    view = text_view(features.published, "the model", "leave out --model")
    probabilities = zero_shot(labels, features.published[view])
    return Labeller(features, tuple(labels), [view], lambda x: probabilities(x[view]), threshold=0.5)
