"""Finds the files of trackers and sensors in a folder, and the recording to which each belongs."""

import os
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path, PurePath

from cocon.errors import DatasetError
from cocon.files.videos import RARE_SUFFIXES, VIDEO_SUFFIXES, videos_below
from cocon.signals.formats.points import SENSORS
from cocon.signals.read import EXPORTS, SUFFIXES
from cocon.text.words import listed, look_alike

_VIDEO = "|".join(map(re.escape, (*VIDEO_SUFFIXES, *RARE_SUFFIXES)))
_SUFFIX = re.compile(rf"({_VIDEO}|{'|'.join(map(re.escape, (*SUFFIXES, *EXPORTS)))})$", re.I)
#: what trackers add to the name of a video, in the order in which it is taken away
_ADDED = (
    re.compile(r"(?<=.)(DLC|DeepCut)_(?i:[a-z]*net|dekr|rtm|ctd|top|animal).*shuffle\d.*"),
    re.compile(r"(?<=.)((?<![_ -])(DLC|DeepCut)(_.*|$)|_?DLC_.*shuffle\d.*|_DLC_3D.*|_superanimal_.*)"),
    re.compile(r"^.*\.\d{3}_(?=.+\.analysis$)"),  # SLEAP's project, and the number of the video in it
    re.compile(
        rf"(?<=.)({_VIDEO}|\.(predictions|analysis|tracked|slp|\d{{6}}_\d{{6}})|[._]filtered)+$", re.I
    ),
)
_SENSOR = re.compile(r"^{0}[_ -](?=.)|(?<=.)[_ -]{0}$".format("(acc|accel|accelerometer|gyro|gyroscope|imu)"))
_BY_PRODUCT = re.compile(
    r"(DLC|DeepCut|superanimal)_.*(\.pickle|\.json|_skeleton\.\w+)$|^(CollectedData_|machinelabels|~\$)"
    r"|_(temporal_norm|pixel_error|pca_\w+_error|bbox)\.csv$"  # Lightning Pose
    r"|^(?i:readme|licen[cs]e|notes|log|metadata)\.\w+$|^layout\.(csv|xlsx)$"
)
#: words that say what a file holds, not of which recording
_CONTENT = (
    rf"{SENSORS}|tracks?|tracking|trajectories|poses?|keypoints|dlc|sleap|predictions"
    r"|kin(ematics)?|e[cem]g|data|[23]d"
)
#: beside the numbers of :func:`_spellings`: a name without the word that all recordings have
_BESIDE_VIEW = -1
#: A form of a file that is newer by more than so many seconds was not written together with the other.
_LATER_SECONDS = 60


def recording_name(path: PurePath) -> str:
    """The name of a file without what trackers add: ``a`` of ``aDLC_resnet50_miceMay1shuffle1_500.csv``."""
    name = _SUFFIX.sub("", path.name)
    if name == "trajectories":  # idtracker.ai names the folder
        sessions = [part for part in path.parts if part.startswith("session_")]
        return sessions[-1].removeprefix("session_") if sessions else name
    for added in _ADDED:
        name = added.sub("", name)
    is_plain_table = name == path.stem and path.suffix.lower() in SUFFIXES
    return _SENSOR.sub("", name) if is_plain_table else name


def is_overlay(video: PurePath) -> bool:
    """Whether a video is a tracker's copy of a recording, with the points drawn in."""
    return bool(re.search(r"(DLC|DeepCut|superanimal)_.*_(labeled|full)(_\w+_adapt)?$", video.stem))


def signal_files(folder: Path, *, legacy: bool = False) -> list[Path]:
    """Return the files of trackers and sensors in a folder and below it, sorted. A file gives itself.

    Hidden files and the trackers' by-products are left out, and so are all forms of one file but the
    preferred one. A format that is not read is listed where it seems to be all that a recording has, so that
    reading it says what to export. With ``legacy``, the times of the files are not looked at.

    Raises:
        DatasetError: there is no such folder.
    """
    if folder.is_file():
        return [folder]
    files = [path for path in files_but_videos(folder) if not _BY_PRODUCT.search(path.name)]
    forms = defaultdict(list)
    for path in files:
        if path.suffix.lower() in SUFFIXES:
            forms[unfiltered_stem(path)].append(path)
    readable = [_preferred_form(paths, legacy) for paths in forms.values()]
    recordings = set(map(recording_name, readable))

    def needs_export(path: Path) -> bool:
        suffix = path.suffix.lower()
        if suffix not in EXPORTS or recording_name(path) in recordings:
            return False
        if readable and (suffix in (".json", ".zip") or path.name.startswith("labels.")):
            return False  # settings, a copy, or SLEAP's project
        return not any(other.name.startswith(f"{path.stem}.") for other in readable)

    return sorted([*readable, *filter(needs_export, files)])


def files_but_videos(folder: Path) -> list[Path]:
    """Return the visible files below a folder that are no videos. Raises DatasetError if it is unreadable."""
    files: list[Path] = []
    try:
        list(videos_below(folder, all_formats=False, left_out=files))
    except OSError as error:
        raise DatasetError(f"{error.filename} cannot be read: {error.strerror}") from None
    return files


