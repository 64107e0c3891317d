"""The life cycle of a run, which is the same on one machine, on a cluster and in a SLURM allocation.

1. Under the locks, find the jobs that a killed run has left, and settle the results of those that have ended.
2. Plan, check the plan, lock its data sets, and cancel the jobs that contradict it.
3. Prepare the results, and run the jobs.
4. However that ends, stop the jobs that are left, and settle again.

No step depends on the Snakefile's handlers, which Snakemake does not always call. They only check and report.
"""

import atexit
import os
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from functools import cache, partial
from itertools import filterfalse
from pathlib import Path
from typing import Any

from snakemake.logging import logger

from cocon.commands.single_stage import IN_WORKFLOW
from cocon.config.sweeps import add_variants
from cocon.corrections.projects import upgrade
from cocon.errors import OutputError
from cocon.files import check_folder
from cocon.machine.debugging import handle_breakpoints
from cocon.machine.host import put_commands_on_path
from cocon.machine.run_guard import guarded_processes
from cocon.machine.storage import keep_bucket, why_no_room
from cocon.registry.forms import CLIPS, code_or, form_named
from cocon.registry.parts import PARTS
from cocon.text import messages
from cocon.wiring import checked, cluster_jobs
from cocon.wiring.downloads import Downloads
from cocon.wiring.edited_code import EditedCode
from cocon.wiring.execution import Execution, keep_notes_on_node, speed_up_local_jobs
from cocon.wiring.finished import FinishedResults
from cocon.wiring.follower import Follower
from cocon.wiring.forgotten_settings import ForgottenSettings
from cocon.wiring.journal import Journal
from cocon.wiring.kept_run import KeptRun
from cocon.wiring.machine import Machine
from cocon.wiring.metadata import Metadata
from cocon.wiring.orphans import Orphans
from cocon.wiring.patches import cluster, conda, options, planning, rule_names, scheduler
from cocon.wiring.plan import Plan
from cocon.wiring.repairs import Repairs
from cocon.wiring.replacements import Replacements
from cocon.wiring.request import Request
from cocon.wiring.request_table import RequestTable
from cocon.wiring.reruns import Reruns
from cocon.wiring.run import Run
from cocon.wiring.settings import read_settings
from cocon.wiring.sizes import estimate_of_ablation, estimates
from cocon.wiring.training_news import TrainingNews
from cocon.workflow.backend_choice import choose_backends
from cocon.workflow.checks.locks import SHARED, RunLocks
from cocon.workflow.plain_errors import PlainErrors
from cocon.workflow.project import Project
from cocon.workflow.records import backups
from cocon.workflow.stages import extraction
from cocon.workflow.stages.order import turn_of
from cocon.workflow.stages.shared_paths import SharedPaths


