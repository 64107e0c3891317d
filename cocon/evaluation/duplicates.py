"""Finds test videos that are copies of training videos or show the same scene, in their stored frames."""

from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache, partial

import numpy as np

from cocon.datasets.labelled_split import Split
from cocon.datasets.own.copies import FRAMES, SKETCH_FRAMES, find_copies, signature, sketch
from cocon.datasets.own.scenes import colour_histogram
from cocon.evaluation.audit import MOST_SCENES, Duplicates
from cocon.evaluation.same_scene import Scenes
from cocon.registry.views import PHOTOGRAPH
from cocon.shards import ShardSet


@lru_cache(maxsize=1024)
def _signature(shards: ShardSet, video: str) -> np.ndarray:
    return signature(shards.read(video, range(min(FRAMES, shards.videos[video].frames))))


class _Signatures(Mapping[str, np.ndarray]):
    """Reads a video only when it is compared: those of a large data set would not fit in memory."""

    def __init__(self, shards: ShardSet, ids: Sequence[str]) -> None:
        self._shards, self._ids = shards, ids

    def __getitem__(self, video: str) -> np.ndarray:
        return _signature(self._shards, video)

    def __iter__(self) -> Iterator[str]:
        return iter(self._ids)

    def __len__(self) -> int:
        return len(self._ids)


def spaced_frames(shards: ShardSet, video: str) -> np.ndarray:
    """The frames by which a video is compared with all others, ``uint8`` (8, H, W, C)."""
    last = min(FRAMES, shards.videos[video].frames) - 1
    return shards.read(video, np.linspace(0, last, SKETCH_FRAMES).round())


def find_duplicates(shards: ShardSet, splits: Sequence[Split]) -> dict[str, Duplicates]:
    """The duplicates between the labelled training and test videos of each split, by its name.

    Eight frames are read of every video, and up to 100 of the candidates for copies. Scenes are compared in
    rgb only, among at most ``MOST_SCENES`` videos. In another view, videos without any motion are left out,
    because all empty ones are equal.

    Raises:
        ShardError: A frame is damaged.
    """
    sketches, looks = {}, {}
    listed = list(dict.fromkeys(video for split in splits for video in (*split.train, *split.test)))
    sample = {listed[row] for row in np.random.default_rng(0).permutation(len(listed))[:MOST_SCENES]}
    for video in listed:
        if (info := shards.videos.get(video)) and info.usable:
            frames_THWC = spaced_frames(shards, video)
            if shards.view == PHOTOGRAPH and video in sample:
                looks[video] = colour_histogram(list(frames_THWC))
            if shards.view == PHOTOGRAPH or np.ptp(frames_THWC, axis=0).any():
                sketches[video] = sketch(signature(frames_THWC))
    scenes = Scenes(looks, partial(spaced_frames, shards)) if looks else None
    found = {}
    for split in splits:
        test, train = (
            _Signatures(shards, [v for v in part if v in sketches]) for part in (split.test, split.train)
        )
        copies: dict[str, str] = {}
        for video, original, _ in sorted(find_copies(test, train, sketches), key=lambda pair: -pair[2]):
            copies.setdefault(video, original)
        shared = scenes.shared([v for v in split.test if v not in copies], split.train) if scenes else {}
        confirmed = [video for video, match in shared.items() if match.confirmed]
        found[split.name] = Duplicates(copies, {v: match.video for v, match in shared.items()}, confirmed)
    return found
