# Shared by the rules: the validated configuration, and helpers that turn wildcards into calls of
# cocon.workflow.

import functools
import inspect
import logging
import os
import re
from pathlib import Path
from shlex import quote
from time import time_ns

from snakemake.exceptions import WorkflowError
from snakemake.logging import logger
from snakemake.settings.types import DeploymentMethod, RerunTrigger

from cocon.config.compat.defaults import kept_keys
from cocon.config.compat.releases import keep_release, release_for
from cocon.config.ignored import notices
from cocon.config.load import load_config
from cocon.config.under_snakemake import config_files
from cocon.errors import CoConError
from cocon.files import check_folder
from cocon.machine.host import code_for_others, gpu_count, keep_to_ourselves, put_commands_on_path
from cocon.machine.preloader import preload_jobs
from cocon.machine.slurm import cancel_orphans, keep_configuration
from cocon.machine.storage import keep_bucket, why_no_room
from cocon.registry.pretrainings import PRESETS, PRETRAININGS
from cocon.registry.protocols import FEATURES, FRAMES
from cocon.registry.views import ENSEMBLES, SKELETON
from cocon.text.terminal import printable
from cocon.workflow import ablations, cluster, encoders, evaluation, extraction, model, one_pass, tables
from cocon.workflow import wildcards as values
from cocon.workflow import events as event_jobs
from cocon.workflow.compat.records import take_over
from cocon.workflow.compat.rules import group_as_named, overwrite_as_named
from cocon.workflow.jobs import cli_options
from cocon.workflow.plain_errors import PlainErrors
from cocon.workflow.project import Project
from cocon.workflow.resources import Gpus

put_commands_on_path()
PlainErrors(lambda: [rule.name for rule in workflow.rules]).install()


def checked(function):
    """The same function, with a WorkflowError for a CoConError: planning ends with a plain message."""

    @functools.wraps(function)
    def call(*arguments, **named):
        try:
            return function(*arguments, **named)
        except CoConError as error:
            raise WorkflowError(printable(error, keep="\n"))

    return call


if workflow.is_main_process:  # where another user has worked, Snakemake itself ends with a traceback
    checked(check_folder)(Path(".snakemake/iocache"))


def on_cluster():
    """Whether jobs go to a cluster, or this is one of them; known once Snakemake has read all rules."""
    planned = workflow.dryrun and not ON_ONE_MACHINE
    return workflow.non_local_exec or workflow.remote_exec or planned


# The lowest supported version of Snakemake lacks this option.
ALONE = getattr(workflow.config_settings, "replace_workflow_config", False)
FILES = config_files(workflow.configfiles, workflow.overwrite_configfiles, ALONE)
CONFIG = checked(load_config)(*FILES, overrides=config, lenient=True)
messages = logging.getLogger("cocon")
if workflow.is_main_process and not messages.handlers:
    # What is said of tables and lists goes the way of Snakemake's own messages, unless `cocon run` shows it.
    messages.parent, messages.propagate = logger, True
    messages.setLevel(logging.INFO)

PROJECT = Project(CONFIG, look=workflow.is_main_process)
extraction.set_aside_faulty_demos(PROJECT)
JOBS, RESULTS, PATHS = CONFIG.jobs, str(CONFIG.results), PROJECT.paths
GPUS = Gpus(CONFIG, gpu_count(), on_cluster)
USES_CONDA = DeploymentMethod.CONDA in workflow.deployment_settings.deployment_method
TRAINED_VIEWS = values.any_of([*CONFIG.views, *values.observed_views(CONFIG)])
# A training of a data set's encoders and all that is made of them.
RUN = PATHS.run()
# Set, since Snakemake would otherwise add up the sizes of all inputs of every job while it plans.
DISK_MB = 1000
# For the SLURM executor: the command starts its own job step, so that signals reach it. (The executor only
# checks that the resource exists; a value would make it request at least two tasks.)
CALLS_SRUN = ""
ON_ONE_MACHINE = workflow.is_main_process and workflow.resource_settings.nodes is None
if workflow.is_main_process and not ON_ONE_MACHINE and not workflow.output_settings.dryrun:
    keep_configuration(Path(".snakemake/slurm_commands"))

# ---- What runs again: docs/reruns.md. Snakemake compares times; `settings_changed` is newer than all results,
# and an input of the jobs whose records say other settings.
RECORDS = PROJECT.records
CHANGED = Path(".snakemake/settings_changed")
PLANNED = set()

if workflow.is_main_process:
    for line in notices(CONFIG):
        logger.warning(f"config: {line}")
    for name in CONFIG.datasets:
        take_over(RECORDS, name, Path(".snakemake/metadata"))
        if RECORDS.restore_times(name):
            PROJECT.lists.restore_times(name)
        if keys := kept_keys(CONFIG, name):
            shown = ", ".join(f"{key}: {kept} (today {today})" for key, (kept, today) in keys.items())
            today = f"`cocon run eval_{name} --new-defaults` takes today's"
            logger.info(f"{name} keeps the defaults that it was made with: {shown}; {today}")


