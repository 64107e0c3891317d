"""Finds test videos that are copies of training videos or show the same scene, in their stored frames."""

from collections.abc import Iterable, Sequence
from functools import lru_cache, partial
from itertools import chain

import numpy as np

from cocon.datasets.copies import FRAMES, SKETCH_FRAMES, find_copies, signature, sketch, stored_signature
from cocon.datasets.labelled_split import Split
from cocon.datasets.manifest import TRAIN, Video, videos_of
from cocon.datasets.scenes import colour_histogram
from cocon.evaluation.audit import MOST_SCENES, Duplicates
from cocon.evaluation.same_scene import Scenes
from cocon.registry.views import PHOTOGRAPH, view_named
from cocon.shards import ShardSet


def spaced_frames(shards: ShardSet, video: str) -> np.ndarray:
    """Return the evenly spaced frames by which a video is compared, ``uint8`` (8, H, W, C)."""
    last = min(FRAMES, shards.videos[video].frames) - 1
    return shards.read(video, np.linspace(0, last, SKETCH_FRAMES).round())


def find_duplicates(
    shards: ShardSet, splits: Sequence[Split], manifest: Sequence[Video] = ()
) -> dict[str, Duplicates]:
    """Return the duplicates between labelled training and test videos, by the name of the split.

    Copies are also looked for among the unlabelled training videos of the ``manifest``: encoders see them.
    Eight frames are read of every video, and up to 100 of the candidates for copies. Scenes are compared in
    rgb only, among at most ``MOST_SCENES`` videos. In another view, videos without any motion are left out,
    because all empty ones are equal. Tracks and sensors are copies if all their samples are equal.

    Raises:
        ShardError: A frame is damaged.
    """
    trained = {
        split.name: [
            *split.train,
            *(video.id for video in videos_of(manifest, split.name, TRAIN) if not video.label),
        ]
        for split in splits
    }
    if view_named(shards.view).is_observed:
        return {
            split.name: Duplicates(_equal_signals(shards, trained[split.name], split.test))
            for split in splits
        }
    sketches = {}
    histograms = {}
    listed = list(dict.fromkeys(video for split in splits for video in (*split.train, *split.test)))
    sample = {listed[row] for row in np.random.default_rng(0).permutation(len(listed))[:MOST_SCENES]}
    for video in dict.fromkeys(chain(listed, *trained.values())):
        info = shards.videos.get(video)
        if info and info.usable:
            frames_THWC = spaced_frames(shards, video)
            if shards.view == PHOTOGRAPH and video in sample:
                histograms[video] = colour_histogram(list(frames_THWC))
            if shards.view == PHOTOGRAPH or np.ptp(frames_THWC, axis=0).any():
                sketches[video] = sketch(signature(frames_THWC))
    scenes = Scenes(histograms, partial(spaced_frames, shards)) if histograms else None

    signature_of = lru_cache(maxsize=1024)(partial(stored_signature, shards))
    duplicates = {}
    for split in splits:
        test = [video for video in split.test if video in sketches]
        train = [video for video in trained[split.name] if video in sketches]
        found = find_copies(test, train, sketches, signature_of)
        copies: dict[str, str] = {}
        for video, original, _ in sorted(found, key=lambda pair: -pair[2]):
            copies.setdefault(video, original)
        not_copied = [video for video in split.test if video not in copies]
        shared = scenes.shared(not_copied, split.train) if scenes else {}
        same_scene = {video: match.video for video, match in shared.items()}
        confirmed = [video for video, match in shared.items() if match.confirmed]
        duplicates[split.name] = Duplicates(copies, same_scene, confirmed)
    return duplicates


def _equal_signals(shards: ShardSet, train: Iterable[str], test: Iterable[str]) -> dict[str, str]:
    """Return the training clip of each test clip that has the same samples."""
    contents = {clip: (row.crc32, row.frames) for clip, row in shards.videos.items()}
    trained = {contents[clip]: clip for clip in train if clip in contents}
    return {clip: trained[contents[clip]] for clip in test if contents.get(clip) in trained}
