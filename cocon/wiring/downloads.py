"""Lets targets wait for the download of a public data set.

The jobs of a data set follow from its lists of videos. Its download, the rule ``get``, is therefore a
checkpoint: Snakemake plans the other jobs when it has finished. A target is named ``<verb>_<dataset>``.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

from snakemake.logging import logger

from cocon.config.advised_commands import run_command
from cocon.config.schema.datasets import PublicDataset
from cocon.datasets.registry import check_published_classes
from cocon.errors import CoConError, ConfigError
from cocon.text.terminal import printable
from cocon.wiring import checked
from cocon.wiring.machine import Machine
from cocon.wiring.patches import MissingInternalError, optional, options, planning
from cocon.wiring.run import PartOfRun, Run
from cocon.workflow.backend_choice import uses_conda
from cocon.workflow.records.lists import errors_named
from cocon.workflow.stages import downloads


class Downloads(PartOfRun):
    """The downloads of one run.

    Args:
        run: the workflow and its project.
        machine: where its jobs are executed.
        checkpoints: the Snakefile's ``checkpoints``.
    """

    def __init__(self, run: Run, machine: Machine, checkpoints: Any) -> None:
        super().__init__(run)
        self._machine = machine
        self._checkpoints = checkpoints
        self._missing_patch: MissingInternalError | None = None
        self._downloader_by_folder: dict[Path, str] = {}  # several data sets may share their videos
        self._postponed_files: dict[str, list[str]] = defaultdict(list)
        self._room_checks: list[Callable[[], object]] = []
        self._can_hold_notices = False
        self._held_notices: list[str] = []
        # The answer must stay the same when Snakemake plans again after the download.
        self._downloader = cache(self._find_downloader)
        self._announce_once = cache(self._announce)

    @property
    def are_awaited(self) -> bool:
        """Whether any target of the run waits for a download."""
        return bool(self._downloader_by_folder)

    @property
    def are_pending(self) -> bool:
        """Whether an awaited download has not finished yet."""
        return self.are_awaited and bool(options.waiting_targets(self._workflow.dag))

    def target_inputs(self, verb: str, dataset: str, files: Any) -> list[Callable[[Any], Any]]:
        """Return the input functions of a target: first the downloads that it needs, then its files.

        Args:
            verb: the first word of the target, such as ``eval``.
            dataset: the data set of the target.
            files: what the target makes, or an input function that returns it.
        """

        @checked
        def receipts(wildcards: Any) -> list[str]:
            self._config.check(f"datasets.{dataset}")
            awaited = self._awaited_by(verb, dataset)
            if awaited:
                self._check_other_videos(verb, dataset)
            self._announce_once(verb, dataset)
            return [self._project.paths.received(name) for name in awaited]

        def results(wildcards: Any) -> Any:
            self.wait(verb, dataset)
            return files(wildcards) if callable(files) else files

        return [receipts, results]

    def paper_downloads(self) -> list[Callable[[Any], list[str]]]:
        """Return input functions that plan the downloads of ``reproduce_paper``; each waits for one."""

        def waiting_for(dataset: str) -> Callable[[Any], list[str]]:
            def no_files(wildcards: Any) -> list[str]:
                announce_once()
                self.wait("eval", dataset)
                return []

            return no_files

        announce_once = cache(self._announce_paper)
        return [waiting_for(dataset) for dataset in self._config.paper]

    def after_paper_downloads(self, files: Callable[[Any], Any]) -> Callable[[Any], Any]:
        """Postpone an input function until all of :meth:`paper_downloads` have finished."""

        def results(wildcards: Any) -> Any:
            for dataset in self._config.paper:
                self.wait("eval", dataset)
            return files(wildcards)

        return results

    @checked
    def _announce_paper(self) -> None:
        """Announce the experiments that wait for a download. A dry run only warns of other missing videos."""
        self._config.check("paper")
        missing = []
        for dataset in self._config.paper:
            self._config.check(f"datasets.{dataset}")
            if not self._awaited_by("eval", dataset):
                continue
            try:
                self._check_other_videos("eval", dataset)
            except CoConError as error:
                if not self._workflow.dryrun:
                    raise
                missing.append(error)
            else:
                self._announce_once("eval", dataset)
        if missing:
            logger.warning(printable(f"A run would stop before its downloads: {missing[0]}", keep="\n"))

    def _check_other_videos(self, verb: str, dataset: str) -> None:
        """Before a long download, report unknown classes, and missing videos that it does not bring."""
        for name in downloads.read_by(self._config, verb, dataset):
            if not self._downloader(name):
                self._project.lists.videos(name)
                continue
            with errors_named(name):
                check_published_classes(self._config.datasets[name])

    def postponed_files(self, dataset: str) -> list[str]:
        """Return the files of the command line that are planned after the download of a data set."""
        for file in self._postponed_files[dataset]:
            if target := downloads.target_of(self._config, file):
                self._announce_once(*target)
                self.wait(*target)
        return self._postponed_files[dataset]

    @optional()
    def end_dry_run_with_notices(self) -> None:
        """Let a dry run's notices follow Snakemake's list of jobs, which would push them off the screen."""

        def show() -> None:
            for notice in self._held_notices:
                logger.warning(f"\n{notice}")

        planning.after_execution(self._workflow, show)
        self._can_hold_notices = True

    def tell(self, estimates: Iterable[str]) -> None:
        """Show some lines before the jobs, or at the end of a dry run."""
        text = "\n".join(map(printable, estimates))
        if text and self._can_hold_notices and self._workflow.dryrun:
            self._held_notices.append(text)
        elif text:
            logger.info(text, extra={"decision": True})

    def before_planning(self) -> None:
        """Make the options that select jobs work before a download."""
        dag = self._workflow.dag
        options.redirect_target_files(dag, self._postpone)
        if self._workflow.dag_settings.until or self._workflow.dag_settings.omit_from:
            try:
                options.keep_waiting_targets(dag)
                options.request_last_outputs(dag)
            except MissingInternalError as error:
                self._missing_patch = error  # only the planning tells whether there is a download

    def after_planning(self) -> None:
        """Raise a ``ConfigError`` for an option that cannot work before a download."""
        if self._missing_patch and self.are_awaited:
            raise self._missing_patch
        if self._workflow.touch and self.are_pending:
            targets = " ".join(f"get_{name}" for name in self._downloader_by_folder.values())
            raise ConfigError(
                "--touch has nothing to mark before the videos exist", f"`{run_command(targets)}` gets them"
            )

    def check_room(self) -> None:
        """Raise a ``CoConError`` if the announced downloads and results do not fit on the disk."""
        for check in self._room_checks:
            check()

    def _find_downloader(self, dataset: str) -> str | None:
        """Return the data set whose download brings the videos of this one, or None if none is needed."""
        if not self._workflow.is_main_process or not downloads.is_awaited(self._config, dataset):
            return None
        section = self._config.datasets[dataset]
        assert isinstance(section, PublicDataset)
        return self._downloader_by_folder.setdefault(section.videos, dataset)

    def _awaited_by(self, verb: str, dataset: str) -> list[str]:
        """Return the data sets whose downloads a target waits for."""
        downloaders = map(self._downloader, downloads.read_by(self._config, verb, dataset))
        return [name for name in downloaders if name]

    def wait(self, verb: str, dataset: str) -> None:
        """Make Snakemake call the present input function again after the downloads of a target."""
        for name in self._awaited_by(verb, dataset):
            self._checkpoints.get.get(dataset=name)

    def _postpone(self, file: str) -> Any:
        """If a file needs a download, make it an input of that download's target and return this rule."""
        target = downloads.target_of(self._config, file)
        awaited = self._awaited_by(*target) if target else []
        if not awaited or not any(rule.is_producer(file) for rule in self._workflow.rules):
            return None
        self._postponed_files[awaited[0]].append(file)
        return next(rule for rule in self._workflow.rules if self._own_name(rule.name) == f"get_{awaited[0]}")

    def _announce(self, verb: str, dataset: str) -> None:
        """Before the first run of a public data set, say what it downloads and how long it takes."""
        workflow = self._workflow
        new_datasets = downloads.new_to(self._config, verb, dataset)
        if not workflow.is_main_process or workflow.touch or not new_datasets:
            return
        from cocon.planning.notice import Notice  # imports OpenCV, which other runs need not wait for

        cores = self._machine.cores()
        gpus = min(self._machine.gpus.of_run, self._machine.gpus.here)
        conda_prefix = None
        if self._machine.uses_conda or any(uses_conda(self._config, name) for name in new_datasets):
            conda_prefix = Path(workflow.deployment_settings.conda_prefix or ".snakemake/conda")
        listings = {}
        for name in new_datasets:
            if not self._downloader(name):
                with suppress(CoConError):  # missing videos are reported after the notice
                    listings[name] = self._project.lists.listing(name)
        targets = sorted(map(str, workflow.dag_settings.targets))
        notice = Notice(
            self._config, verb, dataset, cores, gpus, conda_prefix, listings, targets, self._machine.memory_mb
        )
        self._room_checks.append(notice.check_room)
        text = printable("\n".join(notice.lines()), keep="\n")
        if self._can_hold_notices and workflow.dryrun:
            self._held_notices.append(text)
        else:
            logger.warning(text)
