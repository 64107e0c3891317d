import shutil
from collections.abc import Callable
from pathlib import Path

import numpy as np
import pytest
import torch

import cocon
from cocon.cli import main
from cocon.config.schema import Network
from cocon.data.augmentation import to_network_input
from cocon.errors import CheckpointError, ConfigError
from cocon.export.config import read_config
from cocon.export.write import export
from cocon.features.clips.table import ARRAYS, Features, read_features
from cocon.files import read_json, write_json
from cocon.inference.encoder import Encoder, load_encoder
from cocon.registry.encoders import ENCODERS
from cocon.shards import ShardSet
from cocon.video import open_video
from tests.export.conftest import CLIP, FPS, NETWORK


def videos(data: Path, *names: str) -> dict[str, Path]:
    return {name: data / "videos" / f"{name}.mp4" for name in names}


def normalised(x_ND: np.ndarray) -> np.ndarray:
    return x_ND / np.linalg.norm(x_ND, axis=1, keepdims=True)


def features(data: Path, checkpoint: Path, folder: Path) -> Features:
    """What ``cocon features`` computes without mirror images, with a checkpoint named after its view."""
    arguments = ["--manifest", data / "manifest.csv", "--shards", data / "shards", "--view", checkpoint.stem]
    arguments += ["--checkpoint", checkpoint, "--output", folder / "features.h5", "--device", "cpu"]
    assert main(["features", *map(str, arguments), "--settings", '{"mirror": false}']) == 0
    return read_features(folder / "features.h5")


def configure(folder: Path, key: str, value: object) -> None:
    """Set a dotted key in the ``config.json`` of an export."""
    section = document = read_json(folder / "config.json")
    *path, last = key.split(".")
    for name in path:
        section = section[name]
    section[last] = value
    write_json(folder / "config.json", document)


@pytest.fixture
def copy(exported: Path, tmp_path: Path) -> Path:
    return Path(shutil.copytree(exported, tmp_path / "copy"))


@pytest.mark.parametrize("pooling", ARRAYS)
def test_embeddings_of_videos_are_the_features_that_the_evaluation_computes(
    data: Path, checkpoints: Path, tmp_path: Path, pooling
) -> None:
    paths = [checkpoints / f"{view}.safetensors" for view in ("rgb", "flow")]
    export(paths, tmp_path / "encoder", pooling=pooling)
    encoder = cocon.load_encoder(tmp_path / "encoder", "cpu")
    embeddings = encoder.embed(videos(data, "walk/b", "walk/a", "broken", "short"), threads=1)

    assert embeddings.ids == ["walk/b", "walk/a", "short"]
    assert list(embeddings.skipped) == ["broken"]
    assert "cannot be opened as a video" in embeddings.skipped["broken"]
    assert embeddings.videos["walk/a"] == ("ok", "")
    for view, path in zip(("rgb", "flow"), paths, strict=True):
        expected = features(data, path, tmp_path).select(pooling, embeddings.ids)
        np.testing.assert_allclose(embeddings.views[view], normalised(expected), rtol=1e-5, atol=1e-6)
    assert embeddings.multi_view.shape == (3, 16)
    assert np.array_equal(embeddings.multi_view[:, :8], embeddings.views["rgb"])


@pytest.mark.parametrize(("pooling", "width"), [("plain", 24), ("temporal", 40), ("inner", 232)])
def test_an_export_can_give_all_that_the_probe_reads(
    data: Path, checkpoint, tmp_path: Path, pooling: str, width: int
) -> None:
    network = NETWORK.model_copy(update={"differences": True})
    path = checkpoint(
        tmp_path / "rgb.safetensors", "rgb", CLIP.model_copy(update={"pooling": pooling}), network=network
    )
    config = export([path], tmp_path / "encoder", pooling="probe")
    embeddings = cocon.load_encoder(tmp_path / "encoder", "cpu").embed(videos(data, "walk/a"), threads=1)

    table = features(data, path, tmp_path)
    expected = np.hstack([table.select(name, embeddings.ids) for name in table.arrays])
    assert config.width_of("rgb") == width
    np.testing.assert_allclose(embeddings.views["rgb"], normalised(expected), rtol=1e-4, atol=1e-6)
    assert f"width 4, with differences of frames | {width} |" in (tmp_path / "encoder/README.md").read_text()


