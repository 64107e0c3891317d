"""Exports checkpoints to a self-contained folder: weights, ``config.json`` and model card."""

import contextlib
import os
import shutil
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from cocon.data.clips import crop_size
from cocon.errors import CheckpointError, ConfigError, ShardError
from cocon.evaluation.metrics import Result
from cocon.evaluation.summary import read_summary
from cocon.export.card import model_card
from cocon.export.config import CARD, FOLDER, NAME, EncoderConfig, ExportedView, Normalisation, Pooling
from cocon.export.embedder import Embedder, metadata
from cocon.export.parameters import settings_of
from cocon.files import full_disk_named, sha256_of, sync_folder, write_json, write_text
from cocon.models.network import ViewNetwork
from cocon.registry.views import ENSEMBLE, ENSEMBLE_TRAINED, ENSEMBLES, VIEWS
from cocon.shards import ShardSet
from cocon.shards.compare import common_parameters, differences
from cocon.shards.writer import VERSIONS
from cocon.training.network_file import EncoderInfo, load_network, to_bytes
from cocon.training.provenance import provenance

#: metadata of a checkpoint on its training, without the extraction
_TRAINING = (
    "epoch",
    "epochs",
    "chosen_by",
    "start_chosen_by",
    "seed",
    "config_hash",
    "training_videos",
    "data_fingerprint",
)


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
) -> EncoderConfig:
    """Write the folder of an exported encoder.

    Args:
        checkpoints: one encoder per view.
        output: the folder to write; one that an export wrote is replaced.
        shards: folder with one folder of shards per view, for checkpoints without extraction metadata; for
            others, to compare.
        shard_count: shards of a view in ``shards``; None: all that are there.
        pooling: which features an embedding is.
        dataset: name of the training data.
        summary: accuracies for the card.
        licence: of the weights, chosen by the publisher.

    Raises:
        CoConError: a checkpoint is no encoder, two have the same view or do not belong together, how a view
            was extracted is unknown or contradictory, or the output folder is not an export.
    """
    FOLDER.check_replaceable(output)
    loaded = _load(checkpoints)
    _, _, first = next(iter(loaded.values()))
    pretraining = first.pretraining
    results = _results(summary, pretraining, list(loaded))
    extraction = {
        view: _extraction(path, info, shards, shard_count) for view, (path, _, info) in loaded.items()
    }
    crop = {view: crop_size(info.clip, view) for view, (_, _, info) in loaded.items()}
    clip = first.clip.model_copy(update={"crop": crop})
    followed = _followed(clip.follows, extraction, shards, shard_count) if clip.follows else {}
    with replaced_folder(output) as folder:
        views = {}
        for view, (_, network, info) in loaded.items():
            path = folder / f"{view}.safetensors"
            document = metadata(view, info.network, clip, pooling, extraction[view])
            weights = Embedder(network, pooling).state_dict()
            path.write_bytes(to_bytes({name: x.contiguous() for name, x in weights.items()}, document))
            views[view] = ExportedView(
                file=path.name,
                sha256=sha256_of(path),
                network=info.network,
                normalisation=Normalisation.of(view),
                extraction=extraction[view],
                training={key: info.extra[key] for key in _TRAINING if key in info.extra},
            )
        config = EncoderConfig(
            pretraining=pretraining,
            dataset=dataset,
            embedding=pooling,
            clip=clip,
            views=views,
            keypoints=followed,
            accuracy=[result.row() for result in results if result.task.pretraining == pretraining],
            exported_with={name: version for name, version in provenance().items() if version},
        )
        write_json(folder / NAME, config.model_dump(mode="json", by_alias=True))
        write_text(folder / CARD, model_card(config, results, output.name, licence))
    return config


