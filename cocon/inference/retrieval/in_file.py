"""Searches the embeddings in a file that ``cocon embed`` has written."""

import contextlib
import json
import os
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import h5py
import numpy as np

from cocon.datasets.manifest import Video
from cocon.errors import ConfigError, DatasetError
from cocon.export.embeddings import MULTI_VIEW
from cocon.features.text import embed_texts
from cocon.files.checked import read_npz, reading
from cocon.inference.embedding import EmbeddingSpace, space_of_model, space_of_published
from cocon.inference.retrieval.index import Hit, Index, shown
from cocon.inference.retrieval.query import Query, check_exists, embed_example, names_video
from cocon.inference.saved_model.load import Model
from cocon.inference.views.extraction import Machine
from cocon.inference.views.published import text_view
from cocon.own.partners.given_views import GivenViews
from cocon.registry.published_models import DEFAULT_TEXT_MODEL
from cocon.registry.views import by_origin
from cocon.training.class_similarity import unit_rows


@dataclass(frozen=True)
class _File:
    """A file of embeddings.

    Attributes:
        path: where it is.
        index: its rows.
        views: each view's ``width`` and ``sha256``. A pretrained view also has its ``model``, and a view of a
            saved model its weight, ``share``.
        model: the folder of the model that made it, if one did.
        paths: the videos' files when it was made, absolute, by id; empty if the file lacks them.
        observed: whether a model has made it with its observed views.
    """

    path: Path
    index: Index
    views: Mapping[str, Mapping[str, Any]]
    model: str | None
    paths: Mapping[str, str]
    observed: bool

    @property
    def published(self) -> dict[str, str]:
        """The sources of the pretrained models, by view."""
        return {name: view["model"] for name, view in self.views.items() if view.get("model")}

    def file_of(self, video: str) -> str:
        """Return the path to show for a video id. An id that is not a path is returned unchanged."""
        name = video
        without_range = video.rpartition("@")[0]
        if names_video(without_range) and not names_video(video):
            name = without_range
        recorded_path = self.paths.get(video, "")
        if os.path.exists(recorded_path) and os.path.basename(recorded_path) == Path(name).name:
            return name if os.path.abspath(name) == recorded_path else shown(Path(recorded_path))
        beside_file = self.path.parent / name
        if not os.path.exists(name) and beside_file.exists():
            return shown(beside_file)
        return name


def rank_file(
    query: Query,
    views: GivenViews,
    path: Path,
    k: int,
    machine: Machine,
    model: Model | Path | None,
    encoder: Path | None,
) -> list[Hit]:
    """Return the ``k`` rows of a file of embeddings that are most similar to a query.

    An example is compared by the mean of the views' cosines, weighted if a model made the file.
    A text that is no id in the file is compared with the view of a pretrained model that has a text encoder.
    The arguments are those of :func:`cocon.inference.retrieval.search.search`.

    Raises:
        CoConError: the file was not written by ``cocon embed``, or the query cannot be embedded.
    """
    file = _read(path)
    if (model and not file.model) or (encoder and (file.model or file.published)):
        raise ConfigError(f"{path} was not made with {'a model' if model else 'an encoder'}", "leave it out")
    if views.without_precomputed().views and not (file.observed or any(by_origin(file.views))):
        raise ConfigError(
            f"{path} was made from videos alone", "leave out --view, or embed them again with it"
        )
    if isinstance(query, str) and query not in file.index.ids:
        hint = (
            "to search by text, use a project, or "
            f"`cocon embed VIDEOS --published-models {DEFAULT_TEXT_MODEL} --per-window --output index.h5`"
        )
        view = text_view(file.published, str(path), hint)
        _check_weights(file, space_of_published(list(file.published.values()), machine))
        parts = {view: embed_texts([query], file.published[view])}
        shares = {view: 1.0}
    else:
        example = Video(query, query, "", "", {}) if isinstance(query, str) else query
        parts = {} if views else _stored_example(example, file)
        if not parts:
            hint = f"name a video file, or an id of {path}"
            check_exists(example, hint)
            with _space(file, example, views, machine, model, encoder) as space:
                _check_weights(file, space)
                parts = embed_example(example, space, hint).views
        if file.model:  # its rows are already weighted by the square root of the share
            shares = {name: entry["share"] ** 0.5 for name, entry in file.views.items()}
        else:
            shares = dict.fromkeys(file.views, 1 / len(parts))
    query_E = np.concatenate(
        [
            shares[name] * unit_rows(parts[name])[0] if name in parts else np.zeros(view["width"])
            for name, view in file.views.items()
        ]
    )
    return file.index.nearest(query_E, k, whole=False, file_of=file.file_of)


