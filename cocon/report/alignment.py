"""Soft alignment of two videos: heatmaps of the cosines between their blocks."""

from dataclasses import dataclass, field

import numpy as np
from markupsafe import Markup

from cocon.report.charts import shaded
from cocon.report.inputs import Inputs, PageSection
from cocon.report.pictures import shown_by, spaced, thumbnail

_STRIP = 9
_HEIGHT = 96


@dataclass(frozen=True)
class Heatmap:
    """Cosines of one view: their range, and the drawing shaded from the lowest to the highest."""

    view: str
    low: float
    high: float
    drawing: Markup


@dataclass(frozen=True)
class ShownVideo:
    """One of two videos: frames of every second block in their order."""

    id: str
    label: str
    pictures: list[str]


@dataclass(frozen=True)
class VideoPair:
    """Two videos and their heatmaps; blocks of the first are rows, of the second columns."""

    first: ShownVideo
    second: ShownVideo
    heatmaps: list[Heatmap]


@dataclass
class AlignmentSection(PageSection):
    """Pairs of one class, and one of two classes."""

    blocks: int = 0
    pairs: list[VideoPair] = field(default_factory=list)


def section(inputs: Inputs) -> AlignmentSection:
    """Encode the blocks of a few test videos with every view's network, on the CPU."""
    page = AlignmentSection("alignment", "Alignment of two videos", "Alignment")
    chosen = choose_pairs(inputs)
    if not chosen:
        page.missing.append("No class has two test videos with frames, so there is nothing to align.")
        return page
    from cocon.evaluation.alignment import BLOCKS, align, block_features
    from cocon.training.checkpoint import load_encoder

    page.blocks = BLOCKS
    ids = list(dict.fromkeys(video for pair in chosen for video in pair))
    features: dict[str, dict[str, np.ndarray]] = {}
    for view, shards in inputs.shards.items():
        path = inputs.pretrained / inputs.pretraining / f"{view}.safetensors"
        with page.on_failure(f"Blocks cannot be encoded by {inputs.pretraining}, {view}"):
            network, info = load_encoder(path, view=view)
            features[view] = {video: block_features(network, shards, video, info.clip) for video in ids}
    if features:
        for first, second in chosen:
            heatmaps = [
                _heatmap(align(h[first], h[second]), view, first, second) for view, h in features.items()
            ]
            page.pairs.append(VideoPair(_video(inputs, first), _video(inputs, second), heatmaps))
    return page


def choose_pairs(inputs: Inputs) -> list[tuple[str, str]]:
    """The first two test videos of two classes, evenly spaced, of different groups where possible; then the
    first videos of these two classes. The choice does not depend on results."""
    by_class: dict[str, list[str]] = {}
    for video_id in filter(inputs.is_test, inputs.with_frames()):
        if label := inputs.label(video_id):
            by_class.setdefault(label, []).append(video_id)
    pairs = []
    for label in spaced(sorted(name for name, ids in by_class.items() if len(ids) > 1), 2):
        first, *others = by_class[label]
        group = inputs.videos[first].group
        other = next((video for video in others if inputs.videos[video].group != group), others[0])
        pairs.append((first, other))
    return [*pairs, (pairs[0][0], pairs[1][0])] if len(pairs) == 2 else pairs


def _heatmap(cosines_NM: np.ndarray, view: str, first: str, second: str) -> Heatmap:
    low, high = float(cosines_NM.min()), float(cosines_NM.max())
    name = f"Cosines of blocks, {view}: rows {first}, columns {second}"
    return Heatmap(view, low, high, shaded((cosines_NM - low) / max(high - low, 1e-6), name))


def _video(inputs: Inputs, video_id: str) -> ShownVideo:
    view = shown_by(inputs.shards)
    pictures = []
    if view is not None:
        frames = spaced(range(inputs.tables[view][video_id].frames), _STRIP)
        pictures = [thumbnail(frame, _HEIGHT) for frame in inputs.shards[view].read(video_id, frames)]
    return ShownVideo(video_id, inputs.label(video_id), pictures)
