"""The part of ``cocon predict`` that scores only the videos without a result beside the output."""

import argparse
import shutil
from collections.abc import Iterator, Sequence

from cocon.datasets.manifest import Video
from cocon.inference.archive.computing import Computing
from cocon.inference.archive.kept import Entry, folder_beside
from cocon.inference.archive.parts import Workload
from cocon.inference.compat.journal import adopt_journal, former_chunks
from cocon.inference.observed import own_files
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.resume import entry_of, finished_in
from cocon.inference.predictor import Predictor
from cocon.inference.saved_model.load import Model
from cocon.inference.views.kept_chunks import KeptChunks


def kept_results(
    args: argparse.Namespace,
    computing: Computing,
    predictor: Predictor,
    model: Model | None,
    videos: Sequence[Video],
) -> Iterator[Result]:
    """Score the pending videos now, and return all results, which are read one video at a time."""
    outputs = list(filter(None, [*args.output, args.summary]))
    kept = computing.kept_results(videos, folder_beside(outputs), predictor.fingerprint, predictor.features)
    if not args.part:
        adopt_journal(outputs[0], args, model, kept)
    readings = [reading.parameters() for reading in videos[0].readings.values()]
    chunks = former_chunks(outputs[0], args, model, videos) or KeptChunks(kept.folder / "chunks", readings)

    def compute(pending: Sequence[Video]) -> Iterator[Entry]:
        results_by_video = predictor.resuming_from(chunks).results_by_video(pending)
        return map(entry_of, chunks.dropping(pending, results_by_video))

    workload = Workload(predictor.features, predictor.scorer.views, args.per_person)
    with own_files(videos):
        computing.complete(kept, compute, workload)
    if not args.part:
        shutil.rmtree(chunks.folder, ignore_errors=True)
    return (result for video in finished_in(kept) for result in video.results)
