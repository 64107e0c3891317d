"""From videos to vectors, with a model, an exported encoder, or pretrained models alone."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from operator import attrgetter
from typing import Any

import numpy as np

from cocon.datasets.manifest import Video
from cocon.export.embeddings import Embeddings, VideoStatus
from cocon.inference.saved_model.load import Model
from cocon.inference.views.extraction import Machine
from cocon.inference.views.features import AT_ONCE, FeatureExtractor, Windows
from cocon.inference.views.published import describe_models, published_features
from cocon.training.class_similarity import unit_rows

ByView = Mapping[str, np.ndarray]


def _unit_vectors(x: ByView) -> ByView:
    return {view: unit_rows(x_ND) for view, x_ND in x.items()}


@dataclass(frozen=True)
class EmbeddingSpace:
    """What the vectors of videos are.

    Attributes:
        features: computes them.
        widths: the views, in the order of an embedding, with the size of their vectors; 0: not known.
        description: JSON-like, for a file of embeddings; its ``views`` have the ``sha256`` of their weights.
        project: from features to vectors, both (N, D) by view.
        span: begin and end of a whole video, (2,), s.
    """

    features: FeatureExtractor
    widths: Mapping[str, int]
    description: Mapping[str, Any]
    project: Callable[[ByView], ByView] = _unit_vectors
    span: Callable[[Windows], np.ndarray] = attrgetter("span")

    def embed(self, videos: Sequence[Video], per_window: bool = False, at_once: int = AT_ONCE) -> Embeddings:
        """A row per video or window; a video that cannot be decoded has none.

        Raises:
            CoConError: the extraction failed as a whole.
        """
        return self.gather(self.features.of_videos(videos, self.widths, at_once=at_once), per_window)

    def gather(self, videos: Iterable[Windows], per_window: bool) -> Embeddings:
        """The same from features."""
        ids: list[str] = []
        times, statuses = [np.zeros((0, 2))], {}
        rows: dict[str, list[np.ndarray]] = {view: [] for view in self.widths}
        for video in videos:
            statuses[video.id] = VideoStatus(video.status, video.reason)
            if video.usable:
                times.append(video.times if per_window else self.span(video)[None])
                ids += [video.id] * len(times[-1])
                for view, x_WD in self.project(video.features if per_window else video.mean()).items():
                    rows[view].append(x_WD)
        start_N, end_N = np.concatenate(times).T
        views = {
            v: np.concatenate(x) if x else np.zeros((0, self.widths[v]), np.float32) for v, x in rows.items()
        }
        return Embeddings(ids, start_N, end_N, views, statuses)

    def joined(self, x: ByView) -> np.ndarray:
        """The views' vectors side by side, (N, E), from features (N, D) by view."""
        vectors = self.project(x)
        return np.hstack([vectors[view] for view in self.widths])


def space_of_model(model: Model) -> EmbeddingSpace:
    """Dot products of the joined views are the similarities of the model's reported retrieval."""
    similarity, checksum = model.similarity, model.config.checksum
    widths = {view: len(scaler.mean_D) for view, (_, scaler) in sorted(similarity.views.items())}
    views = {view: {"sha256": checksum, "share": similarity.weights[view]} for view in widths}

    def project(x: ByView) -> ByView:
        parts = np.hsplit(similarity.embed(x), np.cumsum(list(widths.values()))[:-1])
        return dict(zip(widths, parts, strict=True))

    return EmbeddingSpace(model.features, widths, {"model": str(model.folder), "views": views}, project)


def space_of_published(sources: Sequence[str], machine: Machine) -> EmbeddingSpace:
    """A unit vector per pretrained model; errors are those of ``describe_models``."""
    views = describe_models(sources)
    features = published_features([known["model"] for known in views.values()], machine)
    return EmbeddingSpace(features, dict.fromkeys(views, 0), {"views": views})
