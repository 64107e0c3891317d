"""Finds the files of trackers and sensors in a folder, and tells them from logs and by-products."""

import re
from pathlib import Path, PurePath

import numpy as np

from cocon.errors import DatasetError
from cocon.files.videos import RARE_SUFFIXES, VIDEO_SUFFIXES, is_picture_folder, videos_below
from cocon.grouping import grouped
from cocon.signals.formats.landmarks import has_file_per_frame
from cocon.signals.formats.measurements import NothingMeasuredError
from cocon.signals.read import EXPORTS, read_signal, readable_suffixes

_VIDEO = "|".join(map(re.escape, (*VIDEO_SUFFIXES, *RARE_SUFFIXES)))
#: What trackers add to the name of a video, in the order in which it is removed.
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
#: What recorders write beside their pictures has one of these words in its name.
_METADATA = re.compile(
    r"(?<![a-z])(time_?stamps?|times|meta(data)?|(in|ex)trinsics?|calib\w*)(?![a-z])", re.I
)
#: A recorder notes these settings for each frame. A table of which they are most channels is its log.
_CAMERA_SETTING = re.compile(
    r"(?<![a-z])(exposure|gain|shutter|iso|aperture|iris|focus|zoom|gamma|brightness|contrast|saturation"
    r"|white.?balance|a?wb|black.?level|fps|frame|dropped|keyframe|bytes|width|height|pts|dts|gpio|trigger"
    r"|line.?status|temperature)",
    re.I,
)
#: A table of fewer rows beside pictures holds settings, such as the matrix of a camera.
_FEWEST_SAMPLES = 5
#: So many tables are read to decide whether all are logs.
_INSPECTED = 3
#: A form of a file that is newer by more than so many seconds was not written together with the other.
_LATER_SECONDS = 60


def recording_name(path: PurePath) -> str:
    """Return the name of a file's recording: that :func:`without_additions`, and ``a`` for ``acc_a.txt``."""
    name = without_additions(path)
    is_plain_table = name == path.stem and path.suffix.lower() in readable_suffixes()
    return _SENSOR.sub("", name) if is_plain_table else name


def without_additions(path: PurePath) -> str:
    """Return a file's name without what trackers add: ``aDLC_resnet50_miceshuffle1_5.csv`` gives ``a``."""
    name = without_type(path)
    if name == "trajectories":  # idtracker.ai names the folder
        sessions = [part for part in path.parts if part.startswith("session_")]
        return sessions[-1].removeprefix("session_") if sessions else name
    for added in _ADDED:
        name = added.sub("", name)
    return name


def without_type(path: PurePath) -> str:
    """Return a file's name without its suffix, if that is one of videos, tracks or sensors."""
    suffixes = *VIDEO_SUFFIXES, *RARE_SUFFIXES, *readable_suffixes(), *EXPORTS
    return path.stem if path.suffix.lower() in suffixes else path.name


def is_overlay(video: PurePath) -> bool:
    """Return whether a video is a tracker's copy of a recording, with the points drawn in."""
    return bool(re.search(r"(DLC|DeepCut|superanimal)_.*_(labeled|full)(_\w+_adapt)?$", video.stem))


