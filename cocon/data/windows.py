"""Which frames of a video a clip has: drawn at random for training, or half-overlapping for evaluation.

A clip is N blocks of K frames, ``stride`` frames apart (the paper: 8 x 5 frames, every third). A video that
is shorter than N * K * stride frames is never dropped: its stride becomes 0.9 (length - 1) / (N K), and the
positions are rounded down (as in the authors' code).
"""

import numpy as np

from cocon.config.schema import Clip


def stride_of(length: int, clip: Clip) -> float:
    """Return the distance between the sampled frames of a video of ``length`` frames, in frames."""
    if length >= clip.frames * clip.stride:
        return float(clip.stride)
    return 0.9 * (length - 1) / clip.frames


def clip_frames(
    length: int, clip: Clip, generator: np.random.Generator | None = None, place: tuple[int, int] = (1, 2)
) -> np.ndarray:
    """Return the frame numbers of one clip.

    Args:
        length: frames of the video.
        clip: number of blocks, frames per block and stride.
        generator: draws the first frame evenly from all that leave room for the clip.
        place: without a generator, the clip starts at this fraction (numerator, denominator) of the latest
            possible start; the default centres it.

    Returns:
        ``int64`` (N * K,), never decreasing, all in 0 .. length - 1.
    """
    offsets = np.floor(np.arange(clip.frames) * stride_of(length, clip)).astype(np.int64)
    last_start = length - 1 - int(offsets[-1])
    if generator is None:
        numerator, denominator = place
        start = last_start * numerator // denominator
    else:
        start = int(generator.integers(last_start + 1))
    frames: np.ndarray = start + offsets
    return frames


def eval_windows(length: int, clip: Clip) -> list[np.ndarray]:
    """Return the clips that are averaged when a whole video is evaluated.

    Windows of N blocks overlap by half; the last one lies flush with the end of the video, so that every
    frame at the clip's stride is seen. There is always at least one window.

    Returns:
        Arrays as from :func:`clip_frames`, in the order of time.
    """
    stride = stride_of(length, clip)
    if stride == 0:
        return [np.zeros(clip.frames, np.int64)]
    positions = np.floor(np.arange(int((length - 1) / stride) + 1) * stride).astype(np.int64)
    step = max(1, clip.blocks // 2 * clip.frames_per_block)
    last_start = len(positions) - clip.frames
    starts = [*range(0, last_start, step), last_start]
    return [positions[start : start + clip.frames] for start in starts]


def places_of(indices: np.ndarray, length: int) -> np.ndarray:
    """Return the middles of some frames as shares of a video of ``length`` frames, between 0 and 1.

    The observed views of a clip have their own rates and lengths. The same place counts as the same moment,
    unless they :func:`lie_apart` or their frames :func:`are_uneven`.
    """
    return (indices + 0.5) / length


def frames_at(places: np.ndarray, length: int) -> np.ndarray:
    """Return the frames at the :func:`places_of` another view, in a video of ``length`` frames."""
    return (places * length).astype(np.int64)


def lie_apart(times: np.ndarray, other_times: np.ndarray, is_incomplete: bool) -> bool:
    """Return whether two views of a clip cover different parts of it, so that their seconds align them.

    Args:
        times: the seconds at which the frames of one view begin, and the last one ends.
        other_times: the same of the other.
        is_incomplete: whether a shard notes that a part of an observed view is missing.
    """
    longer_frame = max(times[1] - times[0], other_times[1] - other_times[0])
    return bool(is_incomplete or abs(times[0] - other_times[0]) > 1.5 * longer_frame)


def are_uneven(times: np.ndarray) -> bool:
    """Return whether dropped frames or a changing rate put a frame far from its :func:`places_of` in time."""
    even_times, interval = np.linspace(times[0], times[-1], len(times), retstep=True)
    return bool(np.abs(times - even_times).max() > 1.5 * interval)


def middles_of(times: np.ndarray) -> np.ndarray:
    """Return the second in the middle of each frame. The time of dropped frames belongs to none."""
    durations_F = np.diff(times)
    return np.asarray(times[:-1] + np.minimum(durations_F, np.median(durations_F)) / 2)


def nearest_frames(seconds_T: np.ndarray, times: np.ndarray) -> np.ndarray:
    """Return the frames nearest to some seconds, given when each frame begins and the last one ends."""
    return np.searchsorted((times[:-2] + times[1:-1]) / 2, seconds_T)
