"""Searches all videos in the shards of a project, with or without labels."""

import os
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np

from cocon.datasets.chunks import range_id
from cocon.datasets.manifest import Video, read_manifest
from cocon.errors import ConfigError, DatasetError
from cocon.features.text import embed_texts
from cocon.files import fingerprint
from cocon.files.assets import cache_folder
from cocon.inference.embedding import ByView, space_of_model
from cocon.inference.retrieval.index import Embed, Hit, Index, is_current, kept_index, shown
from cocon.inference.retrieval.query import Query, embed_example
from cocon.inference.saved_model.load import Model
from cocon.inference.views.published import describe_models, published_features, text_view
from cocon.own.partners.given_views import GivenViews
from cocon.registry.published_models import DEFAULT_TEXT_MODEL
from cocon.shards import ShardSet
from cocon.shards.compare import common_parameters
from cocon.shards.format import FileState
from cocon.shards.ranges import range_of
from cocon.shards.writer import VERSIONS, differing
from cocon.training.class_similarity import unit_rows
from cocon.video import Span

#: About this many videos are looked for to find the folder that a manifest's paths are relative to.
_SAMPLE = 20
#: An example is taken from the shards if they hold at least this share of its seconds.
_STORED_SHARE = 0.5


def rank_project(
    query: Query,
    given: GivenViews,
    project: Path,
    model: Model,
    k: int,
    rank: str | None,
    shards: Path | None = None,
    shard_count: int | None = None,
) -> list[Hit]:
    """Return the ``k`` videos or windows of a project that are most similar to a query.

    An example is compared as in the reported retrieval, and a text by its cosine with a pretrained view.
    A project of recordings without such a view gets one at its first search by text.

    The arguments are those of :func:`cocon.inference.retrieval.search.search`.

    Raises:
        CoConError: the example cannot be read, no view has a text encoder, or shards are missing or not
            those of the model.
    """
    if model.config.reads_signals and isinstance(query, str):
        raise ConfigError(
            f"a search by text needs videos, and {project} has tracks or sensors in their place"
        )
    manifest = project / "manifest.csv"
    folder = shards or project / "shards"
    videos = read_manifest(manifest) if manifest.exists() else []
    root = _find_root(project, videos)
    files = {range_of(video.id)[0]: video.location for video in videos}
    files |= {video.id: video.location for video in videos}
    if isinstance(query, str) and not model.features.published and (project / "instants").is_dir():
        query_E = embed_texts([query], DEFAULT_TEXT_MODEL)[0]
        index = _text_index(project, model, videos, root)
    else:
        known = None if given else _stored_example(query, videos, root, model, folder, shard_count)
        kind, views, embed, query_E = _embed_query(query, given, model, known)
        stored = _shards_for(model, views, folder, shard_count)
        contents = [
            [(row.id, row.crc32) for row in shard_set.videos.values()] for shard_set in stored.values()
        ]
        ids = _searched_ids(model, stored)
        key = fingerprint([model.config.unadapted_checksum, contents])
        windows = partial(model.features.of_shards, folder, ids, views, shard_count)
        index = kept_index(_index_path(project, kind, key), key, len(ids), windows, embed)
    if rank:
        whole = rank == "videos"
    elif isinstance(query, str) or query.span:
        whole = False
    else:
        # If marked ranges are not stored themselves, the stored videos are arbitrary chunks of recordings.
        whole = {video.id for video in videos if video.span}.issubset(ids)
    return index.nearest(
        query_E, k, whole=whole, file_of=lambda name: shown(root / files[name]) if name in files else name
    )


def _searched_ids(model: Model, stored: Mapping[str, ShardSet]) -> list[str]:
    """Return the stored clips or chunks; of recordings without videos, the whole files."""
    shard_sets = [shard_set for view, shard_set in stored.items() if view not in model.observed]
    ids = dict.fromkeys(video for shard_set in shard_sets or stored.values() for video in shard_set.videos)
    return sorted(ids, key=range_of) if model.observed else list(ids)