@functools.cache
def tell(line):
    """Say why something runs again, once."""
    logger.info(printable(line), extra={"why_again": True})


@functools.cache
def tell_changed_files(dataset):
    if files := PROJECT.lists.changed_files(dataset):
        tell(f"files of {dataset}: {files}")


def changed(job):
    """The input that repeats a job: none, if its result is as it should be."""
    if not workflow.is_main_process:
        return []
    if not PLANNED:
        # Only now does Snakemake know these. Its own notes of settings do not outlive a new release.
        workflow.dag_settings.rerun_triggers = frozenset({RerunTrigger.MTIME})
        workflow.log_missing_metadata_info = lambda: None
        group_as_named(workflow)
    PLANNED.add(job.dataset)
    if not (reasons := RECORDS.reasons(job, touch=workflow.touch)):
        return []
    tell(f"{job.title}: {', '.join(reasons)}")
    if "videos" in job.depends:
        tell_changed_files(job.dataset)
    return newer_than_all()


def newer_than_all():
    """An input that repeats any job."""
    CHANGED.parent.mkdir(exist_ok=True)
    CHANGED.write_text(str(time_ns()))  # of a small input the content has to differ, too
    return [str(CHANGED)]


@functools.cache
def is_forced(pattern):
    """Whether the command line forces a rule or a file whose name matches."""
    asked = workflow.dag_settings
    names = map(str, [*asked.forcerun, *(asked.targets if asked.forcetargets else ())])
    return asked.forceall or any(re.fullmatch(pattern, name) for name in names)


def training_is_forced():
    """Whether the command line forces a pretraining, or a job before it."""
    return is_forced(r"initialise.*|pretrain_stage.*|extract|extract_(persons|signals)|.*/pretrain/.*")


def pretrained(dataset, kept=PROJECT.lists.pretrained):
    """The videos of a pretraining; a table that is forced gets the roles of today: cocon.workflow.rounds."""
    forced = workflow.is_main_process and is_forced(r"index_for_pretraining|.*/pretraining\.csv")
    return PROJECT.lists.listing(dataset).pretrained if forced else kept(dataset)


PROJECT.lists.pretrained = pretrained


def prepare_downloads():
    """Stop at the start if weights or a pretrained model are out of reach; else say what is downloaded."""
    jobs = [
        (j.rule.name, j.wildcards.get("dataset"), j.wildcards.get("view"))
        for j in workflow.dag.needrun_jobs()
    ]
    for line in checked(list)(extraction.announce_models(CONFIG, jobs)):
        logger.warning(printable(line))
    if not on_cluster() and not CONFIG.container:  # their jobs may have another cache and network
        if not USES_CONDA:
            checked(extraction.check_environments)(CONFIG, jobs)
        checked(extraction.fetch_weights)(CONFIG, jobs, conda=USES_CONDA)


def prepare_jobs():
    """What is settled before the planned jobs start."""
    if not workflow.touch:
        prepare_downloads()
        prepare_device()
    keep_defaults()


def model_first(project, dataset, pretraining):
    """After a change of the table, the probes of other encoders wait until the model can start.

    At other times these inputs would repeat those which ended before them.
    """
    is_extra = pretraining != CONFIG.recipe_of(dataset).evaluation.delivered
    is_wanted = f"model_{dataset}" in workflow.dag_settings.targets
    waits = is_extra and is_wanted and changed(event_jobs.index_events(project, dataset))
    return event_jobs.evaluated(project, dataset) + model.own_probes(project, dataset) if waits else []


def keep_defaults():
    """Note by which release's defaults the data sets of a run are made."""
    for name in PLANNED & set(CONFIG.datasets):
        checked(keep_release)(CONFIG.results / name, release_for(CONFIG, name))


# ---- From wildcards to values.


def with_signature(function):
    """Snakemake inspects a function several times per job, which takes longer than most calls."""
    function.__signature__ = inspect.signature(function)
    return function


@functools.cache
def check_section(key):
    """Stop if this data set or ablation has a fault."""
    checked(CONFIG.check)(key)


def bind_wildcards(function, **fixed):
    """Adapt a function to Snakemake: its parameters are filled by name from the wildcards, `project` and `config`."""
    names, call = inspect.signature(function).parameters, checked(function)

    @with_signature
    def of_wildcards(wildcards):
        known = {"project": PROJECT, "config": CONFIG, **dict(wildcards.items()), **fixed}
        for name in {"dataset", "ablation"} & known.keys():
            check_section(f"{name}s.{known[name]}")
        return call(**{name: known[name] for name in names if name in known})

    return of_wildcards


def bind_view(function, **fixed):
    """Adapt a function that says the same of all shards; it is called once for a data set and a view."""
    bound = bind_wildcards(function, **fixed)
    once = functools.cache(lambda pairs: bound(dict(pairs)))
    return with_signature(lambda wildcards: once(tuple(p for p in wildcards.items() if p[0] != "shard")))


