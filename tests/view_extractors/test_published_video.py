import json
import threading
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch

from cocon.config.schema import Clip
from cocon.config.schema.published import VideoEncoding
from cocon.errors import AssetError, ConfigError
from cocon.export.parameters import settings_of
from cocon.features.clips.frozen import frozen_windows, start_and_end
from cocon.files.hub import model_files
from cocon.files.model_config import VIDEO_ENCODERS
from cocon.shards import Shard, ShardSet
from cocon.training.class_similarity import unit_rows
from tests.tiny_published import SIZE, tiny_model, tiny_video_model
from tests.video_files import moving, write
from view_extractors.base import Resources
from view_extractors.cli import main
from view_extractors.published import video_networks
from view_extractors.published.clip_queue import ClipQueue
from view_extractors.published.int8_linear import Int8Linear, has_int8
from view_extractors.published.video_inputs import video_inputs
from view_extractors.registry import extractor_of, published_extractor, trained_extractor

Models = Callable[[str], str]
FRAMES = list(np.random.default_rng(0).integers(0, 256, (24, SIZE, SIZE, 3), np.uint8))
ALL_ROUNDED = {"exact_first_layers": False}


@pytest.fixture(autouse=True)
def torch_threads() -> Iterator[None]:
    threads = torch.get_num_threads()
    yield
    torch.set_num_threads(threads)


@pytest.fixture(scope="module")
def models(tmp_path_factory: pytest.TempPathFactory) -> Models:
    folder = tmp_path_factory.mktemp("models")
    return cache(lambda kind: str(tiny_video_model(folder / f"tiny_{kind}", kind)))


def vectors(frames: Sequence[np.ndarray], model: str, **settings: object) -> np.ndarray:
    extractor = published_extractor(json.dumps({"model": model, "precision": "float32", **settings}))
    extractor.prepare(Resources(1, "cpu"))
    extractor.fps = 10
    extractor.start(*frames[0].shape[:2])
    return np.array([*extractor.process(frames), *extractor.finish()])


def loaded(model: str, **options: object) -> Any:
    from transformers import AutoModel

    network = AutoModel.from_pretrained(model, **options).requires_grad_(False)
    return network.video_model.vision_model if network.config.model_type == "videoprism" else network


def as_input(frames: Sequence[np.ndarray]) -> torch.Tensor:
    return (torch.tensor(np.array([frames])).permute(0, 1, 4, 2, 3) / 255 - 0.5) / 0.25


def by_step(kind: str, tokens_1ND: torch.Tensor, places: int = 16) -> np.ndarray:
    tokens_ND = tokens_1ND[0, 1:] if kind in ("timesformer", "vivit") else tokens_1ND[0]
    if kind == "timesformer":
        return torch.stack(tokens_ND.chunk(places)).mean(0).numpy()
    power = 8 if kind == "vjepa2" else 0
    weights_N = (tokens_ND - tokens_ND.mean(0)).norm(dim=1) ** power
    steps = zip(weights_N.split(places), tokens_ND.split(places), strict=True)
    return torch.stack([weights_P @ tokens_PD / weights_P.sum() for weights_P, tokens_PD in steps]).numpy()


def cosines(a: np.ndarray, b: np.ndarray) -> np.ndarray:
    return (unit_rows(a) * unit_rows(b)).sum(1)


