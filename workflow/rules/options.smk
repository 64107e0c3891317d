# Snakemake's options that select jobs (docs/reruns.md): they hold before a download as after it, and one that
# selects nothing is an error. Snakemake has no hook for this, so methods of its graph of jobs are wrapped.

import gc
import shutil

from snakemake.io import is_flagged

from cocon.datasets.manifest import no_collection
from cocon.shards.writer import previous_shard, work_folder


def waiting_targets(dag):
    """The targets whose jobs are unknown until a download has finished."""
    return {job for job in dag.targetjobs if any(is_flagged(file, "checkpoint_target") for file in job.input)}


def nothing_selected(option, names):
    return WorkflowError(
        f"{option} {' '.join(sorted(names))} selects none of the jobs of these targets\n"
        "  hint: `--dry-run --forceall` in its place lists their rules"
    )


def until_after_downloads(dag):
    """--until keeps a target that waits for a download; Snakemake would drop both."""
    cut = dag.set_until_jobs

    def cut_what_is_known():
        later = dag.untilrules - {"get"} | dag.untilfiles
        waiting = waiting_targets(dag) if later else set()
        cut()
        dag.targetjobs |= waiting
        if later and not dag.targetjobs:
            raise nothing_selected("--until", later)

    dag.set_until_jobs = cut_what_is_known


def want_last_outputs(dag):
    """The jobs at which --until or --omit-from end run, though nothing reads them when a download plans anew."""
    plan = dag.postprocess_after_update

    async def want_and_plan():
        if workflow.dag_settings.until or workflow.dag_settings.omit_from:
            dag.targetfiles.update(file for job in dag.targetjobs for file in job.output)
        await plan()

    dag.postprocess_after_update = want_and_plan


def files_after_downloads(dag):
    """A file on the command line that needs a download becomes an input of that download's target."""
    for file in sorted(dag.targetfiles):
        awaited = awaited_by_file(file)
        if awaited and any(each.is_producer(file) for each in workflow.rules):
            dag.targetfiles.remove(file)
            dag.targetrules.add(workflow.get_rule(f"get_{awaited[0]}"))
            POSTPONED[awaited[0]].append(file)


def delete_shards_wholly(dag):
    """--delete-all-output also deletes the hidden files that would keep the space of the shards."""
    clean = dag.clean

    async def clean_wholly(only_temp=False, dryrun=False):
        await clean(only_temp=only_temp, dryrun=dryrun)
        extractions = (job for job in dag.jobs if job.rule.name in ("extract", "extract_persons"))
        for shard in (Path(file) for job in extractions for file in job.output):
            if not (only_temp or dryrun or shard.exists()):
                previous_shard(shard).unlink(missing_ok=True)
                shutil.rmtree(work_folder(shard), ignore_errors=True)

    dag.clean = clean_wholly


def build_with_options(build=workflow._build_dag):
    dag = workflow.dag
    files_after_downloads(dag)
    until_after_downloads(dag)
    want_last_outputs(dag)
    delete_shards_wholly(dag)
    with no_collection():  # the jobs stay until the end
        build()
        gc.freeze()
    if workflow.touch and AWAITED and waiting_targets(dag):
        targets = " ".join(f"get_{name}" for name in AWAITED.values())
        raise WorkflowError(
            f"--touch has nothing to mark before the videos are there\n  hint: `cocon run {targets}` gets them"
        )
    if workflow.dag_settings.forcerun and not any(dag.needrun_jobs()):
        raise nothing_selected("--forcerun", map(str, workflow.dag_settings.forcerun))


if workflow.is_main_process:
    workflow._build_dag = build_with_options
