"""Estimates the time and storage of the jobs of an evaluation, stage by stage.

Only jobs that take time are counted: tables, random encoders, fusing, summary and page need seconds.
"""

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from cocon.config.keys_read import running_settings
from cocon.config.schema import Config, Finetune, Linear, Recipe, Stage
from cocon.config.schema.datasets import Dataset
from cocon.config.schema.jobs import GpuJob
from cocon.data.windows import eval_windows
from cocon.datasets.listing import Listing
from cocon.datasets.registry import source
from cocon.errors import ConfigError
from cocon.planning import memory, typical
from cocon.planning.amount import Roles, roles_of
from cocon.planning.costs import Measured, Step, ViewCost
from cocon.registry.forms import code_or, form_named
from cocon.registry.pretrainings import RANDOM, STAGE1
from cocon.registry.protocols import FEATURES, PROTOCOLS
from cocon.registry.views import ENSEMBLES, MOBILENET, TAUGHT_VIEWS, shards_of, view_named
from cocon.training.memory import KEPT_ON_CPU, Need, largest_need
from cocon.video.decoder import share_kept
from cocon.workflow.project import Paths
from cocon.workflow.stages.evaluated import Cell, cells_of, with_starts
from cocon.workflow.stages.extraction import passes

_FLOAT_BYTES = 4
#: A checkpoint is this many times as large as the weights, because Adam keeps two moments of each.
_CHECKPOINT_FACTOR = 3
#: The targets that stop before the evaluation, each with the prefixes of its rows in a plan.
PARTIAL_TARGETS = {
    "extract": ("extract",),
    "pretrain": ("extract", "pretrain", "teach"),
    "export": ("extract", "pretrain"),
}


@dataclass(frozen=True)
class PlannedJobs:
    """A group of jobs with the same cost.

    Attributes:
        name: what they do.
        row: their row in the table of the plan: their rule, or their pass of the extraction.
        count: the number of jobs.
        seconds: the time of one job.
        threads: the cores that one job occupies.
        gpus: the GPUs that one job occupies.
        bytes: the disk space that all of them together leave in use.
        memory_mb: the main memory of one job, if it is one of the large ones.
    """

    name: str
    row: str
    count: int
    seconds: float
    threads: int
    gpus: int
    bytes: float = 0.0
    memory_mb: float = 0.0

    def hours(self, *, gpu: bool) -> float:
        """Return the GPU hours or the core hours of all jobs; jobs with a GPU count no core hours."""
        held = self.gpus if gpu else self.threads
        return self.count * self.seconds * held / 3600 if gpu == bool(self.gpus) else 0.0


def hours(stage: Sequence[PlannedJobs], cores: int, gpus: int) -> float:
    """Return a stage's hours: its work divided among the cores and GPUs, or its longest job if longer.

    Raises:
        ConfigError: a job needs more GPUs than there are.
    """
    for jobs in stage:
        if jobs.gpus > gpus:
            raise ConfigError(
                f"{jobs.name} needs {jobs.gpus} GPU{'s' * (jobs.gpus > 1)}, and there are {gpus}",
                "give more with --gpus, or set `device: cpu` in your settings",
            )
    on_cores = sum(jobs.hours(gpu=False) for jobs in stage) / cores
    on_gpus = sum(jobs.hours(gpu=True) for jobs in stage) / max(gpus, 1)
    return max(on_cores, on_gpus, *(jobs.seconds / 3600 for jobs in stage))


def total_hours(stages: Sequence[Sequence[PlannedJobs]], cores: int | None, gpus: int) -> float:
    """Return the hours of some stages in turn. On a cluster, without ``cores``, each has its longest job."""
    if cores is None:
        return sum(max(jobs.seconds for jobs in stage) for stage in stages) / 3600
    # A training that asks for more GPUs than there are says so itself.
    return sum(hours(stage, cores, max(gpus, *(jobs.gpus for jobs in stage))) for stage in stages)


