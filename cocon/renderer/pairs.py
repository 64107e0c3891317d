"""Renders twelve clips of two persons each, to score backends that detect several persons.

Nothing is trained on them, and they show other people than the demo data set. The two persons are apart or
close, near or far, hide each other, enter or leave.
"""

from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

import cv2
import numpy as np

from cocon.files import write_csv
from cocon.files.written import replacing, set_aside
from cocon.machine.workers import in_processes
from cocon.renderer import FRAMES_PER_SECOND
from cocon.renderer.camera import Filming
from cocon.renderer.clip import Actor, ClipKey, act, film, person_of, write_video
from cocon.renderer.truth import Truth
from cocon.text.progress import RENDERING, progress_of

FRAMES = 40
SIZE = 240
FLOW_EVERY = 10
_WALKING_RADIUS = 10.0  # metres, enough for a walk without a bend
_FIRST_SUBJECT = 1001  # far from the numbers of the demo's people


@dataclass(frozen=True)
class Role:
    """What one of the persons does, and where in the picture.

    Attributes:
        action: a class of the demo data set.
        across: metres to the right of the picture's middle, halfway through the clip.
        towards: metres towards the camera from the middle of the scene.
        facing: the direction in degrees, where 0 faces the camera and 90 the right of the picture.
    """

    action: str
    across: float
    towards: float
    facing: float


@dataclass(frozen=True)
class Pair:
    """Two persons and how they are filmed.

    Attributes:
        fill: height of a standing person as a part of the picture's height, at the middle of the scene.
        first, second: the persons.
        follows: the camera follows them; else it stands still.
    """

    fill: float
    first: Role
    second: Role
    follows: bool = False


PAIRS = {
    "apart": Pair(0.5, Role("wave", -0.8, 0, 10), Role("clap", 0.8, 0.2, -15)),
    "near_and_far": Pair(0.6, Role("box", -0.5, 0.4, 40), Role("jumping_jack", 1.1, -4.5, 0)),
    "in_front": Pair(0.55, Role("squat", 0, -0.6, 0), Role("walk", 0, 0.6, 90)),
    "behind": Pair(0.5, Role("jumping_jack", 0.2, 0.5, 170), Role("walk", 0, -0.8, -90)),
    "close": Pair(0.55, Role("box", -0.4, 0, 80), Role("bow", 0.45, 0.1, -85)),
    "leaves": Pair(0.5, Role("clap", -0.6, 0, 20), Role("walk", 1.4, 0.5, 90)),
    "enters": Pair(0.45, Role("kick", 0.7, -0.4, -20), Role("walk", -1.8, 0.4, 90)),
    "crossing": Pair(0.42, Role("walk", 0, 0.5, 90), Role("run", 0, -0.9, -90)),
    "small": Pair(0.26, Role("jump", -1.2, 0, 30), Role("kick", 1.0, 0.5, -60)),
    "half_hidden": Pair(0.55, Role("clap", 0, 0.35, 0), Role("wave", 0.35, -0.6, 0)),
    "followed": Pair(0.5, Role("walk", -0.2, 0.4, 60), Role("walk", 0.3, -0.5, 60), follows=True),
    "small_crossing": Pair(0.28, Role("walk", 0, 0.5, 90), Role("walk", 0, -0.5, -90)),
}
"""The clips by name."""


def render_pairs(root: Path, seed: int = 0, processes: int = 1) -> None:
    """Render the clips to ``root/videos`` and their truth to ``root/truth``, for the ids in :data:`PAIRS`.

    A table ``videos.csv`` with the columns video, first and second (the actions) is written last.

    Args:
        root: the output folder.
        seed: determines the persons and scenes.
        processes: the number of clips that are rendered at the same time.

    Raises:
        AssetError: the model of the human body cannot be downloaded.
    """
    rendered = in_processes(partial(_render_clip, root, seed), list(PAIRS), processes)
    for _ in progress_of(rendered, len(PAIRS), RENDERING):
        pass
    rows = [
        {"video": f"{name}.mp4", "first": pair.first.action, "second": pair.second.action}
        for name, pair in PAIRS.items()
    ]
    table = root / "videos.csv"
    with replacing(table):
        write_csv(table, rows, ["video", "first", "second"])


def _render_clip(root: Path, seed: int, name: str) -> None:
    """Render one clip; runs in a worker process."""
    cv2.setNumThreads(1)
    frames, truth = make_pair(name, seed)
    truth_file = root / "truth" / f"{name}.npz"
    video = root / "videos" / f"{name}.mp4"
    if video.exists() and not truth_file.exists():  # every clip of ours has its truth
        set_aside(video)
    truth.save(truth_file)
    write_video(video, frames)


def make_pair(name: str, seed: int = 0, frames: int = FRAMES, size: int = SIZE) -> tuple[np.ndarray, Truth]:
    """Render one clip.

    Args:
        name: a key of :data:`PAIRS`.
        seed: determines the persons and the scene.
        frames: the number of frames.
        size: width and height, px.

    Returns:
        (T, H, W, 3) uint8 frames and their truth, of two persons.
    """
    pair = PAIRS[name]
    key = ClipKey(seed, f"pair {name}", 0, 1, frames, size)
    filming = replace(Filming.random(key.of_clip("filming")), static=not pair.follows, fill=pair.fill)
    seconds = np.arange(frames) / FRAMES_PER_SECOND
    subject = _FIRST_SUBJECT + 2 * list(PAIRS).index(name)
    actors = [
        actor_in(replace(key, action=role.action, subject=number), role, filming.azimuth, seconds)
        for number, role in ((subject, pair.first), (subject + 1, pair.second))
    ]
    hips_PT3 = np.array([actor.hips for actor in actors])
    radius = float(np.linalg.norm(hips_PT3[..., [0, 2]], axis=-1).max())
    looked_at_T3 = hips_PT3.mean(0) if pair.follows else np.zeros((frames, 3))
    return film(key, actors, filming, radius, looked_at_T3, FLOW_EVERY)


def actor_in(key: ClipKey, role: Role, azimuth: float, seconds: np.ndarray) -> Actor:
    """Return a person who is placed and turned as a role asks.

    Args:
        key: identifies the person and the action.
        role: the position and direction relative to the camera.
        azimuth: the camera's direction as seen from the scene, radians.
        seconds: (T,) the times of the frames.
    """
    body, figure = person_of(key)
    to_camera = np.array([np.cos(azimuth), 0, np.sin(azimuth)])
    to_right = np.array([np.sin(azimuth), 0, -np.cos(azimuth)])
    forward = np.cos(np.radians(role.facing)) * to_camera + np.sin(np.radians(role.facing)) * to_right
    up = np.array([0.0, 1, 0])
    turn = np.stack([forward, up, np.cross(forward, up)], 1)
    place = role.across * to_right + role.towards * to_camera
    return Actor(body, figure, act(key, body, seconds, _WALKING_RADIUS).placed(turn, place))
