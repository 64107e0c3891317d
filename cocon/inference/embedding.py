"""Computes embeddings of videos with a saved model, an exported encoder, or pretrained models alone."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from operator import attrgetter
from typing import Any

import numpy as np

from cocon.datasets.manifest import Video
from cocon.export.embeddings import Embeddings, VideoStatus
from cocon.inference.saved_model.load import Model
from cocon.inference.views.extraction import Machine
from cocon.inference.views.features import AT_ONCE, FeatureExtractor
from cocon.inference.views.published import describe_models, published_features
from cocon.inference.views.windows import Windows
from cocon.training.class_similarity import unit_rows

ByView = Mapping[str, np.ndarray]


def _unit_vectors(x: ByView) -> ByView:
    return {view: unit_rows(x_ND) for view, x_ND in x.items()}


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
    """

    features: FeatureExtractor
    widths: Mapping[str, int]
    description: Mapping[str, Any]
    project: Callable[[ByView], ByView] = _unit_vectors
    span: Callable[[Windows], np.ndarray] = attrgetter("span")

    def embed(self, videos: Sequence[Video], per_window: bool = False, at_once: int = AT_ONCE) -> Embeddings:
        """Embed videos. One that cannot be decoded gets a status, but no row.

        Args:
            videos: the videos, with distinct ids.
            per_window: whether to return a row per window instead of one per video.
            at_once: the number of videos that are extracted together.

        Raises:
            CoConError: the extraction failed as a whole.
        """
        return self.gather(self.features.of_videos(videos, self.widths, at_once=at_once), per_window)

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
                for view, x_WD in self.project(video.features if per_window else video.mean()).items():
                    rows[view].append(x_WD)
        start_N, end_N = np.concatenate(times).T
        views = {}
        for view, parts in rows.items():
            views[view] = np.concatenate(parts) if parts else np.zeros((0, self.widths[view]), np.float32)
        return Embeddings(ids, start_N, end_N, views, statuses)

    def joined(self, x: ByView) -> np.ndarray:
        """Project the features (N, D) of each view, and concatenate the vectors into (N, E)."""
        vectors = self.project(x)
        return np.hstack([vectors[view] for view in self.widths])


def space_of_model(model: Model) -> EmbeddingSpace:
    """Return a saved model's space, in which dot products are the similarities of its reported retrieval."""
    similarity = model.similarity
    checksum = model.config.checksum
    widths = {view: len(scaler.mean_D) for view, (_, scaler) in sorted(similarity.views.items())}
    views = {view: {"sha256": checksum, "share": similarity.weights[view]} for view in widths}

    def project(x: ByView) -> ByView:
        parts = np.hsplit(similarity.embed(x), np.cumsum(list(widths.values()))[:-1])
        return dict(zip(widths, parts, strict=True))

    return EmbeddingSpace(model.features, widths, {"model": str(model.folder), "views": views}, project)


def space_of_published(sources: Sequence[str], machine: Machine) -> EmbeddingSpace:
    """Return a space with one unit vector per pretrained model. Raise CoConError if one is unavailable."""
    views = describe_models(sources)
    features = published_features([description["model"] for description in views.values()], machine)
    return EmbeddingSpace(features, dict.fromkeys(views, 0), {"views": views})
