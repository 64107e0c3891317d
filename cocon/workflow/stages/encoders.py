"""Jobs that initialise and pretrain encoders.

The arguments of these functions are the wildcards of their rules. :mod:`cocon.workflow` describes them, and
explains records and the ignored inputs of a training.
"""

import os
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from cocon.config import merged
from cocon.config.keys_read import (
    clip_settings,
    network_settings,
    pooling,
    pretraining_settings,
    process_settings,
    running_settings,
)
from cocon.errors import CoConError
from cocon.files import fingerprint
from cocon.registry.pretrainings import PRESETS, RANDOM, STAGE1, start_of, without_checkpoints
from cocon.training.source_code import loss_fingerprint, network_code, training_code
from cocon.versions import STAGES
from cocon.workflow.jobs import PLUGIN_LOSS, IsForced, Job, changed_keys
from cocon.workflow.project import Project
from cocon.workflow.stages.batches import pretraining_of
from cocon.workflow.stages.checkpoints import check_checkpoints
from cocon.workflow.stages.distillation import teach
from cocon.workflow.stages.evaluated import with_starts
from cocon.workflow.stages.given_encoders import check_given, check_start
from cocon.workflow.stages.precision import other_precision
from cocon.workflow.stages.training_data import TrainingData, is_newer


def initialise(project: Project, dataset: str, run: str, view: str) -> Job:
    """Return the job that writes the untrained encoder of a view."""
    recipe = project.config.recipe_of(dataset)
    seed = project.paths.seed_of(run)
    depends = {
        "version": STAGES["initialise"],
        **clip_settings(recipe.clip, [view]),
        **network_settings(recipe.network, [view]),
        "seed": seed,
    }
    settings = {"clip": changed_keys(recipe.clip), "network": changed_keys(recipe.network)}
    path = project.paths.encoder(dataset, run, RANDOM, view)
    job = project.job(path, f"random encoders of {dataset}", {}, depends, seed=seed, settings=settings)
    return replace(job, code=network_code([recipe.network.of(view)]))


def pretrain_stage1(project: Project, dataset: str, run: str, view: str) -> Job:
    """Return the job that trains the encoder of one view alone."""
    return _pretrain(project, dataset, run, STAGE1, [view])


def pretrain_stage2(project: Project, dataset: str, run: str, pretraining: str) -> Job:
    """Return the job that trains the encoders of all views together."""
    return _pretrain(project, dataset, run, pretraining, project.config.views_of(dataset).encoded_in_training)


def _pretrain(project: Project, dataset: str, run: str, pretraining: str, views: list[str]) -> Job:
    config = project.config
    paths = project.paths
    stage = STAGE1 if pretraining == STAGE1 else "stage2"
    preset = "cpc" if pretraining == STAGE1 else pretraining
    recipe = config.recipe_of(dataset)
    job = getattr(config.jobs, f"pretrain_{stage}")
    recipe = recipe.model_copy(update={"pretraining": pretraining_of(project, dataset)})
    seed = paths.seed_of(run)
    split = paths.pretrained_on(dataset, run)
    # The command gets whole sections, so that no key can be lost on its way.
    settings = {name: changed_keys(getattr(recipe, name)) for name in ("clip", "network", "pretraining")}
    # The command has no global batch unless it is given one.
    if global_batch := getattr(recipe.pretraining, stage).global_batch_on(job.processes):
        settings = merged(settings, {"pretraining": {stage: {"global_batch_size": global_batch}}})
    log = paths.log(dataset, run, pretraining, views[0])
    state = f"{paths.run(dataset, run)}pretrain/.state"
    purpose = {"stage": stage, "loss": preset, "views": "+".join(views), "split": split}
    data = TrainingData(project, dataset, split, paths.views_read(dataset, views), log)
    training = project.job(
        log,
        f"encoders by {pretraining} of {dataset}",
        {
            "videos": data.table,
            "shards": paths.shards_read(dataset, views),
            "start": [] if stage == STAGE1 else paths.start(dataset, run, pretraining),
        },
        {
            "version": STAGES["pretrain"],
            **pretraining_settings(recipe, stage, preset, sorted(views), job.processes),
            **pooling(recipe, preset, views),
            "views": sorted(views),  # their order in the configuration changes nothing
            "split": split,
            "seed": seed,
            **process_settings(recipe.pretraining, stage, job.processes),
            **data.depends(),
            **({PLUGIN_LOSS: loss_fingerprint(preset)} if PRESETS[preset].part else {}),
        },
        stage=stage,
        preset=preset,
        views=views,
        split=split,
        seed=seed,
        device=project.device_of(dataset),
        settings=merged(settings, {"pretraining": running_settings(job, recipe.pretraining)}),
        state=state,
        shard_count=config.shard_count(dataset),
    )
    training = replace(
        training,
        read_provenance=partial(data.read_provenance, training),
        code=training_code(stage, map(recipe.network.of, views), preset, recipe.pretraining.loss),
        outdated=partial(
            other_precision,
            recipe.pretraining,
            Path(log),
            Path(paths.encoders(dataset, run, pretraining, views)[0]),
        ),
        is_training=True,
    )

    def ignored_inputs(is_forced: IsForced) -> tuple[str, ...]:
        """Hide the table and the shards, unless the training runs again for another reason and needs them."""
        encoders = paths.encoders(dataset, run, pretraining, views)
        rule_outputs = encoders if stage == STAGE1 else [f"{os.path.dirname(log)}/together"]
        # The encoders of stage 2 may be there without their folder.
        stored_outputs = rule_outputs if os.path.exists(rule_outputs[0]) else encoders
        if not data.outlasts_change_of_videos(training, [log, *stored_outputs]):
            return ()
        if is_forced([f"pretrain_{stage}"], [log, *rule_outputs]) or data.is_made_again(is_forced):
            return ()
        if stage != STAGE1 and not _initial_encoders_are_kept(project, dataset, run, pretraining, is_forced):
            return ()
        return ("videos", "shards")

    continues = partial(_continues, project, training, preset, Path(state, "finished", fingerprint(purpose)))
    return replace(training, ignored_inputs=ignored_inputs, continues=continues)


