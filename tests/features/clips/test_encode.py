from pathlib import Path
from typing import Any
from unittest.mock import Mock

import numpy as np
import pytest
import torch
from torch import Tensor

from cocon.config.schema import Network
from cocon.data.augmentation import mirror, to_network_input
from cocon.data.reader import read_windows
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.features.clips import encode
from cocon.features.clips.encode import apply_to_windows, encode_videos, labelled_ids, usable_videos
from cocon.features.clips.table import Features, read_features
from cocon.machine.host_to_device import Pinning
from cocon.models.network import ViewNetwork
from cocon.shards import ShardSet, ShardWriter, VideoRecord, codecs
from cocon.training.network_file import load_network
from tests.evaluation.conftest import CPU, TINY_CLIP, on_masks


def test_command_writes_the_features_of_a_slow_loop(striped: Path, shards: ShardSet) -> None:
    assert on_masks(striped, "features", "features.h5", "--batch-size", "7") == 0
    features = read_features(striped / "features.h5")
    assert (features.view, features.pretraining) == ("mask", "random")
    assert features.settings["clip"]["blocks"] == 2
    assert len(features.ids) == 23
    assert "run/test1" not in features.ids

    network, info = load_network(striped / "mask.safetensors")
    network.eval()
    for video in ("jump/train0", "walk/test1"):
        windows = torch.from_numpy(read_windows(shards, video, info.clip, "mask"))
        z_BNDSS = network.encode(to_network_input(windows, "mask", info.clip)).detach().numpy()
        expected = {
            "encoder": np.mean([z.mean((0, 2, 3)) for z in z_BNDSS], axis=0),
            "encoder_max": np.mean([z.max((0, 2, 3)) for z in z_BNDSS], axis=0),
            "context": network.context(torch.from_numpy(z_BNDSS)).mean((0, 2, 3)).detach().numpy(),
        }
        assert features.windows[features.rows[video]] == len(windows)
        for name, value in expected.items():
            np.testing.assert_allclose(features.select(name, [video])[0], value, rtol=1e-4, atol=1e-6)


def encoded(root: Path, device: str = "cpu", *, half: bool = False) -> Features:
    network, info = load_network(root / "mask.safetensors")
    shards = ShardSet.of_folder(root / "shards" / "mask")
    options = {"pretraining": "random", "device": torch.device(device), "half": half}
    return encode_videos(network, shards, ["jump/train0", "walk/test1"], info.clip, **options)  # type: ignore[arg-type]


def close(found: Features, wanted: Features) -> None:
    for name in ("encoder", "encoder_max", "context"):
        ours, theirs = getattr(found, name), getattr(wanted, name)
        assert ours.dtype == np.float32
        assert np.abs(ours - theirs).mean() < 0.01 * np.abs(theirs).mean()


