"""Tells the jobs that make figures which test videos the training has seen."""

from collections.abc import Sequence

from cocon.config.keys_read import Document
from cocon.datasets.manifest import TEST, videos_of
from cocon.errors import DatasetError
from cocon.evaluation.gate import row_numbers
from cocon.registry.forms import CLIPS
from cocon.workflow.project import Project
from cocon.workflow.stages.encoders import trainings_of
from cocon.workflow.stages.evaluated import Cell
from cocon.workflow.stages.pretrained_clips import formerly_trained


def keeps_splits_whole(project: Project, dataset: str) -> bool:
    """Return whether no single test video can be left out: of official splits, or of recordings."""
    section = project.config.datasets[dataset]
    return section.kind != "folder" or section.form != CLIPS


def seen_options(project: Project, dataset: str, cells: Sequence[Cell]) -> Document:
    """Return the option of a table of these cells that says what their encoders and classifiers have seen."""
    source = project.config.trained_on(dataset)
    trainings = []
    if not project.paths.given_encoders(dataset):
        trainings = list(trainings_of(project, source, [(cell.run, cell.pretraining) for cell in cells]))
    splits = {cell.split for cell in cells}
    if keeps_splits_whole(project, dataset):
        counts = project.lists.seen(dataset) if trainings else {}
        return {"seen": {split: counts[split] for split in counts.keys() & splits}}
    seen = project.lists.seen_clips(dataset, pretrained=bool(trainings))
    # Its own encoders are pretrained again once they have seen a test clip, but not those of another.
    formerly = formerly_trained(project, dataset, trainings) if source != dataset else set()
    clips = {split: seen[split] | (formerly & _tested(project, dataset, split)) for split in splits}
    return _leave_out(project, dataset, clips)


def left_out_of_split(project: Project, dataset: str, split: str) -> Document:
    """Return the option for a job of an ablation that measures something on the test clips of one split."""
    if keeps_splits_whole(project, dataset):
        return {}
    return _leave_out(project, dataset, {split: project.lists.seen_clips(dataset, pretrained=True)[split]})


def check_some_unseen(project: Project, dataset: str, split: str) -> None:
    """Raise DatasetError if the training has seen every test clip of a split, or all annotated time."""
    if project.config.datasets[dataset].form != CLIPS and (
        reason := project.lists.listing(dataset).no_accuracy
    ):
        raise DatasetError(f"dataset '{dataset}' has nothing to compare on. {reason}")
    if keeps_splits_whole(project, dataset):
        return
    seen = project.lists.seen_clips(dataset, pretrained=True)[split]
    if seen and seen >= _tested(project, dataset, split):
        raise DatasetError(
            f"dataset '{dataset}': the training sees all test clips of split {split}",
            "test on other clips than those of the training, and keep `pretrain_split: each`",
        )


def _tested(project: Project, dataset: str, split: str) -> set[str]:
    return {video.id for video in videos_of(project.lists.videos(dataset), split, TEST, labelled=True)}


def _leave_out(project: Project, dataset: str, clips: dict[str, set[str]]) -> Document:
    manifest = project.lists.videos(dataset)
    rows = {split: row_numbers(ids, manifest) for split, ids in clips.items() if ids}
    return {"leave_out": rows or None}
