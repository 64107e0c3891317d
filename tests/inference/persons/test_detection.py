"""Near and distant persons are found in one frame, and each of them once."""

from types import SimpleNamespace

import numpy as np
import pytest

from cocon.datasets.manifest import Video
from cocon.inference.in_memory import write_losslessly
from cocon.inference.persons import detection
from cocon.inference.persons.detection import CONFIDENT, Detector
from cocon.inference.persons.scene import find_persons
from cocon.video import Region

SCENE = Region(0, 0, 1280, 720)
#: x1, y1, x2, y2 in the scene.
NEAR = (320, 0, 960, 720)
CHEST = (400, 200, 900, 460)
MIDDLE = (40, 100, 160, 400)
DISTANT = (1100, 300, 1140, 420)
BEHIND_NEAR = (340, 20, 380, 140)


class Network:
    """Stands in for MoveNet. It is given the score of each box, for the coarse and for the fine input."""

    machine = SimpleNamespace(quiet=True)

    def __init__(self, coarse: dict, fine: dict) -> None:
        self.scores_by_width = {320: coarse, 640: fine}

    def detect_persons(self, frames_THWC: np.ndarray) -> np.ndarray:
        width = frames_THWC.shape[2]
        candidates_TP5 = np.zeros((len(frames_THWC), 6, 5))
        for row, (box, score) in enumerate(self.scores_by_width[width].items()):
            candidates_TP5[:, row] = *np.multiply(box, width / SCENE.width), score
        return candidates_TP5


@pytest.mark.parametrize(
    ("coarse", "fine", "expected"),
    [
        ({NEAR: 0.7}, {DISTANT: 0.3}, [NEAR, DISTANT]),
        ({NEAR: 0.3}, {DISTANT: 0.3, CHEST: 0.5}, [NEAR, DISTANT]),
        ({NEAR: 0.7}, {BEHIND_NEAR: 0.3}, [NEAR, BEHIND_NEAR]),
        ({MIDDLE: 0.5, DISTANT: 0.3}, {MIDDLE: 0.5, DISTANT: 0.3}, [MIDDLE, DISTANT]),
        ({MIDDLE: 0.5}, {MIDDLE: 0.1, DISTANT: 0.3}, [MIDDLE, DISTANT]),
        ({NEAR: 0.15}, {MIDDLE: 0.5, CHEST: 0.5, DISTANT: 0.3}, [MIDDLE, CHEST, DISTANT]),
    ],
    ids=["each in one input", "a part", "behind", "in both", "weak in the fine", "weak in the coarse"],
)
def test_each_person_is_found_once(coarse: dict, fine: dict, expected: list) -> None:
    (found,) = Detector(Network(coarse, fine))([np.full((180, 320, 3), 128, np.uint8)], SCENE)
    assert sorted(map(tuple, found.boxes_P4[found.scores_P >= CONFIDENT].tolist())) == sorted(expected)


def test_a_near_person_keeps_the_number_when_a_distant_one_comes(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(detection, "_FRAMES_PER_CHOICE", 2)
    answers = iter([False, True, False])
    monkeypatch.setattr(Detector, "_shows_small_person", lambda *_: next(answers))
    path = tmp_path / "a.mov"
    write_losslessly(path, np.full((6, 72, 128, 3), 128, np.uint8), detection.DETECTION_FPS)
    (scene,) = find_persons(Network({NEAR: 0.7}, {DISTANT: 0.3, CHEST: 0.5}), [Video("a", path, "", "", {})])
    assert [len(person.times) for person in scene.persons] == [6, 2]
