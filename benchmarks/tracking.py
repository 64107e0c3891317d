"""How often --per-person misses a person or changes their number, on the rendered clips of two persons.

    cocon render --persons 2 --root pairs
    python -m benchmarks.tracking pairs

A person counts in the frames in which most of their joints are visible, and is found if a box overlaps theirs
by 0.3 (intersection over union). A number is exchanged if it goes to the other person, and renewed if a
person gets one that nobody had.

Last run: one of 887 boxes was missed, and no number was exchanged.
"""

import argparse
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np

from cocon.config.schema import Clip
from cocon.inference.persons.person import Person
from cocon.inference.persons.scene import find_persons
from cocon.inference.views.features import FeatureExtractor
from cocon.own.tables.inputs import videos_from
from cocon.renderer import FRAMES_PER_SECOND
from cocon.renderer.truth import Truth
from cocon.text.terminal import aligned
from cocon.video.tracks import pairs

_MIN_IOU = 0.3
#: While two persons overlap, either box fits either. A number counts as theirs from so many frames on.
_MIN_FRAMES = 5
_COLUMNS = ("visible", "missed", "exchanged", "renewed", "false persons")


def corners(regions: Sequence[Sequence[int]]) -> np.ndarray:
    """Convert x, y, width and height to x1, y1, x2, y2, (N, 4)."""
    return np.reshape([(x, y, x + width, y + height) for x, y, width, height in regions], (-1, 4))


def errors(persons: Sequence[Person], truth: Truth) -> Counter[str]:
    """Count the visible and the missed persons over all frames of a clip, and the wrong numbers."""
    assert truth.persons is not None
    counts: Counter[str] = Counter()
    matched_frames: Counter[tuple[int, int]] = Counter()
    for frame, masks_PHW in enumerate(truth.persons.astype(np.uint8)):
        actors = np.flatnonzero(truth.joints_visible[frame].mean(1) > 0.5)
        true_boxes = [cv2.boundingRect(masks_PHW[actor]) for actor in actors]
        boxes = {
            person.number: box for person in persons if (box := person.box_at(frame / FRAMES_PER_SECOND))
        }
        matches = pairs(corners(true_boxes), corners(list(boxes.values())), _MIN_IOU)
        counts["visible"] += len(actors)
        counts["missed"] += len(actors) - len(matches)
        matched_frames.update((actors[row], list(boxes)[column]) for row, column in matches.items())
    links = [link for link, frames in matched_frames.items() if frames >= _MIN_FRAMES]
    number_count = len({number for _, number in links})
    actor_count = len({actor for actor, _ in links})
    counts["exchanged"] = len(links) - number_count
    counts["renewed"] = max(number_count - actor_count, 0)
    counts["false persons"] = len(persons) - len({number for _, number in matched_frames})
    return counts


def main() -> None:
    """Print a row per clip, and their sum."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("root", type=Path, help="the folder of the rendered pairs")
    root = parser.parse_args().root
    by_clip = {}
    with FeatureExtractor(Clip(), {}) as features:
        for scene in find_persons(features, videos_from([str(root / "videos")])):
            name = scene.video.path.stem
            by_clip[name] = errors(scene.persons, Truth.load(root / "truth" / f"{name}.npz"))
    by_clip["all"] = sum(by_clip.values(), Counter())
    rows = [[name, *(str(counts[column]) for column in _COLUMNS)] for name, counts in by_clip.items()]
    print(aligned([["clip", *_COLUMNS], *rows]))


if __name__ == "__main__":
    main()
