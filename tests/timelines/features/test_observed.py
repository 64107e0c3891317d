"""The same samples, through their shard, into training and into a prediction."""

from pathlib import Path

import numpy as np
import pytest
import torch

from cocon.config.schema import Augmentation, Clip, Loss
from cocon.data.augmentation import to_network_input
from cocon.data.clips import ClipDataset
from cocon.data.observed import ObservedClips, encoder_input
from cocon.losses.cocon import CoConLoss
from cocon.models.tcn import Tcn
from cocon.shards.reader import verify
from cocon.shards.signals import SignalShard, write_signals
from cocon.signals.measures import Measures
from cocon.timelines.features.observed import observed_features, stored_features
from tests.signals.animals import wandering

VIEW, CLIP = "tracks.dynamic", Clip(blocks=4, frames_per_block=1, stride=5, predicted_blocks=2)
SIGNAL = wandering(300, animals=2)
SIGNAL.values_NPD[2000:2400] = np.nan


@pytest.fixture(scope="module")
def shard(tmp_path_factory: pytest.TempPathFactory) -> SignalShard:
    folder, measures = tmp_path_factory.mktemp("shards"), Measures.fit([SIGNAL], 0.2)
    write_signals(folder / "tracks/00000.h5", "tracks", measures, {"a": Path(__file__)}, lambda _: SIGNAL)
    return SignalShard(folder, "tracks")


def test_a_shard_gives_back_what_it_was_given(shard: SignalShard) -> None:
    np.testing.assert_equal(vars(shard.signal("a")), vars(SIGNAL))
    assert shard.measures == Measures.fit([SIGNAL], 0.2)
    assert [(row.id, row.frames) for row in verify(shard.path)] == [("a", 2)]


@pytest.mark.parametrize("start", [0, 60, 295])
def test_numpy_encodes_every_step_as_torch_does_its_block(shard: SignalShard, start: int) -> None:
    video, steps_N = f"a@{start}.000-{start + 5}.000", 5 * start + np.array([0, 7, 24])
    clips = ObservedClips(shard, [VIEW], [video, "a@30.000-35.000"], shift=3)
    x_NKC = torch.from_numpy(clips.blocks(video, 0.2 * steps_N, None)[0][VIEW])
    encoder, x_NCKHW = Tcn(128, 4, 8), to_network_input(x_NKC[None], VIEW, CLIP)[0]
    encoder(x_NCKHW)  # gives batch norm statistics
    encoder.head = torch.nn.Identity()
    expected_ND = encoder.eval()(x_NCKHW).flatten(1).detach()
    found_ND = observed_features(VIEW, shard.measures(SIGNAL), steps_N, encoder.arrays())
    np.testing.assert_allclose(found_ND, expected_ND, atol=1e-4)


def test_chunks_have_each_step_once_and_measures_keep_their_size(shard: SignalShard) -> None:
    features = stored_features("tracks.measures", shard, ["a@0-96", "a@96-end"], [], ())
    x_TC = np.hstack(shard.measures(SIGNAL))[:1500]
    np.testing.assert_allclose(
        np.vstack([*features.components.values()]) / features.projection.scale_D, x_TC, atol=0.01
    )
    assert features.times["a@96-end"][[0, -1]] == pytest.approx([96, 300])


def test_ranges_without_samples_are_known(shard: SignalShard) -> None:
    ids = ["a@0.000-5.000", "a@105.000-110.000", "b@0.000-5.000"]
    clips = ClipDataset({}, ids, CLIP, Augmentation(), observed=[ObservedClips(shard, [VIEW], ids, 2)])
    assert [clips[0, number].present[VIEW].item() for number in range(3)] == [True, False, False]
    assert all(clips[0, number].views[VIEW].std() > 0.1 for number in range(3))


def test_targets_are_both_views_at_the_middle_of_a_shifted_block(shard: SignalShard) -> None:
    views = ["tracks.static", VIEW]
    clips = ObservedClips(shard, views, ["a@30.000-35.000"], shift=12, with_targets=True)
    blocks, targets = clips.blocks("a@30.000-35.000", np.array([31.0, 33.0]), np.random.default_rng(0))
    inputs = {view: encoder_input(shard.measures(SIGNAL), view) for view in views}
    for view in views:
        steps = [(inputs[view] == middle).all(1).argmax() for middle in blocks[view][:, 7]]
        assert steps != [155, 165]
        np.testing.assert_equal(targets[view], np.hstack([*inputs.values()])[steps])


def test_clips_that_lack_a_view_are_left_out_of_its_pairs() -> None:
    z = {view: torch.randn(4, 3, 8, 1, 1, requires_grad=True) for view in ("rgb", "flow", VIEW)}
    loss = CoConLoss(Loss(), "cmc_sync")
    every, two = (
        {view: (x[rows], x[rows, :0]) for view, x in z.items()} for rows in (slice(4), slice(0, 4, 2))
    )
    found = loss(every, present={VIEW: [True, False, True, False]}).terms
    for name, value in found.items():
        torch.testing.assert_close(value, loss(two if VIEW in name else every).terms[name])
    loss(every, present={VIEW: [False] * 4}).total.backward()
    assert not z[VIEW].grad.any()
    assert z["rgb"].grad.any()
