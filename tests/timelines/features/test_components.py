from pathlib import Path

import numpy as np

from cocon.timelines.features.components import StepFeatures, recordings_in
from cocon.timelines.features.presence import ABSENT, MOVING, SEEN


def test_the_axes_are_of_what_happens_however_long_the_room_is_empty() -> None:
    """The only chunk with somebody in it comes after 24,000 steps of nothing."""
    random, names = np.random.default_rng(0), [*map(str, range(100)), "somebody"]
    moving_TD = (random.normal(size=(240, 3)) @ random.normal(size=(3, 200))).astype(np.float32)
    instants = StepFeatures.compute(
        dict.fromkeys(names, np.arange(241) / 5), lambda name: moving_TD * (name == "somebody"), names
    )
    z_TK = instants.components["somebody"].astype(float)
    assert (z_TK**2).sum(1).mean() > 0.9
    assert instants.components["0"].shape == z_TK.shape == (240, 48)


def test_presence_is_stored_and_any_view_can_tell(tmp_path: Path) -> None:
    plain = StepFeatures.compute({"a": np.arange(4) / 5}, lambda _: np.eye(3, dtype=np.float32), ["a"])
    told = {
        "rgb": {"a": np.array([MOVING, ABSENT, ABSENT])},
        "pose": {"a": np.array([0, SEEN, 0])},
        "xclip": {},
    }
    for view, presence in told.items():
        StepFeatures(plain.times, plain.components, plain.projection, presence).write(
            tmp_path / f"{view}.npz"
        )
    read = {view: StepFeatures.read(tmp_path / f"{view}.npz") for view in told}
    assert recordings_in(read)["a"][0].presence.tolist() == [MOVING, SEEN, ABSENT]
    assert recordings_in({"xclip": read["xclip"]})["a"][0].presence.tolist() == [MOVING] * 3