class Session:
    """The state of one invocation of Snakemake. Its methods stand in the order in which they are called.

    Every job on a cluster reads the Snakefile again. Only the main process, which the user has started,
    checks, locks and reports anything.

    Args:
        workflow: the Snakefile's ``workflow``.
        document: the Snakefile's ``config``, as Snakemake has merged it.
        rules: the Snakefile's ``rules``.
        checkpoints: the Snakefile's ``checkpoints``.
        storage: the Snakefile's ``storage``.

    Attributes:
        config: the validated configuration.
        default_datasets: the data set that is evaluated when no target is given, if there is one.
        project: the videos, paths and records of the configuration.
        own_name: returns our name for a rule, which a workflow that uses ours as a module may have renamed.
    """

    @checked
    def __init__(
        self, workflow: Any, document: Mapping[str, Any], rules: Any, checkpoints: Any, storage: Any
    ) -> None:
        self.workflow = workflow
        self.storage = storage
        self.own_name = cache(partial(rule_names.own_name, rules))
        put_commands_on_path()
        os.environ[IN_WORKFLOW] = "1"
        PlainErrors(lambda: [rule.name for rule in workflow.rules]).install()
        if workflow.is_main_process:
            check_folder(Path(".snakemake/iocache"))  # in another user's folder, Snakemake gives a traceback
            messages.forward_to(logger)

        self.config, self.default_datasets = read_settings(workflow, document)
        self.project = Project(self.config, look=workflow.is_main_process)
        if workflow.is_main_process:
            self.project.records.upgrade = partial(upgrade, self.config, self.project.records)
        extraction.set_aside_faulty_demos(self.project)
        add_variants(self.config)
        if self.config.variants:
            self.project.paths = SharedPaths(self.project)
        self._run = run = Run(workflow, self.project, self.own_name)
        self.machine = Machine(run)
        self.downloads = Downloads(run, self.machine, checkpoints)
        self.reruns = Reruns(run)
        self.repairs = Repairs(run, self.reruns)
        self.request = Request(run, self.default_datasets)
        self._plan = Plan(run, self.request, self.machine, self.downloads)
        self._locks = RunLocks(Path.cwd())
        self._orphans = Orphans(workflow, self.reruns)
        self._finished = FinishedResults(run, self.reruns, self._orphans)
        self._metadata = Metadata(run, self.reruns)
        self._forgotten_settings = ForgottenSettings(run, self.reruns)
        self._replacements = Replacements(run, self.reruns, self.request, self._forgotten_settings)
        self._kept_run = KeptRun(run, self.reruns, self.request)
        follower = code_or(form_named(CLIPS).follower, Follower)
        self._follower = follower(run, self.reruns, self._locks)
        self._journal = Journal(run)
        self._execution = Execution(workflow, self._orphans, self._journal.note_submission)
        self._process_guard = ExitStack()
        self._earlier_rules = {rule.name for rule in workflow.rules}
        self._own_rules: set[str] = set()

    @checked
    def finish_rules(self) -> None:
        """Install the patches; the Snakefile calls this after its last rule."""
        own_folder = os.path.realpath(str(self.workflow.current_basedir))
        self.request.is_part_of_another = own_folder != os.path.realpath(self.workflow.basedir)
        self._own_rules = {rule.name for rule in self.workflow.rules} - self._earlier_rules
        self._finished.guard(self._own_rules)
        cluster.join_options(rule for rule in self.workflow.rules if rule.name in self._own_rules)
        rule_names.overwrite_trials(self.workflow, self.own_name)
        if self.workflow.is_main_process:
            planning.around_planning(self.workflow, self._before_planning, self._after_planning)
            RequestTable(self.workflow, self.config.jobs.features.runtime_minutes).install()
            self.downloads.end_dry_run_with_notices()
        keep_notes_on_node(self.workflow)

    @checked
    def _before_planning(self) -> None:
        is_real_run = self.request.is_real_run
        if is_real_run:
            self._end_former_run()
        debug = is_real_run and self.workflow.execution_settings.debug
        if PARTS or debug:
            handle_breakpoints(debug=debug)
        self.machine.count_gpus(ask_torch=is_real_run)
        self.machine.limit_memory()
        self.machine.limit_timed_jobs()
        choose_backends(self.config, has_gpu=self.machine.gpus.of_job() > 0)
        self._kept_run.before_planning()
        self.request.report_settings()
        self.request.report_views()
        options.delete_hidden_shards(self.workflow.dag)
        conda.override_channels()
        self.downloads.before_planning()
        self.reruns.before_planning(self._own_rules)
        self._metadata.before_planning(self.reruns.own_rules)

    def _end_former_run(self) -> None:
        """Find the jobs of a killed run, and settle its results. A run that holds a lock is left alone."""
        if cluster_jobs.may_be_left():
            with self._locks.locked_if_free(SHARED) as is_free:
                if is_free:
                    self._orphans.find()
        self._settle_free_datasets()

    def _settle_free_datasets(self) -> None:
        for dataset in self.config.datasets:
            if backups.are_left(self.project.records, dataset):
                with self._locks.locked_if_free(dataset) as is_free:
                    if is_free:
                        self._finished.settle(dataset)

    @checked
    def _after_planning(self) -> None:
        self._check_plan()
        if not self.request.is_real_run:
            return
        self._review_orphans()
        if self._plan.has_jobs or self._metadata.has_unsaved_records:
            self._lock()
            self._metadata.save_records()
        if not self._plan.has_jobs:
            self._save_metadata()  # the project may be a copy
            self._metadata.forget_shards(self._free_datasets())
            return
        # From here on, since Snakemake creates conda environments before the jobs.
        self._process_guard.enter_context(guarded_processes())
        atexit.register(self._process_guard.close)
        self._execution.configure()
        scheduler.around_jobs(self.workflow, self._run_jobs)
        if self.downloads.are_awaited:
            planning.after_replanning(self.workflow.dag, self._after_download)

    def _review_orphans(self) -> None:
        if self._orphans:
            self._locks.lock(SHARED)
            self._orphans.cancel_outdated()
            self._settle_free_datasets()

    def _check_plan(self) -> None:
        self.downloads.after_planning()
        self._replacements.check()
        self._follower.check()
        self.reruns.after_planning()
        EditedCode(self._run, self.reruns).check()
        self._plan.check_settings(self.reruns.datasets)
        self.machine.prepare_conda()
        self._follower.after_planning(is_real_run=self.request.is_real_run)
        if self.request.is_run and not self.workflow.touch:
            self.repairs.check()
            is_dry_run = self.workflow.dryrun
            self.downloads.tell(estimates(self.project, self.machine, self._plan, is_dry_run=is_dry_run))
            self.machine.warn_of_large_jobs()

    def _lock(self) -> None:
        if self._plan.uses_shared_files:
            self._locks.lock(SHARED)
        for dataset in self._metadata.datasets:
            self._locks.lock(dataset)

    def _free_datasets(self) -> list[str]:
        """Return the data sets of the plan that no other run is using."""
        return list(filterfalse(self._locks.is_in_use, self.reruns.datasets))

    @checked
    def on_start(self) -> None:
        """Check the disk and the GPUs, and get the weights of the planned jobs."""
        self._execution.restore_sigterm()
        try:
            if reason := why_no_room(self.config.results):
                raise OutputError(reason)
            self.downloads.check_room()
            self._plan.check_prerequisites()
        except BaseException:
            self._process_guard.close()  # no job will run, and a program that has called us goes on
            raise

    @checked
    def _run_jobs(self, schedule: Callable[[], bool]) -> bool:
        """Run the jobs by Snakemake's ``schedule``, and return whether all have succeeded."""
        with self._process_guard:
            self._execution.start(self._finished.has_finished, self.config.jobs.features.runtime_minutes)
            if not self.machine.is_cluster():
                speed_up_local_jobs(self.workflow, self.config, self.own_name)
            scheduler.take_turns(self.workflow, self._turn_of)
            scheduler.skip_jobs(self.workflow, self.repairs.skip)
            if self.config.shard_storage:
                keep_bucket(self.storage, self.config.shard_storage)

            # The guard stops the local jobs. If others cannot be stopped, the next run settles.
            return self._execution.run(partial(self._prepare_and_schedule, schedule), then=self._settle)

    def _prepare_and_schedule(self, schedule: Callable[[], bool]) -> bool:
        self._prepare_results()
        with TrainingNews(self.own_name):
            return schedule() if self.workflow.touch else self._journal.keep(schedule, bool(self._orphans))

    def _turn_of(self, node: Any) -> int | None:
        return (
            turn_of(self.config, dict(node.wildcards.items())) if node.rule.name in self._own_rules else None
        )

    def _prepare_results(self) -> None:
        """Guard the results of the planned jobs against an interruption."""
        self._metadata.save_defaults(self._metadata.datasets)
        self._plan.keep_backends()
        if not self.workflow.touch:
            self._metadata.remember_shards()
            self.reruns.before_jobs(self._orphans)
            self._follower.before_jobs()
            self.repairs.before_jobs()
            self._finished.before_jobs()
        self._save_metadata()
        if not self.workflow.touch:
            self._kept_run.before_jobs()  # it copies the ledgers, which have only now been saved
            self._journal.note_plan(awaits_download=self.downloads.are_pending)

    def _save_metadata(self) -> None:
        free_datasets = self._free_datasets()
        self._metadata.save(free_datasets)
        self._forgotten_settings.save(free_datasets)
        self._follower.save()

    @checked
    def _after_download(self) -> None:
        """Check and prepare the jobs that could only be planned now."""
        self._replacements.check()
        self.repairs.check()
        self.downloads.tell(estimate_of_ablation(self.project, self.machine, self._plan))
        self._plan.check_settings(self.reruns.datasets)
        self.machine.warn_of_large_jobs()
        self.machine.prepare_conda()
        self._lock()
        self._review_orphans()
        self._plan.check_prerequisites()
        self._metadata.save_records()
        self._prepare_results()

    def _settle(self) -> None:
        """Put back what unfinished jobs should have replaced, and note what the others have made."""
        self._finished.after_jobs()
        self._metadata.after_jobs(self._finished.has_finished, self.repairs)
        self._kept_run.after_jobs(self._finished.has_finished)

    @checked
    def on_error(self) -> None:
        """Name a full disk."""
        if reason := why_no_room(self.config.results):
            logger.error(reason)

    @checked
    def on_success(self) -> None:
        """Print the new results."""
        # `cocon run` prints them itself, also when there was nothing to do.
        under_cocon_run = "cocon" in self.workflow.output_settings.log_handler_settings
        if not (under_cocon_run or self.request.is_partial or self.request.has_foreign_default_target):
            from cocon.commands.summary import say_results  # the planning need not wait for its imports

            say_results(self.config, self.request.targets)
