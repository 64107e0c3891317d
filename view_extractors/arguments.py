"""Arguments that several commands share: videos (files, folders or a manifest), settings and resources."""

import argparse
import math
import os
from collections.abc import Sequence
from pathlib import Path

from cocon.config.load import parse_settings
from cocon.datasets.manifest import read_manifest
from cocon.errors import CoConError
from cocon.files import VIDEO_SUFFIXES, videos_below
from cocon.machine.host import available_cores
from view_extractors.base import Extractor, Resources
from view_extractors.registry import backends_of, extractor_class, section_of


def add_fps(parser: argparse.ArgumentParser) -> None:
    """Add ``--fps``."""

    def rate(text: str) -> float:
        if not 0 <= float(text) < math.inf:
            raise ValueError(text)
        return float(text)

    about = "frames per second that are stored, the same ones in every view (default 0: all)"
    parser.add_argument("--fps", type=rate, default=0.0, metavar="F", help=about)


def add_machine_arguments(parser: argparse.ArgumentParser, threads: bool = True) -> None:
    """Add ``--device``, ``--batch-size`` and, with ``threads``, ``--threads`` (otherwise 1)."""
    add = parser.add_argument_group("machine").add_argument
    if threads:
        add(
            "--threads",
            type=int,
            default=available_cores(),
            metavar="N",
            help="CPU threads of the network; decoding and writing have their own threads, but with 1 the "
            "stages take turns on one core, unless the network is on a GPU (default: all cores, %(default)s)",
        )
    else:
        parser.set_defaults(threads=1)
    add(
        "--device",
        choices=("auto", "cpu", "cuda"),
        default="auto",
        help="device of the networks; auto (the default): a GPU if there is one",
    )
    add(
        "--batch-size",
        type=int,
        metavar="B",
        help="frames that a network processes at once (default: 64 on a GPU, else 16); fewer if frames are "
        "large, and halved if the GPU's memory is too small",
    )


def resources_of(options: argparse.Namespace) -> Resources:
    """Threads and device; a number below 1 is an error."""
    for name in ("threads", "batch_size"):
        if getattr(options, name) is not None and getattr(options, name) < 1:
            raise CoConError(f"--{name.replace('_', '-')} must be at least 1")
    return Resources(options.threads, options.device)


def extractor_of(view: str, settings: str) -> Extractor:
    """The extractor of a view with the settings given on the command line."""
    backends_of(view)  # raises an error for an unknown view
    section = parse_settings(settings, section_of(view))
    return extractor_class(view, getattr(section, "backend", None))(section)


class Listing(dict[str, Path]):
    """Paths of videos by id.

    Attributes:
        was_there: of the videos of a manifest that records it, by id: whether the file was there when the
            manifest was made. Empty if most were missing: then the manifest was made before the videos
            arrived.
        checksums: of the videos of a manifest that has them, by id: the sha256 of the file.
    """

    def __init__(self) -> None:
        super().__init__()
        self.was_there: dict[str, bool] = {}
        self.checksums: dict[str, str] = {}


def from_names(names: Sequence[Path]) -> Listing:
    """Videos from files and folders given on the command line.

    The id of a file is its name without the suffix; that of a file in a folder is its path from there,
    without the suffix: ``walk/a`` for ``videos/walk/a.mp4``, when the folder is ``videos``.

    Raises:
        CoConError: two videos would have the same id, or a folder has none.
    """
    videos = Listing()
    for name in names:
        if name.is_dir():
            found = [(path.relative_to(name).with_suffix(""), path) for path in videos_below(name)]
            if not found:
                raise CoConError(
                    f"there is no video in the folder '{name}'",
                    f"a video's name ends in one of {' '.join(VIDEO_SUFFIXES)}",
                )
        else:
            found = [(Path(name.stem), name)]
        for short, path in found:
            # A name that is not UTF-8 still gives an id that can be written as text.
            video_id = os.fsencode(short.as_posix()).decode("utf-8", "backslashreplace")
            if video_id in videos:
                raise CoConError(
                    f"'{videos[video_id]}' and '{path}' would have the same id '{video_id}'",
                    "give a --manifest with the columns id and path",
                )
            videos[video_id] = path
    return videos


def from_manifest(table: Path) -> Listing:
    """The rows of a CSV table with the columns ``id`` and ``path``, and what it records of the files.

    Raises:
        CoConError: the table is missing, is no such table, a cell is empty, or an id occurs twice.
    """
    videos = Listing()
    for video in read_manifest(table):
        if video.id in videos:
            raise CoConError(
                f"{table}: the id '{video.id}' is listed twice", "rename or delete one of the two"
            )
        videos[video.id] = video.path
        if video.source.sha256:
            videos.checksums[video.id] = video.source.sha256
        if video.there is not None:
            videos.was_there[video.id] = video.there
    if 2 * sum(not there for there in videos.was_there.values()) > len(videos):
        videos.was_there.clear()
    return videos
