"""Picks the settings that each stage depends on from the configuration.

The records of results (:mod:`cocon.workflow.records`) and those of unfinished trainings are made of these,
and compared by :func:`differences`.
"""

import re
from collections.abc import Collection, Mapping, Sequence
from typing import Any, Protocol

from pydantic import BaseModel

from cocon.config import flat, merged
from cocon.config.schema import (
    Augmentation,
    Clip,
    Finetune,
    Loss,
    Network,
    Pretraining,
    Probing,
    Recipe,
    Running,
    Training,
)
from cocon.registry.encoders import SHAPE
from cocon.registry.pretrainings import PREDICTIONS, PRESETS, TERMS, WITHOUT_STAGE1, keys_read
from cocon.registry.views import MOVEMENT, SKELETON, VIEWS, view_named

Document = dict[str, Any]

RUNNING: frozenset[str] = frozenset({*Running.model_fields, *Probing.model_fields})
"""Keys that set how a training runs and do not change its result."""


class Learning(Protocol):
    """The sections that pretraining depends on: of a recipe, or of ``cocon pretrain --settings``."""

    @property
    def clip(self) -> Clip:
        """The length and the size of the clips."""

    @property
    def network(self) -> Network:
        """The architecture of the network."""

    @property
    def pretraining(self) -> Pretraining:
        """The settings of both stages."""


def values_of(section: BaseModel, without: Collection[str] = ()) -> Document:
    """Return a section's values, with the default in place of any that ``as_default`` equates with it."""
    document = section.model_dump(mode="json", by_alias=True, exclude=set(without))
    for key, value in getattr(section, "as_default", {}).items():
        if key in document and getattr(section, key) == value:
            document[key] = type(section).model_fields[key].default
    return document


def defaults_of(recipe: Recipe | None = None) -> dict[str, Any]:
    """Return the values of a recipe by dotted key; without a recipe, the defaults."""
    return flat((recipe or Recipe()).model_dump(mode="json", by_alias=True))


def clip_settings(clip: Clip, views: Sequence[str], without: Collection[str] = ()) -> Document:
    """Return the section ``clip`` with only these views' crops, and without ``pooling`` and ``without``."""
    views = [view_named(view).like for view in views]
    crops = {view: clip.crop_of(view) for view in VIEWS if view in views}
    return {"clip": values_of(clip, {"crop", "pooling", *without}) | {"crop": crops}}


def mirror_settings(recipe: Recipe, views: Collection[str]) -> Document:
    """Return whether features ignore mirroring, as the pretraining does; nothing if no view reads that."""
    pooled = recipe.clip.is_mirrored and any(view_named(view).is_picture for view in views)
    if pooled or SKELETON in views or MOVEMENT in views:
        return {"mirror": recipe.pretraining.augmentation.flips["pose"] > 0}
    return {}


def probe_settings(clip: Clip) -> Document:
    """Return the pooling as the head "probe" reads it, which takes ``plain`` and ``temporal`` alike."""
    return {"clip": {"pooling": "inner" if clip.pooling == "inner" else "plain"}}


def network_settings(network: Network, views: Sequence[str]) -> Document:
    """Return the part of the section ``network`` that applies to these views."""
    if len(views) == 1:
        return {"network": values_of(network.of(views[0]), {"views", "signal_encoder"})}
    per_view_keys = {"encoder", *SHAPE, *network.added_keys()}
    shapes = {
        view: values_of(network.of(view), Network.model_fields.keys() - per_view_keys) for view in views
    }
    common = values_of(network, {*per_view_keys, "views", "keypoint_encoder", "signal_encoder"})
    return {"network": common | {"views": shapes}}


def loss_settings(loss: Loss, preset: str, views: Sequence[str]) -> Document:
    """Return the settings of the loss that the terms of a preset read for these views."""
    read = keys_read(preset, loss.model_dump(), together=len(views) > 1)
    return {key: value for key, value in values_of(loss.with_added_keys()).items() if key in read}