@dataclass(frozen=True)
class Plan:
    """Everything that determines the cost of a run.

    Attributes:
        config: the configuration.
        dataset: name of the data set.
        roles: its numbers of videos.
        gpus: GPUs of all machines together; 0: training runs on CPUs.
        measured: what has been measured; all other costs are typical ones.
        gpu_tflops: the speed that a GPU sustains in the steps that were not timed.
        cores: those of the run, which limit the threads of a job; None: it gets all that it asks for.
    """

    config: Config
    dataset: str
    roles: Roles
    gpus: int
    measured: Measured
    gpu_tflops: float = typical.GPU_TFLOPS
    cores: int | None = None

    @property
    def recipe(self) -> Recipe:
        """The recipe of the data set."""
        return self.config.recipe_of(self.dataset)

    @cached_property
    def cells(self) -> list[Cell]:
        """The metrics of the evaluation."""
        return cells_of(Paths(self.config), self.dataset, self.roles.splits)

    @cached_property
    def runs(self) -> Counter[str]:
        """The number of runs of each pretraining, including those that a stage 2 starts from."""
        evaluated = [] if self.encoders_from else [(cell.run, cell.pretraining) for cell in self.cells]
        if self.config.datasets[self.dataset].encoders:
            evaluated = [(run, pretraining) for run, pretraining in evaluated if pretraining == RANDOM]
        needed = with_starts(Paths(self.config), self.dataset, evaluated)
        return Counter(pretraining for _, pretraining in needed)

    @property
    def frames(self) -> int:
        """The stored frames of all videos. Unless they were counted, their length is the published one."""
        extent = source(self.config.datasets[self.dataset].kind).official.extent
        if self.measured.frames or extent is None:
            return self.measured.frames
        kept = share_kept(extent.fps, self.recipe.extraction.fps)
        return round(extent.frames / extent.videos * self.roles.videos * kept)

    @property
    def windows(self) -> int:
        """The number of evaluation windows in a labelled video of mean length."""
        mean = self.frames // self.roles.videos
        return len(eval_windows(max(1, mean), self.recipe.clip))

    def notes(self) -> list[str]:
        """Return what a reader must know about the plans of this form of data set."""
        return []

    @property
    def encoders_from(self) -> str:
        """The other data set that the encoders are pretrained on; empty: it is this one."""
        name = self.config.trained_on(self.dataset)
        return "" if name == self.dataset else name

    @property
    def trainings(self) -> int:
        """How often each kind of encoder is pretrained: once, or once for every split."""
        return max(self.runs.values(), default=1)

    def length(self, pretraining: str) -> tuple[int, int]:
        """Return the epochs of a pretraining, and the steps per epoch."""
        stage = STAGE1 if pretraining == STAGE1 else "stage2"
        settings = self.recipe.pretraining
        videos = round(self.roles.pretrained * (1 - settings.validation_fraction))
        processes = getattr(self.config.jobs, f"pretrain_{stage}").processes
        steps = _steps(videos, getattr(settings, stage), processes)
        return settings.whole_epochs(stage, pretraining, steps), steps

    def gpu_memory(self, *, bf16: bool) -> Need | None:
        """Return the largest need of GPU memory among the trainings, or None if nothing is trained."""
        sections = {cell.protocol for cell in self.cells if not self._reads_features(cell.protocol)}
        sections |= {STAGE1 if name == STAGE1 else "stage2" for name in self.runs if name != RANDOM}
        trainings = dict.fromkeys(sorted(sections), self.measured.footprints)
        return largest_need(self.recipe, self.config.jobs, trainings, bf16=bf16, labelled=self.roles.train)

    def stages(self) -> list[list[PlannedJobs]]:
        """Return the jobs of extraction, stage 1, stage 2 and evaluation; each waits for the one before.

        Encoders that are pretrained on another data set, and shards of another one, belong to its plan.
        """
        own_shards = self.config.owner_of_shards(self.dataset) == self.dataset
        views = self.config.views_of(self.dataset).encoded_in_training
        runs = self.runs
        stages = [
            self._extraction() if own_shards else (),
            [self._pretraining(STAGE1, [view], runs[STAGE1]) for view in views if STAGE1 in runs],
            [self._pretraining(name, views, runs[name]) for name in sorted(runs.keys() - {RANDOM, STAGE1})],
            self._features(),
            self._protocols(),
        ]
        return [jobs for stage in stages if (jobs := list(stage))]

    def of_job(self, rule: str, wildcards: Mapping[str, str]) -> list[PlannedJobs]:
        """Return the cost of one job of the workflow, or nothing if it takes little time."""
        view = wildcards.get("view", "pose")
        match rule:
            case "extract" | "extract_persons" | "extract_signals":
                shards = (jobs for jobs in self._extraction() if view in jobs.name.split())
                return [replace(jobs, count=1, bytes=jobs.bytes / jobs.count) for jobs in shards]
            case "pretrain_stage1":
                return [self._pretraining(STAGE1, [view], 1)]
            case "pretrain_stage2":
                views = self.config.views_of(self.dataset).encoded_in_training
                return [self._pretraining(wildcards["pretraining"], views, 1)]
            case "features" if view_named(view).is_encoded:
                return [self._encoding(view, 1)]
            case "evaluate_features":
                return [self._on_features(wildcards["protocol"], view, 1)]
            case "finetune":
                return [self._on_frames(wildcards["protocol"], view, 1)]
        return []

    def _extraction(self) -> Iterator[PlannedJobs]:
        section = self.config.datasets[self.dataset]
        signals = self.config.stored_signals_of(self.dataset)
        alone = [*self.config.views_of(self.dataset).published, *map(section.stored_view, section.observed)]
        for views in [
            *passes(self.recipe, self.config.views_of(self.dataset).of_video),
            *((view,) for view in alone),
        ]:
            shards = 1 if views[0] in signals else section.shards
            view_costs = [self._view_cost(view) for view in views]
            gpus = int(any(cost.on_gpu for cost in view_costs))
            name = f"extract {' '.join(views)}"
            yield PlannedJobs(
                name,
                name,
                shards,
                self.frames / shards * sum(cost.seconds for cost in view_costs),
                self._threads(self.config.jobs.extract, gpus),
                gpus,
                self.frames * sum(cost.bytes for cost in view_costs),
                0 if views[0] in signals else memory.of_extraction(self.recipe, views[:1], on_gpu=gpus > 0),
            )

    def _pretraining(self, preset: str, views: list[str], trainings: int) -> PlannedJobs:
        """Plan some runs of one pretraining. A validation clip costs a third of a training clip."""
        stage = STAGE1 if preset == STAGE1 else "stage2"
        name = views[0] if preset == STAGE1 else preset
        settings = self.recipe.pretraining
        job = getattr(self.config.jobs, f"pretrain_{stage}")
        held_out = settings.validation_fraction
        videos = self.roles.pretrained
        section = getattr(settings, stage)
        training_cost = 1 + self._repeated_share(section, views, job.processes) / 3  # of a forward pass
        clips = self.length(preset)[0] * videos * ((1 - held_out) * training_cost + held_out / 3)
        gpus = self._gpu * job.nodes * job.gpus
        # Processes of a node without GPUs share its threads.
        seconds = self._seconds(Step(tuple(views), trains=True), job) / (gpus or job.nodes)
        if tried := self._tried_seconds(f"{stage} {name}", job):
            seconds = tried / training_cost
        kept = int(running_settings(job, settings).get("keep_checkpoints", job.keep_checkpoints))
        loaders = job.threads_with(job.gpus, views) - job.gpus if gpus else None
        weights = sum(map(self._network_bytes, views))
        return PlannedJobs(
            f"{stage} {name}",
            f"pretrain_{stage}",
            trainings,
            clips * seconds,
            job.nodes * self._threads(job, self._gpu * job.gpus),
            gpus,
            trainings * weights * (1 + _CHECKPOINT_FACTOR * kept),
            memory.of_pretraining(self.config, self.dataset, stage, views, self.roles.videos, loaders),
        )

    def _network_bytes(self, view: str) -> int:
        return (self.measured.footprints.get(view) or memory.footprint(self.recipe, view)).stored

    def _repeated_share(self, section: Stage, views: Sequence[str], processes: int) -> float:
        """Return the share of a step's activations that do not fit, so that their passes are repeated."""
        if not (self._gpu or section.caches_gradients(processes)):
            return 0.0
        clips = section.contrasted_clips(processes) / processes
        needed_mb = clips * sum(memory.activations(self.recipe, view) for view in views)
        kept_mb = typical.GPU_KEPT_MB if self._gpu else KEPT_ON_CPU / 1e6
        return 1 - kept_mb / max(needed_mb, kept_mb)

    def _features(self) -> Iterator[PlannedJobs]:
        videos = self.roles.labelled
        runs = len({(c.run, c.pretraining) for c in self.cells if self._reads_features(c.protocol)})
        views = self.config.views_of(self.dataset).classified
        if not self.config.views_of(self.dataset).encoded:  # such a model is compared with the other views
            views += self.config.views_of(self.dataset).teaching
            runs = len({c.run for c in self.cells if c.pretraining == self.recipe.evaluation.delivered})
        for view in [view for view in views if view_named(view).is_encoded] if runs else ():
            yield self._encoding(view, runs)
        if runs := len({c.run for c in self.cells if c.view in TAUGHT_VIEWS}):
            yield PlannedJobs("teach", "teach", runs, typical.TEACHING_SECONDS, 1, 0)
        for view in self.config.views_of(self.dataset).frozen:
            window_seconds = typical.STUDENT_WINDOW_SECONDS if shards_of(view) == MOBILENET else 0.0
            if runs := len({(c.run, c.pretraining) for c in self.cells if c.view == view}):
                seconds = videos * self.windows * window_seconds
                # The file has a twin, from which a changed table takes the known videos.
                stored = 2 * runs * videos * memory.width_of(self.config, self.dataset, [view]) * _FLOAT_BYTES
                yield PlannedJobs(f"features {view}", "features", runs, seconds, 1, 0, stored)

    def _encoding(self, view: str, runs: int) -> PlannedJobs:
        seconds = self.roles.labelled * self.windows * self._inference_seconds(view)
        threads = self._threads(self.config.jobs.features, self._gpu)
        stored = (
            runs * self.roles.labelled * memory.width_of(self.config, self.dataset, [view]) * _FLOAT_BYTES
        )
        return PlannedJobs(f"features {view}", "features", runs, seconds, threads, self._gpu, stored)

    def _protocols(self) -> Iterator[PlannedJobs]:
        counts = Counter((cell.protocol, cell.view) for cell in self.cells if cell.view not in ENSEMBLES)
        for (protocol, view), count in counts.items():
            if self.recipe.evaluation.reads_steps(protocol):
                yield PlannedJobs(f"{protocol} {view}", "segmentation", count, 0.0, 1, 0)
                continue
            jobs = self._on_features if self._reads_features(protocol) else self._on_frames
            yield jobs(protocol, view, count)

    def _reads_features(self, protocol: str) -> bool:
        return PROTOCOLS[self.recipe.evaluation.kind(protocol)].reads == FEATURES

    def _on_features(self, protocol: str, view: str, count: int) -> PlannedJobs:
        """Plan a retrieval or a linear probe, assuming that the probe needs all its iterations."""
        section = self.recipe.evaluation.section(protocol)
        if isinstance(section, Linear):
            per_video = typical.probe_seconds(
                memory.width_of(self.config, self.dataset, [view]), self.roles.classes
            )
            seconds = per_video * self.roles.train * section.max_iterations
        else:
            seconds = typical.SEARCH_SECONDS * self.roles.train * self.roles.test
        return PlannedJobs(f"{protocol} {view}", "evaluate_features", count, seconds, 1, 0)

    def _on_frames(self, protocol: str, view: str, count: int) -> PlannedJobs:
        """Plan a fine-tuning. A clip costs as much as in stage 1, or as inference with a frozen backbone."""
        section = self.recipe.evaluation.section(protocol)
        kind = self.recipe.evaluation.kind(protocol)
        assert isinstance(section, Finetune)
        roles = self.roles
        evaluated = self._inference_seconds(view)
        job = getattr(self.config.jobs, PROTOCOLS[kind].job)
        trained = self._seconds(Step((view,), trains=section.backbone_rate > 0), job)
        trained = self._tried_seconds(f"{protocol} {view}", job) or trained
        batch = section.model_copy(update={"batch_size": min(section.batch_size, max(1, roles.train))})
        clips = section.whole_epochs(_steps(roles.train, batch)) * roles.train
        loaders = job.threads_with(1, [view]) - 1 if self._gpu else None
        passes = roles.test * section.test_crops
        if section.head == "probe":  # it is fitted on the training videos, and mirrors every window
            fits = 2 if section.refit else 1
            passes = 2 * fits * roles.train + roles.test * max(2, section.test_crops)
        return PlannedJobs(
            f"{protocol} {view}",
            "finetune",
            count,
            clips * trained + passes * self.windows * evaluated,
            self._threads(job, self._gpu),
            self._gpu,
            count * (self._network_bytes(view) + roles.test * roles.classes * _FLOAT_BYTES),
            memory.of_finetuning(self.config, self.dataset, protocol, view, roles.videos, loaders),
        )

    @property
    def _gpu(self) -> int:
        """GPUs of a process that trains or evaluates."""
        return 0 if self.config.device == "cpu" else min(1, self.gpus)

    def _view_cost(self, view: str) -> ViewCost:
        device = self.config.device if self.gpus else "cpu"
        return self.measured.per_frame.get(view) or typical.view_cost(self.recipe, view, device)

    def _inference_seconds(self, view: str) -> float:
        job = self.config.jobs.features
        return self._tried_seconds(f"features {view}", job) or self._seconds(Step((view,), trains=False), job)

    def _threads(self, job: GpuJob, gpus: int = 0) -> int:
        """Return the threads that a job gets on a node where it has so many GPUs."""
        asked = job.threads_with(gpus)
        return min(asked, self.cores or asked)

    def _tried_seconds(self, name: str, job: GpuJob) -> float:
        """Return the seconds per clip of the job of this name by its smoke test, or 0 if it had none."""
        seconds = self.measured.job_seconds.get(name, 0.0)
        return self._with_threads_of(job, seconds, self.measured.job_threads.get(name, 0))

    def _seconds(self, step: Step, job: GpuJob) -> float:
        """Return the seconds per clip of a job's step: as timed, or else from its operations."""
        if step in self.measured.step_seconds:
            return self._with_threads_of(job, self.measured.step_seconds[step], self.measured.step_threads)
        flops = self.measured.step_flops.get(step)
        return typical.step_seconds(self.recipe, step, flops, self._threads(job), self._gpu * self.gpu_tflops)

    def _with_threads_of(self, job: GpuJob, seconds: float, timed_threads: int) -> float:
        """Convert seconds that were timed with some threads of a CPU to the threads of a job."""
        return seconds * timed_threads / self._threads(job) if timed_threads else seconds


