"""Finds the keys that a user has set but that have no effect."""

from collections.abc import Iterator

from cocon.config import flat
from cocon.config.backends import GPU_BACKENDS
from cocon.config.bundled import bundled_recipes
from cocon.config.keys_read import defaults_of
from cocon.config.schema import Config, Section
from cocon.config.schema.evaluation import NO_HEADS
from cocon.registry.encoders import TCN
from cocon.registry.protocols import FRAMES, PROTOCOLS

#: Our own recipes set these keys for the usual backends, so they are not reported when another is used.
_SHIPPED = ("halve_short", "follow", "motion")
_SHIPPED_TVL1 = {"preset": "fast"}
#: The paper's recipes hold these options ready for Detectron2 and MMPose, whichever backend is chosen.
_PAPERS_BACKENDS = {"detectron2": {"frame_short_side": 192}, "mmpose": {"padding": "rectangle"}}
_FOLDER_RECIPES = (
    "recipes.small.",
    "recipes.observed.",
    "recipes.recordings.",
    "recipes.recordings_cropped.",
)


def notices(config: Config) -> Iterator[str]:
    """Yield the notices to show when a configuration is read, about ignored keys."""
    yield from ignored_keys(config)
    yield from _overruled_weights(config)


def _overruled_weights(config: Config) -> Iterator[str]:
    """Yield a line for each recipe with changed weights of views, if all its ensembles learn their own."""
    shipped = bundled_recipes()
    for name, recipe in config.recipes.items():
        evaluation = recipe.evaluation
        as_shipped = defaults_of() | flat(shipped.get(name, shipped["small"]))
        has_weights = any(
            weight not in (0, as_shipped.get(f"evaluation.ensemble.{view}", 1))
            for view, weight in evaluation.ensemble.items()
        )
        is_learned = all(map(evaluation.fuses_features, evaluation.protocols))
        if has_weights and is_learned and evaluation.ensemble_views == "weighted":
            yield (
                f"recipes.{name}.evaluation.ensemble has no effect on {', '.join(evaluation.protocols)}: "
                "ensemble_views is weighted, which learns the weights"
            )


def ignored_keys(config: Config) -> Iterator[str]:
    """Yield a line, with the reason, for each key that is set but not read."""
    recipes = dict(config.recipes)
    for dataset, settings in config.datasets.items():
        chosen = config.chosen_backends.get(dataset, {})
        # The options of a backend are read if any data set of the recipe has been given that backend.
        gpu_backends = dict(chosen.items() & GPU_BACKENDS.items())
        recipes[settings.recipe] = recipes[settings.recipe].with_backends(gpu_backends)
    yield from _idle_keys(config.model_copy(update={"recipes": recipes}), "")
    for name in config.recipes:
        yield from _unused_recipe_keys(config, name)


def _is_set(section: Section, key: str, prefix: str) -> bool:
    """Return whether a key, or any key within it, is set. Those of :data:`_SHIPPED` do not count."""
    if key not in section.model_fields_set or (key in _SHIPPED and prefix.startswith(_FOLDER_RECIPES)):
        return False
    inner = getattr(section, key)
    if key in _PAPERS_BACKENDS and inner.model_dump(exclude_unset=True) == _PAPERS_BACKENDS[key]:
        return False
    is_of_ours = prefix.startswith(_FOLDER_RECIPES)
    if key == "tvl1" and is_of_ours and inner.model_dump(exclude_unset=True) == _SHIPPED_TVL1:
        return False
    if not isinstance(inner, Section):
        return True
    return any(_is_set(inner, inner_key, prefix) for inner_key in inner.model_fields_set)


def _is_as_shipped(section: Section, protocol: str) -> bool:
    """Return whether a protocol has exactly the settings that the recipe ``small`` holds ready for it."""
    prefix = f"evaluation.{protocol}."
    small = flat(bundled_recipes()["small"])
    shipped = {key: value for key, value in small.items() if key.startswith(prefix)}
    return bool(shipped) and shipped == flat(section.model_dump(mode="json", exclude_unset=True), prefix)


def _idle_keys(section: Section, prefix: str) -> Iterator[str]:
    """Yield a line for each set key that a section, or any section within it, reports as idle."""
    for key, reason in section.idle.items():
        if _is_set(section, key, prefix):
            yield f"{prefix}{key} is not read: {reason}"
    for key, value in section:
        if isinstance(value, Section) and key not in section.idle:
            yield from _idle_keys(value, f"{prefix}{key}.")
        elif isinstance(value, dict):
            for name, entry in value.items():
                if isinstance(entry, Section):
                    yield from _idle_keys(entry, f"{prefix}{key}.{name}.")


