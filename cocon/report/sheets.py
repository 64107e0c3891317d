"""Contact sheets: the same instants of a video in every view, one below the other."""

from collections.abc import Iterable
from dataclasses import dataclass, field

import numpy as np

from cocon.registry.views import PHOTOGRAPH, VIEWS
from cocon.report import pictures
from cocon.report.flow_colour import colour_of_stored, wheel_picture
from cocon.report.inputs import Inputs, PageSection
from cocon.shards import ShardSet

_SHEETS = 6
_FRAMES = 8
_HEIGHT = 180


@dataclass
class Sheet:
    """One video: ``pictures[view]`` are data URIs, one per instant.

    ``apart``: each person of the poses has a different colour.
    """

    id: str
    label: str
    frames: list[int]
    seconds: list[float]
    length: int
    aspect: float
    pictures: dict[str, list[str]] = field(default_factory=dict)
    flow_scale: float | None = None
    apart: bool = False


@dataclass
class SheetsSection(PageSection):
    """A few videos, and the legend of the flow colours."""

    sheets: list[Sheet] = field(default_factory=list)
    views: list[str] = field(default_factory=list)
    wheel: str = ""

    def of(self, content: str) -> list[str]:
        """The views of such content; see :class:`cocon.registry.views.View`."""
        return [view for view in self.views if VIEWS[view].content == content]


def section(inputs: Inputs) -> SheetsSection:
    """Draw one video of each of the first classes, evenly chosen, from the test videos where known."""
    page = SheetsSection("sheets", "What the extractors saw", "Views", views=list(inputs.shards))
    if not page.views:
        page.missing.append("There are no shards, so there is nothing to show.")
        return page
    page.missing += [text for key, text in inputs.missing.items() if key.startswith("shards/")]
    for video_id in _choose(inputs):
        with page.on_failure(f"The video {video_id} cannot be shown"):
            page.sheets.append(_sheet(inputs, video_id))
    if not page.sheets:
        page.missing.append("No video has frames in all of these views.")
    if page.sheets and page.of("vectors"):
        page.wheel = pictures.png_uri(wheel_picture(160))
    return page


def _choose(inputs: Inputs) -> list[str]:
    """Ids of a few videos with frames in all views: one per class, classes evenly spaced.

    Within a class, test videos come first, then the order of the ids.
    """
    usable = inputs.with_frames()
    first_of: dict[str, str] = {}
    for video_id in sorted(usable, key=lambda video_id: not inputs.is_test(video_id)):
        first_of.setdefault(inputs.label(video_id), video_id)
    if len(first_of) == 1:  # no labels, or a single class
        return usable[:_SHEETS]
    return [first_of[label] for label in pictures.spaced(sorted(first_of), _SHEETS)]


def _sheet(inputs: Inputs, video_id: str) -> Sheet:
    rows = [table[video_id] for table in inputs.tables.values()]
    length = min(row.frames for row in rows)
    frames = pictures.spaced(range(length), _FRAMES)
    seconds = [frame / (rows[0].fps or 1.0) for frame in frames]
    sheet = Sheet(video_id, inputs.label(video_id), frames, seconds, length, rows[0].width / rows[0].height)
    rgb = _fitted(inputs.shards[PHOTOGRAPH].read(video_id, frames)) if PHOTOGRAPH in inputs.shards else []
    for view, shards in inputs.shards.items():
        if view == PHOTOGRAPH:
            drawn = rgb
        elif VIEWS[view].content == "vectors":
            bound = float(shards.shards[0].parameters.get("bound", 20.0))
            painted_THW3, sheet.flow_scale = colour_of_stored(shards.read(video_id, frames), bound)
            drawn = _fitted(painted_THW3)
        elif VIEWS[view].content == "heatmaps":
            drawn, sheet.apart = _persons(shards, sheet, rgb)
        else:
            drawn = _fitted(map(pictures.grey_to_rgb, shards.read(video_id, frames)))
        sheet.pictures[view] = [pictures.jpeg_uri(picture) for picture in drawn]
    return sheet


def _fitted(frames: Iterable[np.ndarray]) -> list[np.ndarray]:
    return [pictures.fit(frame, _HEIGHT) for frame in frames]


def _persons(shards: ShardSet, sheet: Sheet, rgb: list[np.ndarray]) -> tuple[list[np.ndarray], bool]:
    persons, row = shards.keypoints(sheet.id), shards.videos[sheet.id]
    numbers = pictures.numbers_of_persons(persons)
    blank = np.full((_HEIGHT, max(1, round(_HEIGHT * row.width / row.height)), 3), 60, np.uint8)
    drawn = [
        pictures.draw_skeleton(picture // 2 + 40, persons[frame], numbers[frame] if numbers else None)
        for picture, frame in zip(rgb or [blank] * len(sheet.frames), sheet.frames, strict=True)
    ]
    return drawn, numbers is not None