def signal_files(folder: Path) -> list[Path]:
    """Return the files of trackers and sensors in a folder and below it, sorted. A file gives itself.

    Hidden files and the trackers' by-products are left out, and so are all forms of one file but the
    preferred one. A format that is not read is listed where it seems to be all that a recording has, so that
    reading it says what to export. A folder with a NumPy file per frame counts as one file.

    Raises:
        DatasetError: there is no such folder.
    """
    if folder.is_file():
        return [folder]
    files = [path for path in files_but_videos(folder) if not _BY_PRODUCT.search(path.name)]
    array_folders = {path.parent for path in files if path.suffix == ".npy"}
    frame_folders = set(filter(has_file_per_frame, array_folders))
    files = [path for path in files if not (path.suffix == ".npy" and path.parent in frame_folders)]
    forms = grouped((path for path in files if path.suffix.lower() in readable_suffixes()), unfiltered_stem)
    readable = [_preferred_form(paths) for paths in forms.values()]
    recordings = set(map(recording_name, readable))

    def needs_export(path: Path) -> bool:
        suffix = path.suffix.lower()
        if suffix not in EXPORTS or recording_name(path) in recordings:
            return False
        if readable and (suffix in (".json", ".zip") or path.name.startswith("labels.")):
            return False  # settings, a copy, or SLEAP's project
        return not any(other.name.startswith(f"{path.stem}.") for other in readable)

    clips = [path for path in frame_folders if not any(other.is_relative_to(path) for other in readable)]
    return sorted([*readable, *clips, *filter(needs_export, files)])


def holds_videos(folder: Path) -> bool:
    """Return whether a view's folder has videos. Those that lie beside their own tracks do not count."""
    if not folder.is_dir():
        return folder.suffix.lower() in (*VIDEO_SUFFIXES, *RARE_SUFFIXES)
    videos = [video for video in videos_below(folder) if not is_overlay(video)]
    if is_picture_folder(folder):
        videos.append(folder)
    if not videos:
        return False
    tables = [path for path in signal_files(folder) if path.suffix.lower() != ".json"]
    tables = [path for path in tables if not _METADATA.search(path.stem)]
    video_names = {video.stem for video in videos}
    if len(videos) > len(tables) and video_names.isdisjoint(map(recording_name, tables)):
        return True
    return all(map(_is_log, tables[:_INSPECTED]))


def _is_log(path: Path) -> bool:
    """Return whether a table beside pictures has only their times, their numbers or the camera's settings."""
    try:
        signal = read_signal(path)
    except NothingMeasuredError:
        return True
    except DatasetError:  # beside video files, these are tracks whose fault the user has to hear of
        return path.suffix.lower() in readable_suffixes() and is_picture_folder(path.parent)
    if signal.is_keypoints:
        return False
    if 2 * sum(bool(_CAMERA_SETTING.search(name)) for name in signal.names) > len(signal.names):
        return True
    never_falls = bool((np.diff(signal.values_NPD, axis=0) >= 0).all())
    return never_falls or len(signal.values_NPD) < _FEWEST_SAMPLES


def files_but_videos(folder: Path) -> list[Path]:
    """Return the visible files below a folder that are no videos. Raises DatasetError if it is unreadable."""
    files: list[Path] = []
    try:
        list(videos_below(folder, all_formats=False, left_out=files))
    except OSError as error:
        hint = "" if folder.exists() else "if the folder has moved, give its new path with --view NAME=FOLDER"
        raise DatasetError(f"{error.filename} cannot be read: {error.strerror}", hint) from None
    return files


def unfiltered_stem(path: Path) -> Path:
    """Return what all forms of one file have in common: ``a`` for ``a.csv`` and ``a_filtered.h5``."""
    return path.parent / re.sub(r"[._]?filtered$", "", path.stem)


def is_newer(path: Path, other: Path) -> bool:
    """Return whether a file was saved clearly later than another one."""
    return path.exists() and other.exists() and path.stat().st_mtime > other.stat().st_mtime + _LATER_SECONDS


def _preferred_form(paths: list[Path]) -> Path:
    """Prefer a filtered file to a raw one, and then csv to h5, unless a tracker has saved the h5 later."""
    preferred = min(paths, key=lambda path: (-len(path.stem), readable_suffixes().index(path.suffix.lower())))
    corrected = preferred.with_suffix(".h5")  # DeepLabCut saves corrected tracks only in this form.
    is_from_tracker = any(added.search(preferred.stem) for added in _ADDED)
    if is_from_tracker and is_newer(corrected, preferred):
        return corrected
    return preferred
