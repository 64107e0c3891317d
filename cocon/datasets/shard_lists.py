"""The videos of single shards, which a run hands to its jobs.

If each job listed the whole data set to find its own videos, the extraction would grow with the square of
their number. The lists exist only while a run lasts. A job that finds none lists the data set itself.
"""

import shutil
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path

from cocon.config.schema import Dataset, FolderDataset
from cocon.config.schema.datasets import KNOWN_FILES
from cocon.datasets.known.ledger import Ledger, read_notes, write_ledger
from cocon.datasets.known.notes import VideoNote, VideoNotes
from cocon.datasets.known.original_times import OF_SHARDS, folder_of_shard
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import Video, read_manifest, write_manifest
from cocon.datasets.precomputed import with_precomputed
from cocon.files.videos import is_elsewhere
from cocon.grouping import grouped


def write_shard_lists(results: Path, settings: Dataset, listing: Listing, shards: Iterable[int]) -> None:
    """Give each of some shards a folder with the table of its videos, and with the notes on their files.

    Args:
        results: the folder of the data set's results, whose notes must be up to date.
        settings: the data set.
        listing: its videos.
        shards: the numbers of the shards that are about to be extracted.
    """
    if isinstance(settings, FolderDataset) and is_elsewhere(settings.videos):
        remove_shard_lists(results)  # only the notes of all videos can stand in for their folder
        return
    stored = with_precomputed(listing.stored, settings.precomputed)
    videos_by_shard = grouped(stored, lambda video: video.shard(settings.shards))
    notes_by_id: dict[str, dict[str, VideoNote]] = defaultdict(dict)
    for key, note in read_notes(results).videos.items():
        notes_by_id[key.partition(":")[2]][key] = note

    for shard in shards:
        videos = videos_by_shard.get(shard, [])
        folder = folder_of_shard(results, shard)
        write_manifest(_table(folder, ""), videos)
        for camera in listing.second_videos:
            write_manifest(_table(folder, camera), listing.second_videos_to_extract(settings, camera, videos))
        notes = {key: note for video in videos for key, note in notes_by_id[video.id].items()}
        write_ledger(folder / KNOWN_FILES, Ledger(VideoNotes(videos=notes)))


def read_shard_list(results: Path, shard: int, camera: str = "") -> list[Video] | None:
    """Return the videos of a shard, or those of a second camera; None unless a run has listed them."""
    table = _table(folder_of_shard(results, shard), camera)
    return read_manifest(table) if table.is_file() else None


def remove_shard_lists(results: Path) -> None:
    """Delete the lists among the results of a data set."""
    shutil.rmtree(results / OF_SHARDS, ignore_errors=True)


def _table(folder: Path, camera: str) -> Path:
    return folder / (f"videos_{camera}.csv" if camera else "videos.csv")
