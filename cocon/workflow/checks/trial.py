"""Jobs that try every stage of a run, before the long extraction of a public data set.

``try_extract`` extracts a view of a few videos, the sample. The rules ``try_pretrain_stage1``,
``try_pretrain_stage2`` and ``try_finetune`` take a few steps on it. Each has the environment, the settings
and the resources of the rule that it stands for. ``trial`` joins the speeds that they have measured, and
waits for the :mod:`checks of the backends <cocon.workflow.checks.backend_check>` too.

Only shards that are extracted anyway wait for the trial, so that it never repeats a finished one.
"""

import json
import os
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cache

from cocon.config.keys_read import Document, running_settings
from cocon.config.schema import Config, Finetune
from cocon.files import fingerprint
from cocon.registry.pretrainings import RANDOM, STAGE1, without_checkpoints
from cocon.registry.protocols import FRAMES, PROTOCOLS
from cocon.registry.rules import RULES, rule_of_pretraining
from cocon.registry.views import SECOND_VIDEO, view_named
from cocon.shards.signals import SHARD
from cocon.workflow.checks.backend_check import needs_extraction
from cocon.workflow.jobs import Inputs, Job, changed_keys, cli_options
from cocon.workflow.project import Project
from cocon.workflow.stages import downloads, encoders, extraction
from cocon.workflow.stages.evaluated import with_starts

#: The rules that are tried, in the order of a run.
TRIED_RULES = tuple(dict.fromkeys(rule.stands_for for rule in RULES.values() if rule.stands_for))
_SAMPLE_VIDEOS = 4


@dataclass(frozen=True)
class Goal:
    """What one target of the command line asks for.

    Attributes:
        verb: the first word of the target, such as ``eval``.
        dataset: its data set; for an export, the one whose encoders are exported.
        pretrainings: the encoders that it needs, without checkpoints.
        protocols: how it evaluates them.
    """

    verb: str
    dataset: str
    pretrainings: tuple[str, ...] = ()
    protocols: tuple[str, ...] = ()

    def pretrained_on(self, config: Config) -> str:
        """Return the data set whose encoders it needs."""
        return self.dataset if self.verb in ("pretrain", "export") else config.trained_on(self.dataset)

    def datasets(self, config: Config) -> list[str]:
        """Return the data sets whose shards it reads: its own, and the one that it pretrains on, if any."""
        datasets = downloads.read_by(config, self.verb, self.dataset)
        are_given = config.datasets[config.trained_on(self.dataset)].encoders
        return datasets[:1] if are_given or set(self.pretrainings) <= {RANDOM} else datasets


def goals_of(config: Config, targets: Iterable[str]) -> list[Goal]:
    """Return the goals of some targets. Of single files, only a report or a summary counts as one."""
    names = [str(target) for target in targets]
    if "reproduce_paper" in names:
        names += [f"eval_{dataset}" for dataset in config.paper]
    for dataset in config.datasets:
        last_files = (f"{config.results}/{dataset}/report.", f"{config.results}/{dataset}/summary.")
        if any(name.startswith(last_files) for name in names):
            names.append(f"eval_{dataset}")
    goals = (_goal_of(config, name) for name in sorted(set(names)))
    return [goal for goal in goals if goal]


def _goal_of(config: Config, target: str) -> Goal | None:
    verb, _, name = target.partition("_")
    if verb == "ablation" and name in config.ablations:
        ablation = config.ablations[name]
        return Goal(verb, ablation.dataset, without_checkpoints(ablation.pretrainings), ablation.protocols)
    if name not in config.datasets:
        return None
    evaluation = config.recipe_of(name).evaluation
    if verb == "eval":
        evaluated = [
            pretraining
            for protocol in evaluation.protocols
            for pretraining in evaluation.evaluated_by(protocol)
        ]
        return Goal(verb, name, without_checkpoints(evaluated), tuple(evaluation.protocols))
    if verb == "export":
        return Goal(verb, config.trained_on(name), (evaluation.chosen,))
    if verb == "model" and evaluation.saves_finetuned:
        return Goal(verb, name, (evaluation.chosen,), (evaluation.model_protocol,))
    if verb in ("pretrain", "model"):
        return Goal(verb, name, (evaluation.chosen,))
    return Goal(verb, name) if verb == "extract" else None


def folder(project: Project, dataset: str = "{dataset}") -> str:
    """Return the folder with a data set's sample, and with a file of speeds for each job of its trial."""
    return f"{project.paths.dataset(dataset)}/trial"