@pytest.mark.parametrize("kind", VIDEO_ENCODERS)
def test_each_frame_has_the_mean_token_of_its_time_step_by_transformers(models: Models, kind: str) -> None:
    options = {"skip_predictor": True} if kind == "vjepa2" else {}
    theirs = by_step(kind, loaded(models(kind))(as_input(FRAMES[1::3]), **options).last_hidden_state)
    settings = {"frames": 8, "layer": 3} if kind == "vjepa2" else {}
    ours = vectors(FRAMES, models(kind), video=settings)
    np.testing.assert_allclose(ours, theirs.repeat(24 // len(theirs), 0), atol=1e-4)
    rounded = vectors(FRAMES, models(kind), video=settings, precision="int8", variant=ALL_ROUNDED)
    assert cosines(rounded, ours).min() > 0.99


@pytest.mark.skipif(not has_int8(), reason="needs an x86 processor")
@pytest.mark.parametrize("kind", VIDEO_ENCODERS)
def test_in_int8_the_first_layers_stay_exact(
    models: Models, kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(video_networks, "EXACT_LAYERS", 1)

    def error(layer: int, **settings: object) -> float:
        video = {"frames": 4, "layer": layer}
        rounded = vectors(FRAMES, models(kind), video=video, precision="int8", **settings)
        return float(np.abs(rounded - vectors(FRAMES, models(kind), video=video)).max())

    assert error(1) < 1e-5 < min(error(2), error(1, variant=ALL_ROUNDED))


def test_a_fine_tuned_videomae_gets_the_norm_of_its_classifier(tmp_path: Path) -> None:
    from transformers import VideoMAEConfig, VideoMAEForVideoClassification

    folder = str(tiny_video_model(tmp_path, "videomae"))
    config = VideoMAEConfig.from_pretrained(folder, use_mean_pooling=True)
    classifier = VideoMAEForVideoClassification(config).requires_grad_(False)
    classifier.fc_norm.weight.normal_()
    classifier.save_pretrained(folder)
    plain = by_step("videomae", classifier.videomae(as_input(FRAMES[1::3])).last_hidden_state)
    normalised = classifier.fc_norm(torch.from_numpy(plain))
    np.testing.assert_allclose(vectors(FRAMES, folder)[:: 24 // len(plain)], normalised, atol=1e-3)
    without_norm = vectors(FRAMES, folder, variant={"pooled_norm": False})
    np.testing.assert_allclose(without_norm[:: 24 // len(plain)], plain, atol=1e-4)


@pytest.mark.parametrize("is_exact", [False, True])
def test_new_videos_are_rounded_as_the_stored_ones(models: Models, is_exact: bool) -> None:
    settings = {"model": models("vjepa2"), "variant": {"exact_first_layers": is_exact}}
    parameters = published_extractor(json.dumps(settings)).parameters
    again: Any = trained_extractor("tiny_vjepa2", settings_of("tiny_vjepa2", parameters))
    assert again.variant.exact_first_layers == is_exact
    assert again.parameters == parameters


def test_the_variant_of_a_network_is_no_setting(models: Models) -> None:
    with pytest.raises(ConfigError, match="variant"):
        extractor_of("published", json.dumps({"model": models("vjepa2"), "variant": ALL_ROUNDED}))


@pytest.mark.parametrize("kind", ["vjepa2", "videomae", "timesformer", "vivit"])
def test_an_inner_layer_is_read(models: Models, kind: str) -> None:
    network = loaded(models(kind))
    options = {"skip_predictor": True} if kind == "vjepa2" else {}
    hidden = network(as_input(FRAMES[1::3]), output_hidden_states=True, **options).hidden_states[1]
    norm = network.encoder.layernorm if kind == "vjepa2" else network.layernorm
    theirs = by_step(kind, norm(hidden) if norm else hidden)
    ours = vectors(FRAMES, models(kind), video={"frames": 8, "layer": 1})
    np.testing.assert_allclose(ours[:: 24 // len(theirs)], theirs, atol=1e-4)


@pytest.mark.parametrize(
    ("kind", "changes"),
    [
        *((kind, {}) for kind in VIDEO_ENCODERS),
        ("timesformer", {"attention_type": "space_only"}),
        ("timesformer", {"attention_type": "joint_space_time"}),
    ],
)
def test_with_other_frames_and_sizes_a_flash_shows_at_its_time(
    tmp_path: Path, kind: str, changes: dict
) -> None:
    model = str(tiny_video_model(tmp_path, kind, **changes))
    flashing = [np.full_like(frame, 255) if 16 <= n < 20 else frame for n, frame in enumerate(FRAMES)]
    settings = {"frames": 12, "size": 48, "layer": 1}
    difference_FD = vectors(flashing, model, video=settings) - vectors(FRAMES, model, video=settings)
    assert sorted(np.linalg.norm(difference_FD, axis=1).argsort()[-4:]) == [16, 17, 18, 19]


def test_vjepa2_knows_the_positions_in_smaller_frames_and_sees_fewer_of_a_short_video(models: Models) -> None:
    frames = [frame[:16, :16] for frame in FRAMES[:8]]
    ours = vectors(frames, models("vjepa2"), video={"size": 16, "layer": 3}, halve_short=True)[::2]
    right = loaded(models("vjepa2"), crop_size=16).get_vision_features(as_input(frames))
    scrambled = loaded(models("vjepa2")).get_vision_features(as_input(frames))
    np.testing.assert_allclose(ours, by_step("vjepa2", right, places=4), atol=1e-4)
    assert not np.allclose(ours, by_step("vjepa2", scrambled, places=4), atol=1e-3)


@pytest.mark.parametrize(
    ("settings", "words"),
    [({"layer": 4}, "has 3 layers"), ({"frames": 7}, "divide 7 frames"), ({"size": 30}, "of 30 px")],
)
def test_settings_that_a_model_cannot_take_are_refused(models: Models, settings: dict, words: str) -> None:
    with pytest.raises(ConfigError, match=words):
        vectors(FRAMES, models("vivit"), video=settings)


@pytest.mark.parametrize("options", [{}, {"do_normalize": False}])
def test_vivit_gets_the_pixels_of_its_processor(tmp_path: Path, options: dict) -> None:
    from transformers.models.vivit.image_processing_vivit import VivitImageProcessor

    (tiny_video_model(tmp_path, "vivit") / "video_preprocessor_config.json").unlink()
    processor = VivitImageProcessor(do_resize=False, do_center_crop=False, **options)
    processor.save_pretrained(tmp_path)
    ours = video_inputs(model_files(str(tmp_path)), VideoEncoding()).normalised(FRAMES)
    np.testing.assert_allclose(ours, processor(FRAMES)["pixel_values"][0], atol=1e-5)


@pytest.mark.skipif(not has_int8(), reason="needs an x86 processor")
def test_in_int8_a_token_with_outliers_costs_the_others_nothing() -> None:
    torch.manual_seed(0)
    linear = torch.nn.Linear(64, 32).requires_grad_(False)
    x_ND = torch.randn(3000, 64) + 1
    x_ND[0] *= 1000
    x_ND[1] = 2
    error_N = (Int8Linear(linear)(x_ND) - linear(x_ND)).norm(dim=1) / linear(x_ND).norm(dim=1)
    assert 0 < error_N.max() < 0.03


def test_a_processor_with_amx_computes_in_bfloat16(models: Models, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(video_networks, "_has_amx", lambda: True)
    files = model_files(models("vjepa2"))
    inputs = video_inputs(files, VideoEncoding())
    half = video_networks.VideoNetwork(files, inputs, "auto", Resources(1, "cpu"))
    exact = video_networks.VideoNetwork(files, inputs, "float32", Resources(1, "cpu"))
    assert half.arithmetic == torch.bfloat16
    clip = np.array(FRAMES[:16])
    assert cosines(half([clip])[0], exact([clip])[0]).min() > 0.99
    half._encoder.model.layernorm.bias[0] = torch.inf
    with pytest.raises(AssetError, match="not finite"):
        half([clip])


def test_clips_that_wait_share_batches_which_shrink_until_they_fit(monkeypatch: pytest.MonkeyPatch) -> None:
    batches = []
    monkeypatch.setattr(torch.cuda, "empty_cache", lambda: batches.append("emptied"))
    has_begun = threading.Event()
    all_are_queued = threading.Event()

    def encode(clips: Sequence[np.ndarray]) -> np.ndarray:
        has_begun.set()
        all_are_queued.wait()
        if len(clips) > 4 or clips[0].size > 2:
            raise torch.OutOfMemoryError
        batches.append(len(clips))
        return np.stack(clips).max(1)

    queue = ClipQueue(encode)
    results = [queue.submit(np.zeros(1))]
    has_begun.wait()
    results += [queue.submit(np.full(2 if number == 3 else 1, number)) for number in range(1, 10)]
    too_large = queue.submit(np.zeros(3))
    all_are_queued.set()
    assert [result.result() for result in results] == list(range(10))
    assert isinstance(too_large.exception(), torch.OutOfMemoryError)
    assert batches == [1, "emptied", 4, 4, 1]


def extracted(videos: Path, model: str, device: str, precision: str) -> Shard:
    output = videos.parent / f"{device}.h5"
    settings = json.dumps({"model": model, "precision": precision})
    command = ["published", videos, "--settings", settings, "--device", device, "--output", output]
    assert main(list(map(str, command))) == 0
    return Shard(output)


def test_a_shard_names_its_settings_and_its_features_know_the_order_of_time(
    models: Models, tmp_path: Path
) -> None:
    shard = extracted(write(tmp_path / "a.mp4", moving(24)), models("vjepa2"), "cpu", "float16")
    assert shard.parameters["video"] == {"frames": 16, "size": SIZE, "layer": 2}
    again = trained_extractor(shard.view, settings_of(shard.view, shard.parameters))
    assert again.parameters.items() <= shard.parameters.items()
    clip = Clip(blocks=8, frames_per_block=3, stride=1)
    features_WD = frozen_windows(shard.view, ShardSet([shard.path]), "a", clip, mirror=True)
    np.testing.assert_array_equal(features_WD, [start_and_end(shard.embeddings("a"))])
    rising_TD = np.arange(0.5, 4)[:, None]
    assert start_and_end(rising_TD).tolist() == [0, 4]
    assert start_and_end(rising_TD[::-1]).tolist() == [4, 0]
    assert start_and_end(rising_TD[:1]).tolist() == [0.5, 0.5]


@pytest.mark.gpu
@pytest.mark.skipif(not torch.cuda.is_available(), reason="needs a GPU")
@pytest.mark.parametrize("kind", [*dict.fromkeys(VIDEO_ENCODERS.values()), "xclip"])
def test_half_precision_on_a_gpu_agrees_with_the_cpu(models: Models, tmp_path: Path, kind: str) -> None:
    model = str(tiny_model(tmp_path / "tiny")) if kind == "xclip" else models(kind)
    (videos := tmp_path / "videos").mkdir()
    for count in (10, 30, 130):
        write(videos / f"{count}.mp4", moving(count))
    on_gpu = extracted(videos, model, "cuda", "float16")
    on_cpu = extracted(videos, model, "cpu", "float32")
    for video in ("10", "30", "130"):
        assert cosines(on_gpu.embeddings(video), on_cpu.embeddings(video)).min() > 0.999
        assert not np.array_equal(on_gpu.embeddings(video), on_cpu.embeddings(video))


@pytest.mark.hub
def test_the_real_vjepa2_agrees_with_transformers() -> None:
    from sklearn.datasets import load_sample_image

    photo = load_sample_image("china.jpg")[::3, ::3]
    frames = [photo[:96, 10 * step : 10 * step + 96] for step in range(4)]
    network = loaded(model_files("vjepa2").folder, crop_size=96)
    normalised = (np.array([frames]) / 255 - [0.485, 0.456, 0.406]) / [0.229, 0.224, 0.225]
    clip = torch.tensor(normalised, dtype=torch.float32).permute(0, 1, 4, 2, 3)
    hidden = network(clip, skip_predictor=True, output_hidden_states=True).hidden_states[20]
    theirs = by_step("vjepa2", network.encoder.layernorm(hidden), places=36)
    ours = vectors(frames, "vjepa2", precision="auto", video={"frames": 4, "size": 96})
    assert cosines(ours[::2], theirs).min() > 0.99
