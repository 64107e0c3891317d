import json
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import pytest
import torch

from cocon.errors import AssetError
from cocon.export.parameters import settings_of
from cocon.features import text
from cocon.features.text import prompt_of, zero_shot
from cocon.files.assets import cache_folder
from cocon.files.hub import model_files
from cocon.shards import Shard
from cocon.training.class_similarity import unit_rows
from cocon.video import decode
from tests.tiny_published import DIMENSIONS, SIZE, tiny_model
from tests.video_files import moving, write
from tests.view_extractors import precision
from view_extractors.base import Resources
from view_extractors.cli import main
from view_extractors.published import int8
from view_extractors.published.inputs import Inputs
from view_extractors.published.networks import embed_texts
from view_extractors.registry import extractor_of, published_extractor

pytestmark = pytest.mark.usefixtures("torch_threads")


@pytest.fixture
def torch_threads() -> Any:
    threads = torch.get_num_threads()
    yield
    torch.set_num_threads(threads)


@pytest.fixture(scope="module")
def models(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    folder = tmp_path_factory.mktemp("models")
    return {kind: str(tiny_model(folder / f"tiny_{kind}", kind)) for kind in DIMENSIONS}


def vectors(
    frames: Any, /, batch: int = 16, threads: int = 1, fps: float = 10, **settings: object
) -> np.ndarray:
    extractor = extractor_of("published", json.dumps(settings))
    extractor.prepare(Resources(threads, "cpu"))
    extractor.fps = fps
    extractor.start(*frames[0].shape[:2])
    parts = [extractor.process(frames[first : first + batch]) for first in range(0, len(frames), batch)]
    return np.array([vector for part in (*parts, extractor.finish()) for vector in part])


def reference(source: str, frames: Any, side: int) -> np.ndarray:
    """What transformers gives for these frames."""
    from transformers import AutoModel

    files = model_files(source)
    model, processor = AutoModel.from_pretrained(files.folder), files.document("preprocessor_config.json")
    squeezed = np.array([cv2.resize(frame, (side, side), interpolation=cv2.INTER_AREA) for frame in frames])
    normalised = (squeezed / 255 - processor["image_mean"]) / processor["image_std"]
    x = torch.tensor(normalised, dtype=torch.float32).permute(0, 3, 1, 2)
    with torch.no_grad():
        if model.config.model_type == "xclip":
            given: list[torch.Tensor] = []  # what the model's video features are pooled from
            for layer in model.vision_model.encoder.layers:
                layer.num_frames = len(frames)
            model.mit.position_embedding.data = model.mit.position_embedding[:, : len(frames)]
            model.mit.register_forward_pre_hook(lambda _, inputs: given.append(inputs[0][0]))
            model.get_video_features(pixel_values=x[None])
            return given[0].numpy()
        output = model(x)
        if model.config.model_type == "resnet":
            return output.pooler_output.flatten(1).numpy()
        return torch.cat([output.pooler_output, output.last_hidden_state[:, 1:].mean(1)], 1).numpy()


def cosines(a: np.ndarray, b: np.ndarray) -> np.ndarray:
    return (unit_rows(a) * unit_rows(b)).sum(1)


@pytest.mark.parametrize("kind", DIMENSIONS)
def test_each_frame_has_the_vector_of_the_nearest_seen_one(models: dict[str, str], kind: str) -> None:
    frames = moving(56, 40, 48)  # a segment of 24 frames, and one that the tail of 8 has joined
    ours = vectors(frames, model=models[kind])
    assert ours.shape == (56, DIMENSIONS[kind])
    seen = [range(1, 24, 3), range(26, 56, 4)] if kind == "xclip" else [(6, 18), (32, 48)]
    for segment, picks in zip((range(24), range(24, 56)), seen, strict=True):
        theirs = reference(models[kind], [frames[pick] for pick in picks], SIZE)
        nearest = [np.abs(np.array(picks) - frame).argmin() for frame in segment]
        np.testing.assert_allclose(ours[segment], theirs[nearest], atol=1e-4)


@pytest.mark.parametrize("kind", ["xclip", "dinov2"])
def test_of_a_short_video_a_model_sees_half_as_many_frames(models: dict[str, str], kind: str) -> None:
    frames, model = moving(40, 40, 48), models[kind]
    for count in (17, 40):  # the second has a short tail
        np.testing.assert_array_equal(
            *(vectors(frames[:count], model=model, halve_short=on) for on in (True, False))
        )
    short, picks = (
        vectors(frames[:16], model=model, halve_short=True),
        [2, 6, 10, 14] if kind == "xclip" else [8],
    )
    assert len(np.unique(short, axis=0)) == len(picks)
    np.testing.assert_allclose(
        short[picks], reference(model, [frames[pick] for pick in picks], SIZE), atol=1e-4
    )
    assert cosines(vectors(frames[:16], model=model, halve_short=True, precision="int8"), short).min() > 0.999


@pytest.mark.parametrize(("count", "fps"), [(1, 10), (3, 0.1), (36, 10), (70, 0), (900, 240)])
def test_any_length_and_rate_in_any_batches(models: dict[str, str], count: int, fps: float) -> None:
    frames = moving(count, 8, 8)
    one, other = (vectors(frames, batch, fps=fps, model=models["xclip"]) for batch in (1, 50))
    assert len(one) == count
    np.testing.assert_array_equal(one, other)


@pytest.mark.parametrize("kind", ["dinov2", "xclip"])
def test_in_int8_the_first_layers_stay_exact(models: dict[str, str], kind: str) -> None:
    import onnx

    files = model_files(models[kind])

    def rounded_outputs(exact_first_layers: bool) -> str:
        graph = onnx.load_from_string(
            int8.converted(files, Inputs.of(files), exact_first_layers=exact_first_layers)
        ).graph
        return " ".join(node.output[0] for node in graph.node if node.op_type == "DynamicQuantizeMatMul")

    assert ".0/" in rounded_outputs(exact_first_layers=False)
    assert ".0/" not in rounded_outputs(exact_first_layers=True)


@pytest.mark.hub
@pytest.mark.parametrize("model", precision.ROUNDED)
def test_a_pinned_model_in_int8_agrees_with_float32_on_plain_pictures(model: str) -> None:
    assert min(precision.cosines(model, "int8", ["upright between bars", "on grey"]).values()) >= 0.99


def test_int8_is_close_independent_of_threads_and_converted_again_when_damaged(
    models: dict[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COCON_CACHE", str(tmp_path))
    frames, settings = moving(30, 40, 48), dict[str, Any](model=models["xclip"], precision="int8")
    ours, exact = vectors(frames, **settings), vectors(frames, model=models["xclip"])
    assert cosines(ours, exact).min() > 0.999
    assert not np.allclose(ours, exact, atol=1e-4)
    np.testing.assert_array_equal(vectors(frames, 7, threads=3, **settings), ours)
    [cached] = tmp_path.glob("published/*.int8-*")
    whole = cached.read_bytes()
    cached.write_bytes(whole[:-1])
    files = model_files(models["xclip"])
    assert whole.endswith(int8.converted(files, Inputs.of(files)))
    assert cached.read_bytes() == whole


def test_one_pass_writes_several_models(models: dict[str, str], tmp_path: Path) -> None:
    video, first, second = write(tmp_path / "a.mp4"), tmp_path / "x.h5", tmp_path / "d.h5"
    command = ["published", video, "--settings", json.dumps({"model": models["xclip"]}), "--output", first]
    command += ["--also", "tiny_dinov2", second, "--also-settings", "tiny_dinov2"]
    assert main([*map(str, command), json.dumps({"model": models["dinov2"], "frames": 3})]) == 0
    shard = Shard(second)
    assert (Shard(first).view, shard.view, shard.parameters["precision"]) == (
        "tiny_xclip",
        "tiny_dinov2",
        "float32",
    )
    expected = vectors(list(decode(video)), fps=25, model=models["dinov2"], frames=3)
    np.testing.assert_allclose(shard.embeddings("a"), expected, atol=2e-3)


@pytest.mark.parametrize(
    ("change", "sentence"),
    [
        ({"num_hidden_layers": 3}, "lacks weights"),
        ({"model_type": "unheard_of", "auto_map": {"AutoConfig": "code.Config"}}, "cannot load"),
    ],
)
def test_a_model_that_does_not_load_whole_is_refused(tmp_path: Path, change: dict, sentence: str) -> None:
    config = tiny_model(tmp_path / "odd", "dinov2") / "config.json"
    config.write_text(json.dumps(json.loads(config.read_text()) | change))
    with pytest.raises(AssetError, match=sentence):
        vectors(moving(1), model=str(config.parent))


def test_int8_leaves_nothing_in_an_empty_home(models: dict[str, str], tmp_path: Path) -> None:
    (home := tmp_path / "home").mkdir()
    files = model_files(models["dinov2"])
    int8.converted(files, Inputs.of(files))
    settings = json.dumps(
        {"model": models["dinov2"], "precision": "int8", "variant": {"own_processor": False}}
    )
    command = [sys.executable, "-m", "view_extractors.published", "prepare", settings]
    subprocess.run(command, env={"HOME": str(home), "COCON_CACHE": str(cache_folder())}, check=True)
    assert not list(home.rglob("*"))


def pixels(frame: np.ndarray, settings: str) -> tuple[np.ndarray, dict[str, Any]]:
    """What the network gets for a frame, and the parameters of the shard."""
    extractor: Any = published_extractor(settings)
    extractor.prepare(Resources(1, "cpu"))
    extractor._encode = lambda frames_TCHW: frames_TCHW
    extractor.start(*frame.shape[:2])
    return [*extractor.process([frame]), *extractor.finish()][0], extractor.parameters


@pytest.mark.parametrize(
    ("name", "options", "nested"),
    [
        ("Siglip", {}, True),
        ("MobileViT", {"do_center_crop": False}, False),
        ("EfficientNet", {}, False),
        ("EfficientNet", {"rescale_offset": True, "rescale_factor": 1 / 127.5}, True),
    ],
)
def test_a_model_gets_the_pixels_of_its_processor_and_old_shards_are_reproduced(
    models: dict[str, str], tmp_path: Path, name: str, options: dict, nested: bool
) -> None:
    import transformers

    folder, frame = shutil.copytree(models["resnet"], tmp_path / "m"), moving(1, SIZE, SIZE)[0]
    size = {"height": SIZE, "width": SIZE}
    processor = getattr(transformers, f"{name}ImageProcessorPil")(size=size, **options)
    if nested:
        document = {"image_processor": json.loads(processor.to_json_string())}
        (folder / "processor_config.json").write_text(json.dumps(document))
        assert model_files(str(folder)).checksum == model_files(models["resnet"]).checksum
    else:
        processor.save_pretrained(folder)
    ours, parameters = pixels(frame, json.dumps({"model": str(folder)}))
    np.testing.assert_allclose(ours, processor(frame)["pixel_values"][0], atol=1e-5)
    np.testing.assert_array_equal(pixels(frame, settings_of("m", parameters))[0], ours)

    old = {key: value for key, value in parameters.items() if "processor" not in key}
    former, parameters = pixels(frame, settings_of("m", old))
    stated = json.loads((folder / "preprocessor_config.json").read_text())
    expected = (frame / 255 - stated["image_mean"]) / stated["image_std"]
    np.testing.assert_allclose(former.transpose(1, 2, 0), expected, atol=1e-5)
    assert parameters == old


def test_a_model_without_a_processor_is_warned_of(
    models: dict[str, str], tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    folder = shutil.copytree(models["dinov2"], tmp_path / "m", ignore=lambda *_: ["preprocessor_config.json"])
    vectors(moving(1), model=str(folder))
    assert "without its image processor, so it gets ImageNet's" in caplog.text


def test_a_processor_that_cannot_be_loaded_must_state_its_values(
    models: dict[str, str], tmp_path: Path
) -> None:
    folder, frame = shutil.copytree(models["resnet"], tmp_path / "m"), moving(1, SIZE, SIZE)[0]
    stated = {
        "image_processor_type": "Unknown",
        "size": SIZE,
        "image_mean": [0.5] * 3,
        "image_std": [0.5] * 3,
    }
    (folder / "preprocessor_config.json").write_text(json.dumps(stated))
    ours, _ = pixels(frame, json.dumps({"model": str(folder)}))
    np.testing.assert_allclose(ours.transpose(1, 2, 0), frame / 127.5 - 1, atol=1e-6)
    (folder / "preprocessor_config.json").write_text(json.dumps(stated | {"do_flip_channel_order": True}))
    with pytest.raises(AssetError, match="cannot load"):
        vectors([frame], model=str(folder))


def test_siglip_reads_lower_case(tmp_path: Path) -> None:
    import transformers

    layers: dict[str, Any] = {"hidden_size": 8, "intermediate_size": 8, "num_hidden_layers": 1}
    layers["num_attention_heads"] = 1
    words = ["<pad>", "<eos>", "<bos>", "<unk>", "<mask>", "A", "a", "b"]
    config = transformers.SiglipConfig(text_config=layers | {"vocab_size": len(words)}, vision_config=layers)
    transformers.AutoModel.from_config(config).save_pretrained(tmp_path)
    vocabulary = {word: number for number, word in enumerate(words)}
    transformers.GemmaTokenizer(vocab=vocabulary, merges=[]).save_pretrained(tmp_path)
    (upper, lower, other), _ = embed_texts(model_files(str(tmp_path)), ["A", "a", "b"])
    np.testing.assert_array_equal(upper, lower)
    assert not np.allclose(lower, other)


def test_a_package_that_a_tokenizer_lacks_is_named(
    models: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    def load(*_: object, **__: object) -> None:
        raise ImportError("\nSiglipTokenizer requires the SentencePiece library but it was not found.")

    monkeypatch.setattr("transformers.AutoTokenizer.from_pretrained", load)
    with pytest.raises(AssetError, match="needs a package") as refusal:
        embed_texts(model_files(models["xclip"]), ["a"])
    assert refusal.value.hint == "pip install sentencepiece"


@pytest.mark.usefixtures("warm_python")
def test_texts_that_the_model_cannot_read_are_warned_of(
    models: dict[str, str], caplog: pytest.LogCaptureFixture
) -> None:
    foreign = ["一个蓝色的正方形", "человек падает", "ein blaues Quadrat", "una persona cae"]
    fitting = ["a " * 75, "an un-tied shoe \u2013 under a ladder"]  # 77 tokens with the first and the last
    text.embed_texts(["a " * 75 + "blue", *fitting, *foreign], models["xclip"])
    cut, *others = caplog.messages
    assert cut.endswith("does not read its end: 'blue'")
    assert [message.split("'")[1] for message in others if "English only" in message] == foreign
    assert len(others) == len(foreign)


@pytest.mark.hub
@pytest.mark.parametrize(("source", "picks"), [("xclip", range(1, 16, 2)), ("dinov2", (4, 12))])
def test_the_real_models_agree_with_transformers(source: str, picks: Any) -> None:
    from sklearn.datasets import load_sample_images

    for photo in load_sample_images().images:
        frames = [np.ascontiguousarray(photo[60:360, 10 * step : 10 * step + 400]) for step in range(16)]
        theirs = reference(source, [frames[pick] for pick in picks], 224)
        exact = vectors(frames, model=source, precision="float32")
        np.testing.assert_allclose(exact[list(picks)], theirs, atol=2e-3)
        ours = vectors(frames, model=source)
        assert cosines(ours[list(picks)], theirs).min() > 0.97
    np.testing.assert_array_equal(vectors(frames, 5, threads=2, model=source), ours)


@pytest.mark.hub
def test_class_names_alone_tell_a_temple_from_a_flower() -> None:
    from sklearn.datasets import load_sample_images

    x_ND = np.array([vectors([photo], model="xclip")[0] for photo in load_sample_images().images])
    p_NC = zero_shot(["playing_golf", "a chinese temple", "a flower"])(x_ND)
    assert p_NC.argmax(1).tolist() == [1, 2]
    np.testing.assert_allclose(p_NC.sum(1), 1, rtol=1e-5)


def test_a_label_is_put_into_a_prompt_unless_it_is_a_description() -> None:
    assert prompt_of("brush_hair") == "a video of a person doing brush hair"
    assert [prompt_of(label) for label in ("A  mouse grooming", "a")] == [
        "A mouse grooming",
        "a video of a person doing a",
    ]
