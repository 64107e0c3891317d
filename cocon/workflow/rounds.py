"""Rounds of labelling: other labels, groups and roles of the same videos repeat no pretraining."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from cocon.config.schema import Config
from cocon.datasets.manifest import Video, read_manifest
from cocon.datasets.own.unlabelled import uses_unlabelled
from cocon.errors import DatasetError
from cocon.workflow.jobs import Records, read

_TABLE = "pretraining.csv"


def as_pretrained(
    config: Config,
    dataset: str,
    videos: list[Video],
    identify: Callable[[Sequence[Video]], Mapping[str, Any]],
) -> list[Video]:
    """The videos with the roles and groups that they had when the encoders were pretrained.

    They keep those of today without ``use_unlabelled``, before a pretraining has ended, where labels choose
    the encoders, and once a video is added, removed or changed.

    Args:
        config: the configuration.
        dataset: with one split.
        videos: those of its lists.
        identify: gives the identity of a table, as the record of the table for pretraining has it.
    """
    records, table = Records(config.results), config.results / dataset / _TABLE
    if (
        not uses_unlabelled(config.datasets[dataset])
        or config.recipe_of(dataset).pretraining.reads_labels
        or not any(records.path(f"{dataset}/pretrain").with_suffix("").glob("*/*log.jsonl.json"))
    ):
        return videos
    try:
        then = {video.id: video for video in read_manifest(table)}
    except DatasetError:  # it was deleted, to pretrain on the training videos of today
        return videos
    kept = [replace(v, splits=then[v.id].splits, group=then[v.id].group) for v in videos if v.id in then]
    recorded = read(records.path(f"{dataset}/{_TABLE}")).get("with", {}).get("videos")
    return kept if len(kept) == len(videos) and identify(kept) == recorded else videos
