"""One person's body: its shape, its skeleton, and the mesh in any posture."""

import numpy as np

from cocon.renderer.makehuman import load_template
from cocon.renderer.rotations import align, transform

SIDES = {"Left": -1, "Right": 1}
_DOWN = np.array([0.0, -1.0, 0.0])


class Leg:
    """Lengths of one leg, and its foot relative to the ankle with the sole flat (metres).

    Args:
        at: (3,) joints of the body at rest, by the names of their bones.
        side: a key of ``SIDES``.
        sole: height of the sole.
    """

    def __init__(self, at: dict[str, np.ndarray], side: str, sole: float) -> None:
        hip, knee, ankle = (at[side + bone] for bone in ("UpLeg", "Leg", "Foot"))
        self.hip: np.ndarray = hip - at["Hips"]  # (3,) from the pelvis joint
        self.thigh = float(np.linalg.norm(knee - hip))
        self.shank = float(np.linalg.norm(ankle - knee))
        self.length = self.thigh + self.shank  # hip to ankle with a straight knee
        self.ankle_height: float = ankle[1] - sole
        self.ball = (at[side + "ToeBase"] - ankle) * [1, 1, 0]  # (3,) joint of the toes, from the ankle
        self.heel = np.array([-0.055, -self.ankle_height, 0.0])  # rearmost point of the sole


class Body:
    """The body of a young adult, with a random shape.

    Attributes:
        sex: "male" or "female".
        vertices, joints: (V, 3) and (B, 3) at rest, m.
        height: the body's height, m.
        legs: the dimensions of the "Left" and the "Right" leg.
    """

    def __init__(self, rng: np.random.Generator) -> None:
        self.template = load_template()
        self.sex = str(rng.choice(["male", "female"]))
        shape = _shape(rng, self.sex)
        strengths = np.array([shape.get(name, 0.0) for name in self.template.morph_names], np.float32)
        used = np.flatnonzero(strengths)
        morph = np.tensordot(strengths[used], self.template.morphs[used].astype(np.float32), 1)
        self.vertices = (self.template.vertices + morph).astype(float)
        self.joints = self.template.joints(self.vertices, self.template.heads)
        self._rest = self._hanging_limbs()
        heights = self.vertices[self.template.body, 1]
        self.height = float(np.ptp(heights))
        joint_by_bone = dict(zip(self.template.bones, self.joints, strict=True))
        self.legs = {side: Leg(joint_by_bone, side, heights.min()) for side in SIDES}

    def _hanging_limbs(self) -> np.ndarray:
        """Return the rotations (B, 3, 3) that make the rest pose's arms and legs hang straight down."""
        rest = np.tile(np.eye(3), (len(self.template.bones), 1, 1))
        bone_vectors = self.template.joints(self.vertices, self.template.tails) - self.joints
        for side in SIDES:
            hand = (f"{side}Hand", f"{side}FingerBase", f"{side[0]}Thumb", f"{side}HandFinger1")
            for upper, lower, followers in (("Arm", "ForeArm", hand), ("UpLeg", "Leg", ())):
                upper_rotation = align(bone_vectors[self.template.bone(side + upper)], _DOWN)
                lower_rotation = (
                    align(upper_rotation @ bone_vectors[self.template.bone(side + lower)], _DOWN)
                    @ upper_rotation
                )
                rest[self.template.bone(side + upper)] = upper_rotation
                for bone in (side + lower, *followers):
                    rest[self.template.bone(bone)] = lower_rotation
        return rest

    def place(self, root: np.ndarray, turns: dict[str, np.ndarray]) -> tuple[np.ndarray, np.ndarray]:
        """Put the skeleton into the world.

        Args:
            root: (T, 3) position of the pelvis joint.
            turns: (T, 3, 3) rotation of every bone from the pose with hanging limbs.

        Returns:
            (T, B, 3) joints and (T, B, 3, 4) affine maps from the rest mesh to the world.
        """
        names = self.template.bones
        turned = np.stack([turns[name] for name in names], 1) @ self._rest
        joints = np.empty((len(root), len(names), 3))
        for index, parent in enumerate(self.template.parents):
            if parent < 0:
                joints[:, index] = root
            else:
                offset = self.joints[index] - self.joints[parent]
                joints[:, index] = joints[:, parent] + turned[:, parent] @ offset
        shift = joints - transform(turned, self.joints)
        return joints, np.concatenate([turned, shift[..., None]], -1)


def _shape(rng: np.random.Generator, sex: str) -> dict[str, float]:
    """Draw a body shape, as the strength of each morph by name. Other morphs have strength zero."""
    muscle = rng.uniform(0, 1)
    weight = rng.uniform(0.15, 0.85)
    height = rng.uniform(-0.35, 0.35)
    shape = {
        f"universal-{sex}-young-{muscle_level}muscle-{weight_level}weight": muscle_share * weight_share
        for muscle_level, muscle_share in _three_levels(muscle).items()
        for weight_level, weight_share in _three_levels(weight).items()
    }
    for origin, share in zip(("african", "asian", "caucasian"), rng.dirichlet([0.5] * 3), strict=True):
        shape[f"{origin}-{sex}-young"] = share
    average = f"{sex}-young-averagemuscle-averageweight"
    shape[f"{average}-{'maxheight' if height > 0 else 'minheight'}"] = abs(height)
    shape[f"{average}-idealproportions"] = rng.uniform(0, 0.8)
    return shape


def _three_levels(value: float) -> dict[str, float]:
    """Express a value from 0 to 1 as a blend of MakeHuman's three levels."""
    return {"min": max(0, 1 - 2 * value), "average": 1 - abs(2 * value - 1), "max": max(0, 2 * value - 1)}
