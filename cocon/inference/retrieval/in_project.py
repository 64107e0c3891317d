"""Ranks all that the shards of a project store, with or without labels."""

import os
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np

from cocon.datasets.manifest import Video, read_manifest
from cocon.errors import ConfigError, DatasetError
from cocon.files import fingerprint
from cocon.files.assets import cache_folder
from cocon.inference.embedding import space_of_model
from cocon.inference.retrieval.index import Embed, Hit, Index, is_current, kept_index, shown
from cocon.inference.retrieval.query import Query, embed_example
from cocon.inference.saved_model.load import Model
from cocon.inference.views.features import stored_views
from cocon.inference.views.published import describe_models, published_features, text_view
from cocon.inference.views.text import embed_texts
from cocon.registry.published_models import DEFAULT_TEXT_MODEL
from cocon.shards import ShardSet
from cocon.shards.compare import common_parameters
from cocon.shards.format import FileState
from cocon.shards.writer import VERSIONS, differing
from cocon.training.class_similarity import unit_rows

#: videos by which the folder is recognised that the paths of a manifest start from
_SAMPLE = 20


def rank_project(
    query: Query,
    project: Path,
    model: Model,
    k: int,
    rank: str | None,
    shards: Path | None = None,
    shard_count: int | None = None,
) -> list[Hit]:
    """An example is compared as in the reported retrieval; a text by its cosine with a pretrained view.

    A project of recordings without such a view gets one at its first search by text.

    The arguments are those of :func:`cocon.inference.retrieval.search.search`.

    Raises:
        CoConError: the example cannot be read, no view has a text encoder, or shards are missing or not
            those of the model.
    """
    if model.config.reads_signals:
        raise ConfigError(f"a search needs videos, and {project} has tracks or sensors in their place")
    manifest, folder = project / "manifest.csv", shards or project / "shards"
    videos = read_manifest(manifest) if manifest.exists() else []
    root, files = _root_of(project, videos), {video.id: video.location for video in videos}
    if isinstance(query, str) and not model.features.published and (project / "instants").is_dir():
        query_E = embed_texts([query], DEFAULT_TEXT_MODEL)[0]
        index = _text_index(project, model, videos, root)
    else:
        kind, views, embed, query_E = _space_of(query, model)
        stored = _shards_for(model, views, folder, shard_count)
        contents = [[(row.id, row.crc32) for row in of_view.videos.values()] for of_view in stored]
        ids, key = list(stored[0].videos), fingerprint([model.config.checksum, contents])
        windows = partial(model.features.of_shards, folder, ids, views, shard_count)
        index = kept_index(_index_path(project, kind, key), key, len(ids), windows, embed)
    # Where marked ranges are not stored themselves, whole recordings are, in arbitrary chunks.
    recordings = not isinstance(query, str) and bool({v.id for v in videos if v.span}.difference(ids))
    whole = rank == "videos" if rank else not (isinstance(query, str) or query.span or recordings)
    return index.nearest(
        query_E, k, whole=whole, file_of=lambda name: shown(root / files[name]) if name in files else name
    )


def _space_of(query: Query, model: Model) -> tuple[str, list[str], Embed, np.ndarray]:
    """The name of the index, the stored views that it is made of and how, and the query's vector."""
    if not isinstance(query, str):
        space = space_of_model(model)
        query_E = embed_example(query, space, "correct its name").multi_view[0]
        return "example", list(model.similarity.weights), space.joined, query_E
    published = model.features.published
    hint = f"add {DEFAULT_TEXT_MODEL} to the data set's published_models and run it again"
    view = text_view(published, "this project", hint)
    return "text", [view], lambda x: unit_rows(x[view]), embed_texts([query], published[view])[0]


def _text_index(project: Path, model: Model, videos: Sequence[Video], root: Path) -> Index:
    """Of recordings without a pretrained view: its features are extracted from their files, once."""
    ((view, described),) = describe_models([DEFAULT_TEXT_MODEL]).items()
    chunks = [replace(video, location=root / video.location) for video in videos if not video.label]
    key = fingerprint([described, [(chunk.id, chunk.source.size) for chunk in chunks]])
    with published_features([DEFAULT_TEXT_MODEL], model.features.machine) as features:
        windows = partial(features.of_videos, chunks, [view])
        return kept_index(
            _index_path(project, "text", key), key, len(chunks), windows, lambda x: unit_rows(x[view])
        )


def _shards_for(model: Model, views: Sequence[str], folder: Path, shard_count: int | None) -> list[ShardSet]:
    if not folder.is_dir():
        raise DatasetError(f"there are no shards in {folder}", "name their folder with --shards")
    config, stored = model.config, []
    for view in stored_views(views, config.clip):
        stored.append(ShardSet.of_folder(folder / view, shard_count))
        if keys := differing(view, common_parameters(stored[-1].shards), config.extraction[view]) - {
            *VERSIONS
        }:
            raise DatasetError(
                f"the shards of {view} are not those of the model: they differ in {', '.join(sorted(keys))}",
                "run `cocon run` in the project again",
            )
    return stored


def _index_path(project: Path, kind: str, key: str) -> Path:
    """In the project; in the user's cache if the project lacks it and cannot be written."""
    own = project / "search" / f"{kind}.npz"
    if os.access(own.parent if own.parent.exists() else project, os.W_OK) or is_current(own, key):
        return own
    return cache_folder() / "search" / fingerprint(project.resolve()) / own.name


def _root_of(project: Path, videos: Sequence[Video]) -> Path:
    """The working folder of the project's run: the one in which most of its videos are, with their sizes."""
    sample = videos[:: max(1, len(videos) // _SAMPLE)]

    def found(folder: Path) -> int:
        states = ((video.source, FileState.of(folder / video.path)) for video in sample)
        return sum(state.known and listed.size in (0, state.size) for listed, state in states)

    above = [*Path(os.path.abspath(project)).parents[1:], *project.resolve().parents[1:]]
    return max([*above, Path.cwd()], key=found)