def _continues(project: Project, training: Job, preset: str, finished: Path) -> bool:
    """Return whether a training only gets longer, and has left a checkpoint in the folder ``finished``.

    It leaves one only if its epochs do not depend on its length; see :mod:`cocon.training.state`.
    """
    records = project.records
    steps = [int(file.stem.removeprefix("step_")) for file in finished.glob("step_*.pt")]
    if not steps or records.fault(training) or records.edited_code(training) or records.was_touched(training):
        return False
    log = str(records.root / training.results[0])
    if any(is_newer(project, file, log) for file in training.inputs["start"]):
        return False
    changes = records.changes(training)
    for key, (then, now) in changes.items():
        stage, _, unit = key.removeprefix("pretraining.").partition(".")
        decides_mining = stage == STAGE1 and PRESETS[preset].queues
        done = {"epochs": then, "steps": max(steps)}.get(unit)
        if decides_mining or not (then and now and done and done < now):
            return False
    return bool(changes)


def _initial_encoders_are_kept(
    project: Project, dataset: str, run: str, pretraining: str, is_forced: IsForced
) -> bool:
    """Return whether the encoders that stage 2 starts from stay as they are after a change of test videos."""
    if project.config.datasets[dataset].start_from:
        return True
    views = project.config.views_of(dataset).encoded_in_training
    start_run = project.paths.start_run(run, pretraining)
    if start_of(pretraining) == STAGE1:
        # Stage 1 reads the same changed table, so it is kept exactly if that is among its ignored inputs too.
        jobs = [pretrain_stage1(project, dataset, start_run, view) for view in views]
        return all(job.ignored_inputs(is_forced) for job in jobs)
    # Random encoders have no inputs, so only their records and the command line can repeat them.
    jobs = [initialise(project, dataset, start_run, view) for view in views]
    if any(project.records.reasons(job) or project.records.is_pending(job) for job in jobs):
        return False
    return not is_forced(["initialise"], project.paths.start(dataset, run, pretraining))


def trainings_of(project: Project, dataset: str, encoders: Sequence[tuple[str, str]]) -> Iterator[Job]:
    """Yield the jobs that pretrain some encoders, those that these start from, and the distillation."""
    if project.config.views_of(dataset).teacher_of_student:
        yield from (teach(project, dataset, run) for run in dict.fromkeys(run for run, _ in encoders))
    views = project.config.views_of(dataset).encoded_in_training
    for run, pretraining in with_starts(project.paths, dataset, encoders):
        if pretraining == STAGE1:
            yield from (pretrain_stage1(project, dataset, run, view) for view in views)
        elif pretraining != RANDOM:
            yield pretrain_stage2(project, dataset, run, pretraining)


def target(project: Project, dataset: str) -> list[str]:
    """Return the files of ``pretrain_<dataset>``: the chosen pretraining's encoders for all splits."""
    paths = project.paths
    views = project.config.views_of(dataset).encoded_in_training
    chosen = project.config.recipe_of(dataset).evaluation.chosen
    check_training(project, dataset, [chosen])
    runs = dict.fromkeys(paths.run_for(dataset, chosen, split) for split in project.lists.splits(dataset))
    files = [path for run in runs for path in paths.encoders(dataset, run, chosen, views)]
    if project.config.views_of(dataset).teacher_of_student:
        files += [paths.student(dataset, run) for run in runs]
    return files


def with_training_views(project: Project, dataset: str, encoders: Iterable[tuple[str, str]]) -> list[str]:
    """Return the encoders of all views of a data set with ``model_views``, and otherwise nothing.

    No job reads those of the other views. Targets ask for them, so that no folder mixes two training runs.
    ``encoders`` are the pairs of a run and a pretraining that the target needs.
    """
    config = project.config
    if not config.datasets[dataset].model_views or project.paths.given_encoders(dataset):
        return []
    if not config.views_of(dataset).encoded:  # all encoders are read, to compare the model with, or none
        return []
    source = config.trained_on(dataset)
    views = config.views_of(source).encoded_in_training
    files = []
    for run, pretraining in dict.fromkeys(encoders):
        if pretraining in PRESETS:
            files += project.paths.encoders(source, run, pretraining, views)
    return files


def check_training(project: Project, dataset: str, rows: Collection[str]) -> None:
    """Check that the encoders of some pretrainings and checkpoints can be made for a data set.

    Targets call this, because Snakemake hides the error of an ordinary rule whose output exists.

    Raises:
        CoConError: too many files are missing, or a batch cannot be divided among the processes.
    """
    check_checkpoints(project, dataset, rows)
    pretrainings = without_checkpoints(rows)
    if set(pretrainings) == {RANDOM}:
        return
    if project.paths.given_encoders(dataset):
        check_given(project, dataset, pretrainings)
        return
    source = project.config.trained_on(dataset)
    check_start(project, source)
    try:
        pretraining_of(project, source)
    except CoConError as error:
        if source == dataset:
            raise
        explanation = f'{dataset} is pretrained on {source}; with `pretrain_on: ""` on its own videos'
        raise CoConError(
            error.message, f"{error.hint}\n  hint: {explanation}" if error.hint else explanation
        ) from error
