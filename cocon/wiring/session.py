"""One invocation of Snakemake: what happens before its planning, before its first job, and at its end."""

import atexit
import os
from collections import defaultdict
from collections.abc import Iterable, Mapping
from contextlib import ExitStack
from functools import cache, cached_property, partial
from itertools import filterfalse
from pathlib import Path
from typing import Any

from snakemake.logging import logger

from cocon.config.advised_commands import run_command
from cocon.config.backends import GPU_BACKENDS, store_backends
from cocon.config.compat.defaults import kept_faults, kept_keys
from cocon.config.compat.releases import keep_release, release_for
from cocon.config.ignored import notices
from cocon.config.schema import FolderDataset
from cocon.config.sweeps import add_variants
from cocon.config.unread import unread_files, unread_loss_keys
from cocon.datasets.known.refusals import refuse_likely_mistakes
from cocon.datasets.own.followed_table import TableUpdate
from cocon.datasets.own.following import is_followed
from cocon.errors import OutputError
from cocon.files import check_folder
from cocon.machine.debugging import handle_breakpoints, passed_over_by_debugger
from cocon.machine.host import put_commands_on_path
from cocon.machine.preloader import preload_jobs
from cocon.machine.run_guard import guarded_processes
from cocon.machine.slurm import cancel_orphans, keep_configuration
from cocon.machine.storage import keep_bucket, why_no_room
from cocon.registry.parts import PARTS
from cocon.registry.pretrainings import STAGE1
from cocon.registry.rules import FINETUNING, STAGE2, rule_named
from cocon.text import messages
from cocon.text.terminal import printable
from cocon.wiring import checked
from cocon.wiring.downloads import Downloads
from cocon.wiring.finished import FinishedResults
from cocon.wiring.machine import Machine
from cocon.wiring.notes import Notes
from cocon.wiring.patches import cluster, conda, internal, options, planning, rule_names, scheduler
from cocon.wiring.reruns import Reruns
from cocon.wiring.settings import given_settings, read_settings
from cocon.wiring.sizes import announce_sizes
from cocon.workflow.checks import plugins, prerequisites, trainings, trial
from cocon.workflow.checks.locks import RunLocks
from cocon.workflow.checks.used_encoders import describe_model_views, warnings_of_pretrain_on
from cocon.workflow.plain_errors import PlainErrors
from cocon.workflow.project import Project
from cocon.workflow.setup.backend_choice import choose_backends, uses_conda
from cocon.workflow.stages import downloads, extraction, form_jobs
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
        PlainErrors(lambda: [rule.name for rule in workflow.rules]).install()
        if workflow.is_main_process:
            check_folder(Path(".snakemake/iocache"))  # in another user's folder, Snakemake gives a traceback
            messages.forward_to(logger)

        self.config, self.default_datasets = read_settings(workflow, document)
        self.project = Project(self.config, look=workflow.is_main_process)
        extraction.set_aside_faulty_demos(self.project)
        add_variants(self.config)
        if self.config.variants:
            self.project.paths = SharedPaths(self.project)
        self.machine = Machine(workflow, self.project, self.own_name)
        self.downloads = Downloads(workflow, self.project, self.machine, checkpoints, self.own_name)
        self.reruns = Reruns(workflow, self.project, self.own_name)
        self._finished = FinishedResults(workflow, self.project.records, self.reruns)
        self._notes = Notes(workflow, self.project, self.reruns)
        self._locks = RunLocks(Path.cwd())
        self._while_jobs_run = ExitStack()
        self._is_part_of_another = False
        self._earlier_rules = {rule.name for rule in workflow.rules}
        self._own_rules: set[str] = set()

    @checked
    def finish_rules(self) -> None:
        """Install the patches; the Snakefile calls this after its last rule."""
        own_folder = os.path.realpath(str(self.workflow.current_basedir))
        self._is_part_of_another = own_folder != os.path.realpath(self.workflow.basedir)
        self._own_rules = {rule.name for rule in self.workflow.rules} - self._earlier_rules
        self._finished.guard(self._own_rules)
        cluster.join_options(self.workflow.rules)
        rule_names.overwrite_as_named(self.workflow, logger.warning)
        rule_names.overwrite_trials(self.workflow, self.own_name)
        if self.workflow.is_main_process:
            planning.around_planning(self.workflow, self._before_planning, self._after_planning)

    @property
    def _is_real_run(self) -> bool:
        """Whether results may be changed: not by a dry run, ``--summary``, ``--list-changes`` and so on."""
        return internal(self.workflow, "executor_plugin") is not None and not self.workflow.dryrun

    @property
    def targets(self) -> list[str]:
        """The rules and files that the command line asks for."""
        return [self.own_name(str(target)) for target in self.workflow.dag_settings.targets]

    @cached_property
    def goals(self) -> list[trial.Goal]:
        """The results that the targets of the command line ask for."""
        targets = self.targets
        if not targets or "all" in targets:
            targets += [f"eval_{name}" for name in self.default_datasets]
        return trial.goals_of(self.config, targets)

    def _report_settings(self) -> None:
        """Name the keys that nothing reads, and the defaults of earlier releases that still apply."""
        for line in (*notices(self.config), *self._unread_by_targets()):
            logger.warning(f"config: {line}")
        for dataset in self.config.datasets:
            command = run_command(f"eval_{dataset} --new-defaults")
            if keys := kept_keys(self.config, dataset):
                values = ", ".join(f"{key}: {kept} (now {today})" for key, (kept, today) in keys.items())
                hint = f"`{command}` switches to the current ones"
                logger.info(f"{dataset} keeps the defaults that it was made with: {values}; {hint}")
            for fault in kept_faults(self.config, dataset):
                logger.warning(f"{dataset}: {fault}; `{command}` corrects that")

    def _report_views(self) -> None:
        """Say which views the models of the targets use, and where borrowed encoders do not fit."""
        for dataset in sorted({goal.dataset for goal in self.goals}):
            if line := describe_model_views(self.config, dataset):
                logger.info(printable(line), extra={"decision": True})
        lines = (line for goal in self.goals for line in warnings_of_pretrain_on(self.config, goal))
        for line in dict.fromkeys(lines):
            logger.warning(printable(line))

    def _unread_by_targets(self) -> list[str]:
        """Return a line for each setting that the targets do not read; none if their needs are unknown."""
        config = self.config
        if not self.goals or (self._is_part_of_another and not self.targets):
            return []
        # The goal of an export is the data set whose encoders it reads.
        datasets = {name for name in config.datasets if f"export_{name}" in self.targets}
        pretrainings: dict[str, set[str]] = defaultdict(set)
        for goal in self.goals:
            source = config.trained_on(goal.dataset)
            datasets |= {goal.dataset, source, config.owner_of_shards(goal.dataset)}
            if not config.datasets[source].encoders:
                pretrainings[source].update(goal.pretrainings)
        given = given_settings(self.workflow)
        return [*unread_files(config, given, datasets), *unread_loss_keys(config, pretrainings)]

    @checked
    def _before_planning(self) -> None:
        debug = self._is_real_run and self.workflow.execution_settings.debug
        if PARTS or debug:
            handle_breakpoints(debug=debug)
        self.machine.count_gpus(ask_torch=self._is_real_run)
        self.machine.limit_memory()
        choose_backends(self.config, has_gpu=self.machine.gpus.of_job() > 0)
        self._report_settings()
        self._report_views()
        if self._is_real_run and self.machine.is_cluster():
            keep_configuration(Path(".snakemake/slurm_commands"))
        rule_names.group_as_named(self.workflow)
        options.delete_hidden_shards(self.workflow.dag)
        conda.override_channels()
        self.downloads.before_planning()
        self.reruns.before_planning(self._own_rules)
        for dataset in self.config.datasets:
            if self._is_real_run and not self._locks.is_in_use(dataset):
                self._finished.settle(dataset)
        self._notes.before_planning(self.reruns.own_rules)

    @checked
    def _after_planning(self) -> None:
        self.downloads.after_planning()
        self._check_changes()
        self.reruns.after_planning()
        self._check_plugins()
        self._check_trainings()
        for dataset in sorted(self.reruns.datasets):
            form_jobs.warn_of_results(self.project, dataset)
        self.machine.prepare_conda()
        self._update_tables()
        if internal(self.workflow, "executor_plugin") is not None and not self.workflow.touch:
            announce_sizes(self.project, self.machine, self._planned_jobs())
            self.machine.warn_of_large_jobs()
        if not self._is_real_run:
            return
        if any(self.workflow.dag.needrun_jobs()) or self.project.records.has_unsaved_notes:
            self._lock()
            self._notes.save_records()
        if not any(self.workflow.dag.needrun_jobs()):
            self._notes.save()  # the project may be a copy, or that of an earlier release
            self._notes.forget_shards(filterfalse(self._locks.is_in_use, self.reruns.datasets))
        else:
            self._guard_processes()
        if self.machine.is_cluster():
            cluster.require_joined_options({job.rule for job in self.workflow.dag.needrun_jobs()})
        if self.downloads.are_awaited:
            planning.after_replanning(self.workflow.dag, self._after_download)
        if self._is_part_of_another or self.workflow.execution_settings.no_hooks:
            self._prepare_results()  # on_start may never be called, nor the other hooks
            atexit.register(self._notes.after_jobs)

    def _guard_processes(self) -> None:
        """Let SIGTERM stop the run as Ctrl-C does, and let no local job outlive it."""
        self._while_jobs_run.enter_context(guarded_processes())
        scheduler.keep_handler_of_sigterm(self.workflow, until=self._while_jobs_run)
        atexit.register(self._while_jobs_run.close)  # Snakemake may call none of the hooks

    def _check_changes(self) -> None:
        """Stop at changes of the files that are seldom meant, unless the user has forced their listing."""
        for dataset, comparison in sorted(self.project.lists.comparisons.items()):
            is_meant = self.reruns.is_forced(["index"], [self.project.paths.manifest(dataset)])
            if dataset in self.reruns.datasets and not is_meant:
                refuse_likely_mistakes(comparison)

    def _update_tables(self) -> None:
        """Write the tables that follow their folders, as the plan has read them. A dry run only warns."""
        for dataset in sorted(self.reruns.datasets):
            section = self.config.datasets[dataset]
            if not isinstance(section, FolderDataset) or not is_followed(section):
                continue
            update = TableUpdate(section)
            if update.is_needed and self._is_real_run:
                self._locks.lock_dataset(dataset)
                update.write()
            if update.changes_rows and self._is_real_run:
                line = f"{section.table} is updated from the folders; your edits are kept."
                logger.info(printable(line), extra={"decision": True})
            for notice in update.notices:
                logger.warning(printable(notice))

    def _check_plugins(self) -> None:
        """Try the parts of plugins that the planned jobs use."""
        nodes = list(self.workflow.dag.needrun_jobs())
        if not PARTS or not nodes or self.workflow.touch:
            return
        with passed_over_by_debugger(), plugins.each_warning_once():
            for dataset in sorted(self.reruns.datasets):
                plugins.try_encoders(self.config, dataset)
            for dataset, pretrainings in sorted(self._pretrainings_of(nodes).items()):
                plugins.check_pretrainings(self.config, dataset, sorted(pretrainings))

    def _check_trainings(self) -> None:
        """Refuse the settings with which a planned training would fail."""
        checks: set[tuple[Any, ...]] = set()
        for node in () if self.workflow.touch else self.workflow.dag.needrun_jobs():
            rule = rule_named(self.own_name(node.rule.name))
            names = node.wildcards
            if rule.pretrains:
                checks.add(
                    (trainings.check_pretraining, names.dataset, names.run, names.get("pretraining", STAGE1))
                )
            elif rule.trains == FINETUNING:
                checks.add((trainings.check_finetuning, names.dataset, names.protocol, names.split))
        for check, *wildcards in sorted(checks, key=lambda entry: entry[1:]):
            check(self.project, *wildcards)

    def _pretrainings_of(self, nodes: Iterable[Any]) -> dict[str, set[str]]:
        """Return, by data set, the pretrainings whose encoders some of Snakemake's jobs make."""
        pretrainings = defaultdict(set)
        for node in nodes:
            rule = rule_named(self.own_name(node.rule.name))
            if rule.trains == STAGE2:
                pretrainings[node.wildcards.dataset].add(node.wildcards.pretraining)
            elif rule.initialises:
                pretrainings[node.wildcards.dataset].add(rule.initialises)
        return pretrainings

    @checked
    def _after_download(self) -> None:
        """Check and prepare the jobs that could only be planned now."""
        self._check_plugins()
        self._check_trainings()
        self.machine.warn_of_large_jobs()
        self._prepare_jobs()

    def _lock(self) -> None:
        """Keep other runs away from the data sets of the plan, and from what all data sets share."""
        rules = {self.own_name(job.rule.name) for job in self.workflow.dag.needrun_jobs()}
        writes_videos = any(rule_named(rule).writes_videos for rule in rules)
        if writes_videos or self.machine.is_cluster() or self.machine.uses_conda or self.config.shard_storage:
            self._locks.lock_shared_files()
        for dataset in sorted(self.reruns.datasets):
            self._locks.lock_dataset(dataset)

    @checked
    def on_start(self) -> None:
        """Check that the planned jobs can run, and prepare for them."""
        try:
            self._start()
        except BaseException:
            self._after_jobs()  # Snakemake does not call on_error in this case
            raise

    def _start(self) -> None:
        if reason := why_no_room(self.config.results):
            raise OutputError(reason)
        self.downloads.check_room()
        self._prepare_jobs()
        scheduler.wait_in_short_steps(self.workflow)
        if self.config.shard_storage:
            keep_bucket(self.storage, self.config.shard_storage)
        if self.machine.is_cluster():
            cancel_orphans(Path.cwd())
            executor = internal(self.workflow, "scheduler._executor")
            cluster.supervise(executor, self.config.jobs.features.runtime_minutes, logger.error)
        else:
            scheduler.remove_rate_limit(self.workflow)
            scheduler.prefer_gpu_jobs(self.workflow, self.own_name)
            scheduler.reserve_for_gpu_jobs(self.workflow)
            # A job of the fork server has no terminal for a debugger.
            if not self.config.container and not self.workflow.execution_settings.debug:
                preload_jobs()

    @checked
    def _prepare_jobs(self) -> None:
        """Prepare for the jobs that are known; a download adds more, and then this is called again."""
        self.machine.prepare_conda()
        self._lock()
        if not self.workflow.touch:
            self.machine.check_gpus(required=self._insists_on_gpu())
            self._fetch_models()
        self._prepare_results()

    def _planned_jobs(self) -> list[tuple[str, str, str]]:
        """Return the rule, data set and view of each job, and of the extractions that follow a download."""
        jobs = [
            (self.own_name(job.rule.name), job.wildcards.get("dataset"), job.wildcards.get("view"))
            for job in self.workflow.dag.needrun_jobs()
        ]
        if self.downloads.are_pending and not self.is_partial:
            for goal in self.goals:
                new_datasets = downloads.new_to(self.config, goal.verb, goal.dataset)
                for dataset in set(new_datasets).intersection(goal.datasets(self.config)):
                    jobs += [("extract", dataset, view) for view in self.config.views_of(dataset)]
        return jobs

    def _insists_on_gpu(self) -> bool:
        datasets = set()
        for name, dataset, _ in self._planned_jobs():
            rule = rule_named(name)
            if rule.trains or rule.uses_backend:
                datasets.add(dataset)
        return any(map(self.project.insists_on_gpu, datasets))

    def _fetch_models(self) -> None:
        """Get the weights, say which pretrained models are downloaded, and stop if any are out of reach."""
        jobs = self._planned_jobs()
        for line in extraction.announce_models(self.config, jobs):
            logger.warning(printable(line))
        if self.config.container:
            return  # it has its own packages, and may have another cache
        views = prerequisites.extracted_views(jobs)
        for dataset, view in views:
            if not self.machine.uses_conda and not uses_conda(self.config, dataset):
                prerequisites.check_installed(self.config, dataset, view)
        prerequisites.fetch_weights(self.config, views)
        prerequisites.fetch_other_files(self.config, jobs)

    def _prepare_results(self) -> None:
        """Note the release and the backends that apply, and guard the results against an interruption."""
        for dataset in self.reruns.datasets:
            keep_release(self.config.results / dataset, release_for(self.config, dataset))
        views = prerequisites.extracted_views(self._planned_jobs())
        for dataset in {dataset for dataset, view in views if view in GPU_BACKENDS}:
            store_backends(self.config, dataset)
        if not self.workflow.touch:
            self._notes.remember_shards()
            self.reruns.before_jobs()
            self._finished.before_jobs()
        self._notes.save()

    @checked
    def on_error(self) -> None:
        """Put back what failed or interrupted jobs should have replaced, and name a full disk."""
        if reason := why_no_room(self.config.results):
            logger.error(reason)
        self._after_jobs()

    @checked
    def on_success(self) -> None:
        """Delete the replaced results, and print the new ones."""
        self._after_jobs()
        # `cocon run` prints them itself, also when there was nothing to do.
        under_cocon_run = "cocon" in self.workflow.output_settings.log_handler_settings
        has_foreign_default_target = self._is_part_of_another and not self.targets
        if not under_cocon_run and not self.is_partial and not has_foreign_default_target:
            from cocon.commands.summary import say_results  # the planning need not wait for its imports

            say_results(self.config, self.targets)

    def _after_jobs(self) -> None:
        with self._while_jobs_run:
            self._finished.after_jobs()
            self._notes.after_jobs()

    @property
    def is_partial(self) -> bool:
        """Whether an option leaves out some of the jobs that the targets need."""
        asked = self.workflow.dag_settings
        return bool(self.workflow.touch or asked.until or asked.omit_from)
