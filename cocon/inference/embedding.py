"""Computes embeddings of videos with a saved model, an exported encoder, or pretrained models alone."""

import logging
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import islice
from operator import attrgetter
from typing import Any

import numpy as np

from cocon.classifiers.clips.fitted import Similarity
from cocon.datasets.manifest import Video
from cocon.errors import ConfigError
from cocon.export.embeddings import Embeddings, VideoStatus
from cocon.inference.observed import own_files, with_files_to_embed
from cocon.inference.readings import MAIN_CAMERA
from cocon.inference.saved_model.load import Model
from cocon.inference.views.chunked_windows import as_chunk, chunks_if_long, joined_chunks
from cocon.inference.views.extraction import Machine
from cocon.inference.views.features import AT_ONCE, FeatureExtractor
from cocon.inference.views.kept_chunks import EncodedChunk, KeptChunks, resumed_chunks
from cocon.inference.views.published import describe_models, published_features
from cocon.inference.views.windows import Windows
from cocon.own.partners.given_views import GivenViews
from cocon.registry.views import by_origin
from cocon.text.terminal import printable
from cocon.training.class_similarity import unit_rows
from cocon.video.reading import Reading

log = logging.getLogger(__name__)

ByView = Mapping[str, np.ndarray]


def _unit_vectors(x: ByView) -> ByView:
    return {view: unit_rows(np.nan_to_num(x_ND)) for view, x_ND in x.items()}


