"""Tracks and sensors as they were read: on a frame of their video, where a wrong size or a shift shows."""

import numpy as np

from cocon.datasets.chunks import range_id
from cocon.registry.views import PHOTOGRAPH, SIGNAL
from cocon.report import pictures, signal_pictures
from cocon.report.inputs import Inputs, Missing, Values
from cocon.shards import ShardSet
from cocon.shards.ranges import range_of
from cocon.signals.body import length, sure_points
from cocon.signals.sketch import Sketch
from cocon.video import Footage, Span

#: So many recordings are drawn on their videos, any of which may be the wrong one, and so many without.
_ON_VIDEOS = 24
_ALONE = 6
_HEIGHT = 240


def section(inputs: Inputs, missing: Missing) -> Values:
    """Return the values of the section's template; none for a data set without observed views."""
    missing += inputs.missing["signals"]
    views = {name: _view(inputs, name, missing) for name in inputs.signals}
    return {"views": views} if views else {}


def _view(inputs: Inputs, name: str, missing: Missing) -> Values:
    shard = inputs.signals[name]
    layout = shard.measures.layout
    of_clips = shard.view.endswith(SIGNAL)
    paths = {
        video.id if of_clips else range_of(video.id)[0]: video.location for video in inputs.videos.values()
    }
    frames = inputs.shards.get(PHOTOGRAPH) if layout.dimensions == 2 and shard.measures.in_pixels else None
    drawn = []
    lost_RP = []
    for recording in pictures.spaced(list(shard.videos), _ON_VIDEOS if frames else _ALONE):
        with missing.on_failure(f"The view {name} of {recording} cannot be shown"):
            signal = shard.signal(recording)
            sketch = Sketch(signal)
            lost_RP.append(np.isnan(sure_points(signal, shard.measures.least_confidence)[..., 0]).mean(0))
            if frames:
                picture, when = _on_video(sketch, frames, recording, Footage.of(paths[recording]))
            elif sketch.is_keypoints:
                row = _telling_row(sketch)
                picture = signal_pictures.on_its_way(sketch, row)
                when = sketch.times_N[row]
            else:
                picture = signal_pictures.curves(sketch, range(len(sketch.times_N)))
                when = sketch.times_N[-1]
            drawn.append((recording, picture, when, lost_RP[-1].mean()))
    return {
        "measures": shard.measures,
        "count": len(shard.videos),
        "without": sorted(paths.keys() - shard.videos.keys()),
        "on_videos": bool(frames),
        "drawn": drawn,
        "lost": np.mean(lost_RP, 0).tolist() if lost_RP else [],
    }


def _telling_row(sketch: Sketch) -> int:
    """Return a late sample in which the animals are seen and move quickly, so that a wrong clock shows."""
    rows = np.array(pictures.spaced(range(len(sketch.times_N) // 2, len(sketch.times_N) * 9 // 10 + 1), 200))
    moved_RP = length(sketch.values_NPD[rows] - sketch.values_NPD[(rows - 3).clip(0)])
    speeds_R = np.median(np.nan_to_num(moved_RP), axis=1)
    return int(rows[np.lexsort([speeds_R, np.isfinite(moved_RP).sum(1)])[-1]])


def _on_video(sketch: Sketch, frames: ShardSet, recording: str, footage: Footage) -> tuple[str, float]:
    """Return a frame of the video with the skeletons drawn in, and its time in seconds."""
    wanted = float(sketch.times_N[_telling_row(sketch)])
    video = range_id(recording, Span(max(0.0, wanted - 1), wanted + 1))
    if video not in frames.videos:  # a clip that is a range of its file
        video = recording
    times_F = frames.times(video)[:-1]
    frame = int(abs(times_F - wanted).argmin())
    stored = frames.videos[video]
    points_P2 = sketch.values_NPD[abs(sketch.times_N - times_F[frame]).argmin()]
    if region := footage.region:
        points_P2 = points_P2 + sketch.origin(region) - region[:2]
    points_P2 = points_P2 - stored.borders
    below = pictures.thumbnail(frames.read(video, [frame])[0], min(_HEIGHT, 2 * stored.height))
    picture = signal_pictures.on_frame(sketch, points_P2, below, stored.source_width, stored.source_height)
    return picture, times_F[frame]
