"""The corrections of how tables, tracks and sensors were read, and of how their files were paired.

Each compares a shard with today's reading of the user's files, and raises ``CoConError`` if these cannot be
listed. A fault that only changes the list of videos or events needs none, since records have their hashes.
"""

import contextlib
import re
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import numpy as np

from cocon.config.schema import FolderDataset
from cocon.corrections.correction import Correction, StoredResult
from cocon.corrections.readers_listing import project_of
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import Video
from cocon.datasets.observed_files import ObservedFiles
from cocon.datasets.precomputed import sampled_placements, with_precomputed
from cocon.errors import DatasetError, ShardError
from cocon.registry.forms import CLIPS
from cocon.registry.views import view_named
from cocon.shards import Shard
from cocon.shards.format import VideoInfo
from cocon.shards.signals import SignalShard
from cocon.signals.clock import SignalFile
from cocon.signals.formats.landmarks import holds_landmarks
from cocon.video import Footage
from cocon.video.opening import track_of
from cocon.video.reading import READING, Reading
from cocon.video.series import numbered_pictures, numbers_in, series_in

_SHARD = re.compile(r"shards/(?P<view>[^/]+)/(?P<number>\d+)\.h5")
#: Times that differ by fewer seconds are the same.
_SAME_TIME = 1e-3


def view_of_shard(result: StoredResult) -> str:
    """Return the view of a shard, or "" for any other result."""
    match = _SHARD.fullmatch(result.name)
    return match["view"] if match else ""


def todays_listing(result: StoredResult) -> Listing:
    """Return the lists of a result's data set as they are read today."""
    return project_of(result.config).lists.listing(result.dataset)


def rows_of_shard(result: StoredResult) -> Mapping[str, VideoInfo]:
    """Return the rows of a shard by id; none if it is in a bucket, or damaged."""
    with contextlib.suppress(ShardError):
        return dict(Shard(result.path).videos)
    return {}


def videos_of_shard(result: StoredResult) -> list[Video]:
    """Return today's videos of a shard's number, without those that have come since the last run."""
    shard = int(Path(result.name).stem)
    videos = [video for video in todays_listing(result).stored if video.shard(result.section.shards) == shard]
    listed = result.listed_videos() if result.section.form == CLIPS else rows_of_shard(result)
    return [video for video in videos if video.id in listed or not listed]


def _stored_signals(result: StoredResult) -> tuple[SignalShard, ObservedFiles] | None:
    """Return a shard of tracks or a sensor with today's files, or None for any other result."""
    view = view_of_shard(result)
    for name, observed in result.section.observed.items():
        if view == result.section.stored_view(name) and not observed.is_video:
            with contextlib.suppress(ShardError):  # a damaged one is made again anyway
                return SignalShard(result.path.parents[1], view), todays_listing(result).observed[name]
    return None


def _is_skeleton(file: SignalFile) -> bool:
    return file.path.suffix.lower() == ".skeleton" or holds_landmarks(file.path)


def _has_other_samples(shard: SignalShard, name: str, file: SignalFile) -> bool:
    """Return whether a shard has other samples under an id than today's reading of its file gives."""
    try:
        today = shard.measures.layout.arranged(file.read(), file.path, "the shard")
    except DatasetError:
        return True
    stored = shard.signal(name)
    if not np.array_equal(stored.values_NPD, today.values_NPD.astype(np.float32), equal_nan=True):
        return True
    shifts_N = np.asarray(stored.times_N) - np.asarray(today.times_N)
    return bool(np.abs(shifts_N).max() > _SAME_TIME) or shard.videos[name].reason != today.details.shortfall


def _has_misread_skeletons(result: StoredResult) -> bool:
    """Up to 0.13.0, furniture could be an actor of NTU RGB+D, and MediaPipe's hands had their own depths."""
    if not (result.began_before("0.14.0") and (stored := _stored_signals(result))):
        return False
    shard, (files, _) = stored
    skeletons = (name for name in shard.videos if name in files and _is_skeleton(files[name]))
    return any(_has_other_samples(shard, name, files[name]) for name in skeletons)


