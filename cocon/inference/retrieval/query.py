"""Parses and embeds the query of a search, which is a video, a range of one, or a text."""

import os
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.export.embeddings import Embeddings
from cocon.files import VIDEO_SUFFIXES
from cocon.files.videos import refuse_url
from cocon.inference.embedding import EmbeddingSpace
from cocon.own.tables.typed_ranges import parse_range
from cocon.signals.read import readable_suffixes

Query = Video | str


def parse_query(text: str) -> Query:
    """Return the video that a query names, or the query itself if it is a text.

    A video is written as ``clip.mp4``, and a range as ``clip.mp4@12-15.5``, ``@1:02-1:05`` or ``@12-``. A
    name with the suffix of a video counts as one even if the file is missing.

    Raises:
        ConfigError: the range is malformed or empty.
    """
    refuse_url(text)
    if names_video(text):
        return Video(text, text, "", "", {})
    name, _, times = text.rpartition("@")
    if not names_video(name):
        return text
    return Video(text, name, "", "", {}, span=parse_range(times, name))


def names_video(text: str) -> bool:
    """Return whether a query is the path of a video, of a folder of frames, or of tracks or channels."""
    # A bare word stays a text even if a folder, such as that of a class, has this name.
    is_folder = os.sep in text and os.path.isdir(text)
    has_suffix = Path(text).suffix.lower() in (*VIDEO_SUFFIXES, *readable_suffixes())
    return is_folder or has_suffix or os.path.isfile(text)


def check_exists(query: Video, hint: str) -> None:
    """Raise DatasetError if the example's file is missing."""
    if not os.path.exists(query.path):
        raise DatasetError(f"there is no video {query.path}", hint)


def embed_example(query: Video, space: EmbeddingSpace, hint: str) -> Embeddings:
    """Return the embedding of an example video, as a single row.

    Args:
        query: the video, or a range of it.
        space: computes the embedding.
        hint: the advice to give if the file is missing.

    Raises:
        DatasetError: the video is missing or cannot be read.
    """
    check_exists(query, hint)
    example = space.embed(space.with_files([query]))
    if example.skipped:
        raise DatasetError(f"{query.id} cannot be read: {example.skipped[query.id]}")
    return example
