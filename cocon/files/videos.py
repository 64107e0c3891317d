"""Finds the videos among the files of a folder. For one on another machine, the last run's record answers."""

import os
import re
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path, PurePath

from cocon.errors import DatasetError
from cocon.files.addresses import SCHEME, Address, without_secrets
from cocon.files.file_managers import is_hidden
from cocon.files.read_once import open_cache

#: The usual suffixes of videos, in lower case.
VIDEO_SUFFIXES = (
    *(".3gp", ".asf", ".avi", ".flv", ".m2ts", ".m4v", ".mkv", ".mov", ".mp4"),
    *(".mpeg", ".mpg", ".mts", ".ogv", ".ts", ".vob", ".webm", ".wmv"),
)
#: Less common suffixes of videos. A file whose suffix is in none of these lists is probed by the decoder.
RARE_SUFFIXES = (".264", ".265", ".dav", ".dv", ".h264", ".h265", ".hevc", ".m2v", ".mjpeg", ".mxf", ".y4m")
_NO_VIDEO = (
    *(".txt", ".csv", ".tsv", ".json", ".xml", ".yaml", ".md", ".xlsx", ".pdf", ".srt"),
    *(".jpg", ".jpeg", ".png", ".bmp", ".tif", ".tiff", ".webp", ".wav", ".mp3"),
    *(".npy", ".npz", ".h5", ".zip", ".tar", ".part", ".crdownload", ".bak"),
)
#: Matches the protocols of live streams, also those that cannot be read.
_STREAM = re.compile(r"(rtsp[a-z]?|https?|rtmp[a-z]*|srt|rtp|udp|tcp|rist|wss?|webrtc|whep|mms[ht]?|ndi)://")
#: Matches the address of a file to download. With parameters, or as ``live.mp4``, it may be that of a stream.
_DOWNLOAD = re.compile(
    r"https?://[^?]+/[^?]*(?<!live)(?<!stream)\.(mp4|m4v|mov|avi|mkv|wmv|csv|zip)", re.IGNORECASE
)
#: Matches USER:PASSWORD@HOST/PATH, which is an address without its scheme.
_WITHOUT_SCHEME = re.compile(r"[^/\\:]+:[^/\\]+@(?P<location>[\w.-]+(:\d+)?)/.*")

#: For each folder that this process has listed: the files of the last run if it is on another machine, and
#: else none. All paths are absolute. :mod:`cocon.datasets.known.recall` fills it.
recorded_files: dict[str, Collection[str]] = {}


def is_elsewhere(path: Path | str) -> bool:
    """Return whether a path is a folder that is on another machine, or lies in one."""
    folders = [os.path.join(folder, "") for folder, files in recorded_files.items() if files]
    return bool(folders) and os.path.join(os.path.abspath(path), "").startswith(tuple(folders))


def is_folder(path: Path) -> bool:
    """Return whether a path is a folder of videos, here or on another machine."""
    return path.is_dir() or is_elsewhere(path)


def exists(path: Path | str) -> bool:
    """Return whether a file exists, here or on another machine."""
    return os.path.exists(path) or any(os.path.abspath(path) in files for files in recorded_files.values())


def lexists(path: Path | str) -> bool:
    """Return whether a path :func:`exists`, or is a link that leads nowhere."""
    return exists(path) or os.path.islink(path)


def videos_below(
    folder: Path, *, all_formats: bool = True, left_out: list[Path] | None = None
) -> Iterator[Path]:
    """Yield the videos in a folder and its subfolders, sorted by name.

    Hidden files are skipped, and links are followed. A folder of numbered pictures is one video. If there is
    an ``a.mp4``, then ``a.h264``, ``a.gif`` and the pictures in ``a/`` count as copies of it and are skipped.

    Args:
        folder: the folder to search.
        all_formats: whether to accept all that the decoder reads, or only :data:`VIDEO_SUFFIXES`.
        left_out: a list that receives the skipped paths, except hidden ones.
    """
    if is_elsewhere(folder):
        root = os.path.abspath(folder)
        files = map(Path, set().union(*recorded_files.values()))
        yield from sorted(folder / file.relative_to(root) for file in files if file.is_relative_to(root))
        return
    walks: dict[object, list[tuple[Path, bool]]] = open_cache()  # a run goes through a folder once
    key = os.getcwd(), folder, all_formats
    walked = []
    for path, is_video in walks.get(key) or _walk(folder, frozenset(), all_formats):
        walked.append((path, is_video))
        if is_video:
            yield path
        elif left_out is not None:
            left_out.append(path)
    walks[key] = walked


