"""Contact sheets: the same instants of a video in every view, one below the other."""

from collections.abc import Iterable

import numpy as np

from cocon.data.windows import frames_at, nearest_frames, places_of
from cocon.registry.views import PHOTOGRAPH, VIEWS, view_named
from cocon.report import pictures
from cocon.report.flow_colour import colour_of_stored, wheel_picture
from cocon.report.inputs import Inputs, Missing, Values
from cocon.shards import ShardSet
from cocon.text.words import counted

_SHEETS = 6
_FRAMES = 8
_HEIGHT = 180


def section(inputs: Inputs, missing: Missing) -> Values:
    """Draw one video of each of some classes, evenly chosen, from the test videos where known."""
    if not inputs.shards:
        missing.append("There are no shards, so there is nothing to show.")
        return {}
    missing += inputs.missing["shards"]
    sheets = {}
    for video_id in _choose(inputs):
        with missing.on_failure(f"The video {video_id} cannot be shown"):
            sheets[video_id] = _sheet(inputs, video_id)
    if not sheets:
        missing.append("No video has frames in all of these views.")
        return {}
    contents = {view_named(view).content for view in inputs.shards}
    wheel = pictures.png_uri(wheel_picture(160))
    return {"sheets": sheets, "subject": _subject(inputs, list(sheets)), "contents": contents, "wheel": wheel}


def _subject(inputs: Inputs, shown: list[str]) -> str:
    """Say which videos are shown, for the caption."""
    labels = {inputs.label(video) for video in shown} - {""}
    if len(labels) < 2:
        return counted(len(shown), "video")
    if inputs.summary.multi_label:
        return f"{len(shown)} videos with different labels"
    classes = {video.label for video in inputs.videos.values()} - {""}
    subject = "One video per class"
    if len(labels) < len(classes):
        subject = f"One video each of {len(labels)} of the {len(classes):,} classes"
    return f"{subject} and one without a label" if len(labels) < len(shown) else subject


def _choose(inputs: Inputs) -> list[str]:
    """Return the ids of a few videos with frames in all views, one from each of some classes.

    Within a class, test videos come first, then the order of the ids.
    """
    usable = inputs.with_frames()
    labels = {video: inputs.label(video) for video in sorted(usable, key=inputs.is_test, reverse=True)}
    chosen = pictures.first_of_classes(labels, _SHEETS)
    return chosen if len(chosen) > 1 else usable[:_SHEETS]  # no labels, or a single class


def _sheet(inputs: Inputs, video_id: str) -> Values:
    """Return one video's sheet: ``pictures[view]`` are data URIs, and ``rims[view]`` scales a flow.

    ``apart``: each person of the poses has a different colour.
    """
    rows = [shards.videos[video_id] for shards in inputs.shards.values()]
    length = min(row.frames for view, row in zip(inputs.shards, rows, strict=True) if view in VIEWS)
    frames = pictures.spaced(range(length), _FRAMES)
    sheet: Values = {"first": rows[0], "length": length, "frames": frames, "pictures": {}, "rims": {}}
    sheet["times"] = next(iter(inputs.shards.values())).times(video_id)[frames]
    rgb = _fitted(inputs.shards[PHOTOGRAPH].read(video_id, frames)) if PHOTOGRAPH in inputs.shards else []
    for (view, shards), row in zip(inputs.shards.items(), rows, strict=True):
        if view == PHOTOGRAPH:
            drawn = rgb
        elif view_named(view).origin and inputs.lead:  # only recordings have another lead than an accuracy
            drawn = _fitted(_at_times(shards, video_id, sheet["times"]))
        elif view_named(view).origin:
            drawn = _fitted(shards.read(video_id, frames_at(places_of(np.array(frames), length), row.frames)))
        elif view_named(view).content == "vectors":
            bound = float(shards.shards[0].parameters.get("bound", 20.0))
            painted_THW3, sheet["rims"][view] = colour_of_stored(shards.read(video_id, frames), bound)
            drawn = _fitted(painted_THW3)
        elif view_named(view).content == "heatmaps":
            persons = shards.keypoints(video_id)
            numbers = pictures.numbers_of_persons(persons)
            sheet["apart"] = numbers is not None
            blank = np.full((_HEIGHT, max(1, round(_HEIGHT * row.width / row.height)), 3), 60, np.uint8)
            drawn = [
                pictures.draw_skeleton(below // 2 + 40, persons[frame], numbers[frame] if numbers else None)
                for below, frame in zip(rgb or [blank] * len(frames), frames, strict=True)
            ]
        else:
            drawn = _fitted(map(pictures.grey_to_rgb, shards.read(video_id, frames)))
        sheet["pictures"][view] = [pictures.jpeg_uri(picture) for picture in drawn]
    return sheet


def _at_times(shards: ShardSet, video_id: str, seconds_T: np.ndarray) -> np.ndarray:
    """Return what a second camera shows at some seconds of a recording; black while it does not run."""
    times = shards.times(video_id)
    frames_THWC = shards.read(video_id, nearest_frames(seconds_T, times))
    frames_THWC[(seconds_T < times[0] - np.diff(times).max()) | (seconds_T > times[-1])] = 0
    return frames_THWC


def _fitted(frames: Iterable[np.ndarray]) -> list[np.ndarray]:
    return [pictures.fit(frame, _HEIGHT) for frame in frames]
