"""How well --per-person follows a person near the camera, alone and beside a distant one.

    python -m benchmarks.person_sizes [CLIPS] [--seed 0]

The frames have 1280 x 720 px. The near persons are rendered, at three distances, or are those of a folder of
clips, which are enlarged to the frame's width. A rendered person of a seventh to a fifth of the frame's
height is pasted beside each. The output is one JSON object. It has the per cent of the time in which each
person is followed under one number, and the count of all further numbers.

Last run: the near person was never lost. The distant one was followed for all of the time in 12 rendered
scenes, and for 75 % of it in 20 clips of signers.
"""

import argparse
import json
import tempfile
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import islice
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from cocon.config.schema import Clip
from cocon.datasets.manifest import Video
from cocon.files.videos import videos_below
from cocon.inference.persons.detection import DETECTION_FPS
from cocon.inference.persons.person import Person
from cocon.inference.persons.scene import find_persons
from cocon.inference.views.features import FeatureExtractor
from cocon.renderer import FRAMES_PER_SECOND
from cocon.renderer.clip import ClipKey, make_clip, write_video
from cocon.video import open_video
from cocon.video.tracks import overlaps

_WIDTH = 1280
_HEIGHT = 720
#: The frames of a scene, all of which the detector sees.
_FRAMES = 8
_ACTIONS = ("wave", "clap", "squat", "box")
#: The heights of whole persons, as multiples of the frame's. The nearest is seen from the thighs up.
_NEAR_HEIGHTS = (1.5, 0.9, 0.45)
_DISTANT_HEIGHTS = (1 / 5, 1 / 6, 1 / 7)
#: A box is the distant person's from this intersection over union, and the near one's from this height, px.
_MIN_IOU = 0.3
_MIN_NEAR_HEIGHT = _HEIGHT / 4


class Figure(NamedTuple):
    """A rendered person in the smallest rectangle that holds their movement."""

    frames_THWC: np.ndarray
    masks_THW: np.ndarray
    background_HWC: np.ndarray


def rendered(action: str, subject: int, seed: int) -> Figure:
    """Render a person at the detector's frame rate."""
    step = round(FRAMES_PER_SECOND / DETECTION_FPS)
    key = ClipKey(seed, action, subject, take=1, frames=step * _FRAMES, size=320)
    frames_THWC, truth = make_clip(key, flow_every=key.frames)
    x, y, width, height = cv2.boundingRect(truth.mask.any(0).astype(np.uint8))
    inside = np.s_[::step, y : y + height, x : x + width]
    is_hidden_HW = cv2.dilate(truth.mask[0].astype(np.uint8), np.ones((5, 5), np.uint8))
    background_HWC = cv2.inpaint(frames_THWC[0], is_hidden_HW, 3, cv2.INPAINT_TELEA)
    return Figure(frames_THWC[inside], truth.mask[inside], background_HWC)


def pasted(
    scene_THWC: np.ndarray, figure: Figure, height: float, middle: int, top: int
) -> tuple[np.ndarray, np.ndarray]:
    """Return a copy of a scene with a person of ``height`` px in it, and their x1, y1, x2, y2."""
    scale = height / figure.masks_THW.shape[1]
    size = (round(scale * figure.masks_THW.shape[2]), round(height))
    left = middle - size[0] // 2
    interpolation = cv2.INTER_AREA if scale < 1 else cv2.INTER_LINEAR
    joint_THWC = scene_THWC.copy()
    for joint_HWC, frame_HWC, mask_HW in zip(joint_THWC, figure.frames_THWC, figure.masks_THW, strict=True):
        place_HWC = joint_HWC[top : top + size[1], left : left + size[0]]
        person_HWC = cv2.resize(frame_HWC, size, interpolation=interpolation)[: len(place_HWC)]
        alpha_HW = cv2.resize(mask_HW.astype(np.float32), size, interpolation=interpolation)[: len(place_HWC)]
        place_HWC[:] = cv2.blendLinear(person_HWC, place_HWC, alpha_HW, 1 - alpha_HW)
    return joint_THWC, np.array([left, top, left + size[0], top + size[1]])


