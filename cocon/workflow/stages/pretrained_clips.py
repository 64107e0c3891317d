"""The clips of a pretraining by their content, which are compared with its retraining threshold."""

from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache, partial
from pathlib import Path
from typing import Any

from cocon.config.keys_read import Document
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.identity import identity_of_training, tracked
from cocon.datasets.known.files import whole_id
from cocon.datasets.known.ledger import is_inherited
from cocon.datasets.manifest import TRAIN, Video, read_manifest
from cocon.datasets.splits import role_in
from cocon.datasets.unlabelled import is_untrimmed, takes_any_table
from cocon.files import fingerprint
from cocon.signals.clock import SignalFile
from cocon.workflow.jobs import Job
from cocon.workflow.project import Project
from cocon.workflow.records.retraining import Clips, RetrainingThreshold, has_pretraining_table
from cocon.workflow.stages.time_step import time_step

#: The entries of a training's record that identify files. The last two end with the name of a view.
_VIDEOS = "videos"
_SIGNALS = "training signals"
_SECOND_VIDEOS = "training videos of "
_PICTURES = "pictures of "
#: The content of a clip that has no file of a tracker or a sensor.
_NO_SIGNALS = fingerprint([])


def _has_threshold(project: Project, dataset: str) -> bool:
    """Return whether the encoders of a data set may outlast a small change of its training clips.

    That holds for a folder of clips or recordings, unless labels choose the encoders.
    """
    section = project.config.datasets[dataset]
    reads_labels = project.config.recipe_of(dataset).pretraining.reads_labels
    return takes_any_table(section) and tracked(section) and not reads_labels


def threshold_of(project: Project, dataset: str, split: str, depends: Document) -> RetrainingThreshold | None:
    """Return the threshold of a pretraining on a split, if it has one, given the entries of its record."""
    if not _has_threshold(project, dataset):
        return None
    of_files = (_VIDEOS, _SIGNALS, _SECOND_VIDEOS, _PICTURES)
    are_recordings = is_untrimmed(project.config.datasets[dataset])
    folder = project.config.results / project.config.original_of(dataset)
    return RetrainingThreshold(
        folder,
        {key: value for key, value in depends.items() if key.startswith(of_files)},
        today=partial(_clips_of_today, project, dataset, split),
        recover=partial(_recovered, project, dataset, split),
        copies_of=partial(project.lists.copies_of_digests, dataset),
        is_waived=not has_pretraining_table(folder),
        is_inherited=_is_inherited(project, dataset),
        noun="excerpt" if are_recordings else "clip",
    )


def threshold_of_job(project: Project, job: Job) -> RetrainingThreshold | None:
    """Return the threshold of a job that pretrains or distils on a user's folder, and None for any other."""
    if not job.is_training or _VIDEOS not in job.depends:
        return None
    return threshold_of(project, job.dataset, job.depends["split"], job.depends)


def formerly_trained(project: Project, dataset: str, trainings: Iterable[Job]) -> set[str]:
    """Return the ids of a data set's clips that some kept trainings on another one have learned from."""
    learned: set[str] = set()
    for job in trainings:
        threshold = threshold_of_job(project, job)
        if threshold and job.ignored_inputs(project.is_forced):
            learned.update(threshold.learned(project.records.settings(job)))
    if not learned:
        return set()
    return {clip for clip, content in contents_of_videos(project, dataset).items() if content in learned}


@lru_cache
def _is_inherited(project: Project, dataset: str) -> bool:
    return is_inherited(project.config.datasets[dataset], project.lists.listing(dataset).pretrained)


@lru_cache
def contents_of_videos(project: Project, dataset: str, origin: str = "") -> dict[str, str]:
    """Return the content of each clip's video, or of its file of a second camera, by the clip's id."""
    videos = project.lists.listing(dataset).pretrained
    if origin:
        videos = project.lists.listing(dataset).second_videos_of(origin, videos)
    with reading_of(project.config.datasets[dataset], origin).applied():
        return {video.id: project.contents(dataset).today(video, origin) for video in videos}


