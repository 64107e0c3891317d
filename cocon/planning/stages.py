"""What the jobs of an evaluation cost, stage by stage.

Only jobs that take time are counted: tables, random encoders, fusing, summary and page need seconds.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

from cocon.config.keys_read import running_settings
from cocon.config.schema import Config, Finetune, Linear, PretrainingJob, Recipe, Stage
from cocon.data.sampling import eval_windows
from cocon.errors import ConfigError
from cocon.planning.amount import Roles
from cocon.planning.extraction import ExtractionCosts
from cocon.planning.rates import Rate, Rates
from cocon.registry.pretrainings import RANDOM, STAGE1
from cocon.registry.protocols import PROTOCOLS
from cocon.workflow.evaluated import Evaluated
from cocon.workflow.extraction import passes
from cocon.workflow.paths import ENSEMBLE

_FLOAT = 4
#: arrays of features per video, see cocon.evaluation.features
_FEATURES = 3
#: of Adam's state to the weights, the weights included
_STATE = 3


@dataclass(frozen=True)
class PlannedJobs:
    """Jobs that are alike.

    Attributes:
        name: what they do.
        row: of the table that they are counted in: their rule, or their pass of the extraction.
        count: their number.
        seconds: that one of them takes.
        threads: cores that one of them holds.
        gpus: GPUs that one of them holds.
        bytes: that all of them together leave on disk.
    """

    name: str
    row: str
    count: int
    seconds: float
    threads: int
    gpus: int
    bytes: float = 0.0

    def hours(self, *, gpu: bool) -> float:
        """Of the GPUs that they hold, or of the cores where they hold none."""
        held = self.gpus if gpu else self.threads
        return self.count * self.seconds * held / 3600 if gpu == bool(self.gpus) else 0.0


def hours(stage: Sequence[PlannedJobs], cores: int, gpus: int) -> float:
    """That a stage takes: those of its longest job, or of all its work on everything there is.

    Raises:
        ConfigError: a job needs more GPUs than there are.
    """
    for jobs in stage:
        if jobs.gpus > gpus:
            raise ConfigError(
                f"{jobs.name} needs {jobs.gpus} GPU{'s' * (jobs.gpus > 1)}, and there are {gpus}",
                "give more with --gpus, or set `device: cpu` in config.yaml",
            )
    on_cores = sum(jobs.hours(gpu=False) for jobs in stage) / cores
    on_gpus = sum(jobs.hours(gpu=True) for jobs in stage) / max(gpus, 1)
    return max(on_cores, on_gpus, *(jobs.seconds / 3600 for jobs in stage))


@dataclass(frozen=True)
class Plan:
    """Everything that determines the cost of a run.

    Attributes:
        config: the configuration.
        dataset: name of the data set.
        roles: its numbers of videos.
        extraction: measured costs of a frame.
        rates: measured costs of a clip.
        gpus: GPUs of all machines together; 0: training runs on CPUs.
        gpu_tflops: the speed that one of them sustains, if it was not measured; None: it was measured.
    """

    config: Config
    dataset: str
    roles: Roles
    extraction: ExtractionCosts
    rates: Rates
    gpus: int
    gpu_tflops: float | None

    @property
    def recipe(self) -> Recipe:
        """What the data set is processed with."""
        return self.config.recipe_of(self.dataset)

    @cached_property
    def evaluated(self) -> Evaluated:
        """The jobs of the evaluation."""
        return Evaluated(self.config, self.dataset, self.roles.splits)

    @property
    def windows(self) -> int:
        """Windows of a video of mean length."""
        return len(eval_windows(max(1, self.extraction.frames // self.roles.videos), self.recipe.clip))

    @property
    def encoders_from(self) -> str:
        """The other data set that the encoders are pretrained on; empty: it is this one."""
        name = self.config.trained_on(self.dataset)
        return "" if name == self.dataset else name

    @property
    def trainings(self) -> int:
        """How often each kind of encoder is pretrained: once, or once for every split."""
        if self.encoders_from:
            return 1
        return max(len(runs) for runs in self.evaluated.encoder_runs.values())

    def stages(self) -> list[list[PlannedJobs]]:
        """Extraction, stage 1, stage 2 and evaluation; each waits for the one before.

        Encoders that are pretrained on another data set, and shards of another one, belong to its plan.
        """
        own_shards = self.config.owner_of_shards(self.dataset) == self.dataset
        stages = [
            self._extraction() if own_shards else (),
            () if self.encoders_from else self._stage1(),
            () if self.encoders_from else self._stage2(),
            self._features(),
            self._protocols(),
        ]
        return [found for stage in stages if (found := list(stage))]

    def _extraction(self) -> Iterator[PlannedJobs]:
        shards, costs = self.config.datasets[self.dataset].shards, self.extraction
        for views in passes(self.recipe, self.config.views_of(self.dataset)):
            found = [costs.views[view] for view in views]
            gpus = int(any(cost.on_gpu for cost in found))
            name = f"extract {' '.join(views)}"
            yield PlannedJobs(
                name,
                name,
                shards,
                costs.frames / shards * sum(cost.seconds for cost in found),
                self.config.jobs.extract.threads_with(gpus),
                gpus,
                costs.frames * sum(cost.bytes for cost in found),
            )

    def _stage1(self) -> Iterator[PlannedJobs]:
        trainings = len(self.evaluated.encoder_runs.get(STAGE1, ()))
        for view in self.config.views_of(self.dataset) if trainings else ():
            rate, job = self.rates.alone[view], self.config.jobs.pretrain_stage1
            yield self._pretraining(f"stage1 {view}", STAGE1, STAGE1, trainings, rate, [view], job)

    def _stage2(self) -> Iterator[PlannedJobs]:
        views, job = self.config.views_of(self.dataset), self.config.jobs.pretrain_stage2
        for name, runs in sorted(self.evaluated.encoder_runs.items()):
            if name not in (RANDOM, STAGE1):
                rate = self.rates.together
                yield self._pretraining(f"stage2 {name}", "stage2", name, len(runs), rate, views, job)

    def _pretraining(
        self,
        name: str,
        stage: str,
        preset: str,
        trainings: int,
        rate: Rate,
        views: list[str],
        job: PretrainingJob,
    ) -> PlannedJobs:
        """Trainings of one kind; a validation clip costs a third of a training clip, the forward pass."""
        settings = self.recipe.pretraining
        section = settings.stage1 if stage == STAGE1 else settings.stage2
        held_out, videos = settings.validation_fraction, self.roles.pretrained
        steps = _steps(round(videos * (1 - held_out)), section, job.processes)
        clips = settings.whole_epochs(stage, preset, steps) * videos * (1 - held_out + held_out / 3)
        gpus = self._gpu * job.nodes * job.gpus
        kept = int(running_settings(job, settings).get("keep_checkpoints", job.keep_checkpoints))
        weights = _FLOAT * sum(self.rates.parameters[view] for view in views)
        return PlannedJobs(
            name,
            f"pretrain_{stage}",
            trainings,
            # Processes of a node without GPUs share its threads.
            clips * self._seconds(rate) / (gpus or job.nodes),
            job.nodes * job.threads_with(self._gpu * job.gpus),
            gpus,
            trainings * weights * (1 + _STATE * kept),
        )

    def _features(self) -> Iterator[PlannedJobs]:
        videos, evaluated = self.roles.labelled, self.evaluated
        for view in self.config.views_of(self.dataset):
            runs = sum(len(evaluated.feature_runs(name)) for name in {c.pretraining for c in evaluated.cells})
            if runs:
                yield PlannedJobs(
                    f"features {view}",
                    "features",
                    runs,
                    videos * self.windows * self._seconds(self.rates.evaluated[view]),
                    self.config.jobs.features.threads_with(self._gpu),
                    self._gpu,
                    runs * videos * _FEATURES * self.recipe.network.features * _FLOAT,
                )

    def _protocols(self) -> Iterator[PlannedJobs]:
        for (protocol, view), count in Counter((c.protocol, c.view) for c in self.evaluated.cells).items():
            if view == ENSEMBLE:
                continue
            if self.evaluated.on_features(protocol):
                yield PlannedJobs(
                    f"{protocol} {view}", "evaluate_features", count, self._on_features(protocol), 1, 0
                )
            else:
                yield self._on_frames(protocol, view, count)

    def _on_features(self, protocol: str) -> float:
        """Seconds of a protocol that reads features; the linear probe may need fewer iterations."""
        section = self.recipe.evaluation.section(protocol)
        if isinstance(section, Linear):
            return self.rates.probe * self.roles.train * section.max_iterations
        return self.rates.search * self.roles.train * self.roles.test

    def _on_frames(self, protocol: str, view: str, count: int) -> PlannedJobs:
        """Training a clip costs what it costs in stage 1, of the same networks; frozen ones are only run."""
        section, kind = self.recipe.evaluation.section(protocol), self.recipe.evaluation.kind(protocol)
        assert isinstance(section, Finetune)
        roles, evaluated = self.roles, self._seconds(self.rates.evaluated[view])
        trained = self._seconds(self.rates.alone[view]) if section.backbone_rate else evaluated
        batch = section.model_copy(update={"batch_size": min(section.batch_size, max(1, roles.train))})
        clips = section.whole_epochs(_steps(roles.train, batch)) * roles.train
        return PlannedJobs(
            f"{protocol} {view}",
            "finetune",
            count,
            clips * trained + roles.test * self.windows * section.test_crops * evaluated,
            getattr(self.config.jobs, PROTOCOLS[kind].job).threads_with(self._gpu),
            self._gpu,
            count * roles.test * roles.classes * _FLOAT,
        )

    @property
    def _gpu(self) -> int:
        """GPUs of a process that trains or evaluates."""
        return 0 if self.config.device == "cpu" else min(1, self.gpus)

    def _seconds(self, rate: Rate) -> float:
        """Of one clip."""
        return rate.on(self.gpu_tflops if self._gpu else None)


def _steps(videos: int, section: Stage | Finetune, processes: int = 1) -> int:
    """Steps of an epoch; one where the videos do not fill a batch, which the training itself rejects."""
    batches = videos // (section.batch_size * processes)
    return max(1, math.ceil(batches / section.accumulate))