def rendered_scenes(figures: Sequence[Figure]) -> Iterator[np.ndarray]:
    """Yield the frames of each person at each of the near distances."""
    for figure in figures:
        empty_THWC = np.stack([cv2.resize(figure.background_HWC, (_WIDTH, _HEIGHT))] * _FRAMES)
        for height in _NEAR_HEIGHTS:
            yield pasted(empty_THWC, figure, height * _HEIGHT, _WIDTH // 2, top=50)[0]


def filmed_scenes(clips: Path) -> Iterator[np.ndarray]:
    """Yield the first frames of each clip, enlarged to the frame's width and cut to its height."""
    for path in sorted(videos_below(clips)):
        with open_video(path, as_displayed=True) as video:
            frames = [instant.frame for instant in islice(video.instants(DETECTION_FPS), _FRAMES)]
        height = max(_HEIGHT, round(video.height * _WIDTH / video.width))
        top = (height - _HEIGHT) // 2
        yield np.stack([cv2.resize(frame, (_WIDTH, height))[top : top + _HEIGHT] for frame in frames])


def persons_in(features: FeatureExtractor, frames_THWC: np.ndarray) -> Sequence[Person]:
    """Write frames as a video, and return its tracked persons."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "scene.mp4")
        write_video(path, frames_THWC, round(DETECTION_FPS))
        (scene,) = find_persons(features, [Video("scene", path, "", "", {})])
    return scene.persons


def followed(persons: Sequence[Person], distant_4: np.ndarray, frames: int) -> tuple[float, float, int]:
    """Return the shares of the time of the near and of the distant person, and the further numbers."""
    near = [0.0]
    distant = [0.0]
    for person in persons:
        share = (person.span.end - person.span.start) * DETECTION_FPS / frames
        box_4 = np.median(person.boxes, axis=0)
        if overlaps(box_4[None], distant_4[None]).item() >= _MIN_IOU:
            distant.append(share)
        elif box_4[3] - box_4[1] >= _MIN_NEAR_HEIGHT:
            near.append(share)
    return max(near), max(distant), len(persons) - any(near) - any(distant)


def main() -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="?", help="a folder of clips of one near person each")
    parser.add_argument("--seed", type=int, default=0, help="of the rendered persons and their places")
    args = parser.parse_args()
    figures = [rendered(action, subject, args.seed) for subject, action in enumerate(_ACTIONS, 1)]
    random = np.random.default_rng(args.seed)
    shares = defaultdict(list)
    further = {"further numbers alone": 0, "further numbers together": 0}
    with FeatureExtractor(Clip(), {}) as features:
        for alone_THWC in filmed_scenes(args.clips) if args.clips else rendered_scenes(figures):
            figure = figures[random.integers(len(figures))]
            height = _HEIGHT * random.choice(_DISTANT_HEIGHTS)
            middle = _WIDTH // 2 + random.choice([-1, 1]) * random.integers(350, 560)
            joint_THWC, distant_4 = pasted(alone_THWC, figure, height, middle, top=random.integers(100, 400))

            near, _, extra = followed(persons_in(features, alone_THWC), distant_4, len(alone_THWC))
            shares["near alone"].append(near)
            further["further numbers alone"] += extra
            near, distant, extra = followed(persons_in(features, joint_THWC), distant_4, len(joint_THWC))
            shares["near beside distant"].append(near)
            shares["distant"].append(distant)
            further["further numbers together"] += extra
    per_cent = {name: round(100 * float(np.mean(values)), 1) for name, values in shares.items()}
    print(json.dumps({"scenes": len(shares["distant"]), **per_cent, **further}))


if __name__ == "__main__":
    main()