def _without_place(description: Mapping[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in description.items() if key != "model"}


@dataclass(frozen=True)
class EmbeddingSpace:
    """A way to turn videos into vectors that can be compared with each other.

    Attributes:
        features: computes the features of videos.
        widths: the length of each view's vector, or 0 if unknown, in the order of a joint embedding.
        description: JSON-like metadata for a file of embeddings. Its ``views`` hold the ``sha256`` of the
            weights.
        project: maps features to vectors, both (N, D) by view.
        span: returns the start and the end of a whole video, (2,), in seconds.
        with_files: gives listed videos the files of their further views, which :meth:`embed` reads.
        reads_signals: whether tracks or channels stand in the place of the videos.
    """

    features: FeatureExtractor
    widths: Mapping[str, int]
    description: Mapping[str, Any]
    project: Callable[[ByView], ByView] = _unit_vectors
    span: Callable[[Windows], np.ndarray] = attrgetter("span")
    with_files: Callable[[Sequence[Video]], list[Video]] = list
    reads_signals: bool = False

    @property
    def source(self) -> dict[str, Any]:
        """The description without the places of models, which may have moved, and with the chosen views."""
        views = {view: _without_place(self.description["views"][view]) for view in self.widths}
        return _without_place(self.description) | {"views": views}

    def embed(self, videos: Sequence[Video], per_window: bool = False, at_once: int = AT_ONCE) -> Embeddings:
        """Embed videos. One that cannot be decoded gets a status, but no row.

        Args:
            videos: the videos, with distinct ids.
            per_window: whether to return a row per window instead of one per video.
            at_once: the number of videos that are extracted together.

        Raises:
            CoConError: the extraction failed as a whole.
        """
        with own_files(videos):
            embeddings = self.gather(self.windows_of(videos, at_once), per_window)
        for video in dict.fromkeys(embeddings.ids):
            if reason := embeddings.videos[video].reason:
                log.warning("%s", printable(f"{video}: {reason}"))
        return embeddings

    def windows_of(
        self, videos: Sequence[Video], at_once: int, kept: KeptChunks | None = None
    ) -> Iterator[Windows]:
        """Yield the windows of each video. As in a timeline, none crosses between the chunks of a long one.

        Args:
            videos: the videos, with distinct ids.
            at_once: the number of videos that are extracted together.
            kept: holds the finished chunks, so that a stopped command resumes.
        """
        windows_of = partial(self.features.of_videos, views=self.widths, keep_blank=True)

        def compute(chunks: Sequence[Video], at_once: int) -> Iterator[EncodedChunk]:
            return map(as_chunk, windows_of(chunks, at_once=at_once))

        chunks_by_video = list(map(self._chunks_of, videos))
        if all(len(chunks) == 1 for chunks in chunks_by_video):
            yield from windows_of(videos, at_once=at_once)
            return
        encoded = resumed_chunks(chunks_by_video, compute, kept, at_once)
        for video, chunks in zip(videos, chunks_by_video, strict=True):
            yield joined_chunks(video.id, chunks, islice(encoded, len(chunks)))

    def _chunks_of(self, video: Video) -> list[Video]:
        # Tracks alone are quick to encode, and the files of a paired clip may be stretched to all of it.
        is_paired_clip = len(video.files) > 1 and video.stretch != "never"
        views = by_origin(self.features.extraction).get(MAIN_CAMERA)
        if self.reads_signals or is_paired_clip or not views:
            return [video]
        as_trained = Reading.of(self.features.extraction[views[0]])
        with video.readings.get(MAIN_CAMERA, as_trained).applied():  # it gives a folder of frames its length
            return chunks_if_long(video)

    def gather(self, videos: Iterable[Windows], per_window: bool) -> Embeddings:
        """Collect the embeddings of videos whose features are already computed."""
        ids: list[str] = []
        times = [np.zeros((0, 2))]
        statuses = {}
        rows: dict[str, list[np.ndarray]] = {view: [] for view in self.widths}
        for video in videos:
            statuses[video.id] = VideoStatus(video.status, video.reason)
            if video.usable:
                times.append(video.times if per_window else self.span(video)[None])
                ids += [video.id] * len(times[-1])
                for view, x_WD in self._vectors(video.features if per_window else video.mean()).items():
                    rows[view].append(x_WD)
        start_N, end_N = np.concatenate(times).T
        views = {}
        for view, parts in rows.items():
            views[view] = np.concatenate(parts) if parts else np.zeros((0, self.widths[view]), np.float32)
        return Embeddings(ids, start_N, end_N, views, statuses)

    def joined(self, x: ByView) -> np.ndarray:
        """Project the features (N, D) of each view, and concatenate the vectors into (N, E)."""
        vectors = self._vectors(x)
        return np.hstack([vectors[view] for view in self.widths])

    def _vectors(self, x: ByView) -> ByView:
        """Project the features of one video. A view that it lacks gets zeros, which resemble nothing."""
        rows = len(next(iter(x.values())))
        lacking = {view: np.full((rows, width), np.nan, np.float32) for view, width in self.widths.items()}
        return self.project({**lacking, **x})


def space_of_model(model: Model, given: GivenViews, observed: bool | None = None) -> EmbeddingSpace:
    """Return a saved model's space, in which dot products are the similarities of its reported retrieval.

    Args:
        model: the model.
        given: the further views of the videos that will be embedded.
        observed: whether observed views are compared too; None: if any is given, or there are no videos.

    Raises:
        ConfigError: the model cannot compare its observed views.
    """
    config = model.config
    if observed is None:
        observed = config.reads_signals or not given.views.keys().isdisjoint(config.needed)
    similarity = _similarity(model, observed)
    checksum = model.config.unadapted_checksum
    widths = {view: scaler.width for view, (_, scaler) in sorted(similarity.views.items())}
    views = {view: {"sha256": checksum, "share": similarity.weights[view]} for view in widths}

    def project(x: ByView) -> ByView:
        parts = np.hsplit(similarity.embed(x), np.cumsum(list(widths.values()))[:-1])
        return dict(zip(widths, parts, strict=True))

    description = {"model": str(model.folder), "views": views, "observed": observed}
    space = EmbeddingSpace(model.features, widths, description, project, reads_signals=config.reads_signals)
    if given or observed:
        return replace(space, with_files=partial(with_files_to_embed, model=model, given=given))
    return space


def _similarity(model: Model, observed: bool) -> Similarity:
    """Return the similarity of all views, or that of the videos with a warning of what it leaves out."""
    names = ", ".join(model.config.needed)
    if model.observed_similarity:
        if observed:
            return model.observed_similarity
        remedy = "add --view NAME=FOLDER"
    else:
        remedy = "`cocon run --forcerun model` in its project adds that to the model"
    if observed:
        raise ConfigError(f"this model cannot compare by {names}", remedy)
    if names:
        log.warning("the videos are compared without %s; %s", names, remedy)
    return model.similarity


def space_of_published(sources: Sequence[str], machine: Machine) -> EmbeddingSpace:
    """Return a space with one unit vector per pretrained model. Raise CoConError if one is unavailable."""
    views = describe_models(sources)
    features = published_features([description["model"] for description in views.values()], machine)
    return EmbeddingSpace(features, dict.fromkeys(views, 0), {"views": views})
