"""Keeps the pretraining when a round of labelling changes the labels, groups or splits of the same videos."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

from cocon.config.schema import Config
from cocon.datasets.identity import tracked
from cocon.datasets.known.ledger import is_inherited
from cocon.datasets.manifest import TRAIN, Video, read_manifest
from cocon.datasets.unlabelled import takes_any_table, uses_unlabelled
from cocon.errors import DatasetError
from cocon.workflow.records.store import Records, read

_TABLE = "pretraining.csv"


def has_kept_encoders(config: Config, dataset: str) -> bool:
    """Return whether a data set has finished a pretraining that may outlast a change of its table."""
    if not takes_any_table(config.datasets[dataset]) or config.recipe_of(dataset).pretraining.reads_labels:
        return False
    folder = Records(config.results).path(f"{dataset}/pretrain").with_suffix("")
    return any(folder.glob("*/*log.jsonl.json"))


def as_pretrained(
    config: Config,
    dataset: str,
    videos: list[Video],
    identify: Callable[[Sequence[Video]], Mapping[str, Any]],
    held_out: Callable[[], Collection[str]],
) -> list[Video]:
    """Return the videos with the splits and groups that they had during the pretraining.

    They stay as they are without ``use_unlabelled``, before a pretraining has ended, where labels choose
    the encoders, and once a video is added, removed or changed, enters the training, or leaves it for the
    test. From then on, the :mod:`retraining threshold <cocon.workflow.records.retraining>` decides.

    Args:
        config: the configuration.
        dataset: the name of a data set with one split.
        videos: its videos as they are listed now.
        identify: gives the identity of a table, as the record of the table for pretraining has it.
        held_out: gives the ids of the videos that encoders must not have seen.
    """
    records = Records(config.results)
    table = config.results / dataset / _TABLE
    settings = config.datasets[dataset]
    if not uses_unlabelled(settings) or not has_kept_encoders(config, dataset):
        return videos
    try:
        former = {video.id: video for video in read_manifest(table)}
    except DatasetError:  # it was deleted, to pretrain on the training videos of today
        return videos
    trained = {name for name, video in former.items() if TRAIN in video.splits.values()}
    has_unseen = any(TRAIN in video.splits.values() and video.id not in trained for video in videos)
    if has_unseen and tracked(settings) and not is_inherited(settings, videos):
        return videos
    left = {video.id for video in videos if video.id in trained and TRAIN not in video.splits.values()}
    if left and not left.isdisjoint(held_out()):
        return videos
    kept = [
        replace(video, splits=former[video.id].splits, group=former[video.id].group)
        for video in videos
        if video.id in former
    ]
    recorded = read(records.path(f"{dataset}/{_TABLE}")).get("with", {}).get("videos")
    return kept if len(kept) == len(videos) and identify(kept) == recorded else videos
