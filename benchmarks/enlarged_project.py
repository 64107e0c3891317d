"""Gives a finished project any number of clips without extracting them, for ``benchmarks.scaling``.

Each new clip has the file, the class and the role of one of the project's, random frames of all its clips,
and random features around the mean of its class.

Axes: N clips, R of them that are written at once, D features, C classes.
"""

import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from cocon.datasets.manifest import Video, read_manifest, write_manifest
from cocon.features.clips.rows import LazyRows
from cocon.features.clips.table import read_features, write_features
from cocon.files import atomic_path
from cocon.shards import Shard, VideoInfo, shard_of
from cocon.shards.assemble import VideoSpool, assemble

#: The range of the classes' means, relative to that of the noise. Every view then tells the classes apart.
_SIGNAL = 0.1


def enlarge(results: Path, clips: int) -> None:
    """Replace the manifest, the shards and the features of a data set by those of so many clips.

    The original clips stay among them, since the other results name these.
    """
    originals = read_manifest(results / "manifest.csv")
    videos = []
    original_ids = {}
    for number in range(clips):
        repetition, place = divmod(number, len(originals))
        original = originals[place]
        clip = f"{original.id}-{repetition}" if repetition else original.id
        videos.append(replace(original, id=clip, group=clip))
        original_ids[clip] = original.id
    write_manifest(results / "manifest.csv", videos)
    generator = np.random.default_rng(0)
    for folder in sorted((results / "shards").iterdir()):
        _enlarge_shards(sorted(folder.glob("[!.]*.h5")), original_ids, generator)
    for cache in sorted((results / "features").glob("*/.*.h5")):
        cache.unlink()
    for path in sorted((results / "features").glob("*/*.h5")):
        _enlarge_features(path, videos, generator)


def _enlarge_shards(
    paths: Sequence[Path], original_ids: Mapping[str, str], generator: np.random.Generator
) -> None:
    """Replace the shards of one view. ``original_ids`` has the original of each clip."""
    shards = [Shard(path) for path in paths]
    originals = {clip: row for shard in shards for clip, row in shard.videos.items()}
    frames: list[bytes] = []
    for shard in shards:
        for clip, row in shard.videos.items():
            frames += map(bytes, shard.stored(clip, range(row.frames)))
    for number, shard in enumerate(shards):
        clips = [clip for clip in original_ids if shard_of(clip, len(shards)) == number]
        with tempfile.TemporaryDirectory() as folder:
            spool_files = [Path(folder, str(place)) for place in range(len(clips))]
            rows: list[VideoInfo] = []
            for clip, file in zip(clips, spool_files, strict=True):
                row = originals[original_ids[clip]]
                with VideoSpool(clip, file, {shard.codec}, row.source, rows.append, durable=False) as spool:
                    for frame in generator.integers(len(frames), size=row.frames):
                        spool.append(frames[frame])
                    spool.commit(
                        height=row.height,
                        width=row.width,
                        source_height=row.source_height,
                        source_width=row.source_width,
                        fps=row.fps,
                    )
            spooled = dict(zip(rows, spool_files, strict=True))
            with atomic_path(shard.path) as temporary:
                assemble(temporary, shard.view, shard.codec, shard.parameters, spooled)


def _enlarge_features(path: Path, videos: Sequence[Video], generator: np.random.Generator) -> None:
    """Replace a file of features by one with the same arrays for these videos."""
    classes, labels_N = np.unique([video.label for video in videos], return_inverse=True)

    def random_rows(means_CD: np.ndarray, rows_R: np.ndarray) -> np.ndarray:
        noise_RD = generator.random((len(rows_R), means_CD.shape[1]), np.float32)
        return np.asarray(means_CD[labels_N[rows_R]] + noise_RD)

    features = read_features(path)
    arrays: dict[str, Any] = {}
    for name in features.stored_arrays:
        width = getattr(features, name).shape[1]
        means_CD = _SIGNAL * generator.random((len(classes), width), np.float32)
        arrays[name] = LazyRows((len(videos), width), partial(random_rows, means_CD))
    ids = [video.id for video in videos]
    write_features(path, replace(features, ids=ids, windows=np.ones(len(ids), int), **arrays))
