"""Exports checkpoints to a self-contained folder: weights, ``config.json`` and model card."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from cocon.data.cropping import crop_size
from cocon.data.signal_clips import open_view
from cocon.errors import CheckpointError, ConfigError, ShardError
from cocon.evaluation.metrics import Result
from cocon.evaluation.summary import read_summary
from cocon.export.card import model_card
from cocon.export.config import (
    CARD,
    FOLDER,
    NAME,
    EncoderConfig,
    ExportedView,
    Format,
    Normalisation,
    Pooling,
)
from cocon.export.embedder import Embedder, metadata
from cocon.export.observed import ObservedSettings
from cocon.export.other_formats import usage, write_networks
from cocon.export.parameters import settings_of
from cocon.files import sha256_of, write_json, write_text
from cocon.files.folders import replaced_folder
from cocon.losses.cocon import canonical_order
from cocon.models.foreign import ForeignEncoder
from cocon.models.network import ViewNetwork
from cocon.registry.views import ENSEMBLE, ENSEMBLE_TRAINED, ENSEMBLES, by_origin, shards_of, view_named
from cocon.shards import ShardSet
from cocon.shards.compare import common_parameters, differences
from cocon.shards.writer import VERSIONS
from cocon.training.network_file import PLUGIN, EncoderInfo, load_network, to_bytes
from cocon.training.provenance import provenance
from cocon.training.source_code import extraction_code

#: The keys of a checkpoint's metadata that describe its training.
_TRAINING_KEYS = (
    "epoch",
    "epochs",
    "chosen_by",
    "start_chosen_by",
    "seed",
    "config_hash",
    "training_videos",
    "data_fingerprint",
)


class _Checkpoint(NamedTuple):
    path: Path
    network: ViewNetwork
    info: EncoderInfo


def export(
    checkpoints: Sequence[Path],
    output: Path,
    *,
    shards: Path | None = None,
    shard_count: int | None = None,
    pooling: Pooling = "encoder",
    dataset: str = "",
    summary: Path | None = None,
    licence: str = "",
    observed: ObservedSettings | None = None,
    framing: str = "",
    file_format: Format | None = None,
) -> EncoderConfig:
    """Write the folder of an exported encoder.

    Args:
        checkpoints: one encoder per view.
        output: the folder to write; one that an export wrote is replaced.
        shards: a folder with one folder of shards per view. It supplies the extraction settings that a
            checkpoint lacks, and is compared with those that it has.
        shard_count: the number of shards per view; None means all that are there.
        pooling: which features are the embedding.
        dataset: the name of the training data.
        summary: a ``summary.json`` with accuracies for the model card.
        licence: the licence that the publisher has chosen for the weights.
        observed: how the files of observed views were read in training.
        framing: replaces the ``clip.framing`` of the training, if that follows a view without a checkpoint.
        file_format: the format of further files, which hold the networks for programs without CoCon.

    Raises:
        CoConError: a checkpoint is no encoder, two have the same view or do not belong together, how a view
            was extracted is unknown or contradictory, the output folder is not an export, or
            ``file_format`` can hold none of the networks.
    """
    FOLDER.check_replaceable(output)
    loaded = _load_checkpoints(checkpoints)
    first = next(iter(loaded.values())).info
    pretraining = first.pretraining
    results = _card_results(summary, pretraining, list(loaded))
    extraction = {
        view: _extraction_parameters(path, info, shards, shard_count)
        for view, (path, _, info) in loaded.items()
    }
    crop = {
        view_named(view).like: crop_size(info.clip, view)
        for view, (_, _, info) in loaded.items()
        if view_named(view).is_picture
    }
    observed = observed or ObservedSettings()
    origins = {name: observed.config_of(name) for name in by_origin(loaded) if name}
    clip = first.clip.model_copy(update={"crop": crop})
    if framing and clip.follows and clip.follows not in loaded:
        clip = clip.model_copy(update={"framing": framing})
    followed = {}
    if clip.follows and any(view_named(view).is_cropped for view in loaded):
        followed = _followed_view_parameters(clip.follows, extraction, shards, shard_count)
    versions = {name: version for name, version in provenance().items() if version}
    left_out = sorted({*observed.observed, *observed.training_views} - origins.keys())
    embedders = {view: Embedder(network, pooling, view, clip) for view, (_, network, _) in loaded.items()}
    with replaced_folder(output) as folder:
        views = {}
        for view, (_, _, info) in loaded.items():
            path = folder / f"{view}.safetensors"
            document = metadata(view, info.network, clip, pooling, extraction[view])
            if PLUGIN in info.extra:
                document[PLUGIN] = info.extra[PLUGIN]
            weights = embedders[view].state_dict()
            path.write_bytes(to_bytes({name: x.contiguous() for name, x in weights.items()}, document))
            views[view] = ExportedView(
                file=path.name,
                sha256=sha256_of(path),
                network=info.network,
                normalisation=Normalisation.of(view),
                extraction=extraction[view],
                training={key: info.extra[key] for key in _TRAINING_KEYS if key in info.extra},
            )
        config = EncoderConfig(
            observed=origins,
            untrimmed=observed.untrimmed or any(view_named(view).is_signal_of_recording for view in views),
            pretraining=pretraining,
            dataset=dataset,
            embedding=pooling,
            clip=clip,
            views=views,
            keypoints=followed,
            accuracy=[result.row() for result in results if result.task.pretraining == pretraining],
            exported_with=versions | extraction_code(extraction),
        )
        without_cocon = ""
        if file_format:
            write_networks(folder, file_format, embedders, config)
            without_cocon = usage(Path(output.name), file_format, config)
        write_json(folder / NAME, config.model_dump(mode="json", by_alias=True))
        write_text(folder / CARD, model_card(config, results, output.name, licence, left_out, without_cocon))
    return config


def _load_checkpoints(paths: Sequence[Path]) -> dict[str, _Checkpoint]:
    """Load one checkpoint per view, in the registry's order, and check that they belong together."""
    loaded: dict[str, _Checkpoint] = {}
    for path in paths:
        network, info = load_network(path)
        if isinstance(network.encoder, ForeignEncoder):
            raise CheckpointError(
                f"{path} was trained by another code base, and can only be evaluated", "use its original file"
            )
        if info.view in loaded:
            raise CheckpointError(
                f"{loaded[info.view].path} and {path} are both encoders of the view '{info.view}'",
                "give one per view",
            )
        loaded[info.view] = _Checkpoint(path, network, info)
    first_path, _, first = next(iter(loaded.values()))
    for path, _, info in loaded.values():
        if info.pretraining != first.pretraining:
            raise CheckpointError(
                f"{first_path} was pretrained as '{first.pretraining}', {path} as '{info.pretraining}'",
                "export each pretraining into its own folder",
            )
        clips = [encoder.clip.model_dump(mode="json", exclude={"crop"}) for encoder in (first, info)]
        if different := differences(*clips):
            listed = ", ".join(f"{key} {change}" for key, change in different.items())
            raise CheckpointError(f"{first_path} and {path} were trained on different clips: {listed}")
    return {view: loaded[view] for view in canonical_order(loaded)}