def plan_class(settings: Dataset) -> type[Plan]:
    """Return the class that plans a data set of this form."""
    return code_or(form_named(settings.form).plan, Plan)


def stages_for(verb: str, plan: Plan) -> list[list[PlannedJobs]]:
    """Return those stages and jobs of a plan that a target with this first word needs."""
    prefixes = PARTIAL_TARGETS.get(verb, ("",))
    stages = [[jobs for jobs in stage if jobs.row.startswith(prefixes)] for stage in plan.stages()]
    return [stage for stage in stages if stage]


def stages_of_target(
    config: Config,
    target: str,
    gpus: int,
    new: Mapping[str, Measured],
    listings: Mapping[str, Listing],
    cores: int | None = None,
) -> Iterator[list[PlannedJobs]]:
    """Yield the stages that a target needs of public data sets, also of those that give shards or encoders.

    Args:
        config: the configuration.
        target: ``<verb>_<dataset>``.
        gpus: the machine's number of GPUs; with 0, everything runs on its cores.
        new: the data sets that have yet to be extracted, with what is known of each.
        listings: the lists that have been read, by data set.
        cores: those of the run; None if jobs go to a cluster.
    """
    verb, _, dataset = target.partition("_")
    verbs = {name: "extract" for name in new if name != dataset}
    pretrained_on = config.trained_on(dataset)
    if verb not in PARTIAL_TARGETS and config.owner_of_shards(pretrained_on) in new:
        verbs[pretrained_on] = "pretrain"
    verbs[dataset] = verb
    for name, its_verb in verbs.items():
        if config.datasets[name].published:
            roles, _ = roles_of(name, config.datasets[name], listings.get(name))
            plan = Plan(config, name, roles, gpus, new.get(name, Measured()), cores=cores)
            yield from stages_for(its_verb, plan)


def _steps(videos: int, section: Stage | Finetune, processes: int = 1) -> int:
    """Return the steps per epoch, which are at least one even if the videos do not fill a batch."""
    clips = section.contrasted_clips(processes) if isinstance(section, Stage) else section.batch_size
    batches = videos // clips
    return max(1, math.ceil(batches / section.accumulate))
