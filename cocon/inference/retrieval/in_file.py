"""Ranks the rows of a file of ``cocon embed``."""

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
from cocon.files.checked import read_npz, reading
from cocon.inference.embedding import EmbeddingSpace, space_of_model, space_of_published
from cocon.inference.retrieval.index import Hit, Index, shown
from cocon.inference.retrieval.query import Query, check_exists, embed_example, names_video
from cocon.inference.saved_model.load import Model
from cocon.inference.views.extraction import Machine
from cocon.inference.views.published import text_view
from cocon.inference.views.text import embed_texts
from cocon.registry.published_models import DEFAULT_TEXT_MODEL
from cocon.training.class_similarity import unit_rows


@dataclass(frozen=True)
class _File:
    """A file of embeddings.

    Attributes:
        path: where it is.
        index: its rows.
        views: ``width`` and ``sha256``; ``model`` of a published one, ``share`` of a view of a model.
        model: the folder of the model that made it, if one did.
        paths: the videos' files when it was made, absolute, by id; empty if the file lacks them.
    """

    path: Path
    index: Index
    views: Mapping[str, Mapping[str, Any]]
    model: str | None
    paths: Mapping[str, str]

    @property
    def published(self) -> dict[str, str]:
        return {name: view["model"] for name, view in self.views.items() if view.get("model")}

    def file_of(self, video: str) -> str:
        """The path of a video from the working folder; an id that is no path stays."""
        name = video.rpartition("@")[0]
        name = name if names_video(name) and not names_video(video) else video
        known, beside = self.paths.get(video, ""), self.path.parent / name
        if os.path.exists(known) and os.path.basename(known) == Path(name).name:
            return name if os.path.abspath(name) == known else shown(Path(known))
        return shown(beside) if not os.path.exists(name) and beside.exists() else name


def rank_file(
    query: Query, path: Path, k: int, machine: Machine, model: Model | Path | None, encoder: Path | None
) -> list[Hit]:
    """An example is compared by the mean of the views' cosines, weighted if a model made the file.

    A text that is no id in the file is compared with the view of a pretrained model that has a text encoder.
    The arguments are those of :func:`cocon.inference.retrieval.search.search`.

    Raises:
        CoConError: the file is none of ``cocon embed``, or the query cannot be embedded.
    """
    file = _read(path)
    if (model and not file.model) or (encoder and (file.model or file.published)):
        raise ConfigError(f"{path} was not made with {'a model' if model else 'an encoder'}", "leave it out")
    if isinstance(query, str) and query not in file.index.ids:
        hint = (
            "to search by text, use a project, or "
            f"`cocon embed VIDEOS --published-models {DEFAULT_TEXT_MODEL} --output index.h5`"
        )
        view = text_view(file.published, str(path), hint)
        _check_weights(file, space_of_published(list(file.published.values()), machine))
        parts, shares = {view: embed_texts([query], file.published[view])}, {view: 1.0}
    else:
        example = Video(query, query, "", "", {}) if isinstance(query, str) else query
        if not (parts := _stored_example(example, file)):
            check_exists(example, hint := f"name a video file, or an id of {path}")
            with _space(file, example, machine, model, encoder) as space:
                _check_weights(file, space)
                parts = embed_example(example, space, hint).views
        # The rows of a model are weighted by the root of the share already.
        shares = {name: v["share"] ** 0.5 if file.model else 1 / len(parts) for name, v in file.views.items()}
    query_E = np.concatenate(
        [
            shares[name] * unit_rows(parts[name])[0] if name in parts else np.zeros(view["width"])
            for name, view in file.views.items()
        ]
    )
    return file.index.nearest(query_E, k, whole=False, file_of=file.file_of)


def _stored_example(query: Video, file: _File) -> dict[str, np.ndarray]:
    """The mean of the query's rows in the file, (1, D) by view; empty if it has none."""
    index, there, wanted = file.index, query.path.exists(), os.path.abspath(query.path)

    def is_query(video: str) -> bool:
        if video in file.paths and there and not query.span:  # a relative name may be another file's
            return file.paths[video] == wanted and Path(video).name == query.path.name
        return video == query.id or file.paths.get(video, os.path.abspath(video)) == wanted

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
    file: _File, query: Video, machine: Machine, model: Model | Path | None, encoder: Path | None
) -> Iterator[EmbeddingSpace]:
    """What the file was made with."""
    lacking = f"{file.path} has no embedding of {query.id}"
    if isinstance(model, Model):
        yield space_of_model(model)
        return
    if file.model:
        if not model and not os.path.isdir(file.model):
            raise ConfigError(lacking, "give the --model that it was made with")
        space = space_of_model(Model(model or file.model, machine))
    elif file.published:
        space = space_of_published(list(file.published.values()), machine)
    elif encoder:
        from cocon.inference.encoder import load_encoder, space_of_encoder

        loaded = load_encoder(encoder, machine.device)
        space = space_of_encoder(loaded, [view for view in loaded.views if view in file.views], machine)
    else:
        raise ConfigError(lacking, "give the --encoder that it was made with")
    with space.features:
        yield space


def _check_weights(file: _File, space: EmbeddingSpace) -> None:
    for name, view in file.views.items():
        if space.description["views"].get(name, {}).get("sha256") != view["sha256"]:
            raise ConfigError(
                f"{file.path} was made with other weights of {view.get('model') or name}",
                "give the model or encoder that it was made with, or embed again",
            )


def _read(path: Path) -> _File:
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
    return _File(path, index, views, description.get("model"), paths)
