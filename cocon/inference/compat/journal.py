"""Takes over what a stopped ``cocon predict`` of releases up to 0.18.0 has left beside its output.

That is ``.<output>.partial``, with a line for each finished video, and the chunks in ``.<output>.pieces``.
"""

import argparse
import base64
import contextlib
import io
from collections.abc import Sequence
from pathlib import Path
from typing import Any
from zipfile import BadZipFile

import numpy as np

from cocon.datasets.manifest import Video
from cocon.files import fingerprint, sha256_of
from cocon.inference.archive.kept import Entry, KeptResults
from cocon.inference.commands.opening import classifiers_of
from cocon.inference.outputs.scores_file import from_arrays
from cocon.inference.saved_model.load import Model
from cocon.inference.views.kept_chunks import KeptChunks
from cocon.shards.format import FileState
from cocon.video.reading import Reading


def adopt_journal(output: Path, args: argparse.Namespace, model: Model | None, kept: KeptResults) -> None:
    """Move the results of a journal into ``kept``. It stays while it has any of another command."""
    journal = output.with_name(f".{output.name}.partial")
    if not journal.is_file():
        return
    job = _former_job(args, model, kept.videos)
    pending = {_former_key(video, job).encode(): video for video in kept.pending}
    has_others = False
    with journal.open("rb") as lines:
        for line in lines:
            with contextlib.suppress(ValueError, KeyError, EOFError, BadZipFile):  # it was cut short
                key, content = line.split()
                arrays = dict(np.load(io.BytesIO(base64.b64decode(content))))
                from_arrays(arrays)
                if key in pending:
                    kept.keep(pending[key], Entry(arrays, is_readable=True))
                else:
                    has_others = True
    if not has_others:
        journal.unlink()


def former_chunks(
    output: Path, args: argparse.Namespace, model: Model | None, videos: Sequence[Video]
) -> KeptChunks | None:
    """Return the chunks that an earlier release has left, if there are any."""
    folder = output.with_name(f".{output.name}.pieces")
    return KeptChunks(folder, _former_job(args, model, videos)) if folder.is_dir() else None


def _former_job(args: argparse.Namespace, model: Model | None, videos: Sequence[Video]) -> list[object]:
    job: list[object] = [model and model.config.checksum, args.labels, args.timeline, args.fast]
    for video in videos[:1]:
        job += filter(None, map(Reading.parameters, video.readings.values()))
    if args.per_person:
        job.append("per person")
    if args.classifiers:
        files, weights = classifiers_of(args)
        job += [{view: sha256_of(file) for view, file in files.items()}, weights]
    return job


def _former_key(video: Video, job: Any) -> str:
    signals = (
        [name, file.path.absolute(), file.rate, file.options, file.offset, FileState.of(file.path)]
        for name, file in video.signals.items()
    )
    seconds = ([name, path.absolute(), FileState.of(path)] for name, path in video.second_videos.items())
    described = [job, video.id, video.path.absolute(), video.span, FileState.of(video.path)]
    return fingerprint([*described, *signals, *seconds, *video.states_of_pictures])
