"""Finds the videos of a copy that writes names with other capitals than the official lists.

The zips of UCF101 have ``v_HandstandPushups_*``, where its lists have ``v_HandStandPushups_*``.
"""

import os
from collections.abc import Iterable
from functools import cache

from cocon.datasets.manifest import Video


def find_in_any_case(videos: Iterable[Video]) -> None:
    """Point each video at the file whose class folder and name match it if case is ignored.

    Ids and labels stay those of the lists. If several files match, the video is left unchanged.
    """

    @cache
    def entries(folder: str) -> dict[str, list[str]]:
        """Return the paths in a folder by their case-folded names."""
        paths_by_name: dict[str, list[str]] = {}
        try:
            for name in os.listdir(folder or "."):
                paths_by_name.setdefault(name.casefold(), []).append(os.path.join(folder, name))
        except OSError:
            return {}
        return paths_by_name

    for video in videos:
        folder, name = os.path.split(video.location)
        root, label = os.path.split(folder)
        folders = entries(root).get(label.casefold(), [])
        files = [file for class_folder in folders for file in entries(class_folder).get(name.casefold(), [])]
        if len(files) == 1:
            video.location = files[0]
