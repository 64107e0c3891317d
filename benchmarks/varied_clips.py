"""Clips as unlike each other as the renderer can make them, with their true views: to pretrain on.

One to three persons, who may leave the picture, near and far, in light and dark. The truth is spoiled as
extractors spoil it, since the encoders will see extracted views. Sizes suit the recipe ``small``.
"""

from dataclasses import replace

import cv2
import numpy as np

from cocon.renderer.actions import ACTIONS
from cocon.renderer.camera import Filming
from cocon.renderer.clip import ARM_REACH, ClipKey, shoot
from cocon.renderer.pairs import Role, actor_in
from cocon.renderer.scene import Scene
from cocon.renderer.truth import Truth

FRAMES, SIZE = 26, 72
_FIRST_SUBJECT = 10_000  # far from the numbers of the demo's people


def make_varied(number: int) -> dict[str, np.ndarray]:
    """Render a clip of T = ``FRAMES`` frames of S = ``SIZE`` px, about ten a second.

    Returns:
        rgb: uint8 (T, S, S, 3); flow: float32 (T, S, S, 2), px between neighbours in a camera's video; mask:
        uint8 (T, S, S, 1); pose: float32 (T, P, 17, 3), x and y as fractions of the frame, and a score.
    """
    key = ClipKey(0, "varied", number, 1, FRAMES + 1, SIZE)
    pictures, truth = _filmed(key)
    rng = key.of_clip("faults")
    views = {
        "rgb": _exposed(pictures, rng),
        "flow": _estimated_flow(truth.flow, rng),
        **_found_persons(truth, rng),
    }
    return {view: frames[:FRAMES] for view, frames in views.items()}


def _filmed(key: ClipKey) -> tuple[np.ndarray, Truth]:
    rng = key.of_clip("cast")
    fill = rng.uniform(0.35, 1.15)
    filming = replace(Filming.random(rng), fill=fill, elevation=rng.uniform(-0.05, 0.5))
    filming = replace(filming, drift=filming.drift * rng.uniform(1, 5))
    seconds = np.arange(key.frames) / rng.uniform(8, 18)  # people are quicker and slower than the demo's
    persons = rng.choice([1, 2, 3], p=[0.5, 0.42, 0.08])
    across_P = (np.arange(persons) - (persons - 1) / 2) * rng.uniform(0.4, 0.9) / fill
    actors = []
    for place, across in enumerate(across_P + rng.normal(0, 0.15 / fill, persons)):
        role = Role(str(rng.choice(list(ACTIONS))), across, rng.normal(0, 0.3), rng.uniform(0, 360))
        own = replace(key, action=role.action, subject=_FIRST_SUBJECT + 3 * key.subject + place)
        actors.append(actor_in(own, role, filming.azimuth, seconds))
    hips_PT3 = np.array([a.motion.joints[:, a.body.template.bone("Hips")] for a in actors])
    radius = float(np.linalg.norm(hips_PT3[..., [0, 2]], axis=-1).max())
    scene = Scene(rng, radius, ARM_REACH, filming.azimuth, seconds[-1])
    looked_at_T3 = np.zeros((key.frames, 3)) if filming.static else hips_PT3.mean(0)
    cameras = filming.cameras(looked_at_T3, actors[0].body.height, key.size, seconds, rng)
    return shoot(actors, scene, cameras, seconds, flow_every=1)


def _blurred(x_THWC: np.ndarray, sigma: float) -> np.ndarray:
    frames = [cv2.GaussianBlur(x, (0, 0), sigma) for x in x_THWC.astype(np.float32)]
    return np.reshape(frames, x_THWC.shape)


def _exposed(pictures: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    """With blur and noise; one clip in four is dark."""
    light = rng.uniform(0.08, 0.5) if rng.random() < 0.25 else rng.uniform(0.7, 1.4)
    x = light * 255 * (_blurred(pictures, rng.uniform(0.1, 0.9)) / 255) ** rng.uniform(0.7, 1.4)
    noise = rng.standard_normal(x.shape, np.float32) * rng.uniform(0, 3)
    exposed: np.ndarray = np.clip(x + noise, 0, 255).astype(np.uint8)
    return exposed


def _estimated_flow(flow_THW2: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    """Of a camera with up to three times the frames a second, with soft edges and smooth errors."""
    errors = rng.standard_normal(flow_THW2.shape, np.float32) * rng.uniform(0, 0.5) ** 2
    return _blurred(flow_THW2 * rng.uniform(0.33, 0.8) + errors, rng.uniform(0.7, 2))


def _found_persons(truth: Truth, rng: np.random.Generator) -> dict[str, np.ndarray]:
    """Mask and pose, in which persons are missed in some frames and joints tremble."""
    frames = len(truth.mask)
    masks_TPHW = truth.mask[:, None] if truth.persons is None else truth.persons
    found_TP = rng.random(masks_TPHW.shape[:2]) >= max(0, rng.uniform(-0.4, 0.25))
    mask_THW1 = (masks_TPHW & found_TP[..., None, None]).max(1)[..., None]
    mask_THW1 = np.clip(_blurred(mask_THW1, rng.uniform(0.5, 1.5)) * rng.uniform(255, 450), 0, 255)
    joints_TPJ2 = (truth.joints.reshape(frames, -1, 17, 2) + 0.5) / SIZE
    joints_TPJ2 = np.clip(joints_TPJ2 + rng.normal(0, rng.uniform(0.002, 0.015), joints_TPJ2.shape), 0, 1)
    seen_TPJ = truth.joints_visible.reshape(frames, -1, 17) & found_TP[..., None]
    scores_TPJ = seen_TPJ * rng.uniform(0.35, 0.9) * rng.uniform(0.6, 1, seen_TPJ.shape)
    pose_TPJ3 = np.concatenate([joints_TPJ2, scores_TPJ[..., None]], -1).astype(np.float32)
    return {"mask": mask_THW1.astype(np.uint8), "pose": pose_TPJ3}
