"""Lets known files keep their partners, where their new names no longer tell these."""

from collections.abc import Collection
from pathlib import Path

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.known.files import path_from
from cocon.datasets.known.ledger import read_known_files
from cocon.datasets.known.recognition import look_at, recognise


def known_pairs(
    settings: Dataset, view: str, videos: Collection[Path], files: Collection[Path]
) -> dict[Path, Path]:
    """Return the file of an observed view that each video has had before, under today's paths of both.

    Args:
        settings: the data set.
        view: the name of the view.
        videos: the files of its clips or recordings.
        files: all files of the view.
    """
    folder = settings.observed[view].files
    known = read_known_files(settings)
    former = known.partners_in(view)
    if not former or not folder or not isinstance(settings, FolderDataset):
        return {}
    by_name = {path_from(folder, file): file for file in files}
    positions = recognise(look_at(folder, by_name, former), former)
    today = {former[position]: by_name[name] for name, position in positions.items()}
    return {
        path: today[video.partners[view]]
        for path, video in known.at(settings.videos, videos).items()
        if video.partners.get(view) in today
    }
