"""The summary, the report and the model of recordings: those of clips, with timelines or motifs."""

from cocon.datasets.unlabelled import has_classes, has_report, why_no_accuracy
from cocon.timelines.motifs.result import NO_ACCURACY
from cocon.timelines.workflow import events
from cocon.timelines.workflow.motifs import motif_files
from cocon.workflow.jobs import Job, changed_keys
from cocon.workflow.project import Project
from cocon.workflow.stages import model as model_jobs
from cocon.workflow.stages import tables
from cocon.workflow.stages.evaluated import cells_of
from cocon.workflow.stages.form_jobs import FormJobs

#: Without a classifier of clips, this many parts of the recordings standardise a model's similarity.
_SAMPLE = 32
#: A model reads the tables that it is scored on with these keys of its data set.
_TABLE_KEYS = ("columns", "unmarked")


def summary(project: Project, dataset: str) -> Job:
    """Return the job that collects the metrics of time steps, and of marked ranges if they can be tested."""
    if motif_files(project, dataset):
        return tables.summary_job(project, dataset, [], audit=[], no_accuracy=NO_ACCURACY)
    project.lists.check_labels(dataset)
    if reason := project.lists.listing(dataset).no_accuracy:
        return tables.summary_job(project, dataset, [], audit=[], no_accuracy=reason)
    cells = cells_of(project.paths, dataset, project.lists.splits(dataset))
    if reason := why_no_accuracy(project.config.datasets[dataset], project.lists.videos(dataset)):
        evaluation = project.config.recipe_of(dataset).evaluation
        cells = [cell for cell in cells if evaluation.reads_steps(cell.protocol)]
    return tables.summary_job(project, dataset, cells, audit=_audit(project, dataset), no_accuracy=reason)


def page(project: Project, dataset: str) -> Job:
    """Return the job that writes the report."""
    inputs = {"audit": _audit(project, dataset), "events": _reported(project, dataset)}
    job = tables.page(project, dataset).extended(inputs)
    if events.listed_recordings(project, dataset).no_accuracy:  # so no row names a pretraining
        return job.extended({}, pretraining=project.config.recipe_of(dataset).evaluation.delivered)
    return job


def model(project: Project, dataset: str) -> Job:
    """Return the job that writes the model, whose classes are those of the events or else the motifs."""
    section = project.config.datasets[dataset]
    timelines = events.evaluated(project, dataset)
    motifs = motif_files(project, dataset)
    sample = 0 if _classifies_clips(project, dataset) else _SAMPLE
    summary_files = []
    probes = []
    if timelines and sample:
        # The card states only the accuracies of the model's own encoders, so it need not wait for the others.
        probes = events.own_probes(project, dataset)
    elif timelines or has_report(section, project.lists.videos(dataset)):
        summary_files = [project.paths.summary(dataset)]
    depends = {}
    if "motifs" in changed_keys(section):
        # When the labels are taken away again, no input is newer, and yet the motifs become the classes.
        depends["classes"] = "motifs" if motifs else "labels"
    job = model_jobs.model_job(project, dataset, summary=summary_files, sample=sample, table_keys=_TABLE_KEYS)
    inputs = {"metrics": probes, "events": timelines or motifs}
    # It is an input of the timelines' classifier, and so is there whenever that is.
    annotated = events.event_table(project.paths, dataset) if timelines else None
    return job.extended(inputs, depends, metrics=probes, events=timelines, annotated=annotated, motifs=motifs)


def eval_target(project: Project, dataset: str) -> list[str]:
    """Return the files of ``eval_<dataset>``."""
    return tables.target(project, dataset) + _reported(project, dataset)


def model_target(project: Project, dataset: str) -> list[str]:
    """Return the files of ``model_<dataset>``, including all that `cocon suggest` reads."""
    paths = project.paths
    files = model_jobs.target(project, dataset)
    files += [
        events.instants_file(paths, dataset, view) for view in events.views_of_steps(project.config, dataset)
    ]
    files += [events.event_table(paths, dataset), paths.manifest(dataset), *motif_files(project, dataset)]
    if timelines := events.evaluated(project, dataset):
        files += [*timelines, paths.summary(dataset)]
    return files


def _classifies_clips(project: Project, dataset: str) -> bool:
    """Return whether the marked ranges are also learned from as clips."""
    return project.config.recipe_of(dataset).evaluation.of_clips and has_classes(
        project.lists.videos(dataset)
    )


def _audit(project: Project, dataset: str) -> list[str]:
    """Return the file of the audit, which only a classifier of clips has."""
    return [project.paths.audit(dataset)] if _classifies_clips(project, dataset) else []


def _reported(project: Project, dataset: str) -> list[str]:
    """Return the evaluation of timelines, or the motifs and the table that shows that there is no event."""
    if motifs := motif_files(project, dataset):
        return [*motifs, events.event_table(project.paths, dataset)]
    return events.evaluated(project, dataset)


JOBS_OF_RECORDINGS = FormJobs(
    summary=summary,
    page=page,
    model=model,
    eval_target=eval_target,
    model_target=model_target,
    segmentation=events.segmentation,
)
