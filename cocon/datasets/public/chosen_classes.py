"""The part of a public data set that its key ``classes`` chooses. The download is always the whole.

A data set that reads the shards of another one (``shards_of``) can keep only classes that the other one
keeps.
"""

import difflib
from collections.abc import Collection, Iterable, Sequence

from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.text.words import listed


class UnknownClassError(DatasetError):
    """The key ``classes`` has a name that the data set lacks."""


def videos_of_classes(videos: Sequence[Video], chosen: Collection[str], where: str) -> list[Video]:
    """Return the videos of the chosen classes. The errors are those of :func:`check_names`."""
    check_names(chosen, {video.label for video in videos}, where)
    wanted = set(chosen)
    return [video for video in videos if video.label in wanted]


def check_names(chosen: Iterable[str], known: Collection[str], where: str) -> None:
    """Check that all chosen classes are among the known ones, which are those of ``where``.

    Raises:
        UnknownClassError: with the first unknown name, and the known names that are nearest to it.
    """
    unknown = [name for name in dict.fromkeys(chosen) if name not in known]
    if not unknown:
        return
    by_lower_name = {name.lower(): name for name in known}
    similar = difflib.get_close_matches(unknown[0].lower(), by_lower_name, n=3, cutoff=0)
    nearest = listed(by_lower_name[name] for name in similar)
    hint = "correct the key classes of the dataset"
    if len(unknown) > 1:
        hint += f"; also unknown: {listed(unknown[1:])}"
    raise UnknownClassError(f"there is no class '{unknown[0]}' in {where}; the nearest are {nearest}", hint)
