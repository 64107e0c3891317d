"""Jobs that render, download and list videos."""

from __future__ import annotations

import os
from typing import Any

from cocon.datasets.splits import ANY
from cocon.versions import STAGES
from cocon.workflow.lists import as_text, identity_of_table
from cocon.workflow.paths import split_of_suffix
from cocon.workflow.project import Job, Project, changed_keys, chosen_keys, given

_SOURCE = {"videos", "lists", "archives", "from_archives"}
_RENDERED = {"train_subjects", "test_subjects", "validation_subjects", "takes", "frames", "size", "seed"}
_RENDERED |= {"truth_flow_every"}


def render(project: Project, dataset: str) -> Job:
    """The videos of a demo."""
    section, file = project.config.datasets[dataset], str(project.lists.videos(dataset)[0].path)
    depends = {"version": STAGES["render"], "datasets": chosen_keys(section, _RENDERED)}
    options = given(settings=changed_keys(section))
    return Job((f"{dataset}/rendered",), {}, depends, options, f"videos of {dataset}", file=file)


def render_pairs(project: Project, dataset: str) -> Job:
    """The videos with two persons in a frame, of a demo."""
    section, table = project.config.datasets[dataset], project.paths.pairs(dataset)
    depends = {"version": STAGES["pairs"], "datasets": chosen_keys(section, {"seed"})}
    options = given(settings=changed_keys(section), root=os.path.dirname(table))
    return Job((f"{dataset}/pairs",), {}, depends, options, f"pairs of {dataset}", file=table)


def rendered(project: Project, dataset: str, shard: str = "") -> list[str]:
    """The videos of a demo, or of one of its shards. Other videos are made by no job."""
    if not project.config.datasets[dataset].rendered:
        return []
    shards = project.lists.shards(dataset)
    chosen = [shards[int(shard)]] if shard else shards
    return [str(video.path) for videos in chosen for video in videos]


def get(project: Project, dataset: str) -> Job:
    """The videos of a public data set: where they come from, and where they go."""
    section = project.config.datasets[dataset]
    depends = {"version": STAGES["get"], "datasets": chosen_keys(section, _SOURCE)}
    path = f"{project.paths.dataset(dataset)}/received.json"
    return project.job(path, f"videos of {dataset}", {}, depends, settings=changed_keys(section))


def index(project: Project, dataset: str, suffix: str = "") -> Job:
    """The table of a data set's videos, or the part of it for a split."""
    split = split_of_suffix(suffix)
    return _table(project, project.paths.manifest(dataset, suffix), dataset, split, labels=split != ANY)


def index_for_pretraining(project: Project, dataset: str, suffix: str = "") -> Job:
    """The same without the labels of test videos; it depends on labels only where they choose encoders."""
    split, path = split_of_suffix(suffix), project.paths.training_videos(dataset, suffix)
    job = _table(project, path, dataset, split, labels=False, for_pretraining=bool(split))
    if project.config.recipe_of(dataset).pretraining.reads_labels:
        job.depends["labels"] = project.lists.training_labels(dataset, split)
    return job


def _table(project: Project, path: str, dataset: str, split: str, *, labels: bool, **options: Any) -> Job:
    """A table of videos, limited to a split or not."""
    return project.job(
        path,
        f"table of {dataset}",
        {"videos": rendered(project, dataset)},
        {"version": STAGES["index"], "videos": project.lists.table(dataset, labels=labels, split=split)},
        lambda: {"videos": identity_of_table(path, labels=labels, split=split)},
        settings=changed_keys(project.config.datasets[dataset]),
        expect=as_text(project.lists.table(dataset, labels=True)),
        split=split,
        **options,
    )
