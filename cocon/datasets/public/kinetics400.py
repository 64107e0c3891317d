"""Kinetics-400 (Kay et al. 2017): about 240,000 clips of ten seconds; some are always missing."""

import contextlib
import re
from collections.abc import Callable, Iterator
from operator import itemgetter
from pathlib import Path, PurePath

from cocon.config.schema import Kinetics400Dataset
from cocon.datasets.manifest import TEST, TRAIN, Video
from cocon.datasets.public.local_copy import folder_of_lists, locate
from cocon.datasets.published import Archive, Download, Extent, Official, Part, Source
from cocon.errors import DatasetError
from cocon.text.decoding import read_text
from cocon.text.tables import cell_text, check_text, open_table

_ADVICE = (
    "get them with `cocon run get_{name}` (about 380 GB), or put the clips anywhere below {videos}; "
    "a file is known by its name, <youtube id>_<start>_<end>.mp4 with six-digit seconds"
)
#: 443 GB for the 299,758 clips of all three lists (github.com/cvdfoundation/kinetics-dataset/issues/15)
_BYTES_PER_CLIP = 1_480_000
#: Kay et al. name 400 classes; how many clips are left depends on when they were collected.
_OFFICIAL = Official(
    classes=400,
    may_lack=0.1,
    # 50 clips per class for validation (Kay et al. 2017, arXiv 1705.06950)
    expected=(220_000, 20_000),
    extent=Extent(
        240_000, 65_000_000, (256, 340), "libx264", "the published dataset, as far as it is available"
    ),
)
_LIST_NAME = re.compile(r"(train|val)\.csv")
# The copy of the Common Visual Data Foundation. Neither sizes nor hashes are published: damage is detected by
# the checksum inside every gzip file.
_CVDF = "https://s3.amazonaws.com/kinetics/400"
_LISTS = tuple((Archive(f"{name}.csv", (f"{_CVDF}/annotations/{name}.csv",)),) for name in ("train", "val"))
_REPLACEMENTS = Archive(
    "replacement_for_corrupted_k400.tgz", (f"{_CVDF}/replacement_for_corrupted_k400.tgz",)
)
#: The labels of the test list were not public for years: everyone reports on the validation list.
ROLE_OF_LIST = {"train": TRAIN, "val": TEST}
COLUMNS: dict[str, tuple[str, ...]] = {"label": (), "youtube_id": (), "time_start": (), "time_end": ()}


def list_parts(fetch: Callable[[Archive], Path]) -> list[Part]:
    """Return the tar files of about a thousand clips each, and last the one that replaces broken clips."""
    parts: list[Part] = []
    for name in ROLE_OF_LIST:
        index = f"k400_{name}_path.txt"
        for url in read_text(fetch(Archive(index, (f"{_CVDF}/{name}/{index}",)))).split():
            parts.append((Archive(f"{name}/{url.rpartition('/')[2]}", (url,)),))
    return [*parts, (_REPLACEMENTS,)]


def is_replacement(path: PurePath) -> bool:
    """Return whether a path is within ``replacement/`` or the published archive of replacements."""
    archive = _REPLACEMENTS.name.removesuffix(".tgz")
    return any(part == "replacement" or part.startswith(archive) for part in path.parts)


def list_videos(settings: Kinetics400Dataset) -> list[Video]:
    """Return every clip of the two official tables. A missing clip gets the path where it belongs.

    Raises:
        DatasetError: when a table is missing, lacks a column or has a time that is no number, or two files
            of one name differ.
    """
    lists = folder_of_lists(settings, _LIST_NAME) or settings.lists
    videos = []
    for list_name, role in ROLE_OF_LIST.items():
        expected = settings.videos / list_name
        splits = {"1": role}
        for label, youtube_id, times in _rows(lists / f"{list_name}.csv"):
            name = f"{youtube_id}_{times}"
            location = f"{expected}/{label.replace(' ', '_')}/{name}.mp4"  # 240,000 paths take seconds
            videos.append(Video(f"{list_name}/{name}", location, label, youtube_id, splits))
    locate(videos, settings)
    return videos


def _parse_seconds(text: str, table: Path, line: int) -> int:
    """Parse a whole number of seconds, written as 10 or as 10.0."""
    with contextlib.suppress(ValueError):
        return int(text)
    with contextlib.suppress(ValueError):
        seconds = float(text)
        if seconds.is_integer() and seconds >= 0:
            return int(seconds)
    raise DatasetError(
        f"{table}, line {line}: the time '{text}' is not a whole number of seconds",
        "take the official list, or correct the line",
    )


def _rows(path: Path) -> Iterator[tuple[str, str, str]]:
    """Yield each row's label, YouTube id, and times in the form ``000010_000020`` of file names."""
    if not path.is_file():
        raise DatasetError(
            f"the table {path} is missing",
            "get the dataset with `cocon run get_NAME` (about 380 GB), or put the official train.csv and "
            f"val.csv of Kinetics-400 into {path.parent}",
        )
    with open_table(path, COLUMNS) as table:
        table.need(*COLUMNS)
        cells = itemgetter(*map(table.columns.index, COLUMNS))
        # Labels and times repeat: each is checked once.
        labels: dict[str, str] = {}
        times: dict[tuple[str, str], str] = {}
        for line, row in table.rows(whole=True):
            label, youtube_id, start, end = cells(row)
            if not (youtube_id := cell_text(youtube_id)):
                raise DatasetError(f"{path}, line {line}: the column youtube_id is empty", "delete the line")
            if label not in labels:
                check_text(cell_text(label), "label", f"{path}, line {line}")
                labels[label] = " ".join(cell_text(label).split())
            if (span := (start, end)) not in times:
                times[span] = "_".join(f"{_parse_seconds(cell_text(time), path, line):06d}" for time in span)
            yield labels[label], youtube_id, times[span]


# 380 GB are only downloaded on request.
_DOWNLOAD = Download(_LIST_NAME, _LISTS, list_parts, is_replacement, _BYTES_PER_CLIP, is_automatic=False)
SOURCE = Source("Kinetics-400", list_videos, _ADVICE, _OFFICIAL, _DOWNLOAD)
