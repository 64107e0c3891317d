"""List how an experiment on UCF101 or HMDB51 differs from the nearest setting of the paper.

The paper's recipes are repeated here, because users edit ``config/paper.yaml``; a test keeps the two equal.
Where the paper states no value, that of the authors' code stands for it, and else the schema's default.
What differs on purpose in every experiment is in :mod:`cocon.evaluation.authors_code`.
"""

import json
from collections.abc import Iterator, Mapping
from typing import Any

from cocon.config import flat, keys_read, merged
from cocon.config.schema import Config, Recipe
from cocon.datasets.registry import is_part, source

_VIEWS = ["flow", "mask", "pose", "rgb"]
_DETECTED = {"backend": "detectron2", "short_side": 80, "detectron2": {"frame_short_side": 192}}
_RESNET18_AT_128 = {
    "extraction": {"flow": {"bound": 11.7}, "mask": _DETECTED, "pose": _DETECTED},
    "evaluation": {"finetune": {"batch_size": 8}},
}
_KINETICS = {
    "extraction": {"flow": {"backend": "farneback"}},
    "pretraining": {
        "stage1": {"epochs": 80},
        "stage2": {"epochs": 40},
        "augmentation": {"resized_crop": ["rgb"]},
    },
}
_RESNET34_AT_224 = {
    "extraction": {"rgb": {"short_side": 256}},
    "clip": {"crop": {"rgb": 224}},
    "network": {"views": {"rgb": {"layers": [3, 4, 6, 3]}}},
    "evaluation": {"finetune": {"epochs": 200, "milestones": [0.3, 0.6]}},
}

#: Values of settings by their dotted keys.
Settings = dict[str, Any]


def paper_differences(config: Config, dataset: str, video_counts: Mapping[str, int]) -> list[str]:
    """Return one line per difference, such as ``pretraining.stage2.epochs: 5 (paper: 60)``.

    Args:
        config: the configuration.
        dataset: the name of the data set that is evaluated.
        video_counts: the number of listed videos by data set, as far as the lists have been read.
    """
    pretrained_on = config.trained_on(dataset)
    is_224 = config.recipe_of(dataset).clip.crop["rgb"] == 224
    by_kinetics = is_224 or config.datasets[pretrained_on].kind == "kinetics400"
    lines = [
        *_data_differences(config, dataset, by_kinetics),
        *_size_differences(config, dataset, video_counts.get(dataset)),
        *_size_differences(config, pretrained_on, video_counts.get(pretrained_on)),
        *_pretraining_differences(config, pretrained_on, _paper_recipe(is_224, kinetics=by_kinetics)),
        *_finetuning_differences(config, dataset, _paper_recipe(is_224, kinetics=False)),
    ]
    return list(dict.fromkeys(lines))


def splits_seen_in_pretraining(config: Config, dataset: str) -> list[str]:
    """Return the splits whose test videos are partly pretrained on; the lists need not be there yet."""
    evaluated = config.datasets[dataset]
    pretrained = config.datasets[config.trained_on(dataset)]
    if pretrained.kind != evaluated.kind:
        return []
    are_parts = pretrained.chosen_classes and evaluated.chosen_classes
    if are_parts and pretrained.chosen_classes.isdisjoint(evaluated.chosen_classes):
        return []
    splits = []
    for split in evaluated.splits:
        encoder_split = split if pretrained is evaluated else pretrained.first_split
        if pretrained.pretrained_on(encoder_split) not in (split, "common"):
            splits.append(split)
    return splits


def _paper_recipe(is_224: bool, *, kinetics: bool) -> Recipe:
    document = merged(_RESNET18_AT_128, _RESNET34_AT_224 if is_224 else {}, _KINETICS if kinetics else {})
    return Recipe.model_validate(document)


def _data_differences(config: Config, dataset: str, by_kinetics: bool) -> Iterator[str]:
    evaluated = config.datasets[dataset]
    pretrained = config.datasets[config.trained_on(dataset)]
    ours = {
        "pretrain_on": pretrained.kind,
        "pretrain_split": pretrained.pretrain_split,
        "splits": sorted(config.finetuned_splits(dataset, evaluated.splits)),
        "evaluate_on": evaluated.evaluate_on,
    }
    paper = {
        "pretrain_on": "kinetics400" if by_kinetics else "ucf101",
        "pretrain_split": "1",
        "splits": ["1", "2", "3"],
        "evaluate_on": "test",
    }
    yield from _compare(ours, paper)
    paper_views = ["flow", "rgb"] if by_kinetics else _VIEWS
    pretrained_views = config.views_of(config.trained_on(dataset)).encoded_in_training
    evaluated_views = config.views_of(dataset).encoded + config.views_of(dataset).frozen
    yield from _compare({"views": sorted(pretrained_views)}, {"views": paper_views})
    if evaluated.model_views != ("rgb",):  # the paper reports rgb alone too
        yield from _compare({"views": sorted(evaluated_views)}, {"views": paper_views})