def summary_file(project: Project, dataset: str = "{dataset}") -> str:
    """Return the file with the hardware, the versions and the speeds of a trial that has passed."""
    return f"{project.paths.dataset(dataset)}/trial.json"


def _speeds_file(project: Project, dataset: str, rule: str, name: str) -> str:
    return f"{folder(project, dataset)}/{rule}/{name}.json"


@cache
def long_extractions(project: Project, dataset: str) -> list[str]:
    """Return the views of a public data set that lack most of their shards; none if the trial is off."""
    config = project.config
    if not config.jobs.extract.trial or not config.datasets[dataset].published:
        return []
    shards = [f"{number:05d}" for number in range(config.shard_count(dataset))]
    views = []
    for view, *_ in _passes(project, dataset):
        lacking = sum(needs_extraction(project, dataset, shard, view) for shard in shards)
        if lacking > len(shards) / 2:
            views.append(view)
    return views


def speeds_files(project: Project, goal: Goal) -> dict[str, list[str]]:
    """Return the outputs of the jobs that try a goal, by the rule that they stand for."""
    config = project.config
    files: dict[str, list[str]] = {rule: [] for rule in TRIED_RULES}
    for dataset in goal.datasets(config):
        for_others = config.views_of(dataset).extracted_for_others
        unread = set(for_others) - set(config.views_of(goal.dataset).of_video)
        for view in long_extractions(project, dataset):
            if view not in unread:
                files["extract"].append(_speeds_file(project, dataset, "extract", view))
    for dataset, rule, training in _trainings(project, goal):
        files[rule].append(_speeds_file(project, dataset, rule, training))
    return files


def _trainings(project: Project, goal: Goal) -> list[tuple[str, str, str]]:
    """Return the data set, the rule and the name of each kind of training that lies ahead of a goal."""
    config = project.config
    source = goal.pretrained_on(config)
    trainings = []
    if config.datasets[source].published and not config.datasets[source].encoders:
        needed = with_starts(project.paths, source, [("", name) for name in goal.pretrainings])
        first_view = config.views_of(source).of_video[0]
        for _, name in needed:
            if name == RANDOM:
                continue
            is_finished = os.path.exists(project.paths.log(source, "", name, first_view))
            if _gets_new_frames(project, source) or not is_finished:
                trainings.append((source, rule_of_pretraining(name), name))
    evaluation = config.recipe_of(goal.dataset).evaluation
    if config.datasets[goal.dataset].published and (trainings or _gets_new_frames(project, goal.dataset)):
        for protocol in goal.protocols:
            if PROTOCOLS[evaluation.kind(protocol)].reads == FRAMES:
                trainings.append((goal.dataset, "finetune", protocol))
    return trainings


def _gets_new_frames(project: Project, dataset: str) -> bool:
    views = long_extractions(project, project.config.owner_of_shards(dataset))
    return any(view in views for view in project.config.views_of(dataset).of_video)


def _passes(project: Project, dataset: str) -> list[tuple[str, ...]]:
    """Return the views that are extracted together. The first view of each pass names its trial."""
    config = project.config
    others = [*config.views_of(dataset).extracted_for_others, *config.views_of(dataset).published]
    alone = [(view,) for view in (*others, *_cameras(project, dataset))]
    return [*extraction.passes(config.recipe_of(dataset), config.views_of(dataset).of_video), *alone]


def _cameras(project: Project, dataset: str) -> list[str]:
    """Return the views of the second videos that the sampled shard has any of."""
    views = []
    for name in project.config.datasets[dataset].second_cameras:
        videos = project.lists.shards(dataset)[int(_sampled_shard(project, dataset))]
        if project.lists.listing(dataset).second_videos_of(name, videos):
            views.append(name + SECOND_VIDEO)
    return views


def _signals(project: Project, dataset: str) -> list[str]:
    """Return the tracks and sensors that are tried. Their real shards are read, so these have to be local."""
    return [] if project.config.shard_storage else project.config.stored_signals_of(dataset)


def _trained_views(project: Project, dataset: str) -> list[str]:
    return [
        *project.config.views_of(dataset).of_video,
        *_cameras(project, dataset),
        *_signals(project, dataset),
    ]


def _sampled_shard(project: Project, dataset: str) -> str:
    """Return the shard that the sample is taken from. A finished view is read from that shard itself."""
    sizes = [len(videos) for videos in project.lists.shards(dataset)]
    return f"{sizes.index(max(sizes)):05d}"


def listing(project: Project, dataset: str, view: str) -> list[str]:
    """Return the options with which ``cocon index`` lists the videos of the sample."""
    of_shard = extraction.listing(project, dataset, _sampled_shard(project, dataset), view)
    return [*of_shard, *cli_options(sample=_SAMPLE_VIDEOS)]


