from snakemake.utils import min_version

min_version("9.10")


# That of the working folder; without one, files of --configfile that have recipes are the whole configuration,
# and everything else stands on top of the file beside this one.
if os.path.exists("config.yaml") or "recipes" in config:

    configfile: "config.yaml"

else:

    configfile: f"{workflow.basedir}/config.yaml"


include: "workflow/rules/common.smk"
include: "workflow/rules/gpus.smk"


container: CONFIG.container


wildcard_constraints:
    dataset=values.any_of(CONFIG.listed_datasets),
    run=values.RUN,
    suffix=r"(_\w+)?",
    view=values.any_of([*CONFIG.views, SKELETON, *values.published_views(CONFIG)]),
    shard=r"\d{5}",
    pretraining=values.any_of(PRETRAININGS),
    protocol=values.any_of(values.protocols_with_input(CONFIG, FEATURES, FRAMES)),
    split=r"\w+",


report: "workflow/report/workflow.rst"


onstart:
    keep_to_ourselves(Path.cwd())
    if reason := why_no_room(CONFIG.results):
        raise WorkflowError(reason)
    for notice in NOTICES:
        checked(notice.check_room)()
    prepare_jobs()
    if AWAITED:
        again_after_downloads(prepare_jobs)
    if CONFIG.shard_storage:
        keep_bucket(storage, CONFIG.shard_storage)
    if on_cluster():
        checked(cancel_orphans)(Path.cwd())
        cluster.supervise(workflow.scheduler._executor, JOBS.features.runtime_minutes, logger.error)
    else:
        # Local jobs need no limit of submissions per second. Snakemake 9 keeps it with timers: every round of
        # scheduling starts another round a second later, and every finished job adds one. After a hundred jobs it
        # looks at all input files of all waiting jobs a hundred times a second.
        workflow.scheduler.job_rate_limiter = None
        if not CONFIG.container:
            preload_jobs()


onerror:
    if reason := why_no_room(CONFIG.results):
        logger.error(reason)


onsuccess:
    # `cocon run` says it itself, also when there was nothing to do.
    partly = workflow.touch or workflow.dag_settings.until or workflow.dag_settings.omit_from
    if "cocon" not in workflow.output_settings.log_handler_settings and not partly:
        from cocon.commands.summary import say_results  # no plan waits for its imports

        say_results(CONFIG, workflow.dag_settings.targets)


# Where this is a module, the workflow that uses it may have some already.
RULES_OF_OTHERS = set(workflow.rules)


include: "workflow/rules/downloads.smk"
include: "workflow/rules/options.smk"


# Without a target: the report of the first data set.
rule all:
    default_target: True
    input:
        [
            after_downloads("eval", name, bind_wildcards(tables.target, dataset=name))
            for name in list(CONFIG.listed_datasets)[:1]
        ],


include: "workflow/rules/targets.smk"
include: "workflow/rules/extraction.smk"
include: "workflow/rules/encoders.smk"
include: "workflow/rules/evaluation.smk"
include: "workflow/rules/events.smk"
include: "workflow/rules/tables.smk"
include: "workflow/rules/model.smk"
include: "workflow/rules/ablations.smk"


run_beside_snakemake(set(workflow.rules) - RULES_OF_OTHERS)
cluster.join_options(set(workflow.rules) - RULES_OF_OTHERS)
overwrite_as_named(workflow, logger.warning)
