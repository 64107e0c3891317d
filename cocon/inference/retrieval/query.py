"""What a search looks for: a video, a range of one, or a text."""

import math
import os
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.errors import ConfigError, DatasetError
from cocon.export.embeddings import Embeddings
from cocon.files import VIDEO_SUFFIXES
from cocon.files.videos import refuse_url
from cocon.inference.embedding import EmbeddingSpace
from cocon.text.times import parse_time
from cocon.video import Span

Query = Video | str


def parse_query(text: str) -> Query:
    """The video of ``clip.mp4`` or ``clip.mp4@12-15.5`` (also ``@1:02-1:05`` and ``@12-``); else the text.

    What ends like the name of a video is one even if the file is missing.

    Raises:
        ConfigError: the range of a video is none.
    """
    refuse_url(text)
    if names_video(text):
        return Video(text, text, "", "", {})
    name, _, times = text.rpartition("@")
    if not names_video(name):
        return text
    try:
        start, end = times.split("-")
        span = Span(parse_time(start or "0"), parse_time(end) if end else math.inf)
    except ValueError:
        span = Span(0, 0)
    if span.end <= span.start:
        raise ConfigError(f"'{times}' is not a range of {name}", "write it as @12-15.5 or @1:02-1:05")
    return Video(text, name, "", "", {}, span=span)


def names_video(text: str) -> bool:
    """Whether a query is a path."""
    # A bare word stays a text although a folder has that name, as the folder of a class has.
    is_folder = os.sep in text and os.path.isdir(text)
    return is_folder or os.path.isfile(text) or Path(text).suffix.lower() in VIDEO_SUFFIXES


def check_exists(query: Video, hint: str) -> None:
    """Raise DatasetError if the example's file is missing."""
    if not os.path.exists(query.path):
        raise DatasetError(f"there is no video {query.path}", hint)


def embed_example(query: Video, space: EmbeddingSpace, hint: str) -> Embeddings:
    """Its one row; raises DatasetError, with the hint if it is missing, when it cannot be read."""
    check_exists(query, hint)
    example = space.embed([query])
    if example.skipped:
        raise DatasetError(f"{query.id} cannot be read: {example.skipped[query.id]}")
    return example