def _load(paths: Sequence[Path]) -> dict[str, tuple[Path, ViewNetwork, EncoderInfo]]:
    """Path, network and metadata of the checkpoints by view, in the order of the views."""
    loaded: dict[str, tuple[Path, ViewNetwork, EncoderInfo]] = {}
    for path in paths:
        network, info = load_network(path)
        if info.view not in VIEWS:
            raise CheckpointError(
                f"{path} encodes tracks or sensors, and only encoders of videos are exported",
                "leave it out; the model's folder has it",
            )
        if info.view in loaded:
            raise CheckpointError(
                f"{loaded[info.view][0]} and {path} are both encoders of the view '{info.view}'",
                "give one per view",
            )
        loaded[info.view] = (path, network, info)
    first_path, _, first = next(iter(loaded.values()))
    for path, _, info in loaded.values():
        if info.pretraining != first.pretraining:
            raise CheckpointError(
                f"{first_path} was pretrained as '{first.pretraining}', {path} as '{info.pretraining}'",
                "export each pretraining into its own folder",
            )
        clips = [each.clip.model_dump(mode="json", exclude={"crop"}) for each in (first, info)]
        if different := differences(*clips):
            listed = ", ".join(f"{key} {change}" for key, change in different.items())
            raise CheckpointError(f"{first_path} and {path} were trained on different clips: {listed}")
    return {view: loaded[view] for view in VIEWS if view in loaded}


def _extraction(path: Path, info: EncoderInfo, folder: Path | None, count: int | None) -> dict[str, Any]:
    """The parameters of the shards that an encoder was trained on."""
    known: dict[str, Any] | None = info.extra.get("extraction")
    if folder is not None:
        shards = ShardSet.of_folder(folder / info.view, count)
        if shards.view != info.view:
            raise ShardError(f"the shards in {folder / info.view} hold the view '{shards.view}'")
        found = common_parameters(shards.shards)
        known = found if known is None else known
        different = differences(known, found)
        if listed := ", ".join(f"{k} {change}" for k, change in different.items() if k not in VERSIONS):
            raise CheckpointError(
                f"{path} was not trained on shards like those in {folder / info.view}: {listed}",
                "leave --shards out: the file records how its views were extracted",
            )
    if known is None:
        raise CheckpointError(
            f"{path} does not record how the view '{info.view}' was extracted",
            "pass the folder of the shards it was trained on as --shards",
        )
    settings_of(info.view, known)
    crop, short_side = crop_size(info.clip, info.view), int(known["short_side"])
    if crop > short_side:
        raise CheckpointError(
            f"{path} needs crops of {crop} px, but '{info.view}' is extracted with {short_side} px"
        )
    return known


def _results(summary: Path | None, pretraining: str, views: Sequence[str]) -> list[Result]:
    """The rows of this pretraining, and those of random encoders to compare with."""
    if summary is None:
        return []
    results = read_summary(summary).results
    kept = []
    for name in dict.fromkeys(["random", pretraining]):
        rows = [result for result in results if result.task.pretraining == name]
        single = {row.task.view for row in rows} - set(ENSEMBLES)
        # Only an ensemble of exactly these views says something about them.
        joined = {ENSEMBLE: single, ENSEMBLE_TRAINED: single & set(VIEWS)}
        kept += [row for row in rows if row.task.view in views or joined.get(row.task.view) == set(views)]
    if not any(result.task.pretraining == pretraining for result in kept):
        raise ConfigError(f"{summary} has no accuracy of '{pretraining}' for {', '.join(views)}")
    return kept


def _followed(
    view: str, extraction: Mapping[str, dict[str, Any]], folder: Path | None, count: int | None
) -> dict[str, Any]:
    """The parameters of the shards of the view that the crops followed in training."""
    if view in extraction:
        return extraction[view]
    if folder is None:
        what = "persons" if view == "pose" else "subjects"
        raise CheckpointError(
            f"the crops of these encoders follow the {what}, and none of them records how those were found",
            f"add the encoder of {view}, or pass the folder of the training shards as --shards",
        )
    return common_parameters(ShardSet.of_folder(folder / view, count).shards)


@contextlib.contextmanager
def replaced_folder(final: Path) -> Iterator[Path]:
    """A folder that gets its name when it is complete; it replaces an existing one."""
    final.parent.mkdir(parents=True, exist_ok=True)
    temporary = final.with_name(f".{final.name}.{os.getpid()}.tmp")
    old = final.with_name(f".{final.name}.{os.getpid()}.old")
    temporary.mkdir()
    try:
        with full_disk_named(final, temporary):
            yield temporary
            for path in temporary.iterdir():
                with path.open("rb") as written:
                    os.fsync(written.fileno())
        sync_folder(temporary)
        if final.exists():
            final.rename(old)
        temporary.rename(final)
        sync_folder(final.parent)
    finally:
        shutil.rmtree(temporary, ignore_errors=True)
        shutil.rmtree(old, ignore_errors=True)
