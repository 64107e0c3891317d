"""The ten actions of the demo. Each is a function of a person's style, random variation and time.

They are defined by key postures or gait parameters, without motion capture. See :class:`Posture` for the
meaning of the numbers.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import numpy as np

from cocon.renderer.gait import Gait, gait_channels
from cocon.renderer.posture import Channels, Keys, Posture, Triple, interpolate

GRAVITY = 9.81


class Style:
    """How one person performs one action. It is drawn at random, and shared by all that person's clips.

    Attributes:
        vigour: size of the movement, about 1.
        pace: relative duration, -1 quick to 1 slow.
        manner: a free choice between variants, -1 to 1.
        depth: how far a movement goes, 0 to 1.
        width: sideways distance of each foot from the middle, m.
        stand: the standing posture with that distance between the feet.
    """

    def __init__(self, rng: np.random.Generator) -> None:
        self.vigour = rng.uniform(0.8, 1.2)
        self.pace = rng.uniform(-1, 1)
        self.manner = rng.uniform(-1, 1)
        self.depth = rng.uniform(0, 1)
        self.width = rng.uniform(0.09, 0.16)
        self.stand = Posture(left_foot=(0, 0, -self.width), right_foot=(0, 0, self.width))

    def duration(self, seconds: float, spread: float, rng: np.random.Generator) -> float:
        """Draw the duration of one repetition in seconds.

        Args:
            seconds: the typical duration.
            spread: by how many seconds the quickest and the slowest persons differ from it.
            rng: varies each repetition by a few per cent.
        """
        return (seconds + spread * self.pace) * rng.uniform(0.93, 1.07)


# ------------------------------------------------------------------------------- key postures


def _with_arms(posture: Posture, upper: Triple, fore: Triple, **more: Any) -> Posture:
    """Return the posture with these directions for the right arm, and their mirror images for the left."""
    return replace(
        posture,
        right_upper=upper, right_fore=fore,
        left_upper=(upper[0], upper[1], -upper[2]), left_fore=(fore[0], fore[1], -fore[2]),
        **more,
    )  # fmt: skip


def _timed(duration: float, postures: dict[float, Posture]) -> Keys:
    """Convert postures by fraction of a repetition to keys in seconds."""
    return [(fraction * duration, posture) for fraction, posture in postures.items()]


def _jumping_jack(style: Style, rng: np.random.Generator) -> Keys:
    duration = style.duration(0.95, 0.12, rng)
    near = style.width
    far = style.width + 0.24 + 0.1 * style.depth
    bend = 0.15 + 0.25 * abs(style.manner)

    def feet(out: float, up: float = 0.0, heel: float = 0.0) -> dict[str, Any]:
        return {"left_foot": (0, up, -out), "right_foot": (0, up, out), "heels": (heel, heel)}

    closed = _with_arms(Posture(root=(0, -0.06, 0), **feet(near)), (0, -1, 0.25), (0.1, -1, 0.2))
    apart = _with_arms(
        Posture(root=(0, -0.1, 0), **feet(far)), (-0.05, 0.9 * style.vigour, 0.55), (0.05, 1, 0.15 - bend)
    )
    flying = _with_arms(
        Posture(root=(0, 0.06, 0), **feet((near + far) / 2, 0.06, -0.5)), (0.05, -0.05, 1), (0.05, 0.1, 1)
    )
    return _timed(duration, {0: closed, 0.25: flying, 0.5: apart, 0.75: flying, 1: closed})


def _wave(style: Style, rng: np.random.Generator) -> Keys:
    duration = style.duration(0.68, 0.12, rng)
    height = 0.2 + 0.35 * style.depth
    swing = 0.5 * style.vigour
    base = replace(style.stand, root=(0, 0, 0.02 * style.manner), chest=(0.05 * style.manner, 0, 0))
    out = replace(base, right_upper=(0.25, height, 0.9), right_fore=(0.2, 1, 0.15 + swing))
    inwards = replace(base, right_upper=(0.3, height + 0.05, 0.85), right_fore=(0.25, 1, 0.1 - swing))
    return _timed(duration, {0: out, 0.5: inwards, 1: out})


def _squat(style: Style, rng: np.random.Generator) -> Keys:
    duration = style.duration(1.9, 0.3, rng)
    width = style.width + 0.06
    up = Posture(left_foot=(0, 0, -width), right_foot=(0, 0, width))
    down = replace(
        up, root=(-0.12, -0.34 - 0.13 * style.depth, 0), turn=(0, 0, -0.35 * style.vigour),
        chest=(0, 0, -0.2), neck=(0, 0, 0.25),
    )  # fmt: skip
    if style.manner > -0.2:
        down = _with_arms(down, (1, -0.15, 0.2), (1, 0, -0.1))
    else:
        down = _with_arms(down, (0.5, -0.8, 0.3), (0.4, 0.6, -0.6))
    return _timed(duration, {0: up, 0.1: up, 0.45: down, 0.57: down, 0.92: up, 1: up})


def _bow(style: Style, rng: np.random.Generator) -> Keys:
    duration = style.duration(2.2, 0.3, rng)
    down = replace(
        style.stand, root=(-0.14, -0.04 - 0.08 * style.depth, 0), turn=(0, 0, -0.75 * style.vigour),
        chest=(0, 0, -0.65 * style.vigour), neck=(0, 0, 0.1 * style.manner),
    )  # fmt: skip
    down = _with_arms(down, (0.9, -0.9, 0.15), (0.9, -0.9, -0.05))
    up = style.stand
    return _timed(duration, {0: up, 0.1: up, 0.45: down, 0.55: down, 0.9: up, 1: up})


def _clap(style: Style, rng: np.random.Generator) -> Keys:
    duration = style.duration(0.58, 0.08, rng)
    height = 0.15 + 0.3 * style.depth
    spread = _with_arms(style.stand, (0.55, -0.6 + height, 0.75), (0.9, 0.15 + height, 0.45 * style.vigour))
    closed = _with_arms(style.stand, (0.7, -0.7 + height, 0.3), (0.75, 0.15 + height, -0.6))
    return _timed(duration, {0: spread, 0.48: closed, 0.56: closed, 1: spread})


def _box(style: Style, rng: np.random.Generator) -> Keys:
    duration = style.duration(1.0, 0.15, rng)
    guard = Posture(
        root=(0, -0.09, 0), turn=(0, -0.35, 0), neck=(0, 0.25, 0), heels=(0, -0.25),
        left_foot=(0.17, 0, -0.13), right_foot=(-0.15, 0, 0.15),
        left_upper=(0.45, -0.85, -0.2), left_fore=(0.45, 0.85, 0.3),
        right_upper=(0.25, -0.9, 0.3), right_fore=(0.55, 0.8, -0.25),
    )  # fmt: skip
    jab = replace(
        guard, root=(0.07, -0.1, 0), chest=(0, -0.3 * style.vigour, 0), neck=(0, 0.55, 0),
        left_upper=(1, -0.02, 0.05), left_fore=(1, 0.03, 0.12),
    )  # fmt: skip
    cross = replace(
        guard, root=(0.1, -0.11, 0), chest=(0, 0.75 * style.vigour, 0), neck=(0, -0.4, 0), heels=(0, -0.6),
        right_upper=(1, -0.03, -0.3), right_fore=(1, 0.02, -0.3),
    )  # fmt: skip
    if rng.random() < 0.7:
        return _timed(duration, {0: guard, 0.12: guard, 0.3: jab, 0.46: guard, 0.7: cross, 1: guard})
    return _timed(duration, {0: guard, 0.25: jab, 0.5: guard, 0.75: jab, 1: guard})


def _kick(style: Style, rng: np.random.Generator) -> Keys:
    duration = style.duration(1.5, 0.2, rng)
    height = 0.45 + 0.35 * style.depth
    guard = Posture(
        root=(0, -0.05, 0), turn=(0, -0.2, 0), neck=(0, 0.15, 0),
        left_foot=(0.12, 0, -0.1), right_foot=(-0.16, 0, 0.12),
        left_upper=(0.4, -0.85, -0.25), left_fore=(0.45, 0.8, 0.3),
        right_upper=(0.25, -0.9, 0.3), right_fore=(0.5, 0.75, -0.2),
    )  # fmt: skip
    chamber = replace(
        guard, root=(0.09, -0.03, -0.07), turn=(0, -0.1, 0.08), right_foot=(0.22, 0.42, 0.05),
        heels=(0, -0.6),
    )  # fmt: skip
    strike = replace(
        guard, root=(0.1, -0.04, -0.07), turn=(0, 0.15, 0.24), chest=(0, 0, -0.12),
        right_foot=(0.84, height, 0.02), heels=(0, 0),
        left_upper=(0.1, -0.8, -0.5), right_upper=(-0.3, -0.8, 0.5),
    )  # fmt: skip
    order = {0: guard, 0.1: guard, 0.33: chamber, 0.48: strike, 0.64: chamber, 0.9: guard, 1: guard}
    return _timed(duration, order)


def _jump(style: Style, rng: np.random.Generator) -> Keys:
    """Crouch, leave the floor, fly by the law of gravity, land, stand up; some people jump forwards."""
    forward = 0.0 if style.depth < 0.5 else 0.3 * style.vigour
    height = 0.2 + 0.16 * style.depth
    flight_time = 2 * np.sqrt(2 * height / GRAVITY)
    ground_time = style.duration(1.15, 0.2, rng)
    crouch = replace(
        style.stand, root=(-0.05, -0.3, 0), turn=(0, 0, -0.35), chest=(0, 0, -0.25), neck=(0, 0, 0.2)
    )
    crouch = _with_arms(crouch, (-0.6, -0.8, 0.2), (-0.5, -0.9, 0.2))
    stretched = replace(style.stand, root=(0, 0.05, 0), heels=(-0.9, -0.9))
    stretched = _with_arms(stretched, (0.8, 0.6 * style.vigour, 0.2), (0.6, 1, 0.1))
    tiptoe = replace(style.stand, heels=(-0.5, -0.5))
    tucked = _with_arms(tiptoe, (0.6, 0.8 * style.vigour, 0.3), (0.4, 1, 0.1), root=(0, -0.08, 0))
    touch = _with_arms(tiptoe, (0.7, 0.1, 0.4), (0.9, 0.2, 0.2), root=(0, -0.06, 0))
    landed = replace(style.stand, root=(-0.03, -0.24, 0), turn=(0, 0, -0.25), chest=(0, 0, -0.15))
    landed = _with_arms(landed, (0.5, -0.8, 0.4), (0.8, -0.3, 0.2))
    takeoff = 0.52 * ground_time
    landing = 0.52 * ground_time + flight_time
    keys = [
        (0, style.stand),
        (0.08 * ground_time, style.stand),
        (0.36 * ground_time, crouch),
        (takeoff, stretched),
    ]
    for fraction in (0.25, 0.5, 0.75):
        above = height * (1 - (2 * fraction - 1) ** 2)
        keys.append((takeoff + fraction * flight_time, tucked.moved(fraction * forward, above)))
    keys += [
        (landing, touch.moved(forward)),
        (landing + 0.14 * ground_time, landed.moved(forward)),
        (landing + 0.44 * ground_time, style.stand.moved(forward)),
        (landing + 0.48 * ground_time, style.stand.moved(forward)),
    ]
    return keys


def _repeated(cycle: Callable[[Style, np.random.Generator], Keys]) -> Callable[..., Channels]:
    """Return an action that repeats a cycle of key postures, each time with small variations."""

    def channels(style: Style, rng: np.random.Generator, seconds: np.ndarray) -> Channels:
        start = rng.uniform(0, 2)
        keys: list[tuple[float, Posture]] = []
        time = 0.0
        forward = 0.0
        while time <= start + seconds[-1]:
            repetition = cycle(style, rng)
            keys += [(time + offset, posture.moved(forward)) for offset, posture in repetition[:-1]]
            end, last = repetition[-1]
            time = time + end
            forward = forward + last.root[0] - repetition[0][1].root[0]
        keys.append((time, repetition[0][1].moved(forward)))
        return interpolate(keys, start + seconds)

    return channels


# ------------------------------------------------------------------------------------- gaits


def _walk(style: Style, rng: np.random.Generator, seconds: np.ndarray) -> Channels:
    speed = (1.15 + 0.2 * style.manner) * (0.6 + 0.4 * style.vigour)
    gait = Gait(
        speed=speed,
        stride=1.1 + 0.1 * style.pace,
        duty=0.62,
        swing=((0.12, -5, 50), (0.35, 12, 62), (0.62, 27, 42), (0.85, 27, 12)),
        heel=(0.28, -0.75),
        bounce=0.02,
        crouch=0.035,
        highest=0.3,
        lean=(-0.02, -0.04 - 0.04 * style.depth),
        arm_swing=0.42 * style.vigour,
        elbow=0.25 + 0.25 * style.depth,
        twist=0.12,
        track=0.7 * style.width,
    )
    return gait_channels(gait, seconds + rng.uniform(0, 2))


def _run(style: Style, rng: np.random.Generator, seconds: np.ndarray) -> Channels:
    gait = Gait(
        speed=(2.3 + 0.3 * style.manner) * (0.7 + 0.3 * style.vigour),
        stride=0.7 + 0.05 * style.pace,
        duty=0.35,
        swing=(
            (0.14, -14, 48), (0.32, 4, 85 + 15 * style.depth), (0.5, 28, 100 + 15 * style.depth),
            (0.7, 48 + 8 * style.depth, 82), (0.87, 42, 42),
        ),
        heel=(0.1, -0.95),
        bounce=0.04,
        crouch=0.055,
        highest=0.425,
        lean=(-0.08, -0.1 - 0.08 * style.depth),
        arm_swing=0.65 * style.vigour,
        elbow=1.5 + 0.25 * style.manner,
        twist=0.22,
        track=0.45 * style.width,
    )  # fmt: skip
    return gait_channels(gait, seconds + rng.uniform(0, 2))


ACTIONS: dict[str, Callable[[Style, np.random.Generator, np.ndarray], Channels]] = {
    "walk": _walk,
    "run": _run,
    "jump": _repeated(_jump),
    "jumping_jack": _repeated(_jumping_jack),
    "wave": _repeated(_wave),
    "squat": _repeated(_squat),
    "bow": _repeated(_bow),
    "clap": _repeated(_clap),
    "box": _repeated(_box),
    "kick": _repeated(_kick),
}
"""The actions by name. Each begins at a random phase.

An action takes a person's style, a random generator and (T,) increasing seconds from 0, and returns channels.
"""