def augmentation_settings(augmentation: Augmentation, views: Sequence[str]) -> Document:
    """Return the settings of the augmentation that act on these views."""
    views = [view_named(view).like for view in views]
    idle = {f"{view}_flip" for view in VIEWS if view not in views}
    resized = [view for view in augmentation.resized_crop if view in views]
    if not any(view_named(view).content == "photograph" for view in views):
        idle |= {"grey", "brightness", "contrast", "saturation", "hue", "steady_colours"}
    if not resized:
        idle |= {"crop_area", "crop_aspect"}
    if not any(view_named(view).sparse for view in views):
        idle |= {"crop_candidates"}
    if not any(view_named(view).is_observed for view in views):
        idle |= {"time_shift", "dropped_measures"}
    values = values_of(augmentation.with_added_keys(), {*idle, *augmentation.idle})
    return values | {"resized_crop": resized}


def pretraining_settings(
    learning: Learning, stage: str, preset: str, views: Sequence[str], processes: int = 1
) -> Document:
    """Return the settings of ``clip``, ``network`` and ``pretraining`` that one stage reads.

    Args:
        learning: the sections.
        stage: ``stage1`` or ``stage2``.
        preset: terms of the loss.
        views: the views that are trained together.
        processes: the number of processes that train together.
    """
    settings = learning.pretraining
    idle = {*RUNNING, *settings.idle, "stage1", "stage2", "loss", "augmentation"}
    global_batch = getattr(settings, stage).global_batch_on(processes)
    if processes == 1:
        idle |= {"sync_batch_norm"}
    document = values_of(settings, idle)
    if global_batch and processes == 1:
        # No number of processes is recorded, so only this tells the result from a synchronised one.
        document["sync_batch_norm"] = False
    document[stage] = values_of(getattr(settings, stage), getattr(settings, stage).idle)
    document[stage]["global_batch_size"] = global_batch
    if stage == "stage2" and preset in WITHOUT_STAGE1:
        length = values_of(settings.stage1, settings.stage1.idle)
        document["stage1"] = {key: length[key] for key in ("epochs", "steps", "min_epochs") if key in length}
    document["loss"] = loss_settings(settings.loss, preset, views)
    document["augmentation"] = augmentation_settings(settings.augmentation, views)
    return {
        **clip_settings(learning.clip, views),
        **network_settings(learning.network, views),
        "pretraining": document,
    }


def process_settings(settings: Pretraining, stage: str, processes: int) -> Document:
    """Return the number of processes if the result of a stage depends on it, and nothing otherwise.

    Args:
        settings: the section ``pretraining``.
        stage: ``stage1`` or ``stage2``.
        processes: the number of processes that train together.
    """
    shares_batch_norm = settings.sync_batch_norm and processes > 1
    if getattr(settings, stage).global_batch_on(processes) and not shares_batch_norm:
        return {}
    return {"processes": processes}


def pooling(learning: Learning, preset: str, views: Sequence[str]) -> Document:
    """Return the version of the loss's spatial pooling, or nothing where it equals the first version.

    The first version averaged maps as a whole, unless they had 1 to 4 or 7 locations along a side.
    """
    sizes = {learning.network.of(view).entry.locations(learning.clip.crop.get(view, 1)) for view in views}
    compares = len(views) > 1 and any(TERMS[name].of != PREDICTIONS for name in PRESETS[preset].terms)
    return {"pooling": 2} if compares and not sizes <= {1, 2, 3, 4, 7} else {}


def training_settings(section: Finetune) -> Document:
    """Return the settings of fine-tuning that decide what is learned, without those of the test."""
    return values_of(section, {*RUNNING, "like", "test_crops", *section.idle})


def protocol_settings(section: BaseModel) -> Document:
    """Return the settings of a protocol's section that its result depends on."""
    if isinstance(section, Finetune):
        return {**training_settings(section), "test_crops": section.test_crops}
    return values_of(section, {"like"})


