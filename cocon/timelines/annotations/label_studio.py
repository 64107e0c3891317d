"""Reads Label Studio's JSON: a task per recording, whose labels count frames from 1, the last included.

These are not the frames of the video: the player divides time by the ``frameRate`` of the labeling
configuration, which an export does not hold.
"""

import math
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, unquote, urlsplit

from cocon.errors import DatasetError
from cocon.own.labels.files import is_video
from cocon.own.tables.columns import named
from cocon.own.tables.predictions import PredictionsError
from cocon.signals.recordings import frame_times
from cocon.timelines.annotations.annotation import Annotation, Context, Export
from cocon.timelines.annotations.documents import read_xml
from cocon.timelines.annotations.label_studio_export import (
    TIMELINE,
    Json,
    Task,
    is_full,
    malformed,
    tags_to_read,
    tasks_of,
)
from cocon.video import VideoError

LABEL_STUDIO = "Label Studio"
#: The frames per second of a labeling configuration that names none.
DEFAULT_RATE = 24
#: The labeling configuration beside an export has this suffix in place of ``.json``.
CONFIGURATION = ".labeling.xml"
_RATE_KEYS = ("fps", "framerate", "frame_rate")
#: An event may end so many seconds after its video, since the sound may be longer.
_END_TOLERANCE = 1.0
#: A video has the default rate up to this share. At 23.976 frames/s, an hour would be wrong by 3.6 s.
_RATE_TOLERANCE = 5e-4

#: From so many frames per second on, a single frame is a point event.
_POINT_EVENT_RATE = 10
#: Under this key, our own tasks keep the exact times of the predictions, which frames would round.
EXACT = "cocon"


def read_label_studio(path: Path, content: Any, context: Context) -> Export | None:
    """Return the annotations of an export as JSON or JSON-MIN, or None if the file is other JSON.

    Args:
        path: the file.
        content: its parsed JSON.
        context: the videos, and the tags that the user has named.

    Raises:
        DatasetError: a task is malformed, its video is not found, the frame rate is not known, or what is
            annotated is no event.
    """
    entries = content if isinstance(content, list) else [content]
    objects = [entry for entry in entries if isinstance(entry, dict)]
    if not any("annotation_id" in entry or is_full(entry) for entry in objects):
        return None
    if all(is_full(entry) and not entry.get("annotations") for entry in objects):
        raise PredictionsError(path, "submit the tasks in Label Studio, and export them")
    export = Export(LABEL_STUDIO, str(path))
    tasks = tasks_of(path, entries, context, export)
    export.ours = any(EXACT in task.data for task in tasks)
    tags = tags_to_read(tasks, context, export)
    for task in tasks:
        if task.values:
            task.values[:] = [(tag, value) for tag, value in task.values if tag in tags]
    rate = _configured_rate(path)
    point_labels = _single_frames(tasks)
    for task in tasks:
        with malformed(task.where):
            name = _video_name(task.data, context, export)
            if task.values is None or (not task.values and "choices" in tags.values()):
                if video := context.names.match(name, task.where):
                    export.add(Annotation(video, 0.0, math.inf, "", task.where))
                continue
            video = context.names.find(name, task.where)
            export.watched.setdefault(video, task.where)
            events = [
                *_in_seconds(task),
                *_in_frames(task, rate, point_labels, context.names.folder / video, export),
            ]
            number = task.where.rpartition(", ")[2]
            for start, end, label in events:
                export.add(Annotation(video, start, end, label, task.where, observation=number))
    return export


def _ranges(task: Task) -> list[tuple[float, float, str]]:
    """Return the first frame, the last frame and the label of each range on a task's timeline."""
    return [
        (float(frames["start"]), float(frames["end"]), _text(label))
        for _, value in task.values or ()
        for label in value.get(TIMELINE, ())
        for frames in value["ranges"]
    ]


def _single_frames(tasks: Sequence[Task]) -> set[str]:
    """Return the labels that only ever mark one frame, or of which we have predicted point events."""
    single: set[str] = set()
    longer: set[str] = set()
    predicted: set[str] = set()
    for task in tasks:
        with malformed(task.where):
            for first, last, label in _ranges(task):
                if first == last:
                    single.add(label)
                else:
                    longer.add(label)
            predicted |= {label for start, end, label in _predicted(task) if start == end}
    return (single - longer) | predicted


def _predicted(task: Task) -> list[tuple[float, float, str]]:
    return [
        (float(start), float(end), label) for start, end, label in task.data.get(EXACT, {}).get("events", ())
    ]


def _in_seconds(task: Task) -> Iterator[tuple[float, float, str]]:
    """Yield the events that count seconds: labels on the sound, and choices for the whole video."""
    for _, value in task.values or ():
        if "labels" in value and "start" in value:
            yield from (
                (float(value["start"]), float(value["end"]), _text(label)) for label in value["labels"]
            )
        elif not value.keys() & {"start", "ranges"}:
            yield from ((0.0, math.inf, _text(label)) for label in value.get("choices", ()))


