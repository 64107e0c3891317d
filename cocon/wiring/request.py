"""What the command line asks for, and what a run says about its settings before it plans."""

from collections import defaultdict
from collections.abc import Sequence
from functools import cached_property

from snakemake.logging import logger

from cocon.config.advised_commands import run_command
from cocon.config.defaults import kept_keys
from cocon.config.ignored import notices
from cocon.config.load import first_file
from cocon.config.migrations.settings import notices_of_retired
from cocon.config.under_snakemake import as_snakemake_reads
from cocon.config.unread import unread_files, unread_loss_keys
from cocon.text.terminal import printable
from cocon.wiring.patches import internal
from cocon.wiring.run import PartOfRun, Run
from cocon.wiring.settings import given_settings
from cocon.workflow.checks import trial
from cocon.workflow.checks.used_encoders import describe_model_views, warnings_of_pretrain_on


class Request(PartOfRun):
    """The targets and options of Snakemake. They are known once the planning begins.

    Attributes:
        is_part_of_another: whether a user's Snakefile includes ours, or uses it as a module.
    """

    def __init__(self, run: Run, default_datasets: Sequence[str]) -> None:
        super().__init__(run)
        self._default_datasets = default_datasets
        self.is_part_of_another = False

    @property
    def is_run(self) -> bool:
        """Whether this is a run or a dry run, and not ``--summary``, ``--list-changes`` and so on."""
        return internal(self._workflow, "executor_plugin") is not None

    @property
    def is_real_run(self) -> bool:
        """Whether results may be changed."""
        return self.is_run and not self._workflow.dryrun

    @property
    def is_partial(self) -> bool:
        """Whether an option leaves out some of the jobs that the targets need."""
        asked = self._workflow.dag_settings
        return bool(self._workflow.touch or asked.until or asked.omit_from)

    @property
    def has_foreign_default_target(self) -> bool:
        """Whether the target is the first rule of a user's Snakefile."""
        return self.is_part_of_another and not self.targets

    @property
    def targets(self) -> list[str]:
        """The rules and files that the command line asks for."""
        return [self._own_name(str(target)) for target in self._workflow.dag_settings.targets]

    @cached_property
    def goals(self) -> list[trial.Goal]:
        """The results that the targets of the command line ask for."""
        targets = self.targets
        if not targets or "all" in targets:
            targets += [f"eval_{name}" for name in self._default_datasets]
        return trial.goals_of(self._config, targets)

    def report_settings(self) -> None:
        """Name the keys that nothing reads, and the stored defaults that differ from the current ones."""
        for line in (*notices(self._config), *self._unread_by_targets()):
            logger.warning(f"config: {line}")
        sources = {"config.yaml": as_snakemake_reads(first_file()), **given_settings(self._workflow)}
        for source, document in sources.items():
            for line in notices_of_retired(document):
                logger.warning(printable(f"{source}: {line}"))
        for dataset in self._config.datasets:
            if keys := kept_keys(self._config, dataset):
                has_model = (self._config.results / dataset / "model").exists()
                targets = f"eval_{dataset} model_{dataset}" if has_model else f"eval_{dataset}"
                command = run_command(f"{targets} --new-defaults")
                values = ", ".join(f"{key}: {kept} (now {today})" for key, (kept, today) in keys.items())
                hint = f"`{command}` switches to the current ones"
                logger.info(f"{dataset} keeps the defaults that it was made with: {values}; {hint}")

    def report_views(self) -> None:
        """Say which views the models of the targets use, and where borrowed encoders do not fit."""
        for dataset in sorted({goal.dataset for goal in self.goals}):
            if line := describe_model_views(self._config, dataset):
                logger.info(printable(line), extra={"decision": True})
        lines = (line for goal in self.goals for line in warnings_of_pretrain_on(self._config, goal))
        for line in dict.fromkeys(lines):
            logger.warning(printable(line))

    def _unread_by_targets(self) -> list[str]:
        """Return a line for each setting that the targets do not read; none if their needs are unknown."""
        config = self._config
        if not self.goals or self.has_foreign_default_target:
            return []
        # The goal of an export is the data set whose encoders it reads.
        datasets = {name for name in config.datasets if f"export_{name}" in self.targets}
        pretrainings: dict[str, set[str]] = defaultdict(set)
        for goal in self.goals:
            source = config.trained_on(goal.dataset)
            datasets |= {goal.dataset, source, config.owner_of_shards(goal.dataset)}
            datasets |= {config.datasets[name].based_on for name in (goal.dataset, source)} - {""}
            if not config.datasets[source].encoders:
                pretrainings[source].update(goal.pretrainings)
        given = given_settings(self._workflow)
        return [*unread_files(config, given, datasets), *unread_loss_keys(config, pretrainings)]
