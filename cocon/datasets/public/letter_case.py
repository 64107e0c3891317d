"""Finds the videos of a copy that writes names with other capitals than the official lists.

The zips of UCF101 have ``v_HandstandPushups_*``, where its lists have ``v_HandStandPushups_*``.
"""

import os
from collections.abc import Iterable
from functools import cache

from cocon.datasets.manifest import Video


def find_in_any_case(videos: Iterable[Video]) -> None:
    """Point each video without a file at the one whose class folder and name differ in capitals only.

    Ids and labels stay those of the lists. Of several such files none is taken.
    """

    @cache
    def entries(folder: str) -> dict[str, list[str]]:
        found: dict[str, list[str]] = {}
        try:
            for name in os.listdir(folder or "."):
                found.setdefault(name.casefold(), []).append(os.path.join(folder, name))
        except OSError:
            return {}
        return found

    for video in videos:
        folder, name = os.path.split(video.location)
        root, label = os.path.split(folder)
        folders = entries(root).get(label.casefold(), [])
        files = [file for each in folders for file in entries(each).get(name.casefold(), [])]
        if len(files) == 1:
            video.location = files[0]