def _walk(folder: Path, above: frozenset[str], all_formats: bool) -> Iterator[tuple[Path, bool]]:
    """Yield each file with whether it is a video. The real paths of the folders ``above`` end cycles."""
    above |= {os.path.realpath(folder)}
    entries = [entry for entry in os.scandir(folder) if not is_hidden(entry.name)]
    entries.sort(key=lambda entry: entry.name)
    video_stems = {
        entry.name.rpartition(".")[0] for entry in entries if entry.name.lower().endswith(VIDEO_SUFFIXES)
    }
    for entry in entries:
        path = folder / entry.name
        if not _leads_to_folder(entry):
            is_video = entry.name.lower().endswith(VIDEO_SUFFIXES) or (
                all_formats and path.stem not in video_stems and _can_be_decoded(path)
            )
        elif entry.is_symlink() and os.path.realpath(entry) in above:
            continue
        elif all_formats and is_picture_folder(path):
            is_video = entry.name not in video_stems
        else:
            yield from _walk(path, above, all_formats)
            continue
        yield path, is_video


def is_picture_folder(path: Path) -> bool:
    """Return whether a folder is an image sequence: it has numbered pictures and no video files."""
    from cocon.video import numbered_pictures  # PyAV takes time to load

    suffixes = (*VIDEO_SUFFIXES, *RARE_SUFFIXES)
    if any(name.lower().endswith(suffixes) for name in os.listdir(path)):
        return False  # the pictures could be thumbnails of these videos
    return bool(numbered_pictures(path))


def _leads_to_folder(entry: os.DirEntry[str]) -> bool:
    try:
        return entry.is_dir()
    except OSError:  # a link that leads to itself
        return False


def _can_be_decoded(path: Path) -> bool:
    if path.suffix.lower() in (*RARE_SUFFIXES, *_NO_VIDEO):
        return path.suffix.lower() in RARE_SUFFIXES
    from cocon.video import is_video  # PyAV takes time to load

    return is_video(path)


def video_id(name: PurePath, path: Path) -> str:
    """Return the id of the video at ``path``: ``name`` without its suffix, unless it is a folder."""
    if "#" in name.name:
        from cocon.video import Footage  # PyAV takes time to load

        if not Footage.of(path).is_file:  # The part after "#" distinguishes several recordings in one file.
            return name.as_posix()
    is_folder = name.suffix.lower() not in VIDEO_SUFFIXES and os.path.isdir(path)
    return (name if is_folder else name.with_suffix("")).as_posix()


def refuse_url(name: str, where: str = "") -> None:
    """Raise DatasetError if the name of a video is a URL: nothing is fetched."""
    if SCHEME.match(name) and not os.path.exists(name):
        hint = "download the video, and name its file"
        if is_stream(name):
            hint += "; a live stream is labelled by `cocon predict ADDRESS`, or by a model's watch()"
        elif _DOWNLOAD.fullmatch(Address(name).with_secrets):
            hint += "; to watch an endless stream with such a name, end its address with ?"
        raise DatasetError(f"{where}{without_secrets(name)} is a URL, not a file", hint)


def refuse_incomplete_address(name: str) -> None:
    """Raise DatasetError for an address without its scheme, whose password an output would repeat."""
    address = _WITHOUT_SCHEME.fullmatch(name)
    if address and not os.path.lexists(name.partition("/")[0]):
        raise DatasetError(
            f"***@{address['location']} is neither a file nor a complete address",
            "the address of a stream begins with rtsp:// or http://",
        )


def is_stream(name: str) -> bool:
    """Return whether a name may be the address of a live stream."""
    is_download = _DOWNLOAD.fullmatch(Address(name).with_secrets)
    return bool(_STREAM.match(name)) and not is_download and not os.path.exists(name)


def is_camera(name: str) -> bool:
    """Return whether a name is a camera's device file, or its number and not that of a file or a folder."""
    if name.startswith(("/dev/video", "/dev/v4l/")):
        return True
    return name.isdecimal() and len(name) <= 2 and not os.path.lexists(name)


def left_out_in_words(paths: Sequence[Path]) -> str:
    """Return a line that counts the skipped files by suffix, or an empty string if there are none."""
    if not paths:
        return ""
    counts = Counter(path.suffix.lower() or "without a suffix" for path in paths)
    kinds = [f"{count:,} {suffix}" for suffix, count in counts.most_common(5)]
    if len(counts) > 5:
        kinds.append("...")
    files = "1 file is" if len(paths) == 1 else f"{len(paths):,} files are"
    return f"{files} left out, as not a video or as another format of the same video: {', '.join(kinds)}"
