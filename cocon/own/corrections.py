"""The corrections that need the code for a user's own data; see :mod:`cocon.corrections`."""

from pathlib import Path

from cocon.corrections.correction import Correction, StoredResult
from cocon.corrections.faults_of_readers import rows_of_shard, todays_listing, videos_of_shard, view_of_shard
from cocon.corrections.faults_of_trainings import is_pretraining
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.manifest import TEST, TRAIN, Video, read_manifest
from cocon.datasets.unlabelled import takes_any_table
from cocon.errors import CoConError
from cocon.own.partners.cameras import offset_by_names, second_clip
from cocon.registry.forms import CLIPS
from cocon.registry.views import view_named
from cocon.shards.format import FileState, VideoInfo
from cocon.video import Footage


def _has_misplaced_camera(result: StoredResult) -> bool:
    """Up to 0.12.0, a second video could be another person's, and began and ended with its clip."""
    camera = view_named(view_of_shard(result)).origin if view_of_shard(result) else ""
    if not (result.began_before("0.13.0") and camera in result.section.second_cameras):
        return False
    files = todays_listing(result).second_videos[camera]
    rows = rows_of_shard(result)
    for video in videos_of_shard(result):
        file = files.get(video.path)
        if rows and _has_other_partner(result, camera, video, rows.get(video.id)):
            return True
        if file and _is_placed_by_time(result, camera, video, file):
            return True
    return False


def _has_other_partner(result: StoredResult, camera: str, video: Video, row: VideoInfo | None) -> bool:
    seconds = todays_listing(result).second_videos_of(camera, [video])
    if not (row and seconds):
        return bool(row or seconds)
    with reading_of(result.section, camera).applied():
        state = FileState.on_disk(seconds[0].path)
    return row.source.known and state.known and row.source.size != state.size


def _is_placed_by_time(result: StoredResult, camera: str, video: Video, file: Path) -> bool:
    """Return whether a second video is placed in a way that 0.12.0 lacked."""
    footage = Footage.of(file)
    with reading_of(result.section).applied():
        if result.section.form != CLIPS:  # the offsets that users gave have always counted
            by_names = offset_by_names(footage.files[0], video.path, camera) or 0
            return bool(footage.offset) and footage.offset == round(by_names, 3)
        rate = result.section.observed[camera].rate
        return bool(footage.offset) or second_clip(video, file, rate).span != video.span


def _has_divided_groups(result: StoredResult) -> bool:
    """Up to 0.21.0, most ways of naming a person, an animal or a take formed no groups.

    Such a pretraining would be repeated in any case, since its clips differ. This says why, and asks first
    if it took long.
    """
    section = result.section
    if not (is_pretraining(result) and section.kind == "folder" and section.form == CLIPS):
        return False
    try:
        former = read_manifest(result.config.results / result.dataset / "manifest.csv")
        today = {video.id: video for video in todays_listing(result).videos}
    except CoConError:
        return False
    if [video.id for video in former] != list(today):
        return False
    regrouped = [(video, today[video.id]) for video in former if today[video.id].group != video.group]
    if not takes_any_table(section):  # any other group repeats its pretraining
        return any(TRAIN in now.splits.values() for _, now in regrouped)
    groups = {now.group for _, now in regrouped}
    pairs = ((video, today[video.id]) for video in former if today[video.id].group in groups)
    return any(then.splits == {"1": TRAIN} and now.splits == {"1": TEST} for then, now in pairs)


CORRECTIONS = (
    Correction("divided_persons", "clips that belong together were in different groups", _has_divided_groups),
    Correction("misplaced_camera", "its second videos were paired or aligned wrongly", _has_misplaced_camera),
)
