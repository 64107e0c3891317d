"""Whether the videos of a data set are there, and what to do where they are not."""

import logging
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from cocon.datasets.findings import against_official, leaks, spellings
from cocon.datasets.list_checks import same_files, with_likely_file, without_file
from cocon.datasets.manifest import Video
from cocon.datasets.registry import source
from cocon.errors import DatasetError

log = logging.getLogger(__name__)


def check_videos(name: str, settings: Any, videos: Sequence[Video], max_failed_fraction: float) -> None:
    """Check, before anything runs, that enough files exist, and that no video is trained on and tested.

    A public data set may lack what it is known to lack, any other ``max_failed_fraction`` of its videos. What
    is odd about the lists is logged as a warning.

    Args:
        name: of the data set in the configuration.
        settings: its section.
        videos: those of its lists.
        max_failed_fraction: of the extraction.

    Raises:
        DatasetError: with the first files that are missing, or that are in train and test.
    """
    official = source(settings.kind).official
    odd = [finding.sentence for finding in (*against_official(videos, official), *spellings(videos))]
    if odd:
        log.warning(f"data set '{name}': {'; '.join(odd)}")
    missing = without_file(videos)
    if len(missing) > max(max_failed_fraction, official.may_lack) * len(videos):
        examples = "\n".join(f"    {with_likely_file(video.path)}" for video in missing[:3])
        raise DatasetError(
            f"{len(missing):,} of {len(videos):,} videos are missing, the first of them:\n{examples}",
            advice(name, settings),
        )
    for leak in leaks(same_files(videos)) if settings.own else ():
        raise DatasetError(leak.sentence, "leave out one of each pair")


def archive_folder(settings: Any) -> Path:
    """Where the archives of a data set lie, its own or downloaded ones."""
    result: Path = settings.archives or settings.videos.parent / "archives"
    return result


def advice(name: str, settings: Any) -> str:
    """What to do when videos of a data set are missing.

    Args:
        name: of the data set in the configuration.
        settings: its section.
    """
    archives = archive_folder(settings) if hasattr(settings, "archives") else ""
    return source(settings.kind).advice.format(name=name, videos=settings.videos, archives=archives)