def unfiltered_stem(path: Path) -> Path:
    """Return what all forms of one file have in common: ``a`` for ``a.csv`` and ``a_filtered.h5``."""
    return path.parent / re.sub(r"[._]?filtered$", "", path.stem)


def is_newer(path: Path, other: Path) -> bool:
    """Return whether a file was saved clearly later than another one."""
    return path.exists() and other.exists() and path.stat().st_mtime > other.stat().st_mtime + _LATER_SECONDS


def _preferred_form(paths: list[Path], legacy: bool) -> Path:
    """Prefer a filtered file to a raw one, and then csv to h5, unless a tracker has saved the h5 later."""
    preferred = min(paths, key=lambda path: (-len(path.stem), SUFFIXES.index(path.suffix.lower())))
    corrected = preferred.with_suffix(".h5")  # DeepLabCut saves corrected tracks only in this form.
    is_from_tracker = any(added.search(preferred.stem) for added in _ADDED)
    if is_from_tracker and not legacy and is_newer(corrected, preferred):
        return corrected
    return preferred


def match_files(
    recordings: Sequence[str],
    folder: Path,
    *,
    ignore: Collection[Path] = (),
    strict: bool = True,
    legacy: bool = False,
) -> dict[str, Path]:
    """The file of each recording that has one, by their names; folders decide between equal names.

    Args:
        recordings: such as ``day1/a.mp4``, ``a``, or the name of another tracker's or sensor's file.
        folder: of the files. A single file belongs to a single recording whatever its name.
        ignore: files that are something else, such as the table of events.
        strict: every file has to belong to a recording.
        legacy: see :func:`signal_files`.

    Raises:
        DatasetError: a file belongs to no recording or to several, or two belong to one.
    """
    if folder.is_file() and len(recordings) == 1:
        return {recordings[0]: folder}
    root = folder.parent if folder.is_file() else folder
    ignored, view = set(map(os.path.realpath, ignore)), root.resolve().name
    known = defaultdict(list)
    for recording in dict.fromkeys(recordings):
        for key in enumerate(_spellings(PurePath(recording), view)):
            known[key].append(recording)
    for recording, name in _without_common_word(recordings).items():
        known[_BESIDE_VIEW, look_alike(name)].append(recording)
    found: dict[str, Path] = {}
    for path in signal_files(folder, legacy=legacy):
        if os.path.realpath(path) in ignored:
            continue
        keys = list(enumerate(_spellings(path.relative_to(root), view)))
        if view in path.name:  # wrist/wrist_a.csv belongs to ankle_a.csv
            keys.append((_BESIDE_VIEW, keys[-1][1]))
        owners = next(filter(None, (_nearest(path, root, known.get(key, [])) for key in keys)), [])
        if len(owners) > 1:
            raise DatasetError(
                f"{path} may belong to several recordings: {listed(owners, 3)}",
                "give it the name and the folder that its recording has",
            )
        if owners and found.setdefault(owners[0], path) != path:
            raise DatasetError(
                f"{found[owners[0]]} and {path} both belong to the recording '{owners[0]}'",
                "move one of them out of the folder",
            )
        if not owners and strict:
            raise DatasetError(
                f"{path} belongs to no recording: these are {listed(recordings, 3)}",
                "give it the name of its recording, or move it out of the folder",
            )
    return {recording: found[recording] for recording in recordings if recording in found}


def _spellings(path: PurePath, view: str) -> Iterator[str]:
    """Ever less exact names of the recording of a file in a folder that is called ``view``."""
    yield _SUFFIX.sub("", path.name)
    yield (name := recording_name(path))
    yield look_alike(name)
    content = f"(?:{_CONTENT}|{re.escape(view)})"
    bare = re.sub(rf"^(?:{content}(?:[\s._-]+|$))+|(?:[\s._-]+{content})+$", "", name, flags=re.I)
    yield look_alike(bare or path.parent.name)  # exp01/acc.csv


def _without_common_word(recordings: Sequence[str]) -> dict[str, str]:
    """The name of each recording without the word with which all begin or end; empty if there is none."""
    for pattern in (r"(?P<word>\D+?)[\s._-](?P<rest>.+)", r"(?P<rest>.+)[\s._-](?P<word>\D+)"):
        found = {each: re.fullmatch(pattern, recording_name(PurePath(each))) for each in recordings}
        if len(common := {match and match["word"] for match in found.values()}) == 1 and all(common):
            return {recording: match["rest"] for recording, match in found.items() if match}
    return {}


def _nearest(path: Path, root: Path, recordings: Sequence[str]) -> list[str]:
    """Those that share the most folders with a file; day2/a.csv does not belong to day1/a.mp4."""
    own = set(map(look_alike, path.relative_to(root).parent.parts))
    shared = {}
    for recording in recordings:
        other = set(map(look_alike, PurePath(recording).parent.parts))
        here, there = ({re.sub(r"\d+", "", part) for part in parts} for parts in (own - other, other - own))
        is_elsewhere = here and there and (root / recording).parent.is_dir() and not os.path.isabs(recording)
        if not (here & there or is_elsewhere):
            shared[recording] = len(own & other), own == other
    return [recording for recording in shared if shared[recording] == max(shared.values())]