def test_frames_in_memory_get_the_embedding_of_their_file(data: Path, encoder: Encoder) -> None:
    with open_video(data / "videos/walk/b.mp4") as video:
        frames = list(video)
    expected = encoder.embed(videos(data, "walk/b"), threads=1)
    found = encoder.embed_frames(frames, FPS, threads=1)
    np.testing.assert_allclose(found.multi_view, expected.multi_view, atol=1e-6)
    assert found.end == pytest.approx(expected.end)
    with pytest.raises(ConfigError, match="these are float64"):
        encoder.embed_frames(np.array(frames) / 255, FPS)


@pytest.mark.parametrize(("view", "channels"), [("rgb", 3), ("flow", 2)])
def test_a_network_normalises_bytes_as_the_training_does(encoder: Encoder, view: str, channels: int) -> None:
    x_BTCHW = torch.randint(256, (1, 4, channels, 24, 24), dtype=torch.uint8)
    network = encoder.networks[view]
    expected = network(to_network_input(x_BTCHW, view, encoder.config.clip))
    torch.testing.assert_close(network(x_BTCHW.unflatten(1, (2, 2)).transpose(2, 3)), expected)


def test_neither_chunks_nor_batches_nor_the_choice_of_views_change_an_embedding(
    data: Path, encoder: Encoder
) -> None:
    names = ("short", "walk/a")
    whole = encoder.embed(videos(data, *names), threads=1)
    parts = encoder.embed(videos(data, *names), threads=1, videos_at_once=1, batch_size=2, views=["flow"])
    assert (parts.ids, list(parts.views), list(parts.videos)) == (whole.ids, ["flow"], list(names))
    np.testing.assert_allclose(parts.views["flow"], whole.views["flow"], rtol=1e-5, atol=1e-6)
    np.testing.assert_allclose(np.linalg.norm(whole.views["rgb"], axis=1), 1, rtol=1e-6)


def test_windows_keep_their_times(data: Path, encoder: Encoder) -> None:
    shards = {view: ShardSet.of_folder(data / "shards" / view) for view in encoder.views}
    windows = encoder.encode(shards, ["walk/b", "broken", "walk/a"], per_window=True)
    # 13 and 9 frames at 8 per second, windows of 4 frames every 2, the last one flush with the end
    starts = np.array([0, 2, 4, 6, 8, 9, 0, 2, 4, 5]) / FPS
    assert windows.ids == ["walk/b"] * 6 + ["walk/a"] * 4
    np.testing.assert_allclose(windows.start, starts)
    np.testing.assert_allclose(windows.end, starts + 4 / FPS)
    assert windows.views["rgb"].shape == (10, 8)

    means = encoder.encode(shards, ["short", "walk/b"])
    # of three frames, the slow stride of short videos reaches the second
    assert (means.start.tolist(), means.end.tolist()) == ([0, 0], [2 / FPS, 13 / FPS])
    # the mean of lengths 1 is not the normalised mean of the features, but near it
    assert means.views["rgb"][1] @ normalised(windows.views["rgb"][:6].mean(0)[None])[0] > 0.999


def test_loading_draws_no_random_numbers(exported: Path) -> None:
    torch.manual_seed(0)
    before = torch.get_rng_state()
    load_encoder(exported, "cpu")
    assert torch.equal(before, torch.get_rng_state())


def test_only_videos_that_are_named_once(data: Path, encoder: Encoder) -> None:
    with pytest.raises(ConfigError, match="given twice"):
        encoder.embed(["a.mp4", "a.mp4"])
    with pytest.raises(ConfigError, match="no video"):
        encoder.embed([])
    assert encoder.embed("a.mp4", views=["rgb"]).skipped == {"a.mp4": "file is missing"}
    with pytest.raises(ConfigError, match="no view 'pose'") as caught:
        encoder.embed(["a.mp4"], views=["pose"])
    assert caught.value.hint == "it has rgb, flow"


def test_a_changed_file_is_refused(copy: Path) -> None:
    weights = bytearray((copy / "flow.safetensors").read_bytes())
    weights[-1] ^= 1
    (copy / "flow.safetensors").write_bytes(weights)
    with pytest.raises(CheckpointError, match=r"flow\.safetensors is damaged: its checksum is wrong"):
        load_encoder(copy)
    (copy / "flow.safetensors").unlink()
    with pytest.raises(CheckpointError, match="is missing"):
        load_encoder(copy)


