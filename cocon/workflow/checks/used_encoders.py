"""Says which encoders and crops a model gets, where ``model_views`` or ``pretrain_on`` decide that."""

from collections.abc import Iterator, Sequence

from cocon.config import flat
from cocon.config.keys_read import Document, clip_settings, network_settings
from cocon.config.schema import Config
from cocon.registry.views import MOBILENET, view_named
from cocon.workflow.checks.trial import Goal

_OF_TIMING = {"extraction.fps", "extraction.flow.reference_fps", "clip.stride"}


def describe_model_views(config: Config, dataset: str) -> str:
    """Return sentences on what becomes of each view, or "" if the data set has no ``model_views``."""
    section = config.datasets[dataset]
    if not section.model_views:
        return ""
    sentences = [f"The model of {dataset} uses only {', '.join(section.model_views)}."]
    if section.model_may_use(MOBILENET) and (teacher := config.views_of(dataset).teacher_of_student):
        sentences.append(f"The view {teacher} is distilled into {MOBILENET}.")
    pretraining_views = config.views_of(dataset).only_for_pretraining
    labelling_views = config.views_of(dataset).teaching
    has_encoders = bool(config.views_of(dataset).encoded)
    if pretraining_views and has_encoders:
        sentences.append(f"Only in pretraining: {', '.join(pretraining_views)}.")
    if labelling_views and not has_encoders:
        sentences.append(
            f"The other views ({', '.join(labelling_views)}) are trained to compare the model with, "
            "and to label clips that have no label."
        )
    elif labelling_views:
        sentences.append(f"If clips have no label, these help to label them: {', '.join(labelling_views)}.")
    if unused := [view for view in section.published_views if view not in config.views_of(dataset).published]:
        sentences.append(f"Not used: {', '.join(unused)}.")
    followed = config.written_recipe_of(dataset).clip.follows
    if followed in pretraining_views and config.recipe_of(dataset).clip.framing == "whole":
        sentences.append(f"The encoders see whole frames, since crops would need {followed}.")
    return " ".join(sentences)


def warnings_of_pretrain_on(config: Config, goal: Goal) -> Iterator[str]:
    """Yield the warnings for one target of the command line."""
    dataset = goal.dataset
    source = config.trained_on(dataset)
    if source == dataset or goal.verb == "extract":
        return
    if goal.verb == "pretrain":
        yield (
            f"pretrain_{dataset} trains encoders that its evaluation and its model do not use, "
            f"since it has `pretrain_on: {source}`; pretrain_{source} trains those"
        )
    elif not config.datasets[source].encoders:  # the files of given encoders are compared with the recipe
        trained = config.recipe_of(source).clip.framing
        evaluated = config.recipe_of(dataset).clip.framing
        if trained != evaluated:
            yield (
                f"the encoders of {source} learn with the framing '{trained}', but {dataset} uses them with "
                f"'{evaluated}', which can cost accuracy; give both the same model_views and clip.framing"
            )
        if differences := _differences(config, source, dataset):
            yield f"the encoders of {source} learn with other settings than {dataset} has: {differences}"


def _differences(config: Config, source: str, dataset: str) -> str:
    """Name the settings of frames, clips and networks in which a data set differs from its encoders'."""
    views = config.views_of(dataset).encoded
    if not views:
        return ""
    trained = _settings_of_encoders(config, source, views)
    evaluated = _settings_of_encoders(config, dataset, views)
    if bool(trained["extraction.fps"]) != bool(evaluated["extraction.fps"]):
        # One keeps every frame, so only its videos tell whether its stride gives the same timing.
        trained = {key: value for key, value in trained.items() if key not in _OF_TIMING}
    return ", ".join(
        f"{key} {trained[key]} (here {value})"
        for key, value in evaluated.items()
        if trained.get(key, value) != value
    )


def _settings_of_encoders(config: Config, dataset: str, views: Sequence[str]) -> Document:
    """Return what the encoders of some views see in a data set, by dotted key."""
    recipe = config.recipe_of(dataset)
    pictures = [view for view in views if view_named(view).is_picture]
    # Not `extraction_of`: black bars are cut off a user's videos alone, and that is no difference.
    extraction = config.recipe_of(config.owner_of_shards(dataset)).extraction
    return flat(
        {
            "extraction": extraction.in_use(pictures) | {"fps": extraction.fps},
            **clip_settings(recipe.clip, views, without={"framing", "predicted_blocks"}),
            **network_settings(recipe.network, views),
        }
    )
