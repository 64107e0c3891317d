"""The part of ``cocon predict`` that scores only the videos without a result beside the output."""

import argparse
from collections.abc import Iterator, Sequence

from cocon.datasets.manifest import Video
from cocon.inference.archive.computation import Computation
from cocon.inference.archive.computing import Computing
from cocon.inference.archive.kept import Entry, folder_beside
from cocon.inference.archive.parts import Workload
from cocon.inference.observed import own_files
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.resume import entry_of, finished_in
from cocon.inference.predictor import Predictor
from cocon.inference.saved_model.load import Model


def kept_results(
    args: argparse.Namespace,
    computing: Computing,
    predictor: Predictor,
    model: Model | None,
    videos: Sequence[Video],
) -> Iterator[Result]:
    """Score the pending videos now, and return all results, which are read one video at a time."""
    outputs = list(filter(None, [*args.output, args.summary]))
    task: object = predictor.fingerprint
    if model and args.labels:  # the remarks compare each video with the training of that model
        task = [task, model.config.unadapted_checksum]
    computation = Computation.of(task, predictor.features, predictor.scorer.views)
    kept = computing.kept_results(videos, folder_beside(outputs), computation)

    def compute(pending: Sequence[Video]) -> Iterator[Entry]:
        return map(entry_of, predictor.resuming_from(kept.chunks).results_by_video(pending))

    workload = Workload(predictor.features, predictor.scorer.views, args.per_person)
    with own_files(videos):
        computing.complete(kept, compute, workload)
    return (result for video in finished_in(kept) for result in video.results)