def _stored_example(
    query: Query, videos: Sequence[Video], root: Path, model: Model, folder: Path, shard_count: int | None
) -> ByView | None:
    """Return the features (1, D) of an example that is one of the project's videos, in all views."""
    if isinstance(query, str) or not model.observed_similarity:
        return None
    path = query.path.resolve()
    size = FileState.of(path).size
    unchanged = (video for video in videos if video.source.size in (0, size))
    in_range = (video for video in unchanged if model.untrimmed or video.span in (None, query.span))
    clip = next((video for video in in_range if (root / video.path).resolve() == path), None)
    if clip is None:
        return None
    views = list(model.observed_similarity.weights)
    _shards_for(model, views, folder, shard_count)
    start, end = query.span or (0, np.inf)
    stored_id = range_id(range_of(clip.id)[0], Span(start, end)) if model.untrimmed else clip.id
    (windows,) = model.features.of_shards(folder, [stored_id], views, shard_count)
    stored_seconds = np.diff(windows.frames).sum()
    if model.untrimmed and np.isfinite(end) and stored_seconds < _STORED_SHARE * (end - start):
        return None  # it lies beyond the budget of hours
    middles_W = windows.times.mean(1)
    rows = np.flatnonzero((start <= middles_W) & (middles_W < end))
    return windows.mean(slice(rows[0], rows[-1] + 1)) if len(rows) else None


def _embed_query(
    query: Query, given: GivenViews, model: Model, known: ByView | None
) -> tuple[str, list[str], Embed, np.ndarray]:
    """Return the name of the index to search, its views, its embedding function, and the query's vector."""
    if not isinstance(query, str):
        if known:
            space = space_of_model(model, given, observed=True)
            query_E = space.joined(known)[0]
        else:
            space = space_of_model(model, given)
            query_E = embed_example(query, space, "correct its name").multi_view[0]
        kind = "example_observed" if space.description["observed"] else "example"
        return kind, list(space.widths), space.joined, query_E
    published = model.features.published
    hint = (
        f"add {DEFAULT_TEXT_MODEL} to the dataset's published_models, and to its model_views if it has any, "
        "and run it again; a fine-tuned model cannot search by text"
    )
    view = text_view(published, "this project", hint)
    return "text", [view], lambda x: unit_rows(x[view]), embed_texts([query], published[view])[0]


def _text_index(project: Path, model: Model, videos: Sequence[Video], root: Path) -> Index:
    """Return the text index of recordings without a pretrained view, built once from their files."""
    ((view, described),) = describe_models([DEFAULT_TEXT_MODEL]).items()
    chunks = [replace(video, location=root / video.location) for video in videos if not video.label]
    key = fingerprint([described, [(chunk.id, chunk.source.size) for chunk in chunks]])
    with published_features([DEFAULT_TEXT_MODEL], model.features.machine) as features:
        windows = partial(features.of_videos, chunks, [view])
        return kept_index(
            _index_path(project, "text", key), key, len(chunks), windows, lambda x: unit_rows(x[view])
        )


def _shards_for(
    model: Model, views: Sequence[str], folder: Path, shard_count: int | None
) -> dict[str, ShardSet]:
    """Open the shards that these views need, and check that they were extracted as the model's were."""
    if not folder.is_dir():
        raise DatasetError(f"there are no shards in {folder}", "name their folder with --shards")
    stored = model.features.open_shards(folder, views, shard_count)
    for view, shard_set in stored.items():
        if view in model.observed:  # these hold plain samples, which the model measures itself
            continue
        parameters = common_parameters(shard_set.shards)
        keys = differing(view, parameters, model.config.extraction[view]) - set(VERSIONS)
        if keys:
            raise DatasetError(
                f"the shards of {view} are not those of the model: they differ in {', '.join(sorted(keys))}",
                "run `cocon run` in the project again",
            )
    return stored


def _index_path(project: Path, kind: str, key: str) -> Path:
    """Return where the index is kept: in the project, or in the user's cache if that is read-only."""
    path = project / "search" / f"{kind}.npz"
    if os.access(path.parent if path.parent.exists() else project, os.W_OK) or is_current(path, key):
        return path
    return cache_folder() / "search" / fingerprint(project.resolve()) / path.name


def _find_root(project: Path, videos: Sequence[Video]) -> Path:
    """Return the folder that the project was run in, from which most of its videos' paths resolve."""
    sample = videos[:: max(1, len(videos) // _SAMPLE)]

    def count_videos(folder: Path) -> int:
        states = ((video.source, FileState.of(folder / video.path)) for video in sample)
        return sum(state.known and listed.size in (0, state.size) for listed, state in states)

    ancestors = [*Path(os.path.abspath(project)).parents[1:], *project.resolve().parents[1:]]
    return max([*ancestors, Path.cwd()], key=count_videos)
