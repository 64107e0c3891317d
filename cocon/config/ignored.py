"""Notices of keys that a user has set and nothing reads, given once, when the configuration is read."""

from collections.abc import Iterator

from pydantic import BaseModel

from cocon.config.backends import GPU_BACKENDS
from cocon.config.keys_read import RUNNING
from cocon.config.schema import Config, Running, Section
from cocon.registry.protocols import FRAMES, PROTOCOLS

#: keys that the recipes for folders set for the backends that most of their projects have
_SHIPPED = ("halve_short", "follow", "motion")
_OF_FOLDERS = ("recipes.small.", "recipes.recordings.", "recipes.recordings_cropped.")


def notices(config: Config) -> Iterator[str]:
    """The notices when a configuration is read: keys that belong elsewhere, and keys that nothing reads."""
    for line in moved_keys(config):
        yield f"{line}; it is read where it is"
    yield from ignored_keys(config)


def ignored_keys(config: Config) -> Iterator[str]:
    """A line for each key that is set and not read: the key, and why."""
    recipes = dict(config.recipes)
    for dataset, settings in config.datasets.items():
        chosen = config.chosen_backends.get(dataset, {})
        # The options of a backend are read if any data set of the recipe has been given that backend.
        gpu_backends = dict(chosen.items() & GPU_BACKENDS.items())
        recipes[settings.recipe] = recipes[settings.recipe].with_backends(gpu_backends)
    yield from _idle(config.model_copy(update={"recipes": recipes}), "")
    for name in config.recipes:
        yield from _of_recipe(config, name)


def _is_set(section: Section, key: str, prefix: str) -> bool:
    """Whether a key, or one within it, is set, other than those of :data:`_SHIPPED`."""
    if key not in section.model_fields_set or (key in _SHIPPED and prefix.startswith(_OF_FOLDERS)):
        return False
    inner = getattr(section, key)
    return not isinstance(inner, Section) or any(_is_set(inner, k, prefix) for k in inner.model_fields_set)


def _idle(section: Section, prefix: str) -> Iterator[str]:
    """The keys that the section itself, or one within it, reports as idle."""
    for key, reason in section.idle.items():
        if _is_set(section, key, prefix):
            yield f"{prefix}{key} is not read: {reason}"
    for key, value in section:
        if isinstance(value, Section) and key not in section.idle:
            yield from _idle(value, f"{prefix}{key}.")
        elif isinstance(value, dict):
            for name, entry in value.items():
                if isinstance(entry, Section):
                    yield from _idle(entry, f"{prefix}{key}.{name}.")


def _of_recipe(config: Config, name: str) -> Iterator[str]:
    """The keys that no data set of a recipe needs, and no ablation."""
    datasets = [dataset for dataset, settings in config.datasets.items() if settings.recipe == name]
    if not datasets:
        return
    recipe, prefix = config.recipes[name], f"recipes.{name}"
    evaluation = recipe.evaluation
    has_published = any(map(config.published_views_of, datasets))
    if _is_set(recipe.extraction, "published", f"{prefix}.") and not has_published:
        yield f"{prefix}.extraction.published is not read: none of its data sets has published_models"
    of_events = any(getattr(config.datasets[dataset], "untrimmed", False) for dataset in datasets)
    for key in ("motion", "time_step"):
        if key in evaluation.model_fields_set and not of_events:
            yield f"{prefix}.evaluation.{key} is not read: none of its data sets is untrimmed"
    if recipe.pretraining.augmentation.time_shift and not any(map(config.observed_of, datasets)):
        yield f"{prefix}.pretraining.augmentation.time_shift is not read: it is for tracks and sensors"
    if evaluation.ensemble_views != "weighted":
        for key in ("cheapest_views", "self_training", *["keep_views"] * (not of_events)):
            if key in evaluation.model_fields_set and (key == "keep_views" or getattr(evaluation, key)):
                yield f"{prefix}.evaluation.{key} is not read: ensemble_views is {evaluation.ensemble_views}"
    used = set(evaluation.protocols)
    for ablation in config.ablations.values():
        used |= set(ablation.protocols) if ablation.dataset in datasets else set()
    used |= {"finetune"} if set(datasets) & set(config.paper) else set()
    for protocol in [*(evaluation.model_fields_set & set(PROTOCOLS)), *evaluation.own]:
        if protocol not in used:
            place = f"{prefix}.evaluation.{'own.' * (protocol in evaluation.own)}{protocol}"
            yield f"{place} is not read: it is not among the protocols"
    on_frames = [PROTOCOLS[evaluation.kind(name)].reads == FRAMES for name in evaluation.protocols]
    if not any(on_frames) and "finetune_pretrainings" in evaluation.model_fields_set:
        yield f"{prefix}.evaluation.finetune_pretrainings is not read: no protocol trains on frames"
    if all(on_frames) and "pretrainings" in evaluation.model_fields_set:
        yield f"{prefix}.evaluation.pretrainings is not read: all protocols train on frames"
    if "pretraining" in recipe.model_fields_set and not any(
        config.datasets[config.trained_on(dataset)].recipe == name for dataset in config.datasets
    ):
        yield f"{prefix}.pretraining is not read: all its data sets have pretrain_on"
    processes = max(config.jobs.pretrain_stage1.processes, config.jobs.pretrain_stage2.processes)
    if recipe.pretraining.sync_batch_norm and processes == 1:
        yield f"{prefix}.pretraining.sync_batch_norm is not read: one process trains (jobs: gpus, nodes)"


def moved_keys(config: Config) -> Iterator[str]:
    """A line for each key that stands in a recipe and belongs under ``jobs``."""
    for name, recipe in config.recipes.items():
        evaluation = recipe.evaluation
        if "max_failed_fraction" in recipe.extraction.model_fields_set:
            yield f"recipes.{name}.extraction.max_failed_fraction is now jobs.extract.max_failed_fraction"
        trained = "pretrain_stage1 and jobs.pretrain_stage2"
        places: list[tuple[str, BaseModel, str]] = [("pretraining", recipe.pretraining, trained)]
        for protocol in sorted({*evaluation.model_fields_set, *evaluation.own} - {"own"}):
            section = evaluation.own.get(protocol) or getattr(evaluation, protocol)
            if isinstance(section, Running):
                job = PROTOCOLS[evaluation.kind(protocol)].job
                places.append((f"evaluation.{protocol}", section, job))
        for place, section, job in places:
            for key in sorted(RUNNING & section.model_fields_set):
                yield f"recipes.{name}.{place}.{key} is now under jobs.{job}"
