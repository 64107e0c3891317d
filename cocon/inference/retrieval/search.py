"""Searches the videos of a project, or a file of ``cocon embed``, by an example or by a text."""

import os
from pathlib import Path

from cocon.errors import ConfigError
from cocon.inference.readings import reading_for
from cocon.inference.retrieval.hits import Hits
from cocon.inference.retrieval.in_file import rank_file
from cocon.inference.retrieval.in_project import rank_project
from cocon.inference.retrieval.query import parse_query
from cocon.inference.saved_model.config import NAME
from cocon.inference.saved_model.load import Model, model_folder
from cocon.inference.views.extraction import Machine
from cocon.own.partners.given_views import GivenViews


def search(
    query: str,
    place: Path,
    k: int,
    machine: Machine,
    *,
    rank: str | None = None,
    model: Model | Path | None = None,
    encoder: Path | None = None,
    shards: Path | None = None,
    shard_count: int | None = None,
    views: GivenViews | None = None,
) -> Hits:
    """Return the ``k`` videos or windows that are most similar to a query.

    Args:
        query: a video, a range of one, or a text; see :func:`~cocon.inference.retrieval.query.parse_query`.
        place: ``results/<name>`` or its model, or a file of ``cocon embed``.
        k: number of results, at most.
        machine: where the query is embedded.
        rank: ``videos`` or ``windows`` of a project; None: videos for a whole video, else windows.
        model: the project's model, or the one that made the file. An open model stays open.
        encoder: the exported encoder that made the file.
        shards: the project's folder with a folder of shards per view, if it is elsewhere.
        shard_count: shards of a view; None: all that are there.
        views: the further views of an example. One that is among the searched videos needs none.

    Raises:
        CoConError: the place cannot be searched, or the query cannot be embedded.
    """
    if k < 1:
        raise ConfigError("the number of results must be at least 1")
    if rank not in (None, "videos", "windows"):
        raise ConfigError(f"'{rank}' cannot be ranked", "rank videos or windows")
    parsed = parse_query(query)
    views = views or GivenViews()
    if views and isinstance(parsed, str):
        raise ConfigError("further views belong to an example, and the query is a text", "leave them out")
    if place.is_file():
        if rank or shards or shard_count:
            raise ConfigError(
                "--rank and --shards are options of a project",
                "a file has windows if it was made with --per-window",
            )
        return Hits(rank_file(parsed, views, place, k, machine, model, encoder), query)
    if encoder:
        raise ConfigError("--encoder is for a file of `cocon embed`", "leave it out: a project has its model")
    project = _project_of(place)
    with Model(model_folder(project), machine) as project_model:
        given = Model(model, machine) if isinstance(model, Path) else model
        if given and given.config.unadapted_checksum != project_model.config.unadapted_checksum:
            raise ConfigError(
                f"{project} has a different model from {given.folder}", "search it with its own"
            )
        used = model if isinstance(model, Model) else project_model
        with reading_for(used.config, views).applied():
            return Hits(rank_project(parsed, views, project, used, k, rank, shards, shard_count), query)


def _project_of(place: Path) -> Path:
    """Return ``results/<name>``, given that folder or its model. Raise ConfigError for any other."""
    if (place / "model" / NAME).is_file():
        return place
    if (place / NAME).is_file() and Path(os.path.abspath(place)).name == "model":
        return Path(os.path.normpath(place / os.pardir))
    nearby_models = [*place.glob(f"results/*/model/{NAME}"), *place.glob(f"*/model/{NAME}")]
    folders = " or ".join(str(path.parents[1]) for path in nearby_models)
    hint = "give results/<name> of a finished `cocon run`, or a file of `cocon embed`"
    fault = "is not a project with a model" if place.exists() else "does not exist"
    raise ConfigError(f"{place} {fault}", f"use --in {folders}" if folders else hint)