@lru_cache
def _clips_of_today(project: Project, dataset: str, split: str, key: str) -> Clips:
    videos = project.lists.pretrained(dataset)
    contents = contents_of_videos(project, dataset)
    form = ""
    if key.startswith(_SECOND_VIDEOS):
        contents = contents_of_videos(project, dataset, key.removeprefix(_SECOND_VIDEOS))
    elif key.startswith(_PICTURES):
        owner = project.config.owner_of_shards(dataset)
        states = project.lists.states_of_pictures(owner, key.removeprefix(_PICTURES), videos)
        contents = {name: f"{contents[name]} {state.size}" for name, state in states.items()}
    elif key == _SIGNALS:
        observed = sorted(project.lists.listing(dataset).observed.items())
        contents = _contents_of_signals(videos, [files for _, (files, _) in observed])
        form = fingerprint([[(view, layout) for view, (_, layout) in observed], time_step(project, dataset)])
    clips = _clips(videos, split, contents, form)
    if key == _VIDEOS and not is_untrimmed(project.config.datasets[dataset]):
        copies = frozenset(contents[name] for name in project.lists.copies_of_training(dataset, split))
        digests = {contents[name]: digest for name, digest in project.lists.digests(dataset).items()}
        of_training = {content: digests[content] for content in sorted(clips.trained & digests.keys())}
        clips = clips._replace(copies=copies, digests=of_training)
    harmless = clips.trained | clips.copies | {_NO_SIGNALS}  # the figures leave out what is trained on today
    held_out = {
        (whole_id(video), contents[video.id])
        for video in _held_out(project, dataset, split)
        if video.id in contents and contents[video.id] not in harmless
    }
    return clips._replace(held_out=frozenset(held_out))


def _held_out(project: Project, dataset: str, split: str) -> list[Video]:
    """Return the clips, or the parts of recordings, that the pretraining of a split must not have seen."""
    videos = project.lists.pretrained(dataset)
    if not is_untrimmed(project.config.datasets[dataset]):
        ids = project.lists.held_out(dataset, split)
        return [video for video in videos if video.id in ids]
    # The chunks of a training recording have no role, and are not held out.
    trained = {whole_id(video) for video in videos if role_in(video, split) == TRAIN}
    chunks = {video.id for video in project.lists.listing(dataset).stored}
    untrained = (video for video in videos if role_in(video, split) != TRAIN)
    return [video for video in untrained if video.id not in chunks or whole_id(video) not in trained]


def _contents_of_signals(
    videos: Sequence[Video], views: Sequence[Mapping[str, SignalFile]]
) -> dict[str, str]:
    """Return the content of all tracks and sensors of each clip by its id, given the files of each view."""
    contents = {}
    for video in videos:
        is_clip = any(video.id in files for files in views)
        name = video.id if is_clip else whole_id(video)  # a stretch has the files of its recording
        identities = [files[name].identity() for files in views if name in files]
        contents[video.id] = (
            fingerprint(identities) + video.id.removeprefix(name) if identities else _NO_SIGNALS
        )
    return contents


def _recovered(project: Project, dataset: str, split: str, key: str, identity: Any) -> Clips | None:
    """Return the clips of a training that no run has noted, if its table is still there."""
    if key != _VIDEOS:
        return None
    table_identity, clips = _in_table(project, dataset, split)
    return clips if identity == table_identity else None


@lru_cache
def _in_table(project: Project, dataset: str, split: str) -> tuple[Document, Clips | None]:
    """Return the identity and the clips of the table that the last pretraining has read."""
    table = _table(project, dataset, split)
    if not table.exists():
        return {}, None
    videos = read_manifest(table)
    states = project.lists.files(dataset) or {}
    today = contents_of_videos(project, dataset)
    contents = {}
    for video in videos:
        is_unchanged = video.id in today and video.source.same_state(states[video.id])
        noted = project.contents(dataset).as_stored(video.id, video.source)
        contents[video.id] = today[video.id] if is_unchanged else noted or video.id
    return identity_of_training(table, split), _clips(videos, split, contents)


def _table(project: Project, dataset: str, split: str) -> Path:
    return Path(project.paths.training_videos(dataset, project.table_suffix(dataset, split)))


def _clips(videos: Sequence[Video], split: str, contents: Mapping[str, str], form: str = "") -> Clips:
    videos = [video for video in videos if video.id in contents]
    training = [video for video in videos if role_in(video, split) == TRAIN]
    trained = frozenset(contents[video.id] for video in training)
    return Clips(trained, frozenset(contents.values()), form, frozenset(map(whole_id, training)))
