"""Soft alignment of two videos: heatmaps of the cosines between their blocks."""

import numpy as np

from cocon.grouping import grouped
from cocon.report.charts import element, shades, svg
from cocon.report.inputs import Inputs, Missing, Values
from cocon.report.pictures import filmstrip, spaced

_STRIP = 9  # frames above the heatmaps
_SIDE = 216.0  # of a heatmap's longer side


def section(inputs: Inputs, missing: Missing) -> Values:
    """Encode the blocks of a few test videos with every view's network, on the CPU."""
    if not inputs.has_videos:
        return {}
    chosen = _choose_pairs(inputs)
    if not chosen:
        missing.append("No class has two test videos with frames, so there is nothing to align.")
        return {}
    from cocon.evaluation.alignment import BLOCKS, block_features, block_frames
    from cocon.training.network_file import load_network

    ids = list(dict.fromkeys(video for pair in chosen for video in pair))
    heatmaps: dict[tuple[str, str], list[Values]] = {}
    for view, shards in inputs.shards.items():
        path = inputs.encoders / inputs.pretraining / f"{view}.safetensors"
        with missing.on_failure(f"Blocks cannot be encoded by {inputs.pretraining}, {view}"):
            network, info = load_network(path, view=view)
            blocks = {}
            for video in ids:
                # In a short video, neighbouring blocks have the same frames.
                frames_NK = block_frames(shards.videos[video].frames, info.clip)
                _, distinct = np.unique(frames_NK, axis=0, return_index=True)
                blocks[video] = block_features(network, shards, video, info.clip)[distinct]
            for first, second in chosen:
                heatmap = _heatmap(blocks[first] @ blocks[second].T, view, first, second)
                heatmaps.setdefault((first, second), []).append(heatmap)
    if not heatmaps:
        return {}
    films = {}
    for video in ids:
        with missing.on_failure(f"The video {video} cannot be shown"):
            films[video] = filmstrip(inputs.shards, video, _STRIP)
    return {"blocks": BLOCKS, "pairs": heatmaps, "films": films}


def _choose_pairs(inputs: Inputs) -> list[tuple[str, str]]:
    """Return a pair of test videos from each of two classes, and a pair across these classes.

    A pair is of different groups where possible. The choice does not depend on any result.
    """
    by_class = grouped(filter(inputs.is_test, inputs.with_frames()), inputs.label)
    pairs = []
    for label in spaced(sorted(name for name, ids in by_class.items() if name and len(ids) > 1), 2):
        first, *others = by_class[label]
        group = inputs.videos[first].group
        other = next((video for video in others if inputs.videos[video].group != group), others[0])
        pairs.append((first, other))
    return [*pairs, (pairs[0][0], pairs[1][0])] if len(pairs) == 2 else pairs


def _heatmap(cosines_NM: np.ndarray, view: str, first: str, second: str) -> Values:
    """Return the cosines' range and shape, and their drawing, shaded from the lowest to the highest."""
    low = float(cosines_NM.min())
    high = float(cosines_NM.max())
    rows, columns = cosines_NM.shape
    cell = _SIDE / max(rows, columns)
    squares = shades((cosines_NM - low) / max(high - low, 1e-6), cell, levels=20)
    parts = [squares, element("rect", "frame", width=cell * columns, height=cell * rows)]
    name = f"Cosines of blocks, {view}: rows {first}, columns {second}"
    drawing = svg("heatmap", f"-1 -1 {_SIDE + 2:.0f} {cell * rows + 2:.0f}", name, parts)
    return {"view": view, "low": low, "high": high, "rows": rows, "columns": columns, "drawing": drawing}