@pytest.mark.parametrize(
    ("key", "value", "message"),
    [
        ("version", 5, r"later release of cocon \(format 5, this one reads 4\)"),
        ("format", "x", "is not an exported encoder of cocon"),
        ("clips", 1, "later release of cocon .*clips"),
        ("views.rgb.normalisation.mean", [0, 0, 0], "has a view 'rgb' that is different"),
        ("views.rgb.network.width", 8, "does not match the network of rgb"),
        ("views.rgb.file", "../rgb.safetensors", "the file of 'rgb' is not in this folder"),
        ("embedding", "context", r"in config\.json: different embedding"),
        ("clip.stride", 2, r"in config\.json: different clip\.stride"),
        ("views.rgb.extraction.short_side", 30, r"rgb in config\.json: different extraction\.short_side"),
    ],
)
def test_a_configuration_that_is_not_understood(copy: Path, key, value, message) -> None:
    configure(copy, key, value)
    with pytest.raises(CheckpointError, match=message):
        load_encoder(copy)
    with pytest.raises(CheckpointError, match="is not an exported encoder"):
        load_encoder(copy.parent)


def test_views_that_cannot_be_extracted_as_in_training(data: Path, copy: Path) -> None:
    configure(copy, "views.rgb.extraction.weights", "x.tflite")
    with pytest.raises(
        CheckpointError, match=r"extracts rgb differently.*\n    weights: x.tflite -> \(none\)"
    ):
        load_encoder(copy, "cpu").embed(videos(data, "short"), views=["rgb"], threads=1)


def test_an_encoder_that_was_trained_on_the_codec_dct_embeds(
    data: Path, checkpoint: Callable[..., Path], encoder: Encoder, tmp_path: Path
) -> None:
    told = encoder.config.views["rgb"].extraction | {"codec": "dct"}
    export([checkpoint(tmp_path / "rgb.safetensors", "rgb", extraction=told)], tmp_path / "x")
    short = videos(data, "short")
    found, wanted = (each.embed(short, views=["rgb"]) for each in (load_encoder(tmp_path / "x"), encoder))
    np.testing.assert_allclose(found.multi_view, wanted.multi_view, atol=0.02)


def test_an_interpreter_that_is_not_there(data: Path, encoder: Encoder) -> None:
    with pytest.raises(cocon.errors.ShardError, match="none/python cannot be started"):
        encoder.embed(videos(data, "short"), views=["flow"], interpreters={"farneback": Path("none/python")})


@pytest.mark.parametrize("name", [name for name in ENCODERS if name != "resnet2d3d"])
def test_other_encoders_from_checkpoint_to_embeddings(
    data: Path, checkpoint: Callable[..., Path], tmp_path: Path, name: str
) -> None:
    network = Network(encoder=name, width=4, features=8)
    path = checkpoint(tmp_path / "rgb.safetensors", "rgb", network=network)
    flow = checkpoint(tmp_path / "flow.safetensors", "flow")
    export([path, flow], tmp_path / "encoder")
    stored = read_json(tmp_path / "encoder" / "config.json")["views"]["rgb"]["network"]
    assert stored == {"encoder": name, "width": 4, "features": 8, "dropout": 0.1, "views": {}}
    assert read_config(tmp_path / "encoder").views["rgb"].network == network
    card = (tmp_path / "encoder" / "README.md").read_text()
    assert f"| rgb | {ENCODERS[name].title}, width 4 | 8 |" in card
    assert "| flow | 2D3D-ResNet 1-1-1-1, width 4 | 8 |" in card
    assert f"Encoders: {ENCODERS[name].title} ({ENCODERS[name].source}); 2D3D-ResNet (Han et al." in card

    encoder = load_encoder(tmp_path / "encoder", "cpu")
    embeddings = encoder.embed(videos(data, "walk/a"), views=["rgb"], threads=1)
    expected = normalised(features(data, path, tmp_path).select("encoder", ["walk/a"]))
    np.testing.assert_allclose(embeddings.views["rgb"], expected, rtol=1e-5, atol=1e-6)


def test_another_encoder_in_the_configuration(checkpoint: Callable[..., Path], tmp_path: Path) -> None:
    path = checkpoint(
        tmp_path / "rgb.safetensors", "rgb", network=Network(encoder="s3d", width=4, features=8)
    )
    export([path], tmp_path / "encoder")

    def fail(message: str, **network: object) -> None:
        configure(tmp_path / "encoder", "views.rgb.network", {"features": 8, **network})
        with pytest.raises(CheckpointError, match=message):
            load_encoder(tmp_path / "encoder", "cpu")

    fail(
        "does not match the network of rgb in config.json: different network.encoder",
        encoder="r2plus1d_18",
        width=4,
    )
    fail("needs the encoder 'i4d', which is not loaded", encoder="i4d")
    fail("the encoder s3d does not read 'layers'", encoder="s3d", layers=[1, 1, 1, 1])
