"""Rendered people in rooms that tell the action in training, and another action in the test."""

from dataclasses import dataclass
from itertools import product

import numpy as np
import pytest
import torch

from cocon.config.schema import Clip, Linear, Network, Retrieval
from cocon.data.augmentation import to_network_input
from cocon.datasets.labelled_split import Split
from cocon.evaluation.fusion import fuse_weighted
from cocon.features.clips.table import Features
from cocon.features.skeleton import describe
from cocon.renderer.clip import ClipKey, make_clip
from cocon.training.initialise import initial_network
from tests.evaluation.conftest import TASK

ACTIONS, ROOMS, SIZE = ("jumping_jack", "squat", "wave"), 3, 32
CLIP = Clip(blocks=2, frames_per_block=6, predicted_blocks=1)


@dataclass(frozen=True)
class InRoom(ClipKey):
    """A clip whose room and camera follow from a number."""

    room: int = 0

    def of_clip(self, purpose: str) -> np.random.Generator:
        fixed = purpose in ("scene", "filming")
        return self.chance(purpose, self.room) if fixed else super().of_clip(purpose)


@pytest.fixture(scope="module")
def rendered() -> tuple[Split, dict[str, Features]]:
    """Appearance by an untrained encoder, and the skeleton of the true joints. No groups are given."""
    network = initial_network("rgb", Network(layers=(1, 1, 1, 1), width=8, features=64), seed=0).eval()
    roles: tuple[dict[str, int], dict[str, int]] = {}, {}
    rows: dict[str, dict[str, np.ndarray]] = {"rgb": {}, "skeleton": {}}
    for (label, action), take, subject in product(enumerate(ACTIONS), range(ROOMS), range(6)):
        tested, name = subject >= 4, f"{action}_{subject}_{take}"
        room = (label + tested) % len(ACTIONS) * ROOMS + take
        frames_THWC, truth = make_clip(InRoom(0, action, subject, take, CLIP.frames, SIZE, room), CLIP.frames)
        x_BTCHW = torch.from_numpy(frames_THWC).permute(0, 3, 1, 2)[None]
        with torch.no_grad():
            rows["rgb"][name] = (
                network.encode(to_network_input(x_BTCHW, "rgb", CLIP)).mean((0, 1, 3, 4)).numpy()
            )
        keypoints_TJ3 = np.dstack([truth.joints / SIZE, truth.joints_visible])
        rows["skeleton"][name] = describe(list(keypoints_TJ3[:, None]), 1.0, mirror=True)
        roles[tested][name] = label
    views = {}
    for view, by_name in rows.items():
        x_ND = np.array(list(by_name.values()), np.float32)
        views[view] = Features(
            list(by_name), x_ND, x_ND[:, :0], x_ND[:, :0], np.ones(len(x_ND)), view, "cocon"
        )
    return Split("1", ACTIONS, *roles), views


@pytest.mark.parametrize("settings", [Linear(), Retrieval(standardise=True)])
@pytest.mark.thorough
def test_the_ensemble_is_not_misled(
    rendered: tuple[Split, dict[str, Features]], settings: Linear | Retrieval
) -> None:
    split, views = rendered

    def accuracy(*names: str) -> float:
        scores, _ = fuse_weighted(TASK, split, {}, {name: views[name] for name in names}, settings)
        return float(scores.hits().mean())

    assert accuracy("rgb") < 1 / len(ACTIONS), "appearance follows the room"
    assert accuracy("rgb", "skeleton") >= accuracy("skeleton") - 0.06 > 0.7