def _extraction_parameters(
    path: Path, info: EncoderInfo, folder: Path | None, count: int | None
) -> dict[str, Any]:
    """Return the checked parameters of the shards that an encoder was trained on."""
    parameters: dict[str, Any] | None = info.extra.get("extraction")
    if folder is not None:
        shards = open_view(folder, info.view, count)
        if shards.view != shards_of(info.view):
            raise ShardError(f"the shards in {folder / info.view} hold the view '{shards.view}'")
        shard_parameters = common_parameters(shards.shards)
        if parameters is None:
            parameters = shard_parameters
        different = differences(parameters, shard_parameters)
        different.pop("options", None)  # of tracks and sensors, which keep the encoder's scale with any
        listed = ", ".join(f"{key} {change}" for key, change in different.items() if key not in VERSIONS)
        if listed:
            raise CheckpointError(
                f"{path} was not trained on shards like those in {folder / info.view}: {listed}",
                "leave --shards out: the file records how its views were extracted",
            )
    if parameters is None:
        raise CheckpointError(
            f"{path} does not record how the view '{info.view}' was extracted",
            "pass the folder of the shards it was trained on as --shards",
        )
    if view_named(info.view).is_observed:
        return parameters
    settings_of(info.view, parameters)  # raises if this release cannot extract in that way
    crop = crop_size(info.clip, info.view)
    short_side = int(parameters["short_side"])
    if crop > short_side:
        raise CheckpointError(
            f"{path} needs crops of {crop} px, but '{info.view}' is extracted with {short_side} px"
        )
    return parameters


def _card_results(summary: Path | None, pretraining: str, views: Sequence[str]) -> list[Result]:
    """Return the summary's results of this pretraining, and those of random encoders for comparison."""
    if summary is None:
        return []
    results = read_summary(summary).reported
    kept = []
    for name in dict.fromkeys(["random", pretraining]):
        rows = [result for result in results if result.task.pretraining == name]
        single_views = {row.task.view for row in rows} - set(ENSEMBLES)
        # Only an ensemble of exactly these views says something about them.
        trained = {view for view in single_views if view_named(view).is_encoded}
        ensemble_views = {ENSEMBLE: single_views, ENSEMBLE_TRAINED: trained}
        kept += [
            row for row in rows if row.task.view in views or ensemble_views.get(row.task.view) == set(views)
        ]
    if not any(result.task.pretraining == pretraining for result in kept):
        raise ConfigError(f"{summary} has no accuracy of '{pretraining}' for {', '.join(views)}")
    return kept


def _followed_view_parameters(
    view: str, extraction: Mapping[str, dict[str, Any]], folder: Path | None, count: int | None
) -> dict[str, Any]:
    """Return the extraction parameters of the view that the crops followed in training."""
    if view in extraction:
        return extraction[view]
    if folder is None:
        what = "persons" if view == "pose" else "subjects"
        raise CheckpointError(
            f"the crops of these encoders follow the {what}, and none of them records how those were found",
            f"add the encoder of {view}, or pass the folder of the training shards as --shards, or choose "
            "other crops with --framing",
        )
    return common_parameters(ShardSet.of_folder(folder / view, count).shards)