def try_extract(project: Project, dataset: str, view: str) -> Job:
    """Return the job that extracts the sample, and measures the speed of the backend."""
    config = project.config
    samples = f"{folder(project, dataset)}/shards"
    options = extraction.extraction_options(project, dataset, view)
    options["max_failed_fraction"] = 1 - 1 / _SAMPLE_VIDEOS  # public data sets have broken files
    options["output"] = f"{samples}/{view}/00000.h5"
    if (view, "mask") in _passes(project, dataset):
        options["also"] = ["mask", f"{samples}/mask/00000.h5"]
        options["also_settings"] = ["mask", extraction.settings_of_extraction(config, dataset, "mask")]
    model = [project.paths.download(dataset, view)] if view_named(view).is_pretrained else []
    return _job(project, dataset, "extract", view, {"model": model}, options)


def try_pretraining(project: Project, dataset: str, training: str) -> Job:
    """Return the job that takes a few steps of ``stage1`` with each view, or of a loss with all views."""
    if training == STAGE1:
        real = encoders.pretrain_stage1(project, dataset, "", project.config.views_of(dataset).of_video[0])
    else:
        real = encoders.pretrain_stage2(project, dataset, "", training)
    settings = json.loads(real.options[real.options.index("--settings") + 1])
    return _training(project, dataset, rule_of_pretraining(training), training, settings)


def try_finetune(project: Project, dataset: str, training: str) -> Job:
    """Return the job that takes a few steps of a protocol's fine-tuning with each view."""
    recipe = project.config.recipe_of(dataset)
    section = recipe.evaluation.section(training)
    finetune = section.model_dump(mode="json", include=set(Finetune.model_fields))
    settings = {
        "clip": changed_keys(recipe.clip),
        "network": changed_keys(project.config.recipe_of(project.config.trained_on(dataset)).network),
        "finetune": finetune | running_settings(project.config.jobs.finetune, section),
    }
    return _training(project, dataset, "finetune", training, settings)


def _training(project: Project, dataset: str, rule: str, name: str, settings: Document) -> Job:
    options = {
        "name": name,
        "views": _trained_views(project, dataset),
        "settings": settings,
        "device": project.device_of(dataset),
    }
    return _job(project, dataset, rule, name, {}, options)


def samples(project: Project, dataset: str) -> list[str]:
    """Return the outputs of the extractions that a data set's trainings are tried on."""
    owner = project.config.owner_of_shards(dataset)
    shard = _sampled_shard(project, owner)
    files = [project.paths.shard(owner, view, SHARD) for view in _signals(project, dataset)]
    for views in _passes(project, owner):
        if set(views).isdisjoint(_trained_views(project, dataset)):
            continue
        is_here = os.path.exists(project.paths.shard(owner, views[0], shard))
        if not is_here or needs_extraction(project, owner, shard, views[0]):
            files.append(_speeds_file(project, owner, "extract", views[0]))
    return files


def shard_patterns(project: Project, dataset: str) -> list[str]:
    """Return where the frames of the sample may lie, with an asterisk for the view."""
    owner = project.config.owner_of_shards(dataset)
    finished = project.paths.among_results(owner, "*", _sampled_shard(project, owner))
    return [f"{folder(project, owner)}/shards/*/00000.h5", finished]


def _job(project: Project, dataset: str, rule: str, name: str, inputs: Inputs, options: Document) -> Job:
    """Build a job of the trial, which is repeated when any of its options or the sample changes."""
    owner = project.config.owner_of_shards(dataset)
    videos = project.lists.shards(owner)[int(_sampled_shard(project, owner))]
    depends = {"settings": fingerprint([options, [video.id for video in videos]])[:8]}
    path = _speeds_file(project, dataset, rule, name)
    return project.job(path, f"smoke test of {name} on {dataset}", inputs, depends, **options)


def settings_for_estimate(config: Config, dataset: str) -> Document:
    """Return a configuration of one data set and those that it reads, each with the recipe that applies."""
    names = [dataset]
    for name in names:  # the list grows while it is read
        names += sorted({config.trained_on(name), config.owner_of_shards(name)} - set(names))
    datasets = {}
    for name in names:
        section = config.datasets[name]
        datasets[name] = changed_keys(section, {"based_on"}) | {"kind": section.kind, "recipe": name}
    return {
        "views": list(config.views),
        "device": config.device,
        "jobs": changed_keys(config.jobs),
        "datasets": datasets,
        "recipes": {name: changed_keys(config.recipe_of(name)) for name in names},
    }