def _unused_recipe_keys(config: Config, name: str) -> Iterator[str]:
    """Yield a line for each key of a recipe that none of its data sets and ablations needs."""
    datasets = [dataset for dataset, settings in config.datasets.items() if settings.recipe == name]
    if not datasets:
        return
    recipe = config.recipes[name]
    prefix = f"recipes.{name}"
    evaluation = recipe.evaluation
    has_pretrained_models = any(config.datasets[dataset].published_models for dataset in datasets)
    if _is_set(recipe.extraction, "published", f"{prefix}.") and not has_pretrained_models:
        yield f"{prefix}.extraction.published is not read: none of its datasets has published_models"
    has_recordings = any(getattr(config.datasets[dataset], "untrimmed", False) for dataset in datasets)
    for key in ("motion", "time_step"):
        if key in evaluation.model_fields_set and not has_recordings:
            yield f"{prefix}.evaluation.{key} is not read: none of its datasets is untrimmed"
    if recipe.network.signal_encoder != TCN and not any(map(config.observed_of, datasets)):
        yield f"{prefix}.network.signal_encoder is not read: it is for tracks and sensors"
    changed_augmentation = recipe.pretraining.augmentation.model_dump(exclude_defaults=True)
    for key in ("time_shift", "dropped_measures"):
        if key in changed_augmentation and not any(map(config.observed_of, datasets)):
            yield f"{prefix}.pretraining.augmentation.{key} is not read: it is for tracks and sensors"
        elif key in changed_augmentation and key == "time_shift" and not has_recordings:
            yield f"{prefix}.pretraining.augmentation.{key} is not read: none of its datasets is untrimmed"
    is_mirrored = recipe.clip.is_mirrored or evaluation.skeleton
    if evaluation.learn_direction and not is_mirrored and not f"{prefix}.".startswith(_FOLDER_RECIPES):
        yield f"{prefix}.evaluation.learn_direction is not read: clip.pooling is plain, which mirrors nothing"
    if evaluation.ensemble_views != "weighted":
        for key in ("cheapest_views", "self_training"):
            if getattr(evaluation, key) and key in evaluation.model_fields_set:
                yield f"{prefix}.evaluation.{key} is not read: ensemble_views is {evaluation.ensemble_views}"
    used = set(evaluation.protocols)
    for ablation in config.ablations.values():
        if ablation.dataset in datasets:
            used.update(ablation.protocols)
    if set(datasets) & set(config.paper):
        used.add("finetune")
    for protocol in [*(evaluation.model_fields_set & set(PROTOCOLS)), *evaluation.own]:
        if protocol not in used and not _is_as_shipped(evaluation.section(protocol), protocol):
            section = "evaluation.own" if protocol in evaluation.own else "evaluation"
            yield f"{prefix}.{section}.{protocol} is not read: it is not among the protocols"
    on_frames = [PROTOCOLS[evaluation.kind(name)].reads == FRAMES for name in evaluation.protocols]
    if not any(on_frames) and "finetune_pretrainings" in evaluation.model_fields_set:
        yield f"{prefix}.evaluation.finetune_pretrainings is not read: no protocol trains on frames"
    for dataset in datasets:
        if config.datasets[dataset].is_multi_label and (any(on_frames) or evaluation.heads != NO_HEADS):
            yield f"{prefix}.evaluation: {dataset} is multi-label, so it gets no fine-tuning and no heads"
    if all(on_frames) and "pretrainings" in evaluation.model_fields_set and not evaluation.saves_finetuned:
        yield f"{prefix}.evaluation.pretrainings is not read: all protocols train on frames"
    pretraining_recipes = {config.datasets[config.trained_on(dataset)].recipe for dataset in config.datasets}
    if "pretraining" in recipe.model_fields_set and name not in pretraining_recipes:
        yield f"{prefix}.pretraining is not read: all its datasets have pretrain_on"
    processes = max(config.jobs.pretrain_stage1.processes, config.jobs.pretrain_stage2.processes)
    if recipe.pretraining.sync_batch_norm and processes == 1:
        yield f"{prefix}.pretraining.sync_batch_norm is not read: one process trains (jobs: gpus, nodes)"