def shown_in_report(recipe: Recipe, views: Sequence[str]) -> Document:
    """Return the settings that any result of a data set depends on, which its report shows."""
    evaluation = recipe.evaluation
    evaluated = dict.fromkeys(
        name for protocol in evaluation.protocols for name in evaluation.evaluated_by(protocol)
    )
    stages = [pretraining_settings(recipe, "stage1", "cpc", [view]) for view in views]
    stages += [pretraining_settings(recipe, "stage2", name, views) for name in evaluated if name in PRESETS]
    shown: Document = {key: getattr(evaluation, key) for key in ("protocols", "ensemble_views")}
    reads_frames = [isinstance(evaluation.section(name), Finetune) for name in evaluation.protocols]
    if not all(reads_frames):
        shown["pretrainings"] = evaluation.pretrainings
    if any(reads_frames):
        shown["finetune_pretrainings"] = evaluation.finetune_pretrainings
    for name in evaluation.protocols:
        part = protocol_settings(evaluation.section(name))
        as_own_protocol = {"own": {name: {"like": evaluation.kind(name), **part}}}
        shown = merged(shown, as_own_protocol if name in evaluation.own else {name: part})
    if len(views) > 1:
        shown["ensemble"] = evaluation.weights_of(views)
        shown["relations"] = values_of(evaluation.relations)
    extraction = recipe.extraction.in_use([view for view in views if view_named(view).is_picture])
    network = recipe.network.model_dump(mode="json", by_alias=True, exclude_defaults=True)
    return merged(*stages, {"clip": {"pooling": recipe.clip.pooling}}) | {
        "network": network,
        "extraction": extraction,
        "evaluation": shown,
    }


def running_settings(job: BaseModel, section: BaseModel) -> dict[str, Any]:
    """Return the settings that the user has set but records leave out: :data:`RUNNING` and ``as_default``.

    Args:
        job: a section of ``jobs``; what is set there counts.
        section: the section of the recipe.
    """
    document: dict[str, Any] = {}
    for source in (section, job):
        left_out = {*RUNNING, *getattr(source, "as_default", ())}
        document |= source.model_dump(mode="json", include=left_out & source.model_fields_set)
    return document


#: The keys of each view's extraction that records lack while they have their default.
_NAMED_WHILE_ON = {
    "flow": ("reference_fps",),
    "mask": ("selfie.movenet.follow", "motion.preset"),
    "pose": ("movenet.follow", "mmpose.padding", "smoothing"),
}


def differences(
    then: Mapping[str, Any], now: Mapping[str, Any], usual: Mapping[str, Any], *, complete: bool = False
) -> dict[str, tuple[Any, Any]]:
    """Return the old and the new value of each key of ``now`` that had another value ``then``.

    Keys of ``then`` alone do not count: what reads them was chosen by another key, which differs as well.
    The exceptions are the keys that are recorded only while they are turned on.

    Args:
        then: what a result was made with; a key of a recipe that it lacks had its default.
        now: what it would be made with.
        usual: the defaults of a recipe, by dotted key.
        complete: whether a key that is none of a recipe's counts where ``then`` lacks it.
    """
    recorded = flat(then)
    changed = {}
    for key, value in _with_turned_off(flat(now), recorded, usual).items():
        if key not in recorded and key.partition(".")[0] not in Recipe.model_fields and not complete:
            continue
        general_key = re.sub(r"\.views\.\w+", "", key)  # applies to a view without its own network key
        places = (recorded, key), (recorded, general_key), (usual, key), (usual, general_key)
        before = next((values[name] for values, name in places if name in values), None)
        # A record may spell out a value that counts as the default.
        unset = Training.as_default.get(key.rpartition(".")[2], value) == before
        if before != value and not (unset and value == usual.get(key)):
            changed[key] = (before, value)
    return changed


def _with_turned_off(now: Document, then: Mapping[str, Any], usual: Mapping[str, Any]) -> Document:
    """Add the defaults that records leave out, where ``then`` has the key. All keys are dotted."""
    turned_off: Document = {}
    for key in then:
        section, _, name = key.rpartition(".")
        if name == "steps" and f"{section}.epochs" in now:
            turned_off[key] = None
    for view, names in _NAMED_WHILE_ON.items():
        backend = now.get(f"extraction.{view}.backend")
        for name in names:
            key = f"extraction.{view}.{name}"
            is_read = name.startswith(f"{backend}.") if "." in name else backend is not None
            if is_read and key in then and key in usual:
                turned_off[key] = usual[key]
    return turned_off | now
