"""Finds the project of a folder that has been renamed or moved as a whole, and corrects its paths."""

import os
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

from cocon.config import flat
from cocon.config.editing import set_value
from cocon.config.reading import read_file
from cocon.datasets.identity import fingerprint_of
from cocon.datasets.manifest import Video, read_manifest
from cocon.errors import CoConError
from cocon.files.file_managers import is_hidden
from cocon.files.videos import videos_below
from cocon.shards.format import FileState
from cocon.video import Footage
from cocon.workflow.records.copies import noted_fingerprints

#: How the settings of every release begin that were written for a folder.
_HEAD = b"# Settings for `cocon run"
#: About this many of a project's files are looked for.
_SAMPLE = 20


def project_of(folder: Path, usual_name: str, results: Path) -> str | None:
    """Return the name of the project in the working folder that a folder of videos belongs to, if any.

    Either its settings name the folder, or they name one that is gone, and most of its files are in this one.

    Args:
        folder: the folder of videos, tracks or sensors.
        usual_name: the name that a new project would get.
        results: the folder of all results.
    """
    folders = dict(_projects(usual_name))
    for name, former in folders.items():
        if former.resolve() == folder.resolve():
            return name
    for name, former in folders.items():
        if not _is_gone(former):
            continue
        if (results / name / "manifest.csv").exists():
            if _has_files_of(results / name, folder):
                return name
        elif name == usual_name:
            return name
    return None


def folder_in(settings: Path) -> Path | None:
    """Return the folder of videos that ``NAME.yaml`` gives for the data set NAME, if it gives one."""
    videos = _keys_of_dataset(settings).get("videos")
    return _as_path(videos) if isinstance(videos, str) else None


def _is_gone(path: Path) -> bool:
    """Return whether a path is missing, or is a folder whose files have been moved away."""
    if path.is_dir():
        return all(is_hidden(entry.name) for entry in path.iterdir())
    return not path.exists()


def point_to(folder: Path, settings: Path) -> dict[str, str]:
    """Write the new folder into a project's settings, with the tables and views that have moved along.

    Returns:
        The new paths, by their dotted keys in the data set.
    """
    former = folder_in(settings)
    paths = {"videos": str(folder)}
    for key, value in _keys_of_dataset(settings).items():
        is_path = key in ("table", "motif_names") or key.startswith("precomputed.") or key.endswith(".files")
        if is_path and isinstance(value, str) and _is_gone(_as_path(value)):
            moved = os.path.normpath(folder / os.path.relpath(_as_path(value), former))
            if not _is_gone(Path(moved)):
                paths[key] = moved
    for key, path in paths.items():
        set_value(settings, ["datasets", settings.stem, *key.split(".")], path)
    return paths


def _projects(usual_name: str) -> Iterator[tuple[str, Path]]:
    """Yield the name and the folder of each project, the one of the usual name first."""
    for settings in sorted(Path().glob("*.yaml"), key=lambda path: (path.stem != usual_name, path)):
        with suppress(CoConError, OSError):  # other programs have such files too
            is_ours = settings.stem == usual_name or _HEAD in settings.read_bytes()
            if is_ours and (folder := folder_in(settings)):
                yield settings.stem, folder


def _keys_of_dataset(settings: Path) -> dict[str, Any]:
    document, _ = read_file(settings, str(settings))
    keys = flat(document) if isinstance(document, dict) else {}
    prefix = f"datasets.{settings.stem}."
    return {key.removeprefix(prefix): value for key, value in keys.items() if key.startswith(prefix)}


def _as_path(text: str) -> Path:
    return Path(os.path.expanduser(os.path.expandvars(text)))


def _has_files_of(results: Path, folder: Path) -> bool:
    """Return whether most files of a data set's last run are below a folder, by their names and contents."""
    parents = defaultdict(list)
    others: list[Path] = []
    video_files = list(videos_below(folder, left_out=others))
    # Landmarks may be a folder with a file per frame.
    for path in {*video_files, *others, *(other.parent for other in others)}:
        parents[path.name].append(path.parent)
    fingerprints = noted_fingerprints(results)

    def is_there(video: Video) -> bool:
        name = Footage.of(video.path).files[0].name
        paths = (parent / video.path.name for parent in parents[name])
        if video.id in fingerprints:
            return any(fingerprint_of(path) == fingerprints[video.id] for path in paths)
        return any(FileState.on_disk(path).size == video.source.size for path in paths)

    videos = list({video.path: video for video in read_manifest(results / "manifest.csv")}.values())
    sample = videos[:: 1 + len(videos) // _SAMPLE]
    return 2 * sum(map(is_there, sample)) > len(sample)
