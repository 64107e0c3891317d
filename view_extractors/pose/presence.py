"""Decides from a few dozen frames whether videos show persons: ``python -m view_extractors.pose.presence``.

MoveNet finds a "person" in many frames of animals, but with uncertain keypoints that lie elsewhere in another
picture of the same thing. So it looks twice: at the frame, and at a mirrored close-up of what it found.

Standard input is a JSON list of ``[path, start, end]``, in seconds; ``end`` may be Infinity.
Standard output is the JSON object of :func:`look_at`.
"""

import json
import math
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

import numpy as np

from cocon.config.schema import MovenetParameters
from cocon.registry.views import VIEWS
from cocon.video import VideoError, duration
from cocon.video.samples import frame_near
from view_extractors.base import Resources
from view_extractors.mask.selfie import cut_out, squares_around
from view_extractors.networks.movenet import MoveNet

Range = tuple[str, float, float]

_FRAMES = 48
#: a frame with this much :func:`agreement` shows a person; animals reached 0.31, and 0.5 is usual for persons
CONVINCING = 0.35
#: This many frames must show a person. It is few, because persons may be absent or blurred most of the time.
_ENOUGH = 4
#: side of the close-up, as a multiple of the person's box
_MARGIN = 1.5
#: The width of a keypoint's Gaussian, as a share of the close-up's side.
_SIGMA = 0.06
_GOLDEN = (math.sqrt(5) - 1) / 2


def agreement(first_J3: np.ndarray, second_PJ3: np.ndarray) -> float:
    """Return a pose's confidence-weighted keypoint similarity to the closest of some others, from 0 to 1.

    Keypoints are x and y as shares of the close-up's side, and the certainty.
    """
    near_PJ = np.exp(-np.square(first_J3[:, :2] - second_PJ3[..., :2]).sum(-1) / (2 * _SIGMA**2))
    return float((near_PJ * np.sqrt(first_J3[:, 2] * second_PJ3[..., 2])).mean(1).max(initial=0))


class TwoLooks:
    """Scores an RGB frame by the :func:`agreement` of its best person with a mirrored close-up."""

    def __init__(self) -> None:
        self._far = MoveNet(MovenetParameters(persons=1), Resources(device="cpu"))
        self._near = MoveNet(MovenetParameters(frame_long_side=192), Resources(device="cpu"))

    def __call__(self, frame: np.ndarray) -> float:
        """Run the network once, and again if it finds somebody."""
        in_frame = self._far.infer([frame])[0]
        if not len(in_frame.boxes_P4):
            return 0.0
        square_4 = squares_around(in_frame.boxes_P4, _MARGIN)[0]
        close_up = np.ascontiguousarray(cut_out(frame, square_4)[:, ::-1])
        in_close_up = self._near.infer([close_up])[0]
        assert in_frame.keypoints_PJ3 is not None
        assert in_close_up.keypoints_PJ3 is not None
        side = square_4[2] - square_4[0]
        px = len(close_up)
        first_J3 = (in_frame.keypoints_PJ3[0] - [*square_4[:2], 0]) / [side, side, 1]
        second_PJ3 = (in_close_up.keypoints_PJ3[:, VIEWS["pose"].mirrored] - [px, 0, 0]) / [-px, px, 1]
        return agreement(first_J3, second_PJ3)


def look_at(ranges: Sequence[Range]) -> dict[str, int]:
    """Look at frames from all over some videos, until enough of them show a person.

    Returns:
        ``frames`` that were looked at, how many of them are ``convincing``, and the verdict ``persons``.
    """
    frames = convincing = 0
    for score in map(TwoLooks(), sample_frames(ranges)):
        frames += 1
        convincing += score >= CONVINCING
        if convincing == _ENOUGH:
            break
    return {"frames": frames, "convincing": convincing, "persons": convincing * _FRAMES >= _ENOUGH * frames}


def sample_frames(ranges: Sequence[Range]) -> Iterator[np.ndarray]:
    """Yield a few dozen RGB frames, spread over the videos and their times; broken videos are skipped."""
    for number in range(_FRAMES if ranges else 0):
        path, start, end = ranges[number * len(ranges) // _FRAMES]
        # Not the very ends: somebody puts the animal in, and takes it out.
        part = 0.1 + 0.8 * ((0.5 + number * _GOLDEN) % 1)
        try:
            yield frame_near(Path(path), start + part * (min(end, duration(Path(path))) - start))
        except VideoError:  # the extraction reports it
            continue


if __name__ == "__main__":
    json.dump(look_at(json.load(sys.stdin)), sys.stdout)
