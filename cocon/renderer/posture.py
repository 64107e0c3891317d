"""How an action is represented: key postures, interpolation between them, and the resulting skeleton.

A posture is a handful of numbers in metres (for a person with a leg of 0.83 m) and radians. A list of
(time, posture) becomes smooth channels over time; inverse kinematics then puts the feet where they
belong on the body at hand, so that a planted foot stays planted whatever the body does above it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, fields, replace

import numpy as np
from scipy.interpolate import PchipInterpolator

from cocon.renderer.body import SIDES, Body, Leg
from cocon.renderer.rotations import euler, limb, pitch, roll, transform, unit, without, yaw

Triple = tuple[float, float, float]

REFERENCE_LEG = 0.83
"""Length of hip to ankle, metres, of the person that the numbers of a posture are written for."""

_TOE_OUT = 0.15
_REACH = 0.998  # the usable share of a leg's length, since a knee is never quite straight


@dataclass(frozen=True)
class Posture:
    """One posture; the defaults are a person who stands with hanging arms.

    Attributes:
        root: pelvis relative to where it is when standing at the origin (forward, up, right).
        turn, chest: (roll, yaw, pitch) of the pelvis, and of the chest relative to it.
        neck: (roll, yaw, pitch) of the head relative to the chest.
        left_foot, right_foot: the foot when its sole is flat on the floor (forward, up, right).
        heels: pitch of the left and right foot; negative lifts the heel around the ball of the foot,
            positive the toes around the heel.
        left_upper, left_fore, right_upper, right_fore: directions of the arm's parts in the chest frame.
    """

    root: Triple = (0, 0, 0)
    turn: Triple = (0, 0, 0)
    chest: Triple = (0, 0, 0)
    neck: Triple = (0, 0, 0)
    left_foot: Triple = (0, 0, -0.11)
    right_foot: Triple = (0, 0, 0.11)
    heels: tuple[float, float] = (0, 0)
    left_upper: Triple = (0.08, -1, -0.12)
    left_fore: Triple = (0.25, -1, -0.08)
    right_upper: Triple = (0.08, -1, 0.12)
    right_fore: Triple = (0.25, -1, 0.08)

    def moved(self, forward: float = 0.0, up: float = 0.0) -> Posture:
        """Return this posture shifted forward and up, in metres."""

        def shift(point: Triple) -> Triple:
            return point[0] + forward, point[1] + up, point[2]

        return replace(
            self, root=shift(self.root), left_foot=shift(self.left_foot), right_foot=shift(self.right_foot)
        )


CHANNELS = tuple(field.name for field in fields(Posture))
ARMS = ("left_upper", "left_fore", "right_upper", "right_fore")
Keys = Sequence[tuple[float, Posture]]
Channels = dict[str, np.ndarray]
"""Every attribute of a posture over time: heels (T, 2), all others (T, 3)."""


def interpolate(keys: Keys, times: np.ndarray) -> Channels:
    """Interpolate key postures smoothly, without overshooting them or stopping at each.

    Args:
        keys: postures at increasing times.
        times: (T,), inside the range of the keys.
    """
    key_times = [time for time, _ in keys]
    channels = {}
    for name in CHANNELS:
        values = np.array([getattr(posture, name) for _, posture in keys], float)
        if name in ARMS:
            values = unit(values)
        channels[name] = PchipInterpolator(key_times, values)(times)
    return channels


def mirrored(channels: Channels) -> Channels:
    """Return the channels with left and right exchanged."""
    swap = {"left": "right", "right": "left"}
    result = {}
    for name, values in channels.items():
        side, _, rest = name.partition("_")
        other = f"{swap[side]}_{rest}" if side in swap else name
        if name in ("turn", "chest", "neck"):
            result[other] = values * [-1, -1, 1]
        elif name == "heels":
            result[other] = values[:, ::-1]
        else:
            result[other] = values * [1, 1, -1]
    return result


def advanced(channels: Channels, metres: float) -> Channels:
    """Return the channels shifted forward along the path."""
    step = np.array([metres, 0, 0])
    return channels | {name: channels[name] + step for name in ("root", "left_foot", "right_foot")}


def on_arc(points: np.ndarray, curvature: float) -> np.ndarray:
    """Bend a straight path into an arc, and return the world coordinates of points along it.

    Args:
        points: (..., 3) metres along the path, above it and to its right.
        curvature: 1 / radius in 1/m. Positive turns left, negative turns right, and 0 is straight.
    """
    if abs(curvature) < 1e-6:
        return points
    radius = 1 / curvature
    angle = points[..., 0] * curvature
    distance = radius + points[..., 2]
    return np.stack([distance * np.sin(angle), points[..., 1], distance * np.cos(angle) - radius], -1)


@dataclass(frozen=True)
class Motion:
    """A body that moves.

    Attributes:
        joints: (T, B, 3) in the world, m.
        skinning: (T, B, 3, 4), rest mesh to world.
    """

    joints: np.ndarray
    skinning: np.ndarray

    def placed(self, turn: np.ndarray, shift: np.ndarray) -> Motion:
        """Return this motion rotated about the origin by ``turn`` (3, 3), then moved by ``shift`` (3,)."""
        skinning = turn @ self.skinning
        skinning[..., 3] += shift
        return Motion(transform(turn, self.joints) + shift, skinning)


def animate(body: Body, channels: Channels, curvature: float) -> Motion:
    """Pose a body's skeleton over time, on a floor at y = 0.

    Args:
        body: the person.
        channels: the postures over time.
        curvature: the bend of the path, see :func:`on_arc`.
    """
    leg = body.legs["Left"]
    scale = leg.length / REFERENCE_LEG
    standing = leg.ankle_height + leg.length * _REACH - leg.hip[1]
    root = channels["root"] * scale
    pelvis = euler(channels["turn"] + np.outer(root[:, 0] * curvature, [0, 1, 0]))
    ankles = {}
    feet = {}
    for side, tilt in zip(SIDES, channels["heels"].T, strict=True):
        foot = channels[f"{side.lower()}_foot"] * scale
        direction = foot[:, 0] * curvature - SIDES[side] * _TOE_OUT
        feet[side] = (direction, tilt)
        ankles[side] = on_arc(foot, curvature) + _ankle_over_sole(body.legs[side], direction, tilt)
    root = on_arc(root, curvature) + np.array([0, standing, 0])
    root = _within_reach(body, root, pelvis, ankles)
    turns = _spine(pelvis, channels)
    for side, leg in body.legs.items():
        turns |= _leg(leg, side, ankles[side] - (root + pelvis @ leg.hip), *feet[side])
        turns |= _arm(side, turns["Spine1"], channels)
    return Motion(*body.place(root, turns))


def _ankle_over_sole(leg: Leg, direction: np.ndarray, tilt: np.ndarray) -> np.ndarray:
    """Return the offset (T, 3) from the flat sole to the ankle of a foot tilted about ball or heel."""
    pivot = np.where(tilt[:, None] < 0, leg.ball, leg.heel)
    ankle = np.array([0, leg.ankle_height, 0])
    return transform(yaw(direction), ankle + pivot - transform(pitch(tilt), pivot))


def _within_reach(
    body: Body, root: np.ndarray, pelvis: np.ndarray, ankles: dict[str, np.ndarray]
) -> np.ndarray:
    """Lower the pelvis until every foot near the floor can be reached; a lifted foot need not be."""
    drop = np.zeros(len(root))
    for side, leg in body.legs.items():
        hip = root + pelvis @ leg.hip
        apart = hip - ankles[side]
        reach = leg.length * _REACH
        allowed = np.sqrt(np.maximum(reach**2 - (apart[:, [0, 2]] ** 2).sum(1), (0.3 * reach) ** 2))
        grounded = np.clip(1.5 - (ankles[side][:, 1] - leg.ankle_height) / 0.1, 0, 1)
        drop = np.maximum(drop, grounded * (apart[:, 1] - allowed))
    return root - drop[:, None] * [0, 1, 0]


def _spine(pelvis: np.ndarray, channels: Channels) -> dict[str, np.ndarray]:
    """Return the rotations of the bones from pelvis to head, with each bend spread over three bones."""
    chest = channels["chest"]
    neck = channels["neck"]
    upper = pelvis @ euler(chest)
    return {
        **dict.fromkeys(("Hips", "LHipJoint", "RHipJoint"), pelvis),
        "LowerBack": pelvis @ euler(chest * 0.35),
        "Spine": pelvis @ euler(chest * 0.7),
        "Spine1": upper,
        "Neck": upper @ euler(neck * 0.35),
        "Neck1": upper @ euler(neck * 0.7),
        "Head": upper @ euler(neck),
    }


def _leg(
    leg: Leg, side: str, hip_to_ankle: np.ndarray, direction: np.ndarray, tilt: np.ndarray
) -> dict[str, np.ndarray]:
    """Return a leg's rotations by two-link inverse kinematics.

    The knee points where the foot points, and upwards when the leg is raised.
    """
    distance = np.linalg.norm(hip_to_ankle, axis=1)
    reach = np.clip(distance, 0.3 * leg.length, leg.length * 0.9999)
    along = hip_to_ankle / distance[:, None]
    cosine = (leg.thigh**2 + reach**2 - leg.shank**2) / (2 * leg.thigh * reach)
    angle = np.arccos(np.clip(cosine, -1, 1))[:, None]
    ahead = transform(yaw(direction), np.array([1.0, 0.4, 0]))
    knee_side = unit(without(ahead, along))
    thigh = np.cos(angle) * along + np.sin(angle) * knee_side
    shank = unit(reach[:, None] * along - leg.thigh * thigh)
    hinge = np.cross(knee_side, -along)
    toes = tilt + np.minimum(np.maximum(-tilt, 0), 0.5)
    return {
        f"{side}UpLeg": limb(thigh, hinge),
        f"{side}Leg": limb(shank, hinge),
        f"{side}Foot": yaw(direction) @ pitch(tilt),
        f"{side}ToeBase": yaw(direction) @ pitch(toes),
    }


def _arm(side: str, chest: np.ndarray, channels: Channels) -> dict[str, np.ndarray]:
    """Return an arm's rotations from the directions of its parts. A raised arm lifts the collarbone."""
    upper = unit(channels[f"{side.lower()}_upper"])
    fore = unit(channels[f"{side.lower()}_fore"])
    # A straight arm has no plane of its own: a little of a default keeps the twist continuous.
    bend = without(fore, upper) + 0.12 * without(np.array([1.0, 0.5, -0.2 * SIDES[side]]), upper)
    hinge = np.cross(bend, -upper)
    forearm = chest @ limb(fore, hinge)
    raised = np.clip((upper[:, 1] + 0.1) / 1.1, 0, 1)
    curl = forearm @ roll(-SIDES[side] * 0.5)
    return {
        f"{side}Shoulder": chest @ roll(-SIDES[side] * 0.45 * raised),
        f"{side}Arm": chest @ limb(upper, hinge),
        **dict.fromkeys((f"{side}ForeArm", f"{side}Hand", f"{side}FingerBase", f"{side[0]}Thumb"), forearm),
        f"{side}HandFinger1": curl,
    }
