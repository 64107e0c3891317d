"""What all parts of a session work on."""

from collections.abc import Callable
from typing import Any, NamedTuple

from cocon.workflow.project import Project


class Run(NamedTuple):
    """Snakemake's ``workflow`` for a ``project``; ``own_name`` gives our name for a rule that was renamed."""

    workflow: Any
    project: Project
    own_name: Callable[[str], str]


class PartOfRun:
    """The base of the classes that each attend to one concern of a run."""

    def __init__(self, run: Run) -> None:
        self._workflow = run.workflow
        self._own_name = run.own_name
        self._project = run.project
        self._config = run.project.config
        self._records = run.project.records