def _has_misread_signals(result: StoredResult) -> bool:
    """0.9.0 misread dates, animals and counters. Up to 0.12.0, a clip's file was always stretched over it."""
    if not (result.began_before("0.13.0") and (stored := _stored_signals(result))):
        return False
    shard, (files, _) = stored
    if result.section.form == CLIPS:
        clips = result.listed_videos().keys() & {video.id for video in todays_listing(result).videos}
        if not clips.isdisjoint(files.keys() ^ shard.videos.keys()):
            return True
    has_skeletons_changed = _has_misread_skeletons(result)  # they have a reason of their own
    return not has_skeletons_changed and any(
        _has_other_samples(shard, name, files[name]) for name in shard.videos if name in files
    )


def _has_misplaced_pictures(result: StoredResult) -> bool:
    """Up to 0.12.0, precomputed pictures were put on the frames in their order, whatever their numbers."""
    view = view_of_shard(result)
    if not (result.began_before("0.13.0") and view in result.section.precomputed):
        return False
    ids = {video.id for video in videos_of_shard(result)}
    with reading_of(result.section).applied():
        videos = with_precomputed(todays_listing(result).stored, result.section.precomputed)
        placements = (sampled_placements([video], view) for video in videos if video.id in ids)
        return any(placement.is_by_number for of_video in placements for _, placement in of_video)


def _has_other_pictures(result: StoredResult) -> bool:
    """Up to 0.11.0, the first of the longest series was read, even depth beside colour.

    Up to 0.12.0, the largest track of a file was read likewise, and ``1.5.png`` came before ``1.25.png``.
    """
    if not (result.began_before("0.13.0") and result.section.own and "videos.rows" in result.made_with):
        return False
    if not (view := view_of_shard(result)):
        return False
    camera = view_named(view).origin
    videos = videos_of_shard(result)
    if camera:
        is_filmed = camera in result.section.second_cameras
        videos = todays_listing(result).second_videos_of(camera, videos) if is_filmed else []
    reading = reading_of(result.section, camera)
    has_chosen_series = camera or result.made_with.get(f"extraction.{READING} of video.series")
    took_first = result.began_before("0.12.0") and not has_chosen_series
    for file in {file for video in videos for file in Footage.of(video.path).files}:
        if file.is_dir():
            with reading.applied():
                names = [picture.name for picture in numbered_pictures(file)]
            former_names = _first_series(file) if took_first else names
            if names != sorted(former_names, key=lambda name: (numbers_in(name), name)):
                return True
        elif not camera and track_of(file, reading) != track_of(file, _without_preference(reading)):
            return True
    return False


def _first_series(folder: Path) -> list[str]:
    """Return the names of the pictures that 0.11.0 took, which told neither cameras nor types apart."""
    series: dict[str, list[str]] = defaultdict(list)
    for pattern, names in series_in(folder).items():
        series[pattern.partition("/")[0]] += names
    patterns = [pattern for pattern, names in series.items() if len(names) > 1]
    patterns.sort(key=lambda pattern: ("flow" in pattern, -len(series[pattern]), pattern))
    return series[patterns[0]] if patterns else []


def _without_preference(reading: Reading) -> Reading:
    """Return a reading that does not prefer a track in colour to one in deep grey."""
    return replace(reading, levels=(0, 1))


def _has_shifted_ranges(result: StoredResult) -> bool:
    """Up to 0.5.0, a table's times counted from the first picture, even if it began after the sound."""
    section = result.section
    if not (result.began_before("0.6.0") and isinstance(section, FolderDataset) and section.form == CLIPS):
        return False
    if view_of_shard(result):
        videos = videos_of_shard(result)
    elif re.fullmatch(r"(manifest|pretraining)[^/]*\.csv", result.name):
        videos = todays_listing(result).videos
    else:
        return False
    former = result.listed_videos()
    spans = [(video.span, former[video.id].span) for video in videos if video.id in former]
    return any(now and then and abs(now.start - then.start) > _SAME_TIME for now, then in spans)


CORRECTIONS: tuple[Correction, ...] = (
    Correction(
        "misread_skeletons",
        "its skeletons had furniture as an actor, or hands at the wrong depth",
        _has_misread_skeletons,
    ),
    Correction(
        "misread_signals",
        "its tracks or channels were misread, or were paired or aligned wrongly with their videos",
        _has_misread_signals,
    ),
    Correction(
        "misplaced_pictures",
        "its images were not matched to the frames of their numbers",
        _has_misplaced_pictures,
    ),
    Correction(
        "other_pictures",
        "it had another series or track than the one in colour, or its images in the wrong order",
        _has_other_pictures,
    ),
    Correction(
        "shifted_ranges",
        "the times of its table were counted from the first picture, and not as a player shows them",
        _has_shifted_ranges,
    ),
)
