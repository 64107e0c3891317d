"""The features of the time steps of a new recording's second video."""

from collections.abc import Iterator, Sequence

from cocon.datasets.manifest import Video
from cocon.export.embeddings import video_status
from cocon.inference.archive.store import may_pass
from cocon.inference.views.features import FeatureExtractor
from cocon.own.partners.cameras import extent_at_rate, second_chunks
from cocon.registry.views import view_named
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.features.frames import step_times
from cocon.timelines.features.presence import presence_of


def second_features(
    view: str, chunks: Sequence[Video], at_once: int, extractor: FeatureExtractor, classifier: StepClassifier
) -> Iterator[tuple[StepFeatures, list[str]]]:
    """Yield the features of each chunk in a second video, and how that is unlike the training or unreadable.

    They are empty if it shows nothing of the chunk.

    Args:
        view: its name, such as ``side.video``.
        chunks: parts of recordings, with their ``second_videos``.
        at_once: the number of chunks that are extracted together.
        extractor: extracts and encodes them.
        classifier: has the view's projection and the time step.
    """
    origin = view_named(view).origin
    projection = classifier.projections[view]
    step = classifier.step
    files = {chunk.path: chunk.second_videos[origin] for chunk in chunks if chunk.has_file_of(origin)}
    rate = next((chunk.readings[origin].rate for chunk in chunks if origin in chunk.readings), None)
    shown = {chunk.id: chunk for chunk in second_chunks(chunks, files, rate)}
    batches = extractor.extracted(list(shown.values()), [view], at_once)
    shards_of_chunks = (shards for part, shards in batches for _ in part)
    for chunk in chunks:
        shards = next(shards_of_chunks) if chunk.id in shown else {}
        fault = video_status(shards, chunk.id).reason if shards else ""
        if chunk.path in files and not extent_at_rate(files[chunk.path], rate):
            fault = "cannot be opened"
        faults = [f"{origin}: {fault}"] if may_pass(fault) else []
        if not (shards and shards[view].has(chunk.id)):
            yield StepFeatures({}, {}, projection, step=step), faults
            continue
        times = step_times(shards[view].times(chunk.id), step)
        z_TK = projection(extractor.of_steps(view, shards, chunk.id, extractor.clip, step))
        presence_T = presence_of(shards[view], chunk.id, step)
        presence = {} if presence_T is None else {chunk.id: presence_T}
        features = StepFeatures({chunk.id: times}, {chunk.id: z_TK}, projection, presence, step)
        yield features, [*faults, *extractor.reference.about_pictures(shards, chunk.id)]
