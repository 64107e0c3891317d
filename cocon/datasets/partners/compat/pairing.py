"""The two rules by which releases up to 0.12.0 paired files, which may give a video another person's.

Only the projects of those releases use them. They must never change, or these would be computed again.
"""

import os
import re
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from pathlib import Path, PurePath

from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.signals.finding import recording_name, without_type
from cocon.signals.formats.points import SENSORS
from cocon.text.words import listed, look_alike
from cocon.video import Footage

_WORD = re.compile(r"[^\W\d_]+\d*|\d+")
_CONTENT = (
    rf"{SENSORS}|tracks?|tracking|trajectories|poses?|keypoints|dlc|sleap|predictions"
    r"|kin(ematics)?|e[cem]g|data|[23]d"
)
_MEDIUM = re.compile(
    rf"{_CONTENT}|colou?r|rgb|video|frames|depth|ir|infrared|thermal|inertial|skeleton|flow|masks?"
    r"|front|side|top|(cam|camera|view|kinect)\d*"
)
#: Names are looked up by their rank among the :func:`_spellings`. This further rank is that of a name without
#: the word that all recordings share.
_BESIDE_VIEW = -1

_Words = tuple[str, ...]


def pair_by_words(videos: Collection[str], files: Iterable[Path], folder: Path, view: str) -> dict[str, Path]:
    """Pair the files of clips, and second videos. Raises DatasetError if that is ambiguous.

    Args:
        videos: their paths or ids, which are the keys of the result.
        files: the files of the view.
        folder: where these lie.
        view: the name of the view.
    """
    video_words = {video: _words_of(PurePath(video)) for video in videos}
    file_words = {file: _words_of(file) for file in files}
    video_media = _medium_words(video_words.values(), file_words.values(), view, share=0.9)
    file_media = _medium_words(file_words.values(), video_words.values(), view, share=0.2)
    by_take = defaultdict(list)
    for video, words in video_words.items():
        by_take[_take_of(PurePath(video), words, video_media)].append(video)

    subfolders = {file.parent.name for file in file_words}
    offers = defaultdict(list)
    for file, words in file_words.items():
        nearest = _nearest(file, folder, by_take[_take_of(file, words, file_media)])
        parents = {video: PurePath(video).parent.name for video in nearest}
        owners = [video for video, name in parents.items() if name in file.parts or name not in subfolders]
        owners = [video for video in owners if PurePath(video).stem == file.stem] or owners
        if owners:
            offers[_only_owner(file, owners)].append(file)

    pairs = {}
    for video, offered in offers.items():
        parent = PurePath(video).parent.name
        ranks = {file: (file.parent.name == parent, is_named_after(file, view)) for file in offered}
        pairs[video] = _only_file(video, [file for file in offered if ranks[file] == max(ranks.values())])
    return pairs


def pair_signals_of_recordings(
    recordings: Sequence[Video], files: Sequence[Path], folder: Path
) -> dict[Path, Path]:
    """Return the tracks or the sensor of each recording by its path. An arena may share its video's file."""
    by_id = _pair_by_spellings([video.id for video in recordings], files, folder)
    paired = {video.path: by_id[video.id] for video in recordings if video.id in by_id}
    arenas = {video.path: Footage.of(video.path) for video in recordings if Footage.of(video.path).region}
    names = {path: os.path.relpath(arena.files[0]) for path, arena in arenas.items()}
    by_name = _pair_by_spellings(names.values(), sorted(set(files) - set(by_id.values())), folder)
    for path, name in names.items():
        if name in by_name:
            paired.setdefault(path, Footage((by_name[name],), arenas[path].region).path)
    return paired


def _pair_by_spellings(recordings: Collection[str], files: Iterable[Path], folder: Path) -> dict[str, Path]:
    title = folder.resolve().name
    by_spelling = defaultdict(list)
    for recording in dict.fromkeys(recordings):
        for key in enumerate(_spellings(PurePath(recording), title)):
            by_spelling[key].append(recording)
    for recording, name in _without_common_word(recordings).items():
        by_spelling[_BESIDE_VIEW, look_alike(name)].append(recording)

    offers = defaultdict(list)
    for file in files:
        keys = list(enumerate(_spellings(file.relative_to(folder), title)))
        if title in file.name:  # wrist/wrist_a.csv belongs to ankle_a.csv
            keys.append((_BESIDE_VIEW, keys[-1][1]))
        for key in keys:
            if owners := _nearest(file, folder, by_spelling[key]):
                offers[_only_owner(file, owners)].append(file)
                break
    return {recording: _only_file(recording, offered) for recording, offered in offers.items()}


