"""Checks encoders that were trained elsewhere, which a data set names as ``encoders`` or ``start_from``."""

import logging
import shlex
from collections.abc import Iterable
from functools import cache
from pathlib import Path

from cocon.config import flat
from cocon.config.keys_read import Document, clip_settings, network_settings
from cocon.errors import CheckpointError, ConfigError
from cocon.files.checked import parse_object, read_object, reading
from cocon.registry.encoders import ENCODERS
from cocon.registry.parts import missing_part
from cocon.registry.pretrainings import RANDOM
from cocon.registry.rules import rule_of_pretraining
from cocon.registry.views import view_named
from cocon.text.words import listed
from cocon.workflow.jobs import Job
from cocon.workflow.project import Project

log = logging.getLogger(__name__)

_HINT = (
    "`encoders` takes a copy of the folder results/<name>/pretrain of another project, and `checkpoints` the "
    "weights of other code bases"
)
_START_HINT = "`start_from` takes a model, or a folder results/<name>/pretrain/<pretraining>"
#: The keys of ``network`` that say how it was trained, and not how it is built.
_OF_TRAINING = {"dropout", "weights"}


def check_given(project: Project, dataset: str, pretrainings: Iterable[str]) -> None:
    """Check the given encoders that a target needs, and warn if they were trained with other settings.

    Raises:
        CheckpointError: a file is missing, holds something else, or has another network than the recipe.
    """
    config = project.config
    compared = [view for view in config.views_of(dataset).teaching if view_named(view).is_encoded]
    views = config.views_of(dataset).encoded or compared
    for pretraining in sorted(set(pretrainings) - {RANDOM}):
        for view in views:
            _check_file(project, dataset, pretraining, view)


@cache
def check_start(project: Project, dataset: str) -> None:
    """Check the encoders of a data set's ``start_from``, if it has that key.

    Raises:
        CoConError: one is missing, is of another view or network, or would be replaced by this training.
    """
    folder = project.config.datasets[dataset].start_from
    if folder is None:
        return
    if folder.resolve().is_relative_to(Path(project.paths.dataset(dataset)).resolve()):
        raise ConfigError(
            f"{dataset} starts from {folder}, which is among its own results", "start from a copy"
        )
    network = project.config.recipe_of(dataset).network
    views = project.config.views_of(dataset).encoded_in_training
    _check_views_of_model(folder, views)
    for view in views:
        path = folder / f"{view}.safetensors"
        metadata = read_metadata(path, _START_HINT)
        if [metadata.get(key) for key in ("kind", "view")] != ["encoder", view] or "foreign" in metadata:
            raise CheckpointError(
                f"{path} is not an encoder of {view} that can be trained further", _START_HINT
            )
        _check_network(path, metadata, network_settings(network, [view])["network"])
        _warn_of_other_settings(project, dataset, path, metadata)


def _check_network(path: Path, metadata: Document, network: Document) -> None:
    """Raise a CheckpointError if an encoder was built with other values of these keys of ``network``."""
    if differing := _differences(metadata, {"network": network}):
        raise CheckpointError(f"{path} is a different network: {differing}", "give your recipe its values")


def _check_views_of_model(folder: Path, views: Iterable[str]) -> None:
    """Raise a CheckpointError if a folder is a model that was saved without the encoder of some view."""
    lacking = [view for view in views if not (folder / f"{view}.safetensors").exists()]
    settings = folder / "model.json"
    if not lacking or not settings.is_file():
        return
    with reading(settings, "model", CheckpointError, missing=_START_HINT, damaged=_START_HINT):
        model_views = list(read_object(settings)["views"])
    if set(lacking) <= set(model_views):  # it has lost these files
        return
    raise CheckpointError(
        f"the model {folder} cannot be trained further: it reads {listed(model_views, quoted=False)}, "
        f"and has no encoder of {listed(lacking, quoted=False)}",
        "start from the folder results/<name>/pretrain/<pretraining> of its project; or, for another "
        f"camera, run `cocon adapt NEW_CLIPS --model {shlex.quote(str(folder))} --output NEW_MODEL`",
    )


@cache
def _check_file(project: Project, dataset: str, pretraining: str, view: str) -> None:
    path = Path(project.paths.encoder(project.config.trained_on(dataset), "", pretraining, view))
    metadata = read_metadata(path, _HINT, "`views` and `evaluation.pretrainings`")
    if [metadata.get(key) for key in ("kind", "pretraining", "view")] != ["encoder", pretraining, view]:
        raise CheckpointError(
            f"{path} is not an encoder of {view} that was pretrained by {pretraining}", _HINT
        )
    # The untrained baseline, the report and the choice of the paper's figures all follow the recipe.
    network = project.config.recipe_of(project.config.trained_on(dataset)).network
    values = network_settings(network, [view])["network"]
    architecture = {key: value for key, value in values.items() if key not in _OF_TRAINING}
    _check_network(path, metadata, architecture)
    _warn_of_other_settings(project, dataset, path, metadata)


def read_metadata(path: Path, hint: str = _HINT, keys: str = "`views`") -> Document:
    """Return what an encoder's file says of itself; ``keys`` are the settings that ask for this file."""
    from safetensors import safe_open

    if_missing = f"{hint}; list under {keys} only what it has"
    with (
        reading(path, "encoder", CheckpointError, missing=if_missing, damaged=hint),
        safe_open(path, "numpy") as file,  # type: ignore[no-untyped-call, unused-ignore]
    ):
        metadata = parse_object((file.metadata() or {}).get("cocon", "{}"))
        encoder = flat(metadata).get("network.encoder")
        if encoder and encoder not in ENCODERS:
            raise missing_part(path, "encoder", encoder)
    return metadata


def _warn_of_other_settings(project: Project, dataset: str, path: Path, metadata: Document) -> None:
    view = metadata["view"]
    recipe = project.config.recipe_of(dataset)
    expected: Document = clip_settings(recipe.clip, [view]) | network_settings(recipe.network, [view])
    if view_named(view).is_picture:
        extraction = recipe.extraction.in_use([view])
        expected["extraction"] = extraction | extraction[view_named(view).like]  # as a shard notes them
    if differing := _differences(metadata, expected):
        log.warning(f"{path} was trained with other settings than the recipe's: {differing}")


def _differences(metadata: Document, expected: Document) -> str:
    theirs = flat(metadata)
    return ", ".join(
        f"{key} {theirs[key]} (here {value})"
        for key, value in flat(expected).items()
        if key in theirs and theirs[key] != value
    )


def refuse_ablation(ablation: str) -> None:
    """Raise the ``ConfigError`` for an ablation whose data set has given encoders."""
    raise ConfigError(
        f"the ablation {ablation} compares training runs, and the encoders of its dataset are given",
        "choose a dataset without the key `encoders`",
    )


def refuse_to_overwrite(project: Project, training: Job) -> None:
    """Raise a ``ConfigError`` if a pretraining would replace encoders that this project has not made."""
    records = project.records
    if records.has_made(training):
        return
    folder = (records.root / training.results[0]).parent
    rule = rule_of_pretraining(folder.name)
    if any((folder / f"{view}.safetensors").exists() for view in training.depends["views"]):
        raise ConfigError(
            f"the run would replace the encoders in {folder}, which were not trained in this project",
            f"to evaluate them, move them to FOLDER/{folder.name}/ and set `encoders: FOLDER` for the "
            f"dataset {training.dataset}; to replace them, add `--forcerun {rule}`",
        )