def _stored_example(query: Video, file: _File) -> dict[str, np.ndarray]:
    """Return the mean of the query's own rows in the file, (1, D) by view, or nothing if it has none."""
    index = file.index
    exists = query.path.exists()
    query_path = os.path.abspath(query.path)

    def is_query(video: str) -> bool:
        if video in file.paths and exists and not query.span:  # a relative name may be another file's
            return file.paths[video] == query_path and Path(video).name == query.path.name
        return video == query.id or file.paths.get(video, os.path.abspath(video)) == query_path

    rows = np.flatnonzero(np.array(list(map(is_query, index.ids)))[index.video])
    if query.span and query.id not in index.ids:
        middles = index.times[rows].mean(1)
        rows = rows[(query.span.start <= middles) & (middles < query.span.end) & (len(rows) > 1)]
    if not len(rows):
        return {}
    ends = np.cumsum([view["width"] for view in file.views.values()])
    return dict(zip(file.views, np.hsplit(index.vectors[rows].mean(0)[None], ends[:-1]), strict=True))


@contextlib.contextmanager
def _space(
    file: _File,
    query: Video,
    views: GivenViews,
    machine: Machine,
    model: Model | Path | None,
    encoder: Path | None,
) -> Iterator[EmbeddingSpace]:
    """Open the model, encoder or pretrained models that the file was made with."""
    lacking = f"{file.path} has no embedding of {query.id}"
    if isinstance(model, Model):
        yield space_of_model(model, views, file.observed)
        return
    if file.model:
        if not model and not os.path.isdir(file.model):
            raise ConfigError(lacking, "give the --model that it was made with")
        space = space_of_model(Model(model or file.model, machine), views, file.observed)
    elif file.published:
        space = space_of_published(list(file.published.values()), machine)
    elif encoder:
        from cocon.inference.encoder import load_encoder, space_of_encoder

        loaded = load_encoder(encoder, machine.device)
        chosen = [view for view in loaded.views if view in file.views]
        space = space_of_encoder(loaded, chosen, machine, given=views)
    else:
        raise ConfigError(lacking, "give the --encoder that it was made with")
    with space.features:
        yield space


def _check_weights(file: _File, space: EmbeddingSpace) -> None:
    """Raise ConfigError unless the space has the weights that the file was made with."""
    for name, view in file.views.items():
        if space.description["views"].get(name, {}).get("sha256") != view["sha256"]:
            raise ConfigError(
                f"{file.path} was made with other weights of {view.get('model') or name}",
                "give the model or encoder that it was made with, or embed again",
            )


def _read(path: Path) -> _File:
    """Read an HDF5 or npz file of embeddings. Raise DatasetError if it is missing or damaged."""
    hint = "give a .h5 or .npz file of `cocon embed`, or results/<name>"
    with reading(path, "file of embeddings", DatasetError, missing=hint, damaged=hint):
        if path.suffix == ".npz":
            arrays = read_npz(path)
        else:
            with h5py.File(path, "r", locking=False) as file:
                arrays = {name: np.asarray(file[name]) for name in file if name != MULTI_VIEW}
            for name, array in arrays.items():
                if array.dtype.kind == "S":
                    arrays[name] = np.char.decode(array, "utf-8", "surrogateescape")
        description = json.loads(str(arrays["encoder"]))
        views = {
            name: view | {"sha256": view["sha256"], "width": arrays[name].shape[1]}
            for name, view in description["views"].items()
            if name in arrays
        }
        ids, video_R = np.unique(arrays["ids"], return_inverse=True)
        times_R2 = np.stack([arrays["start"], arrays["end"]], 1)
        vectors_RE = np.hstack([arrays[name] for name in views], dtype=np.float32)
        if not len(video_R) == len(times_R2) == len(vectors_RE):
            raise ValueError("its arrays differ in length")
        paths = {}
        if "video_paths" in arrays:
            paths = dict(zip(arrays["video_ids"].tolist(), arrays["video_paths"].tolist(), strict=True))
    index = Index(ids.tolist(), video_R, times_R2, np.zeros(len(video_R), bool), vectors_RE)
    return _File(path, index, views, description.get("model"), paths, description.get("observed", False))
