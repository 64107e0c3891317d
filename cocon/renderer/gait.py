"""Animates walking and running. Feet stay planted in stance, and arms swing against the legs.

The angles at the key instants of the swing follow textbook gait curves (hip and knee flexion of
level walking at 1.3 m/s and of running at 3 m/s).
"""

from dataclasses import dataclass

import numpy as np
from scipy.interpolate import CubicSpline, PchipInterpolator

from cocon.renderer.posture import REFERENCE_LEG, Channels
from cocon.renderer.rotations import unit

_THIGH = 0.43 / 0.83 * REFERENCE_LEG
_SHANK = 0.40 / 0.83 * REFERENCE_LEG
_BALL = np.array([0.135, -0.055])  # ball of the foot from the ankle


@dataclass(frozen=True)
class Gait:
    """One way of moving on two legs. A phase of 1 is a stride, two steps.

    Attributes:
        speed: m/s.
        stride: seconds per stride.
        duty: part of the stride that a foot is on the floor; below one half there is a flight.
        swing: rows of (part of the swing, hip flexion, knee flexion), degrees.
        heel: pitch of the foot at landing and when it leaves the floor, radians.
        bounce: half the range of the pelvis' rise and fall, m.
        crouch: how far the pelvis is below standing height on average, m.
        highest: phase, after landing, at which the pelvis is highest.
        lean: pitch of the pelvis and of the chest.
        arm_swing, elbow: amplitude of the upper arm and bend of the elbow, radians.
        twist: yaw of the chest against the pelvis.
        track: sideways distance of a foot from the middle, m.
    """

    speed: float
    stride: float
    duty: float
    swing: tuple[tuple[float, float, float], ...]
    heel: tuple[float, float]
    bounce: float
    crouch: float
    highest: float
    lean: tuple[float, float]
    arm_swing: float
    elbow: float
    twist: float
    track: float


def gait_channels(gait: Gait, seconds: np.ndarray) -> Channels:
    """Return the posture channels of a person who moves at constant speed.

    Args:
        gait: the parameters of the walk or run.
        seconds: (T,) increasing times.
    """
    phase = seconds / gait.stride
    travelled = gait.speed * seconds
    zero = np.zeros_like(seconds)
    ahead_T2, up_T2, tilt_T2 = _feet(gait, (phase[:, None] + [0, 0.5]) % 1)
    channels = {"heels": tilt_T2}
    rise = np.cos(4 * np.pi * (phase - gait.highest))
    stance_left = np.cos(2 * np.pi * (phase - gait.duty / 2))  # 1 in the middle of the left foot's stance
    channels["root"] = np.stack(
        [travelled, -gait.crouch + gait.bounce * rise, -0.3 * gait.track * stance_left], 1
    )
    legs_apart = np.cos(2 * np.pi * phase)  # 1 when the left foot lands, in front
    channels["turn"] = np.stack(
        [-0.03 * stance_left, -0.35 * gait.twist * legs_apart, gait.lean[0] + zero], 1
    )
    channels["chest"] = np.stack([0.03 * stance_left, gait.twist * legs_apart, gait.lean[1] + zero], 1)
    channels["neck"] = np.stack([zero, -0.6 * gait.twist * legs_apart, -0.8 * sum(gait.lean) + zero], 1)
    for foot, (side, sign) in enumerate((("left", -1), ("right", 1))):
        place = [travelled + ahead_T2[:, foot], up_T2[:, foot], sign * gait.track + zero]
        channels[f"{side}_foot"] = np.stack(place, 1)
        forward = sign * legs_apart  # 1 when this arm is furthest forward
        upper = gait.arm_swing * forward - 0.25 * gait.elbow * gait.arm_swing
        fore = upper + gait.elbow * (1 + 0.2 * forward)
        for part, angle, out in (("upper", upper, 0.16), ("fore", fore, -0.04 - 0.14 * gait.elbow)):
            channels[f"{side}_{part}"] = unit(np.stack([np.sin(angle), -np.cos(angle), sign * out + zero], 1))
    return channels


def _ankle(hip_flexion: float, knee_flexion: float) -> np.ndarray:
    """Return the ankle's position (forward, up) relative to the hip, for angles in degrees."""
    thigh = np.radians(hip_flexion)
    shank = np.radians(hip_flexion - knee_flexion)
    hip_to_knee = _THIGH * np.array([np.sin(thigh), -np.cos(thigh)])
    knee_to_ankle = _SHANK * np.array([np.sin(shank), -np.cos(shank)])
    return hip_to_knee + knee_to_ankle


def _tilted(tilt: float) -> np.ndarray:
    """Return how far the ankle moves (forward, up) when the foot is tilted about its ball."""
    if tilt >= 0:
        return np.zeros(2)
    turned = np.array([[np.cos(tilt), -np.sin(tilt)], [np.sin(tilt), np.cos(tilt)]]) @ _BALL
    result: np.ndarray = _BALL - turned
    return result


def _feet(gait: Gait, phase: np.ndarray) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Return the feet's distance ahead of the pelvis, height and pitch, for phases since landing."""
    landing, leaving = gait.heel
    step = gait.speed * gait.stride * gait.duty
    front = 0.5 * step + 0.02
    key_times = np.array([row[0] for row in gait.swing])
    tilts = np.interp(key_times, [0, 0.25, 0.7, 1], [leaving, leaving * 1.15, leaving * 0.35, landing])
    hip_height = REFERENCE_LEG - gait.crouch
    in_air = [
        _ankle(hip, knee) + np.array([0, hip_height]) - _tilted(tilt)
        for (_, hip, knee), tilt in zip(gait.swing, tilts, strict=True)
    ]
    points = np.array([[front - step, 0], *in_air, [front, 0]])
    velocity = [-gait.speed * gait.stride * (1 - gait.duty), 0.0]
    swing = CubicSpline([0, *key_times, 1], points, bc_type=((1, velocity), (1, velocity)))
    air_tilt = PchipInterpolator([0, *key_times, 1], [leaving, *tilts, landing])
    stance_tilt = PchipInterpolator([0, 0.16, 0.55, 1], [landing, 0, 0, leaving])
    stance_progress = phase / gait.duty
    swing_progress = (phase - gait.duty) / (1 - gait.duty)
    in_stance = phase < gait.duty
    flying = swing(swing_progress.clip(0, 1))
    ahead = np.where(in_stance, front - step * stance_progress, flying[..., 0])
    up = np.where(in_stance, 0, np.maximum(flying[..., 1], 0))
    pitch = np.where(in_stance, stance_tilt(stance_progress.clip(0, 1)), air_tilt(swing_progress.clip(0, 1)))
    return ahead, up, pitch
