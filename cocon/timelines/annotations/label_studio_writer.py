"""Writes timelines as tasks of Label Studio, with the labeling configuration that shows them."""

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any
from urllib.parse import quote
from xml.etree import ElementTree
from xml.etree.ElementTree import SubElement

from cocon.files import write_json
from cocon.timelines.annotations.annotation import AUTHOR, UNWATCHED, Segment, lanes
from cocon.timelines.annotations.documents import write_xml
from cocon.timelines.annotations.label_studio import DEFAULT_RATE, EXACT, configuration_of, frames_of
from cocon.timelines.annotations.label_studio_export import TIMELINE


def write_label_studio(
    path: Path,
    timelines: Mapping[Path, Iterable[Segment]],
    classes: Sequence[str] = (),
    warnings: Mapping[Path, Sequence[str]] | None = None,
) -> Path:
    """Write timelines as tasks with predictions, and beside them the labeling configuration that shows them.

    Frames are counted at Label Studio's default rate, so that a project with another configuration shows
    them in their place as well. Videos are local files, named from :func:`document_root` on.

    Args:
        path: the ``.json`` file.
        timelines: the segments of each recording; those of different labels may overlap. Background is left
            out.
        classes: the labels that can be chosen even without an event.
        warnings: sentences about each recording; the list of tasks shows them as a column.

    Returns:
        The path of the configuration.
    """
    videos = [video.parent.resolve() / video.name for video in timelines]
    root = document_root(videos)
    labels = dict.fromkeys(lanes((), classes))
    tasks = []
    for video, (given, segments) in zip(videos, timelines.items(), strict=True):
        events = lanes(segments, classes)
        labels |= dict.fromkeys(events)
        address = f"/data/local-files/?d={quote(os.fsencode(video.relative_to(root)))}"
        exact = [
            [float(start), float(end), label] for label, lane in events.items() for start, end, _ in lane
        ]
        data = {"video": address, "fps": DEFAULT_RATE, EXACT: {"events": exact}}
        if warnings and warnings[given]:
            data["warnings"] = "; ".join(warnings[given])
        tasks.append(
            {"data": data, "predictions": [{"model_version": AUTHOR, "result": list(_regions(events))}]}
        )
    view = ElementTree.Element("View")
    choices = SubElement(view, "TimelineLabels", name="videoLabels", toName="video")
    for label in labels | {UNWATCHED: None}:
        SubElement(choices, "Label", value=label)
    SubElement(view, "Video", name="video", value="$video", frameRate=str(DEFAULT_RATE), timelineHeight="120")
    write_xml(configuration_of(path), view, declared=False)
    write_json(path, tasks)
    return configuration_of(path)


def document_root(videos: Iterable[Path]) -> Path:
    """Return the parent of the folder with all videos, since Label Studio takes no storage at its root."""
    folders = [video.parent.resolve() for video in videos] or [Path(os.sep)]
    return Path(os.path.commonpath(folders)).parent


def _regions(events: Mapping[str, Sequence[tuple[float, float, float]]]) -> Iterator[dict[str, Any]]:
    in_order = sorted((*event, label) for label, lane in events.items() for event in lane)
    for number, (start, end, score, label) in enumerate(in_order, start=1):
        frames = dict(zip(("start", "end"), frames_of(start, end), strict=True))
        region = {"id": f"event{number}", "from_name": "videoLabels", "to_name": "video", "type": TIMELINE}
        yield region | {"value": {"ranges": [frames], TIMELINE: [label]}, "score": round(float(score), 4)}