def _size_differences(config: Config, dataset: str, count: int | None) -> Iterator[str]:
    section = config.datasets[dataset]
    public = source(section.kind)
    official = public.official
    if is_part(section):
        yield f"classes of {public.title}: {len(section.chosen_classes)} chosen ones (paper: all)"
    elif count is not None:
        if official.videos and count != official.videos:
            yield f"videos of {public.title}: {count:,} (paper: {official.videos:,})"
        elif count < (1 - official.may_lack) * sum(official.expected):
            yield f"videos of {public.title}: {count:,} (paper: about {sum(official.expected):,})"


def _pretraining_differences(config: Config, dataset: str, paper: Recipe) -> Iterator[str]:
    yield from _extraction_differences(config, dataset, paper)
    views = config.views_of(dataset).of_video
    for stage in ("stage1", "stage2"):
        processes = getattr(config.jobs, f"pretrain_{stage}").processes
        ours = _stage_settings(config.recipe_of(dataset), stage, views, processes)
        theirs = _stage_settings(paper, stage, views, processes=4)
        yield from _compare(ours, _without_own_views(theirs, views))


def _stage_settings(recipe: Recipe, stage: str, views: list[str], processes: int) -> Settings:
    """Return what a stage of pretraining reads, with its effective batch and its length in one key each."""
    preset = "cpc" if stage == "stage1" else "cocon"
    settings = flat(keys_read.pretraining_settings(recipe, stage, preset, views, processes))
    section = getattr(recipe.pretraining, stage)
    settings[f"pretraining.{stage}.global_batch_size"] = section.contrasted_clips(processes)
    settings[f"pretraining.{stage}.epochs"] = section.epochs or f"{section.steps} steps"
    return settings


def _finetuning_differences(config: Config, dataset: str, paper: Recipe) -> Iterator[str]:
    yield from _extraction_differences(config, dataset, paper)
    views = config.views_of(dataset).of_video
    ours = _finetuning_settings(config.recipe_of(dataset), views)
    yield from _compare(ours, _without_own_views(_finetuning_settings(paper, views), views))


def _finetuning_settings(recipe: Recipe, views: list[str]) -> Settings:
    evaluation = recipe.evaluation
    finetune = keys_read.protocol_settings(evaluation.section("finetune"))
    if "steps" in finetune:
        finetune["epochs"] = f"{finetune['steps']} steps"
    weights = evaluation.weights_of(views)
    clip = keys_read.clip_settings(recipe.clip, views)
    return flat(clip | {"evaluation": {"finetune": finetune, "ensemble": weights}})


def _extraction_differences(config: Config, dataset: str, paper: Recipe) -> Iterator[str]:
    views = [view for view in config.views_of(dataset).of_video if view in _VIEWS]
    ours = config.extraction_of(config.owner_of_shards(dataset)).in_use(views)
    theirs = paper.extraction.model_dump(mode="json", by_alias=True)
    if ours.get("flow", {}).get("backend") == "tvl1_opencv" and theirs["flow"]["backend"] == "tvl1":
        theirs["flow"]["backend"] = "tvl1_opencv"  # the same method
    # The paper has no values for the options of backends that it does not use.
    for view in views:
        backend = ours[view].get("backend")
        if backend != theirs[view].get("backend"):
            ours[view].pop(backend, None)
    yield from _compare(flat(ours, "extraction."), flat(theirs, "extraction."))


def _without_own_views(paper: Settings, views: list[str]) -> Settings:
    """Leave out the keys of views that the paper lacks: their values would be ours, and not the paper's."""
    lacking = {name for view in views if view not in _VIEWS for name in (view, f"{view}_flip")}
    return {key: value for key, value in paper.items() if lacking.isdisjoint(key.split("."))}


def _compare(ours: Settings, paper: Settings) -> Iterator[str]:
    """Yield a line for each key with two values.

    A key that only one side reads is left out: the key that switches it on differs, and is listed.
    """
    for key, value in ours.items():
        if key in paper and value != paper[key]:
            yield f"{key}: {_as_text(value)} (paper: {_as_text(paper[key])})"


def _as_text(value: object) -> str:
    return json.dumps(value).replace('"', "")
