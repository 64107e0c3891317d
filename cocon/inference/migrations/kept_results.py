"""Finds the results of an archive that release 0.19.0 has kept, as far as they are certain to be right.

It named a result ``SIZES-CONTENT-STATE.npz``, in a folder for its task and plugins. Its files stay as they
are. Its chunks and the journals of earlier releases knew a video only by size and time, and are never used.
"""

import contextlib
import re
import zipfile
import zlib
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from cocon.datasets.manifest import Video
from cocon.errors import CoConError
from cocon.files import VIDEO_SUFFIXES, fingerprint
from cocon.files.checked import parse_object, read_npz
from cocon.files.sampled_hash import files_of_video, hash_of_files, is_sampled_whole
from cocon.inference.archive.computation import Computation
from cocon.inference.archive.inputs import Inputs
from cocon.inference.archive.store import may_pass
from cocon.shards.format import FileState
from cocon.signals.clock import SignalFile
from cocon.signals.options import ReadOptions
from cocon.video import Footage
from cocon.video.precomputed import pictures_of
from cocon.video.series import series_in

Arrays = Mapping[str, np.ndarray]

_NAME = re.compile(r"(?P<sizes>[0-9a-f]{16})-(?P<content>[0-9a-f]{16})-[0-9a-f]{16}\.npz")
#: A timeline of a model of clips, and today an embedding, computes no video of fewer seconds in chunks.
_NEVER_IN_CHUNKS = 260
#: A reason named only the first fault of a file, and those of three chunks. A fault of access may be hidden.
_MAY_HIDE_A_FAULT = re.compile(r"frames left out|(from \d+ s: .*){2}", re.DOTALL)
_OF_DAMAGED_FILE = (OSError, ValueError, KeyError, EOFError, RuntimeError, zipfile.BadZipFile, zlib.error)


def former_results(
    root: Path, computation: Computation, videos: Sequence[Video], inputs: Inputs
) -> Iterator[tuple[Video, Arrays]]:
    """Yield those videos that have such a result of this computation in a hidden folder, with its arrays."""
    folder = root / fingerprint([computation.task, computation.plugins])
    if computation.corrections or not folder.is_dir():
        return
    matches = list(filter(None, (_NAME.fullmatch(path.name) for path in folder.iterdir())))
    known_sizes = {match["sizes"] for match in matches}
    by_content = {match["content"]: match.string for match in matches}
    for video in videos:
        arrays = None
        with contextlib.suppress(CoConError, *_OF_DAMAGED_FILE):
            sizes = _sizes(video)
            if sizes in known_sizes and _was_hashed_whole(video):
                arrays = _if_certain(video, read_npz(folder / by_content[_content(video, sizes, inputs)]))
        if arrays:
            yield video, arrays


def _sizes(video: Video) -> str:
    """Return SIZES, which covers how the files of a video are read, too."""
    footage = Footage.of(video.path)
    description = [
        None,
        video.span,
        video.stretch,
        footage.region,
        footage.offset,
        {name: _described(file) for name, file in video.signals.items()},
        {name: path.name for name, path in video.second_videos.items()},
        {name: reading.parameters() for name, reading in video.readings.items()},
        list(video.precomputed),
    ]
    sizes = [*map(_size_of, video.files), *(state.size for state in video.states_of_pictures)]
    return fingerprint([description, sizes])


def _described(file: SignalFile) -> list[Any]:
    return [file.path.name, file.rate, options_in_keys(file.options), file.offset, file.until]


def _size_of(path: Path) -> int:
    files = _files_of(path) if path.is_dir() else [path]
    return sum(FileState.of(file).size for file in files)


def _files_of(path: Path) -> list[Path]:
    return list(files_of_video(path)) or sorted(filter(Path.is_file, path.iterdir()))


def _was_hashed_whole(video: Video) -> bool:
    """Return whether CONTENT covers all bytes. It sampled the file of a range, and took only one series."""
    for path in video.files:
        files = Footage.of(path).files
        is_sampled = video.span is not None and files[0].suffix.lower() in VIDEO_SUFFIXES
        if is_sampled and not is_sampled_whole(path, sum(file.stat().st_size for file in files)):
            return False
        if any(len(series_in(file)) > 1 for file in files):
            return False
    return True


def _content(video: Video, sizes: str, inputs: Inputs) -> str:
    hashes = []
    for path in video.files:
        path = Footage.of(path).uncropped
        files = _files_of(path)
        digest = inputs.hash_of(files[0]) if len(files) == 1 else hash_of_files(files)
        if video.span is not None and path.suffix.lower() in VIDEO_SUFFIXES:
            hashes.append(digest)
        else:
            hashes.append(fingerprint([digest, [file.name for file in files] if len(files) > 1 else []]))
    for view, folder in video.precomputed.items():
        frames = pictures_of(view, folder) if folder else []
        hashes.append(hash_of_files(picture for frame in frames for picture in frame))
    return fingerprint([sizes, hashes])


def _if_certain(video: Video, arrays: Arrays) -> Arrays | None:
    is_certain = _are_certain_scores if "results" in arrays else _are_certain_embeddings
    return arrays if is_certain(video, arrays) else None


def _are_certain_scores(video: Video, arrays: Arrays) -> bool:
    results = parse_object(str(arrays["results"]))["videos"]
    if any(_may_be_incomplete(result["reason"]) for result in results):
        return False
    # The chunks of windows were resumed whatever the rate, the columns and the offset of a sensor were.
    return not (video.signals and "0.frames" in arrays and np.ptp(arrays["0.frames"]) > _NEVER_IN_CHUNKS)


def _are_certain_embeddings(video: Video, arrays: Arrays) -> bool:
    _, reason = arrays["status"].tolist()
    is_video = all(file.path != video.path for file in video.signals.values())
    has_other_windows_today = is_video and arrays["end"].max() - arrays["start"].min() > _NEVER_IN_CHUNKS
    return not (_may_be_incomplete(reason) or has_other_windows_today)


def _may_be_incomplete(reason: str) -> bool:
    return may_pass(reason) or bool(_MAY_HIDE_A_FAULT.search(reason))


def options_in_keys(options: ReadOptions) -> list[object]:
    """Return options in the form of 0.19.0, after which the kept results of archives are named."""
    return [options.roles, False, options.region, True]