def is_named_after(file: PurePath, view: str) -> bool:
    """Return whether a file has the name of a view in its own, as ``a1_depth.avi`` has ``depth``."""
    return set(_WORD.findall(view.casefold())) <= set(_WORD.findall(file.name.casefold()))


def _only_owner(file: Path, owners: Sequence[str]) -> str:
    if len(owners) > 1:
        hint = "give it the name and the folder that its video has"
        raise DatasetError(f"{file} may belong to several videos: {listed(owners, 3)}", hint)
    return owners[0]


def _only_file(video: str, files: Sequence[Path]) -> Path:
    if len(files) > 1:
        hint = "move one of them out of the folder"
        raise DatasetError(f"{files[0]} and {files[1]} both belong to '{video}'", hint)
    return files[0]


def _words_of(path: PurePath) -> _Words:
    name = unicodedata.normalize("NFC", recording_name(path)).casefold()
    name = re.sub(r"(?<![^\W_])(cam|camera|view)[ _-](?=\d(?!\d))", r"\1", name)
    return tuple(_WORD.findall(name))


def _medium_words(names: Collection[_Words], others: Iterable[_Words], view: str, share: float) -> set[str]:
    """Return the words that none of the other side's names have, and that are known or frequent."""
    other_words = set[str]().union(*others)
    counts = Counter(word for words in names for word in set(words) - other_words)
    media = set()
    for word, count in counts.items():
        is_frequent = count >= max(3, share * len(names))
        is_known = word == view.casefold() or _MEDIUM.fullmatch(word)
        if is_known or (is_frequent and re.fullmatch(r"\D+|c\d+", word)):
            media.add(word)
    return media


def _take_of(path: PurePath, words: _Words, media: set[str]) -> _Words:
    return tuple(word for word in words if word not in media) or _words_of(path.parent)


def _spellings(path: PurePath, title: str) -> Iterator[str]:
    """Yield ever less exact names for the recording of a file, whose folder has this title."""
    yield without_type(path)
    name = recording_name(path)
    yield name
    yield look_alike(name)
    content = f"(?:{_CONTENT}|{re.escape(title)})"
    bare = re.sub(rf"^(?:{content}(?:[\s._-]+|$))+|(?:[\s._-]+{content})+$", "", name, flags=re.I)
    yield look_alike(bare or path.parent.name)


def _without_common_word(recordings: Collection[str]) -> dict[str, str]:
    """Return each recording's name without the word with which all begin or end; nothing if there is none."""
    for pattern in (r"(?P<word>\D+?)[\s._-](?P<rest>.+)", r"(?P<rest>.+)[\s._-](?P<word>\D+)"):
        matches = {name: re.fullmatch(pattern, recording_name(PurePath(name))) for name in recordings}
        words = {match["word"] for match in matches.values() if match}
        if all(matches.values()) and len(words) == 1:
            return {recording: match["rest"] for recording, match in matches.items() if match}
    return {}


def _nearest(file: Path, root: Path, videos: Sequence[str]) -> list[str]:
    """Return the videos that share the most folders with a file, and are not in a conflicting one."""
    file_folders = set(map(look_alike, file.relative_to(root).parent.parts))
    closeness = {}
    for video in videos:
        folders = set(map(look_alike, PurePath(video).parent.parts))
        only_file = {re.sub(r"\d+", "", name) for name in file_folders - folders}
        only_video = {re.sub(r"\d+", "", name) for name in folders - file_folders}
        if only_file & only_video:
            continue
        if only_file and only_video and not os.path.isabs(video) and (root / video).parent.is_dir():
            continue
        closeness[video] = len(file_folders & folders), file_folders == folders
    return [video for video in closeness if closeness[video] == max(closeness.values())]
