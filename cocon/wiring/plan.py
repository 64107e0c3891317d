"""Checks that the planned jobs can run, and gets the weights that they need."""

from collections import defaultdict
from collections.abc import Iterable
from typing import Any

from snakemake.logging import logger

from cocon.config.backends import GPU_BACKENDS, store_backends
from cocon.machine.debugging import passed_over_by_debugger
from cocon.registry.parts import PARTS
from cocon.registry.pretrainings import STAGE1
from cocon.registry.rules import FINETUNING, STAGE2, rule_named
from cocon.text.terminal import printable
from cocon.wiring.downloads import Downloads
from cocon.wiring.machine import Machine
from cocon.wiring.request import Request
from cocon.wiring.run import PartOfRun, Run
from cocon.workflow.backend_choice import uses_conda
from cocon.workflow.checks import plugins, prerequisites, trainings
from cocon.workflow.stages import downloads, extraction


class Plan(PartOfRun):
    """The jobs that Snakemake has planned so far. A download adds more."""

    def __init__(self, run: Run, request: Request, machine: Machine, downloads: Downloads) -> None:
        super().__init__(run)
        self._request = request
        self._machine = machine
        self._downloads = downloads

    @property
    def has_jobs(self) -> bool:
        """Whether there is anything to do."""
        return any(self._workflow.dag.needrun_jobs())

    @property
    def uses_shared_files(self) -> bool:
        """Whether the jobs write videos, or use a cluster, conda or a bucket."""
        if any(rule_named(rule).writes_videos for rule, _, _ in self.jobs()):
            return True
        return self._machine.is_cluster() or self._machine.uses_conda or bool(self._config.shard_storage)

    def jobs(self) -> list[tuple[str, str, str]]:
        """Return the rule, data set and view of each job, and of the extractions that follow a download."""
        jobs = [
            (self._own_name(job.rule.name), job.wildcards.get("dataset"), job.wildcards.get("view"))
            for job in self._workflow.dag.needrun_jobs()
        ]
        if self._downloads.are_pending and not self._request.is_partial:
            for goal in self._request.goals:
                new_datasets = downloads.new_to(self._config, goal.verb, goal.dataset)
                for dataset in set(new_datasets).intersection(goal.datasets(self._config)):
                    jobs += [("extract", dataset, view) for view in self._config.views_of(dataset).of_video]
        return jobs

    @property
    def is_ablation(self) -> bool:
        """Whether the run makes an ablation, and all its jobs are planned."""
        compares = any(rule == "compare" for rule, _, _ in self.jobs())
        is_asked_for = any(goal.verb == "ablation" for goal in self._request.goals)
        return (compares or is_asked_for) and not self._downloads.are_pending

    def jobs_with_wildcards(self) -> list[tuple[str, dict[str, str]]]:
        """Return the rule and the wildcards of each job for views or encoders."""
        nodes = self._workflow.dag.needrun_jobs()
        jobs = [(self._own_name(node.rule.name), dict(node.wildcards.items())) for node in nodes]
        return [(rule, names) for rule, names in jobs if names.keys() & {"view", "shard", "pretraining"}]

    def check_settings(self, datasets: Iterable[str]) -> None:
        """Refuse the plugins and settings of some data sets with which a job would fail, or leak."""
        self._check_plugins(datasets)
        self._check_trainings()
        if not self._workflow.touch:
            prerequisites.refuse_learned_videos(self._config, prerequisites.extracted_views(self.jobs()))

    def _check_plugins(self, datasets: Iterable[str]) -> None:
        """Try the parts of plugins that the planned jobs use."""
        nodes = list(self._workflow.dag.needrun_jobs())
        if not PARTS or not nodes or self._workflow.touch:
            return
        with passed_over_by_debugger(), plugins.each_warning_once():
            for dataset in sorted(datasets):
                plugins.try_encoders(self._config, dataset)
            for dataset, pretrainings in sorted(self._pretrainings_of(nodes).items()):
                plugins.check_pretrainings(self._config, dataset, sorted(pretrainings))

    def _check_trainings(self) -> None:
        """Refuse the settings with which a planned training would fail."""
        checks: set[tuple[Any, ...]] = set()
        for node in () if self._workflow.touch else self._workflow.dag.needrun_jobs():
            rule = rule_named(self._own_name(node.rule.name))
            names = node.wildcards
            if rule.pretrains:
                checks.add(
                    (trainings.check_pretraining, names.dataset, names.run, names.get("pretraining", STAGE1))
                )
            elif rule.trains == FINETUNING:
                checks.add((trainings.check_finetuning, names.dataset, names.protocol, names.split))
        for check, *wildcards in sorted(checks, key=lambda entry: entry[1:]):
            check(self._project, *wildcards)

    def _pretrainings_of(self, nodes: Iterable[Any]) -> dict[str, set[str]]:
        """Return, by data set, the pretrainings of some of Snakemake's jobs, and those after a download."""
        pretrainings = defaultdict(set)
        for node in nodes:
            rule = rule_named(self._own_name(node.rule.name))
            if rule.trains == STAGE2:
                pretrainings[node.wildcards.dataset].add(node.wildcards.pretraining)
            elif rule.initialises:
                pretrainings[node.wildcards.dataset].add(rule.initialises)
        if self._downloads.are_pending and not self._request.is_partial:
            for goal in self._request.goals:
                source = goal.pretrained_on(self._config)
                if goal.pretrainings and not self._config.datasets[source].encoders:
                    pretrainings[source].update(goal.pretrainings)
        return pretrainings

    def check_prerequisites(self) -> None:
        """Check the GPUs, and get the weights."""
        if not self._workflow.touch:
            self._machine.check_gpus(required=self._insists_on_gpu())
            self._fetch_models()

    def _insists_on_gpu(self) -> bool:
        datasets = set()
        for name, dataset, _ in self.jobs():
            rule = rule_named(name)
            if rule.trains or rule.uses_backend:
                datasets.add(dataset)
        return any(map(self._project.insists_on_gpu, datasets))

    def _fetch_models(self) -> None:
        """Get the weights, say which pretrained models are downloaded, and stop if any are out of reach."""
        jobs = self.jobs()
        for line in extraction.announce_models(self._config, jobs):
            logger.warning(printable(line))
        if self._config.container:
            return  # it has its own packages, and may have another cache
        views = prerequisites.extracted_views(jobs)
        for dataset, view in views:
            if not self._machine.uses_conda and not uses_conda(self._config, dataset):
                prerequisites.check_installed(self._config, dataset, view)
        prerequisites.fetch_weights(self._config, views)
        prerequisites.fetch_other_files(self._config, jobs)

    def keep_backends(self) -> None:
        """Store the backends of the planned extractions, for later runs."""
        views = prerequisites.extracted_views(self.jobs())
        for dataset in {dataset for dataset, view in views if view in GPU_BACKENDS}:
            store_backends(self._config, dataset)
