"""The jobs and targets that every form of data set has in its own way, see :mod:`cocon.registry.forms`.

A rule names its function before its data set is known, so each function here dispatches to that of the form.
:data:`JOBS_OF_CLIPS` has those of the paper's data sets.
"""

from collections.abc import Callable
from typing import NamedTuple

from cocon.errors import ConfigError
from cocon.registry.forms import code_or, form_named
from cocon.workflow.jobs import Job
from cocon.workflow.project import Project
from cocon.workflow.stages import model as model_jobs
from cocon.workflow.stages import tables


class FormJobs(NamedTuple):
    """A form's own versions of the functions of this module, which take the same arguments."""

    summary: Callable[[Project, str], Job]
    page: Callable[[Project, str], Job]
    model: Callable[[Project, str], Job]
    eval_target: Callable[[Project, str], list[str]]
    model_target: Callable[[Project, str], list[str]]
    segmentation: Callable[[Project, str, str, str, str, str, str], Job] | None = None


JOBS_OF_CLIPS = FormJobs(
    summary=tables.summary,
    page=tables.page,
    model=model_jobs.model,
    eval_target=tables.target,
    model_target=model_jobs.target,
)


def summary(project: Project, dataset: str) -> Job:
    """Return the job that collects all metrics of a data set."""
    return _jobs_of(project, dataset).summary(project, dataset)


def page(project: Project, dataset: str) -> Job:
    """Return the job that writes the report."""
    return _jobs_of(project, dataset).page(project, dataset)


def model(project: Project, dataset: str) -> Job:
    """Return the job that writes the model."""
    return _jobs_of(project, dataset).model(project, dataset)


def eval_target(project: Project, dataset: str) -> list[str]:
    """Return the files of ``eval_<dataset>``."""
    return _jobs_of(project, dataset).eval_target(project, dataset)


def model_target(project: Project, dataset: str) -> list[str]:
    """Return the files of ``model_<dataset>``."""
    return _jobs_of(project, dataset).model_target(project, dataset)


def segmentation(
    project: Project, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str
) -> Job:
    """Return the job of a protocol that reads time steps. Raises ConfigError if the data set has none."""
    make_job = _jobs_of(project, dataset).segmentation
    if make_job is None:
        raise ConfigError(
            f"the protocol {protocol} needs recordings and a table of events, and {dataset} has clips",
            "choose another recipe, or other evaluation.protocols",
        )
    return make_job(project, dataset, run, pretraining, view, protocol, split)


def _jobs_of(project: Project, dataset: str) -> FormJobs:
    form = form_named(project.config.datasets[dataset].form)
    return code_or(form.jobs, JOBS_OF_CLIPS)
