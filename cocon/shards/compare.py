"""Compares shards: with a list of videos, with each other, and with the parameters that are expected."""

from collections.abc import Iterable, Mapping
from typing import Any, Protocol

from cocon.config.differences import flat
from cocon.errors import ShardError
from cocon.shards.format import FileState
from cocon.shards.reader import Shard, ShardSet
from cocon.shards.writer import VERSIONS, differing


class Listed(Protocol):
    """A row of a list of videos."""

    @property
    def id(self) -> str:
        """Of the video."""

    @property
    def source(self) -> FileState:
        """The video's file, as far as the list specifies it."""


def check_videos(shard_set: ShardSet, videos: Iterable[Listed]) -> None:
    """Refuse shards that were extracted for another list of videos, or from other files.

    The disk is not read: the videos need not exist.

    Args:
        shard_set: all shards of a view.
        videos: all videos of the data set.

    Raises:
        ShardError: a video is on one side only, or the two sides specify different files. Shards of version 2
            do not specify files.
    """
    listed, rows = {video.id: video.source for video in videos}, shard_set.videos
    absent = [video_id for video_id in listed if video_id not in rows]
    foreign = [video_id for video_id in rows if video_id not in listed]
    changed = [
        video_id
        for video_id, source in listed.items()
        if video_id in rows and source.contradicts(rows[video_id].source)
    ]
    wrong = [
        (absent, "in no shard"),
        (foreign, "in the shards and not in the list"),
        (changed, "extracted from another state of the file"),
    ]
    counts = [f"{len(ids)} {what} (first: '{ids[0]}')" for ids, what in wrong if ids]
    if counts:
        folder = shard_set.shards[0].path.parent
        *_, name, shards, _ = ("", "", *folder.absolute().parts)  # <data set>/shards/<view>
        dataset = name if shards == "shards" and name else "<data set>"
        raise ShardError(
            f"the shards in {folder} do not match the list of {len(listed)} videos: {', '.join(counts)}",
            f"run the extraction again: snakemake extract_{dataset}; "
            "with --forceall where it finds nothing to do",
        )


def common_parameters(shards: Iterable[Shard]) -> dict[str, Any]:
    """The common parameters of shards of one view; differing program versions are left out.

    Raises:
        ShardError: the shards were extracted with different settings.
    """
    first, *others = shards
    common = dict(first.parameters)
    for other in others:
        different = differing(first.view, first.parameters, other.parameters)
        if settings := different - {*VERSIONS}:
            raise ShardError(
                f"{first.path} and {other.path} were extracted with different settings: "
                + ", ".join(sorted(settings)),
                "extract the view again, all of it with the same settings",
            )
        for key in different:
            common.pop(key, None)
    return common


def read_with(shards: Mapping[str, Iterable[Shard]]) -> dict[str, Any]:
    """Of each view's parameters those that change what is read from the same stored frames, as in a
    configuration."""
    sigmas = {view: common_parameters(of_view).get("sigma") for view, of_view in shards.items()}
    return {"extraction": {view: {"sigma": sigma} for view, sigma in sigmas.items() if sigma is not None}}


def differences(expected: Mapping[str, Any], found: Mapping[str, Any]) -> dict[str, str]:
    """Parameters of ``expected`` that differ in ``found``, as ``key`` to ``expected -> found``.

    Keys of nested settings are joined by a point. Additional keys of ``found`` are ignored.
    """
    theirs = flat(found)
    return {
        key: f"{value} -> {theirs.get(key, '(none)')}"
        for key, value in flat(expected).items()
        if theirs.get(key, "(none)") != value
    }
