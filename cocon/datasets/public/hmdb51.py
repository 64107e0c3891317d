"""HMDB51 (Kuehne et al. 2011): 6,766 videos, 51 classes, 3 official splits of 3,570 + 1,530."""

import re
from itertools import chain
from pathlib import Path

from cocon.config.schema import Hmdb51Dataset
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video
from cocon.datasets.public.local_copy import folder_of_lists, locate, splits_with_lists
from cocon.datasets.published import Archive, Download, Extent, Official, Part, Source
from cocon.errors import DatasetError
from cocon.files.download import Pin
from cocon.text.lists import read_list

SPLITS = ("1", "2", "3")
ROLE_OF_FLAG = {"0": UNUSED, "1": TRAIN, "2": TEST}
_ADVICE = (
    "get them with `cocon run get_{name}` (2 GB), or put your hmdb51_org.rar into {archives} "
    "first, or the videos anywhere below {videos}"
)
_COUNT = 6_766
_CLASSES = """
    brush_hair cartwheel catch chew clap climb climb_stairs dive draw_sword dribble drink eat fall_floor
    fencing flic_flac golf handstand hit hug jump kick kick_ball kiss laugh pick pour pullup punch push
    pushup ride_bike ride_horse run shake_hands shoot_ball shoot_bow shoot_gun sit situp smile smoke
    somersault stand swing_baseball sword sword_exercise talk throw turn walk wave
"""
_OFFICIAL = Official(
    videos=_COUNT,
    classes=51,
    class_names=frozenset(_CLASSES.split()),
    splits=dict.fromkeys(SPLITS, (3570, 1530)),
    per_class=(70, 30),
    extent=Extent(_COUNT, 630_000, (240, 320), "mpeg4"),
)
# The authors' account; their own server has lost the files. Other projects record the same hashes; the
# sizes are not published.
_HOME = "https://huggingface.co/datasets/Serrelab/hmdb51/resolve/main"


def _part(name: str, sha256: str) -> Part:
    return (Archive(name, (f"{_HOME}/{name}",), Pin(0, sha256)),)


_LISTS = _part("test_train_splits.rar", "229c94f845720d01eb3946d39f39292ea962d50a18136484aa47c1eba251d2b7")
#: One rar that holds a rar per class.
_VIDEOS = _part("hmdb51_org.rar", "9e714a0d8b76104d76e932764a7ca636f929fff66279cda3f2e326fa912a328e")
_DOWNLOAD = Download(
    re.compile(r"\w+_test_split[123]\.txt"), (_LISTS,), lambda fetch: [_VIDEOS], size=2_100_000_000
)


def _list_files(settings: Hmdb51Dataset) -> dict[str, list[Path]]:
    """Return the official lists of each split that has them, one per class, or raise ``DatasetError``."""
    folder = folder_of_lists(settings, _DOWNLOAD.list_name) or settings.lists
    labels = {path.stem.rpartition("_test_split")[0] for path in folder.glob("[!.]*_test_split[123].txt")}
    hint = (
        "get them with `cocon run get_NAME`, or unpack test_train_splits.rar of HMDB51 "
        f"so that files like wave_test_split1.txt are in {settings.lists}"
    )
    if not labels:
        raise DatasetError(f"there are no split lists in {settings.lists}", hint)
    lists = {split: sorted(folder / f"{label}_test_split{split}.txt" for label in labels) for split in SPLITS}
    return {split: lists[split] for split in splits_with_lists(settings, lists, hint)}


def list_videos(settings: Hmdb51Dataset) -> list[Video]:
    """Return every video in the official lists, where flag 1 means training, 2 test and 0 neither."""
    videos: dict[str, Video] = {}
    lists = _list_files(settings)
    for path in chain.from_iterable(lists.values()):
        label, _, split = path.stem.rpartition("_test_split")
        for line, name, flag in read_list(path):
            if flag not in ROLE_OF_FLAG:
                raise DatasetError(
                    f"{path}, line {line}: '{name} {flag}' is not of the form '<name>.avi <0|1|2>'",
                    "take the official list",
                )
            video_id = f"{label}/{name.removesuffix('.avi')}"
            if video_id not in videos:
                file = settings.videos / label / name
                roles = dict.fromkeys(lists, UNUSED)
                videos[video_id] = Video(video_id, file, label, film_of(name, label), roles)
            videos[video_id].splits[split] = ROLE_OF_FLAG[flag]
    locate(list(videos.values()), settings)
    return list(videos.values())


def film_of(name: str, label: str) -> str:
    """Return the film that a clip was cut from: the part of its name before ``_<label>_``."""
    return name.rpartition(f"_{label}_")[0] or name


SOURCE = Source("HMDB51", list_videos, _ADVICE, _OFFICIAL, _DOWNLOAD)