@functools.cache
def bind_job(function, **fixed):
    """Adapt a function that returns a job; the job is built once for its inputs, options and record."""
    return bind_wildcards(functools.cache(function), **fixed)


def inputs(function, **fixed):
    """The files that the job of a function of cocon.workflow reads, by name."""
    job_of = bind_job(function, **fixed)

    @with_signature
    def of_wildcards(wildcards):
        job = job_of(wildcards)
        files = {**job.inputs, "shards": stored(job.inputs.get("shards", [])), "changed": changed(job)}
        if workflow.is_main_process and not workflow.touch and not training_is_forced():
            files |= {name: [] for name in job.spare_inputs()}
        return files

    return of_wildcards


def parameters(function, **fixed):
    """That job's `options`, the folder of its `shards`, and the command that writes its `record`."""
    job_of = bind_job(function, **fixed)
    return dict(
        options=with_signature(lambda wildcards: job_of(wildcards).options),
        shards=folder_of_shards,
        record=with_signature(lambda wildcards, output: RECORDS.command(job_of(wildcards), output)),
    )


def stored(paths):
    """A shard, or several, as inputs of Snakemake: files, or objects of the storage of config.yaml."""
    if not CONFIG.shard_storage:
        return paths
    return storage(paths) if isinstance(paths, str) else [storage(path) for path in paths]


def growing(**resources):
    """Twice, three times each value (or what a function says) when a job is repeated; a plain run repeats none.

    The time stays within that of `jobs.features`, which stands for the rules without a limit of their own.
    """

    def by_attempt(name, value):
        @with_signature
        def of_job(wildcards, attempt):
            grown = attempt * (value(wildcards) if callable(value) else value)
            return min(grown, JOBS.features.runtime_minutes) if name == "runtime" else grown

        return of_job

    return {name: by_attempt(name, value) for name, value in resources.items()}


def run_beside_snakemake(own_rules):
    """Rules without `conda:` run the `cocon` and `view-extractors` next to Snakemake, --sdm conda or not.

    This only tells `snakemake --lint` that they are meant to.
    """
    for each in own_rules:
        if each.shellcmd and not each.conda_env:
            each.conda_env = lambda wildcards: None


def resources_of_training(job):
    """What a pretraining asks for; it saves itself before its time is over."""
    return dict(
        gpu=bind_wildcards(GPUS.of_job, count=job.processes),
        nodes=job.nodes,
        tasks=job.nodes,
        tasks_per_gpu=0,
        mpi=CALLS_SRUN,
        sbatch_options=bind_wildcards(GPUS.slurm_options, nodes=job.nodes, per_node=job.gpus),
        disk_mb=DISK_MB,
        **growing(mem_mb=bind_wildcards(GPUS.memory_mb, job=job, count=job.gpus)),
        runtime=job.runtime_minutes,
    )


@with_signature
def folder_of_shards(wildcards, input):
    """The folder with a folder of shards per view, if any is read; of a storage, the local copies."""
    return os.path.dirname(os.path.dirname(input.shards[0])) if input.shards else ""


def folder_of_output(wildcards, output):
    """Where a rule's outputs lie, for a command that takes a folder."""
    return os.path.dirname(output[0])


def by_view(wildcards, input):
    """The rule's inputs called `views` as VIEW=FILE."""
    return [
        f"{view}={file}" for view, file in zip(CONFIG.views_of(wildcards.dataset), input.views, strict=True)
    ]


# ---- One pass for all views of large videos: cocon.workflow.one_pass.


@functools.cache
def views_of_one_pass(dataset, shard):
    """The views that are decoded together: only on one machine, and for targets that need them all."""
    asked = workflow.dag_settings
    whole = {f"{target}_{dataset}" for target in ("extract", "eval", "model")} & set(asked.targets)
    partly = workflow.touch or asked.until or asked.omit_from or asked.allowed_rules
    if partly or not whole or on_cluster():
        return []
    return one_pass.choose_views(PROJECT, GPUS, dataset, shard)


def after_one_pass(dataset, shard, view="pose"):
    return [PATHS.one_pass(dataset, shard)] if view in views_of_one_pass(dataset, shard) else []


def inputs_of_one_pass(dataset, shard):
    published = CONFIG.published_views_of(dataset).keys() & views_of_one_pass(dataset, shard)
    return [
        *extraction.rendered(PROJECT, dataset, shard),
        *(PATHS.download(dataset, view) for view in sorted(published)),
    ]


def arguments_of_one_pass(dataset, shard):
    return one_pass.arguments(PROJECT, dataset, shard, views_of_one_pass(dataset, shard))


def threads_of_one_pass(dataset):
    """Few shards still keep all cores busy."""
    cores = workflow.resource_settings.cores or 1
    return max(JOBS.extract.threads_with(0), cores // CONFIG.shard_count(dataset))
