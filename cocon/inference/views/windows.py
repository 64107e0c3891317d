"""The features of a video's windows, and how those of its several files are joined."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Self

import numpy as np

from cocon.data.windows import lie_apart
from cocon.datasets.manifest import REPAIRED, SKIPPED
from cocon.inference.views.blank import BLANK, MOSTLY_BLANK, PARTLY_BLANK
from cocon.signals.sampling import rate_of
from cocon.text.words import joined_clauses
from cocon.timelines.classifier.intervals import covered, holding, interpolated, merged

#: A signal has a gap where more than so many samples in a row are missing.
_GAP_SAMPLES = 5


@dataclass(frozen=True)
class Windows:
    """The windows of one video.

    Attributes:
        id: the id of the video.
        status: ok, repaired or skipped; a skipped video has no windows.
        reason: what is wrong with it.
        frames: begin and end of its stored frames, (F, 2), seconds from the beginning of the file.
        times: begin and end of its windows, (W, 2), on the same clock.
        features: float32 (W, D) by view. An observed view that the video lacks is left out, and is NaN in
            the windows that it does not cover.
    """

    id: str
    status: str
    reason: str
    frames: np.ndarray = field(default_factory=partial(np.zeros, (0, 2)))
    times: np.ndarray = field(default_factory=partial(np.zeros, (0, 2)))
    features: Mapping[str, np.ndarray] = field(default_factory=dict)

    @property
    def usable(self) -> bool:
        """Whether it has windows."""
        return self.status != SKIPPED

    @property
    def span(self) -> np.ndarray:
        """The start and the end of the whole video, (2,), in seconds."""
        return np.array([self.frames[0, 0], self.frames[-1, 1]])

    def mean(self, windows: slice = slice(None)) -> dict[str, np.ndarray]:
        """Return the mean features of a slice of the windows, (1, D) by view.

        The mean of all windows equals the result of ``cocon features``.
        """
        means = {}
        for view, x_WD in self.features.items():
            x_SD = x_WD[windows]
            covered_S = ~np.isnan(x_SD[:, 0])
            mean_D = (x_SD[covered_S] if covered_S.any() else x_SD).mean(0, np.float64)
            means[view] = mean_D[None].astype(np.float32)
        return means

    def without_gaps(self, times_N: np.ndarray) -> Self:
        """Return the windows with NaN features in the gaps between the seconds of a signal's N samples."""
        first_W, stop_W = np.searchsorted(times_N, self.times).T
        # A slow sensor has windows between two samples, which are no gap.
        intervals_M = np.diff(times_N, prepend=self.span[0], append=self.span[1])
        in_gap_W = (first_W == stop_W) & (intervals_M[first_W] > _GAP_SAMPLES / rate_of(times_N))
        features = {view: np.where(in_gap_W[:, None], np.nan, x_WD) for view, x_WD in self.features.items()}
        return replace(self, features=features)

    def without_blank(self, blank_B2: np.ndarray) -> "Windows":
        """Drop the frames in these stretches of seconds, and the windows that lie mostly in them."""
        if not len(blank_B2):
            return self
        is_kept_W = covered(blank_B2, self.times) < np.diff(self.times)[:, 0] / 2
        middles_F = self.frames.mean(1)
        has_window_F = holding(merged(self.times[is_kept_W]), middles_F) >= 0
        is_visible_F = holding(blank_B2, middles_F) < 0
        is_kept_F = has_window_F & is_visible_F
        if not is_kept_F.any():
            reason = MOSTLY_BLANK if is_visible_F.any() else BLANK
            return Windows(self.id, SKIPPED, joined_clauses(self.reason, reason))
        features = {view: x_WD[is_kept_W] for view, x_WD in self.features.items()}
        reason = joined_clauses(self.reason, PARTLY_BLANK)
        return Windows(self.id, REPAIRED, reason, self.frames[is_kept_F], self.times[is_kept_W], features)


def joined_windows(video_id: str, by_origin: Mapping[str, Windows], *, by_time: bool = False) -> Windows:
    """Join the views of a video on the windows of the first one. An unreadable observed view is left out.

    Args:
        video_id: the video.
        by_origin: the windows of each file that it has, by :attr:`~cocon.registry.views.View.origin`.
        by_time: whether each window gets the features of its own seconds, as a timeline needs. Otherwise
            each view keeps its mean, which labels the whole video as in training.
    """
    if "" in by_origin and (len(by_origin) == 1 or not by_origin[""].usable):
        return by_origin[""]
    reasons = [
        f"{origin}: {windows.reason}" if origin and f"view {origin}" not in windows.reason else windows.reason
        for origin, windows in by_origin.items()
        if windows.reason
    ]
    usable = [windows for windows in by_origin.values() if windows.usable]
    if not usable:
        return Windows(video_id, SKIPPED, "; ".join(reasons) or "it has none of the views that are needed")
    if by_time and "" not in by_origin:  # the timeline reaches as far as the longest view
        usable.sort(key=lambda windows: -np.ptp(windows.span))
    first = usable[0]
    features = dict(first.features)
    for other in usable[1:]:
        features |= _at_same_times(other, first) if by_time else _spread_over(other, first)
    return replace(
        first, status=REPAIRED if reasons else first.status, reason="; ".join(reasons), features=features
    )


def _covered(other: Windows, first: Windows) -> np.ndarray:
    """Return which windows of the first view have their middles within a frame of another, (W,)."""
    middles_W = first.times.mean(1)
    frames_W = np.searchsorted(other.frames[:, 0], middles_W, "right") - 1
    return np.asarray((frames_W >= 0) & (middles_W <= other.frames[frames_W, 1]))


def _at_same_times(other: Windows, first: Windows) -> dict[str, np.ndarray]:
    """Interpolate the features of another view at the windows of the first."""
    features = {}
    for view, x_WD in other.features.items():
        features[view] = interpolated(first.times.mean(1), other.times.mean(1), x_WD).astype(np.float32)
        features[view][~_covered(other, first)] = np.nan
    return features


def _spread_over(other: Windows, first: Windows) -> dict[str, np.ndarray]:
    """Stretch the features of another view over those windows of the first that it belongs to."""
    covered_W = _covered(other, first)
    if not (covered_W.any() and lie_apart(first.frames[0], other.frames[0], other.status == REPAIRED)):
        covered_W[:] = True
    features = {}
    for view, x_WD in other.features.items():
        features[view] = np.full((len(covered_W), x_WD.shape[1]), np.nan, np.float32)
        features[view][covered_W] = _resampled(x_WD, int(covered_W.sum()))
    return features


def _resampled(x_WD: np.ndarray, count: int) -> np.ndarray:
    """Stretch the rows to another number. Their mean stays the same."""
    edges_E = np.linspace(0, len(x_WD), count + 1)
    passed_EW = (edges_E[:, None] - np.arange(len(x_WD))).clip(0, 1)
    return np.asarray(np.diff(passed_EW, axis=0) @ x_WD * count / len(x_WD), np.float32)
