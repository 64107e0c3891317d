"""Kinetics-400 (Kay et al. 2017): about 240,000 clips of ten seconds; some are always missing."""

import contextlib
import filecmp
import os
import re
from collections.abc import Callable, Iterator
from operator import itemgetter
from pathlib import Path, PurePath

from cocon.config.schema import Kinetics400Dataset
from cocon.datasets.manifest import TEST, TRAIN, Video
from cocon.datasets.published import Archive, Download, Extent, Official, Part, Source
from cocon.errors import DatasetError
from cocon.shards.format import UNKNOWN
from cocon.text.tables import cell_text, check_text, open_table, read_text

_ADVICE = (
    "get them with `cocon run get_{name}` (about 380 GB), or put the clips anywhere below {videos}; "
    "a file is known by its name, <youtube id>_<start>_<end>.mp4 with six-digit seconds"
)
#: 443 GB for the 299,758 clips of all three lists (github.com/cvdfoundation/kinetics-dataset/issues/15)
_BYTES_PER_CLIP = 1_480_000
#: Kay et al. name 400 classes; how many clips are left depends on when they were collected
_OFFICIAL = Official(
    0,
    400,
    may_lack=0.1,
    # 50 clips per class for validation (Kay et al. 2017, arXiv 1705.06950)
    expected=(220_000, 20_000),
    extent=Extent(
        240_000, 65_000_000, (256, 340), "libx264", "the published data set, as far as it can be had"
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
#: the labels of the test list were not public for years: everyone reports on the validation list
ROLE_OF_LIST = {"train": TRAIN, "val": TEST}
COLUMNS: dict[str, tuple[str, ...]] = {"label": (), "youtube_id": (), "time_start": (), "time_end": ()}


def list_parts(fetch: Callable[[Archive], Path]) -> list[Part]:
    """Tar files of about a thousand clips, then one with whole copies of clips that are broken in these."""
    parts: list[Part] = []
    for name in ROLE_OF_LIST:
        index = f"k400_{name}_path.txt"
        for url in read_text(fetch(Archive(index, (f"{_CVDF}/{name}/{index}",)))).split():
            parts.append((Archive(f"{name}/{url.rpartition('/')[2]}", (url,)),))
    return [*parts, (_REPLACEMENTS,)]


def is_replacement(path: PurePath) -> bool:
    """Whether a file is in a replacement for broken clips: ``replacement/`` or the published archive."""
    archive = _REPLACEMENTS.name.removesuffix(".tgz")
    return any(part == "replacement" or part.startswith(archive) for part in path.parts)


def list_videos(settings: Kinetics400Dataset) -> list[Video]:
    """Every clip of the two tables; one whose file is missing gets the path where it would be looked for.

    Raises:
        DatasetError: when a table is missing, lacks a column or has a time that is no number, or two files
            of one name differ.
    """
    present, links = _present(settings.videos)
    videos = []
    for list_name, role in ROLE_OF_LIST.items():
        expected, splits = settings.videos / list_name, {"1": role}
        for label, youtube_id, times in _rows(settings.lists / f"{list_name}.csv"):
            name = f"{youtube_id}_{times}.mp4"
            folder = present.get(name)
            there = True if folder and name not in links else None
            folder = folder or f"{expected}/{label.replace(' ', '_')}"
            place = f"{folder}/{name}"  # a string: 240,000 paths take seconds
            video_id = f"{list_name}/{youtube_id}_{times}"
            videos.append(Video(video_id, place, label, youtube_id, splits, UNKNOWN, there))
    return videos


def _present(videos: Path) -> tuple[dict[str, str], set[str]]:
    """The folder of every file below a folder, by the file's name; and the names that may lead to no file."""
    present: dict[str, str] = {}
    twins: dict[str, list[str]] = {}
    links, below = set(), [str(videos)]
    for folder in below:  # os.walk does not tell files from broken links
        with contextlib.suppress(OSError), os.scandir(folder) as entries:
            for entry in entries:
                name = entry.name
                if not entry.is_file(follow_symlinks=False):
                    if os.path.isdir(entry):
                        below += [] if entry.is_symlink() else [entry.path]
                        continue
                    links.add(name)
                if present.setdefault(name, folder) != folder:
                    twins.setdefault(name, [present[name]]).append(folder)
    for name, folders in twins.items():
        if name.endswith(".mp4"):
            present[name] = _folder_that_counts(videos, name, sorted(folders))
    return present, links


def _folder_that_counts(videos: Path, name: str, folders: list[str]) -> str:
    """Of folders with files of one name: that with replacements, or any of them if the files are the same."""
    folders = [folder for folder in folders if os.path.isfile(f"{folder}/{name}")] or folders[:1]
    whole = [folder for folder in folders if is_replacement(Path(folder).relative_to(videos))]
    first, *others = whole or folders
    for other in others:
        pair = f"{first}/{name}", f"{other}/{name}"
        if not filecmp.cmp(*pair, shallow=False):
            sizes = " and ".join(f"{path} ({os.path.getsize(path):,} bytes)" for path in pair)
            raise DatasetError(
                f"two files with the same name differ: {sizes}",
                "remove the broken one, or put the intact one into a folder 'replacement'",
            )
    return first


def _seconds(text: str, table: Path, line: int) -> int:
    """A time as the lists have it, or as other programs write it: 10 or 10.0."""
    with contextlib.suppress(ValueError):
        return int(text)
    try:
        seconds = float(text)
        if seconds.is_integer() and seconds >= 0:
            return int(seconds)
    except ValueError:
        pass
    raise DatasetError(
        f"{table}, line {line}: the time '{text}' is not a whole number of seconds",
        "take the official list, or correct the line",
    )


def _rows(path: Path) -> Iterator[tuple[str, str, str]]:
    """Label, YouTube id, and start and end as in the name of a file, row by row."""
    if not path.is_file():
        raise DatasetError(
            f"the table {path} is missing",
            "get them with `cocon run get_NAME`, or put the official train.csv and val.csv of "
            f"Kinetics-400 into {path.parent}",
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
                times[span] = "_".join(f"{_seconds(cell_text(time), path, line):06d}" for time in span)
            yield labels[label], youtube_id, times[span]


_DOWNLOAD = Download(_LIST_NAME, _LISTS, list_parts, is_replacement, _BYTES_PER_CLIP)
SOURCE = Source("Kinetics-400", list_videos, _ADVICE, _OFFICIAL, _DOWNLOAD)