def test_half_precision_rounds_but_only_on_a_gpu(striped: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """With a CPU in the GPU's place, in the other half precision."""
    wanted = encoded(striped)
    np.testing.assert_array_equal(encoded(striped, half=True).context, wanted.context)
    monkeypatch.setattr(encode, "autocast", lambda device, amp: torch.autocast("cpu", torch.bfloat16))
    found = encoded(striped)
    assert (found.context != wanted.context).any()
    close(found, wanted)


@pytest.mark.gpu
@pytest.mark.skipif(not torch.cuda.is_available(), reason="there is no GPU")
@pytest.mark.parametrize("half", [False, True])
def test_features_of_a_gpu_are_those_of_the_cpu(striped: Path, half: bool) -> None:
    close(encoded(striped, "cuda", half=half), encoded(striped))


@pytest.mark.parametrize("options", [[], ["--no-pin-memory"]])
def test_pinning_can_be_turned_off(
    striped: Path, monkeypatch: pytest.MonkeyPatch, options: list[str]
) -> None:
    monkeypatch.setattr(Pinning, "is_on", True)
    assert on_masks(striped, "features", "features.h5", *options) == 0
    assert Pinning.is_on == (not options)


def test_clip_of_the_settings_replaces_that_of_the_checkpoint(striped: Path) -> None:
    clip = '{"clip": {"blocks": 3, "frames_per_block": 1, "predicted_blocks": 1, "crop": {"mask": 20}}}'
    assert on_masks(striped, "features", "features.h5", "--settings", clip) == 0
    features = read_features(striped / "features.h5")
    assert features.settings["clip"]["blocks"] == 3
    assert features.settings["clip"]["crop"]["mask"] == 20


def test_mistakes_get_a_sentence(striped: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert on_masks(striped, "features", "features.h5", "--view", "flow") == 2
    assert "is an encoder of the view 'mask', not of 'flow'" in capsys.readouterr().err
    assert on_masks(striped, "features", "features.h5", "--checkpoint", f"{striped}/none.safetensors") == 2
    assert "there is no checkpoint" in capsys.readouterr().err
    assert on_masks(striped, "features", "features.h5", "--settings", '{"clips": {}}') == 2
    assert "did you mean 'clip'?" in capsys.readouterr().err
    assert not (striped / "features.h5").exists()


def test_nothing_to_encode(striped: Path, shards: ShardSet) -> None:
    network, info = load_network(striped / "mask.safetensors")
    with pytest.raises(DatasetError, match="none of the 1 labelled videos"):
        encode_videos(network, shards, ["run/test1"], info.clip, pretraining="random", device=CPU)


def test_labelled_videos_of_any_split_are_encoded() -> None:
    def video(name: str, label: str, **splits: str) -> Video:
        return Video(name, Path(name), label, "", splits)

    videos = [
        video("a", "x", one="train", two=""),
        video("b", "x", one="", two="test"),
        video("c", "x", one="", two="validation"),
        video("d", "", one="train", two="train"),
    ]
    assert labelled_ids(videos) == ["a", "b"]


def test_features_that_are_not_finite_are_refused(striped: Path, shards: ShardSet) -> None:
    network, info = load_network(striped / "mask.safetensors")
    with torch.no_grad():
        next(network.aggregator.parameters())[0] = torch.inf
    with pytest.raises(DatasetError, match=r"random features \(context\) of the view mask .* 'jump/train0'"):
        encode_videos(network, shards, ["jump/train0"], info.clip, pretraining="random", device=CPU)


def outputs(shards: ShardSet, ids: list[str], **options: Any) -> list[np.ndarray]:
    """The input of the network itself, by video."""
    return list(apply_to_windows(lambda x: x, shards, ids, TINY_CLIP, device=CPU, batch_size=5, **options))


@pytest.mark.parametrize("workers", [0, 1])
def test_every_video_gets_its_own_windows_in_the_given_order(shards: ShardSet, workers: int) -> None:
    ids = usable_videos(shards, shards.videos)[::-1]
    found = outputs(shards, ids, workers=workers)
    assert {len(windows) for windows in found} == {2, 3, 4}
    for video, windows in zip(ids, found, strict=True):
        x = torch.from_numpy(read_windows(shards, video, TINY_CLIP, "mask"))
        np.testing.assert_array_equal(windows, to_network_input(x, "mask", TINY_CLIP))


@pytest.mark.parametrize(("crops", "together"), [(1, 2), (10, 10)])
def test_long_videos_are_read_in_parts(
    shards: ShardSet, monkeypatch: pytest.MonkeyPatch, crops: int, together: int
) -> None:
    ids = usable_videos(shards, shards.videos)
    whole = outputs(shards, ids, crops=crops)
    monkeypatch.setattr(encode, "windows_of", spy := Mock(wraps=encode.windows_of))
    monkeypatch.setattr(encode, "_WINDOWS_PER_READ", together)
    for parts, windows in zip(outputs(shards, ids, crops=crops), whole, strict=True):
        np.testing.assert_array_equal(np.sort(parts, axis=0), np.sort(windows, axis=0))
    assert max(len(read_windows(*call.args, **call.kwargs)) for call in spy.call_args_list) == together


def test_a_batch_is_launched_before_the_one_before_is_read(
    shards: ShardSet, monkeypatch: pytest.MonkeyPatch
) -> None:
    spy = Mock(**{"computed.return_value": torch.zeros(1), "read.return_value": torch.zeros(1)})
    monkeypatch.setattr(encode.PendingCopy, "tensor", spy.read)
    (found,) = apply_to_windows(spy.computed, shards, ["jump/train3"], TINY_CLIP, device=CPU, batch_size=1)
    assert len(found) == 3
    assert [call[0] for call in spy.mock_calls] == ["computed", *["computed", "read"] * 2, "read"]


def test_skipped_videos_go_silently_and_unknown_ones_with_a_warning(
    shards: ShardSet, caplog: pytest.LogCaptureFixture
) -> None:
    assert usable_videos(shards, ["run/test1", "run/test0"]) == ["run/test0"]
    assert not caplog.records
    assert usable_videos(shards, ["fly/test1", "run/test0"]) == ["run/test0"]
    assert "1 videos of the manifest are in no shard of the view mask, for example 'fly/test1'" in caplog.text


def _flow_shards(path: Path, frames: np.ndarray) -> ShardSet:
    """One video ``v`` of the view flow, whose frames (T, H, W, 2) are stored nearly without loss."""
    height, width = frames.shape[1:3]
    sizes = {"height": height, "width": width, "source_height": height, "source_width": width, "fps": 8.0}
    with ShardWriter(path, view="flow", video_ids=["v"], parameters={}, codec="jpeg") as writer:
        writer.add(VideoRecord("v", frames=[codecs.encode(frame, 100) for frame in frames], **sizes))
        writer.finish(max_failed_fraction=0)
    return ShardSet.of_folder(path.parent)


def test_ten_crops_are_centre_and_corners_as_they_are_and_mirrored(tmp_path: Path) -> None:
    """By a slow loop over a video of flow: mirroring it turns u round."""
    rng = np.random.default_rng(0)
    smooth = rng.uniform(60, 200, (6, 5, 6, 2)).repeat(4, axis=1).repeat(4, axis=2)
    shards = _flow_shards(tmp_path / "flow" / "00000.h5", smooth.astype(np.uint8))
    clip = TINY_CLIP.model_copy(update={"crop": {"flow": 16}})
    frames = torch.from_numpy(shards.read("v", np.arange(6))).permute(0, 3, 1, 2).float() / 255

    def judge(x_BNCKHW: Tensor) -> Tensor:
        u, v = x_BNCKHW[:, :, 0].flatten(1), x_BNCKHW[:, :, 1].flatten(1)
        edge = x_BNCKHW[:, 0, :, 0, 0, 0]
        return torch.stack([u.mean(1), v.mean(1), (u * v).mean(1), edge[:, 0], edge[:, 1]], 1).exp()

    (found,) = apply_to_windows(judge, shards, ["v"], clip, device=CPU, batch_size=4, crops=10, mirrored=True)
    parts = []
    for start in (0, 2):
        for top, left in ((2, 4), (0, 0), (0, 8), (4, 0), (4, 8)):
            part = frames[start : start + 4, :, top : top + 16, left : left + 16]
            for x_TCHW in (part, mirror(part[None].clone(), "flow")[0]):
                x = (x_TCHW - 128 / 255) / (127 / 255)
                parts.append(judge(x.unflatten(0, (2, 2)).permute(0, 2, 1, 3, 4)[None]))
    assert (len(parts), len(found)) == (20, 10)
    np.testing.assert_allclose(found.mean(0), torch.cat(parts).mean(0), rtol=1e-5)


def test_features_are_kept_with_and_without_the_mirror_image(tmp_path: Path) -> None:
    frames = np.random.default_rng(0).uniform(60, 200, (6, 5, 6, 2)).repeat(4, axis=1).repeat(4, axis=2)
    shards = _flow_shards(tmp_path / "flow" / "00000.h5", frames.astype(np.uint8))
    clip = TINY_CLIP.model_copy(update={"crop": {"flow": 16}, "pooling": "temporal"})
    network = ViewNetwork(2, Network(layers=(1, 1, 1, 1), width=4, features=8))
    ids = ["v"]

    def features(**switches: bool) -> Features:
        return encode_videos(network, shards, ids, clip, pretraining="random", device=CPU, **switches)

    both = features(unmirrored=True)
    np.testing.assert_array_equal(both.vectors(ids), features().vectors(ids))
    np.testing.assert_array_equal(both.without_mirror().vectors(ids), features(mirror=False).vectors(ids))
    assert not np.allclose(both.vectors(ids), both.unmirrored)
