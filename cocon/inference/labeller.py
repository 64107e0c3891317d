"""Labels whole videos and stretches of them, with a model's classifier or by the names of classes."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice

import numpy as np

from cocon.data.windows import stride_of
from cocon.datasets.manifest import OK, Video
from cocon.datasets.own.untrimmed.chunks import chunks_of, extent_of
from cocon.errors import ConfigError
from cocon.inference.timeline import WindowScores
from cocon.inference.views.features import FeatureExtractor, Windows
from cocon.inference.views.kept_chunks import EncodedChunk, KeptChunks, reasons_of, resumed_chunks

#: stored frames; a timeline's windows are never shorter
_FEWEST_FRAMES = 6
#: a frame of a timeline is labelled from this multiple of a training video's length; chosen on training folds
_CONTEXT = 1.5
#: windows that are classified in one call
_AT_ONCE = 256
#: chunks, some five minutes, up to which a video is extracted as a whole
_MOST_WHOLE = 6
#: s; less time between two chunks is that up to the next frame, not a gap in the recording
_SEAM = 1.0


@dataclass(frozen=True)
class Labeller:
    """A classifier with the extractor of its features.

    Attributes:
        features: computes what the classifier reads.
        classes: in the order of the probabilities.
        views: that the classifier reads.
        probabilities: from (N, D) features by view to (N, C).
        threshold: score below which a timeline says "none of the classes".
        typical_frames: stored frames of a training video; 0: unknown.
        kept: holds the finished chunks of long recordings, so that a stopped command resumes.
    """

    features: FeatureExtractor
    classes: tuple[str, ...]
    views: Sequence[str]
    probabilities: Callable[[Mapping[str, np.ndarray]], np.ndarray]
    threshold: float
    typical_frames: int = 0
    kept: KeptChunks | None = None

    def predict(self, videos: Sequence[Video]) -> Iterator[tuple[Windows, np.ndarray]]:
        """Every video with its probabilities, (C,); (0,) for one that cannot be read."""
        for video in self.features.of_videos(videos, self.views):
            yield video, self.probabilities(video.mean())[0] if video.usable else np.zeros(0)

    def scores(self, videos: Sequence[Video]) -> Iterator[tuple[WindowScores | None, str]]:
        """See :class:`~cocon.inference.scores.Segmenter`. No window crosses the chunks of a long video."""
        chunks = [chunks_of(video, extent_of(video.path)) for video in videos]
        chunks = [
            own if len(own) > _MOST_WHOLE else [video] for video, own in zip(videos, chunks, strict=True)
        ]
        encoded = resumed_chunks(chunks, self._encoded, self.kept)
        for own in chunks:
            reasons: list[str] = []
            usable = self._usable(islice(encoded, len(own)), reasons)
            scores = self.window_scores(first, usable) if (first := next(usable, None)) else None
            yield scores, reasons_of(own, reasons)

    def _usable(self, chunks: Iterable[EncodedChunk], reasons: list[str]) -> Iterator[Windows]:
        """The chunks that have windows; the reason of every chunk is appended to the list."""
        for arrays, reason in chunks:
            reasons.append(reason)
            if arrays:
                features = {view: arrays[f"features.{view}"] for view in self.views}
                yield Windows("", OK, "", arrays["frames"], arrays["times"], features)

    def _encoded(self, chunks: Sequence[Video], at_once: int) -> Iterator[EncodedChunk]:
        clip = self.features.clip
        if self.typical_frames:
            # Training videos that were shorter than a window were stretched to fill it. So are these windows.
            stride = stride_of(max(self.typical_frames, _FEWEST_FRAMES), clip)
            clip = clip.model_copy(update={"stride": stride})
        for video in self.features.of_videos(chunks, self.views, clip, at_once):
            if not video.usable:
                yield EncodedChunk({}, video.reason)
            elif np.isnan(video.frames).any():
                yield EncodedChunk({}, "it has neither timestamps nor a frame rate")
            else:
                features = {f"features.{view}": x_WD for view, x_WD in video.features.items()}
                yield EncodedChunk({"frames": video.frames, "times": video.times, **features}, video.reason)

    def window_scores(self, video: Windows, following: Iterable[Windows] = ()) -> WindowScores:
        """Scores every window of a video, or of its chunks, alone and together with those that follow it."""
        # Windows overlap by half, and each lasts at most as long as the median training video.
        clip = self.features.clip
        most = round(2 * _CONTEXT * max(1, self.typical_frames / (clip.frames * clip.stride)))
        frames, times, waiting, scored = [video.frames.copy()], [video.times], video.features, []
        for chunk in following:
            if chunk.frames[0, 0] - frames[-1][-1, 1] < _SEAM:
                frames[-1][-1, 1] = chunk.frames[0, 0]
            frames.append(chunk.frames.copy())
            times.append(chunk.times)
            p_PWC = self._pooled(waiting, most)
            ready = max(p_PWC.shape[1] - most + 1, 0)  # the others lack followers
            scored.append(p_PWC[:, :ready])
            waiting = {view: np.r_[x_WD[ready:], chunk.features[view]] for view, x_WD in waiting.items()}
        p_PWC = np.concatenate([*scored, self._pooled(waiting, most)], axis=1)
        times_W2, frames_F2 = np.concatenate(times), np.concatenate(frames)
        return WindowScores(
            self.classes, times_W2, p_PWC[0], frames_F2, p_PWC[1 : len(times_W2)], self.threshold
        )

    def _pooled(self, features: Mapping[str, np.ndarray], most: int) -> np.ndarray:
        """The probabilities of 1 to ``most`` windows from each on, (most, W, C); 0 where there are fewer."""
        windows = len(next(iter(features.values())))
        p_PWC = np.zeros((most, windows, len(self.classes)), np.float32)
        for first in range(0, windows, _AT_ONCE):
            sums = {view: np.zeros((_AT_ONCE, x_WD.shape[1])) for view, x_WD in features.items()}
            for more in range(min(most, windows - first)):
                rows = min(_AT_ONCE, windows - first - more)
                for view, x_WD in features.items():
                    sums[view] = sums[view][:rows] + x_WD[first + more : first + more + rows]
                means = {view: (sum_ND / (more + 1)).astype(np.float32) for view, sum_ND in sums.items()}
                p_PWC[more, first : first + rows] = self.probabilities(means)
        return p_PWC


def zero_shot_labeller(labels: Sequence[str], features: FeatureExtractor) -> Labeller:
    """Zero-shot classification: a pretrained model compares the videos with the names of the classes.

    Args:
        labels: their names, see :func:`~cocon.inference.views.text.prompt_of`.
        features: one of its pretrained models that has a text encoder is used.

    Raises:
        CoConError: there are not two different names, or no pretrained model with a text encoder.
    """
    from cocon.inference.views.published import text_view
    from cocon.inference.views.text import zero_shot

    if len(set(labels)) < max(2, len(labels)) or not all(label.strip() for label in labels):
        raise ConfigError(
            "zero-shot labels are two or more different names", 'for instance --labels waving "sitting down"'
        )
    view = text_view(features.published, "the model", "leave out --model")
    probabilities = zero_shot(labels, features.published[view])
    return Labeller(features, tuple(labels), [view], lambda x: probabilities(x[view]), threshold=0.5)
