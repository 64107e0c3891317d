# Public data sets. The jobs of a data set follow from its lists, so its download is a checkpoint: Snakemake
# plans the rest once it is done.

from collections import defaultdict
from contextlib import suppress

from snakemake_interface_logger_plugins.common import LogEvent

from cocon.datasets.public.get import is_lacking
from cocon.machine.host import available_cores
from cocon.workflow import downloads

# By the folder of the videos, the data set that downloads them in this run; several may share one.
AWAITED = {}
# What was said of the targets that begin with a public data set.
NOTICES = []
# By data set, the files of the command line that are planned after its download.
POSTPONED = defaultdict(list)


@functools.cache
def awaited_as(dataset):
    """The data set whose download a data set waits for; None if it waits for none."""
    if workflow.is_main_process and downloads.is_awaited(CONFIG, dataset):
        return AWAITED.setdefault(CONFIG.datasets[dataset].videos, dataset)


def after_downloads(verb, dataset, files):
    """The inputs of the target <verb>_<dataset>: the downloads that it needs, and then its files."""

    @checked
    def of_wildcards(wildcards):
        CONFIG.check(f"datasets.{dataset}")
        read = downloads.read_by(CONFIG, verb, dataset)
        awaited = list(filter(None, map(awaited_as, read)))
        for name in read if awaited else ():
            if not awaited_as(name):
                PROJECT.lists.videos(name)  # what else is missing is said before a download
        announce(verb, dataset)
        return [PATHS.received(name) for name in awaited]

    def once_received(wildcards):
        for name in filter(None, map(awaited_as, downloads.read_by(CONFIG, verb, dataset))):
            checkpoints.get.get(dataset=name)
        return files(wildcards) if callable(files) else files

    return [of_wildcards, once_received]


def awaited_by_file(file):
    """The data sets whose downloads a file among the results waits for."""
    target = downloads.target_of(CONFIG, file)
    return list(filter(None, map(awaited_as, downloads.read_by(CONFIG, *target)))) if target else []


def postponed_files(dataset):
    """Further inputs of get_<dataset>: the files that wait for it."""
    for file in POSTPONED[dataset]:
        announce(*downloads.target_of(CONFIG, file))
        for name in awaited_by_file(file):
            checkpoints.get.get(dataset=name)
    return POSTPONED[dataset]


@functools.cache
def announce(verb, dataset):
    """Before the first run of a public data set, say what it downloads and takes."""
    if not workflow.is_main_process or workflow.touch or not downloads.new_to(CONFIG, verb, dataset):
        return
    from cocon.planning.notice import Notice  # with OpenCV, which other runs need not wait for

    cores = min(available_cores(), workflow.resource_settings.cores or available_cores())
    gpus = GPUS.here if GPUS.of_job() else 0
    prefix = Path(workflow.deployment_settings.conda_prefix or ".snakemake/conda") if USES_CONDA else None
    listings = {}
    for name in downloads.new_to(CONFIG, verb, dataset):
        if not awaited_as(name):
            with suppress(CoConError):  # what is missing is said after the notice
                listings[name] = PROJECT.lists.listing(name)
    notice = Notice(CONFIG, verb, dataset, None if on_cluster() else cores, gpus, prefix, listings)
    NOTICES.append(notice)
    logger.warning(printable("\n".join(notice.lines()), keep="\n"))


def again_after_downloads(prepare):
    """Repeat for the jobs that a checkpoint adds what `onstart` does for the others; Snakemake has no hook."""
    update = workflow.dag.update_checkpoint_dependencies

    async def update_and_prepare(jobs=None):
        before = len(workflow.dag)
        updated = await update(jobs)
        if len(workflow.dag) > before:
            prepare()
            text, stats = workflow.dag.stats()
            logger.info(text, extra={"event": LogEvent.RUN_INFO, "stats": stats})
        return updated

    workflow.dag.update_checkpoint_dependencies = update_and_prepare


def lost_videos(wildcards):
    """The input that repeats a download whose receipt has outlived the videos."""
    lost = workflow.is_main_process and is_lacking(CONFIG.datasets[wildcards.dataset])
    return newer_than_all() if lost and os.path.exists(PATHS.received(wildcards.dataset)) else []


checkpoint get:
    input:
        unpack(inputs(extraction.get)),
        lost=lost_videos,
    output:
        PATHS.received(),
    log:
        f"{RESULTS}/{{dataset}}/logs/get.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/get.tsv"
    wildcard_constraints:
        dataset=values.any_of(values.published(CONFIG)),
    localrule: True
    resources:
        mem_mb=2000,
    params:
        **parameters(extraction.get),
    message:
        "Downloading, verifying and unpacking the videos of {wildcards.dataset}"
    shell:
        "cocon data get {wildcards.dataset:q} {params.options:q} --output {output:q} > {log:q} 2>&1"
        " && {params.record}"
