"""Clips of an arm that swings, as two cameras, a tracker and a sensor have recorded them."""

from pathlib import Path

import cv2
import numpy as np

from cocon.files import write_csv
from cocon.renderer.clip import write_video

#: the angle by which the arm turns, in radians
ACTIONS = {"left": -2.0, "right": 2.0}
#: the clips that lack a file, by folder: one is trained on and one is tested
LACKING = {"camera2": ("left_s1", "right_s5"), "imu": ("right_s2", "left_s6")}
#: on top of the recipe `observed`, so that it takes seconds
SETTINGS = {
    "recipes": {
        "observed": {
            "network": {"width": 4, "features": 16},
            "pretraining": {
                "stage1": {"steps": 1},
                "stage2": {"steps": 6, "min_epochs": 1},
                "warmup_steps": 2,
            },
            "evaluation": {"protocols": ["linear"]},
        }
    }
}


def record(folder: Path) -> None:
    """Write ``videos``, ``camera2``, ``skeleton``, ``imu`` and ``table.csv``.

    Four people train and two are tested. A clip's files differ in their names, rates and lengths.
    """
    for view in ("videos", "camera2", "skeleton", "imu"):
        (folder / view).mkdir(parents=True)
    rows = []
    for action, turn in ACTIONS.items():
        for person in range(1, 7):
            name = f"{action}_s{person}"
            swing = turn * (1 + 0.03 * (-1) ** person / person)
            frames = 24 + person
            _film(folder / f"videos/{name}_color.mp4", _hand(swing, frames))
            _film(folder / f"camera2/{name}_depth.mp4", _hand(swing, frames + 9)[:, ::-1])
            hand_T3 = np.c_[_hand(swing, frames), np.full(frames, 0.1)]
            joints = [f"{joint}_{axis}" for joint in ("wrist", "elbow", "shoulder") for axis in "xyz"]
            _table(folder / f"skeleton/{name}.csv", np.c_[hand_T3, 0.6 * hand_T3, 0.2 * hand_T3], joints)
            gravity_N2 = _hand(swing, 3 * frames)
            channels = ["acc_x", "acc_y", "acc_z"]
            _table(folder / f"imu/{name}_inertial.csv", np.c_[gravity_N2, gravity_N2.prod(1)], channels)
            split = "train" if person < 5 else "test"
            rows.append(
                {"video": f"{name}_color.mp4", "label": action, "split": split, "group": f"s{person}"}
            )
    write_csv(folder / "table.csv", rows, list(rows[0]))
    for view, names in LACKING.items():
        for name in names:
            next((folder / view).glob(f"{name}_*")).unlink()


def _hand(swing: float, samples: int) -> np.ndarray:
    angles_T = np.linspace(0, swing, samples)
    return np.c_[np.sin(angles_T), np.cos(angles_T)]


def _film(path: Path, hand_T2: np.ndarray) -> None:
    frames = np.zeros((len(hand_T2), 48, 64, 3), np.uint8)
    for frame, (x, y) in zip(frames, hand_T2, strict=True):
        cv2.line(frame, (32, 24), (round(32 + 20 * x), round(24 + 20 * y)), (220, 220, 220), 5)
    write_video(path, frames)


def _table(path: Path, values: np.ndarray, columns: list[str]) -> None:
    np.savetxt(path, values, "%.4f", ",", header=",".join(columns), comments="")