def _in_frames(
    task: Task, configured: str | None, point_labels: set[str], video: Path, export: Export
) -> Iterator[tuple[float, float, str]]:
    """Yield the events of the timeline in seconds. An unmoved prediction of ours gets its exact times."""
    if not (ranges := _ranges(task)):
        return
    rate, source = _rate(task.data, configured, task.where)
    if source is None:
        if not export.ours:
            _check_default_rate(video, max(last for _, last, _ in ranges), task.where, Path(export.place))
        export.notes.append(f"frames are counted at {rate:g} per second, its default")
    else:
        export.notes.append(f"frames are counted at {rate:g} per second, as {source} says")
    exact: dict[tuple[float, float], list[tuple[float, float, str]]] = {}
    if rate == DEFAULT_RATE:
        for event in _predicted(task):
            exact.setdefault(frames_of(*event[:2]), []).append(event)
    firsts = {first for first, _, _ in ranges}
    for first, last, label in ranges:
        if predictions := exact.get((first, last)):
            event = min(
                predictions, key=lambda event: event[2] != label
            )  # One with the same label comes first.
            predictions.remove(event)
            yield event[0], event[1], label
        elif first == last and label in point_labels and rate >= _POINT_EVENT_RATE:
            yield (first - 1) / rate, (first - 1) / rate, label
        else:
            # One drags a range up to where the next begins; that frame does not show both.
            shared = first < last and last in firsts
            yield (first - 1) / rate, (last - shared) / rate, label


def frames_of(start: float, end: float) -> tuple[int, int]:
    """Return the first and the last frame that we write for an event, given its seconds."""
    first = round(start * DEFAULT_RATE) + 1
    return first, max(first, round(end * DEFAULT_RATE))


def _text(label: object) -> str:
    return f"{label:g}" if isinstance(label, float) else str(label)


def _video_name(data: Json, context: Context, export: Export) -> str:
    """Return the path in the address of a task's video: an upload, a local file, or one in a storage."""
    for name, key in named(data, [context.columns.video]).items():
        export.named.add(name)
        data = {"video": data[key]}
    texts = [value for value in (data.get("video"), *data.values()) if isinstance(value, str)]
    for url in map(urlsplit, texts):
        local = parse_qs(url.query, errors="surrogateescape").get("d")
        name = local[0] if local else unquote(url.path, errors="surrogateescape")
        if "video" in data or is_video(name):
            return name
    raise KeyError("video")


def configuration_of(path: Path) -> Path:
    """Return the path of the labeling configuration beside an export."""
    return path.with_suffix(CONFIGURATION)


def _configured_rate(path: Path) -> str | None:
    """Return the ``frameRate`` of the configuration, a number or ``$key``; None if there is no file."""
    if not (file := configuration_of(path)).is_file():
        return None
    root = read_xml(file)
    for video in [root] if root.tag == "Video" else root.below("Video"):
        rates = (value for name, value in video.attributes.items() if name.lower() == "framerate")
        return next(rates, str(DEFAULT_RATE))
    raise DatasetError(f"{file} has no tag Video", 'write <Video frameRate="30"/>, with your rate')


def _rate(data: Json, configured: str | None, where: str) -> tuple[float, str | None]:
    """Return the frames per second of a task and their source, which is None for the default."""
    if configured is None:
        key = next((key for key in data if key.lower() in _RATE_KEYS), None)
        if key is None:
            return DEFAULT_RATE, None
        written = data[key]
        source = f"'{key}' of the task"
    else:
        written = data[configured[1:]] if configured.startswith("$") else configured
        source = "the labeling configuration"
    try:
        rate = float(written)
    except (TypeError, ValueError):
        rate = math.nan
    if not 0 < rate < math.inf:
        raise DatasetError(f"{where}: {source} gives the frame rate '{written}'", "write a number, as 29.97")
    if rate < 1:  # Label Studio takes a small number for seconds per frame.
        rate = 1 / rate
    return rate, source


def _check_default_rate(video: Path, last_frame: float, where: str, path: Path) -> None:
    """Raise DatasetError unless a task without a frame rate can only have been counted at the default.

    Label Studio's template has 25 frames/s, and its manual says to set those of the video.
    """
    try:
        times = frame_times(video)
    except VideoError:  # reported with the other damaged files
        return
    rate = (len(times) - 1) / max(times[-1] - times[0], 1e-3)
    end = last_frame / DEFAULT_RATE
    if not math.isclose(rate, DEFAULT_RATE, rel_tol=_RATE_TOLERANCE):
        doubt = f"{video} has {rate:.4g} frames/s"
    elif end > times[-1] + _END_TOLERANCE:
        doubt = f"an event would end at {end:.1f} s, but {video} lasts {times[-1]:.1f} s"
    else:
        return
    raise DatasetError(
        f"{where}: the export does not say at which rate Label Studio has counted the frames, and it may "
        f"not be the default of {DEFAULT_RATE} per second: {doubt}",
        f"copy the project's labeling configuration into {configuration_of(path)}, or only its rate, as in "
        f'<Video frameRate="25"/>; without a frameRate there, it is {DEFAULT_RATE}',
    )
