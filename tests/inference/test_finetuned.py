from pathlib import Path

import pytest
import torch

from cocon.commands.arguments import parse_inputs
from cocon.errors import CheckpointError
from cocon.evaluation.classifier import ClassifierInfo, save_classifier
from cocon.evaluation.metrics import Task
from cocon.inference.saved_model.finetuned import describe_classifiers
from cocon.inference.saved_model.ingredients import Ingredients
from cocon.models.classifier import Classifier
from cocon.shards import ShardSet
from cocon.training.initialise import initial_network
from cocon.training.network_file import save_encoder
from tests.evaluation.conftest import run
from tests.export.conftest import CLIP, NETWORK
from tests.export.conftest import data as data
from tests.tables import read_csv

ON_GPU = [pytest.mark.gpu, pytest.mark.skipif(not torch.cuda.is_available(), reason="needs a GPU")]
CLASSES = ("a", "b", "c")


def classifier_of(view: str, data: Path, folder: Path, framing: str = "centre") -> str:
    """Writes a classifier, and returns its argument."""
    classifier = Classifier(initial_network(view, NETWORK, 0), len(CLASSES), 0.0, head="encoder")
    classifier.linear.weight.data *= 10
    task = Task("mine", "random", view, "finetune", "1", 0)
    extraction = ShardSet.of_folder(data / "shards" / view).shards[0].parameters
    clip = CLIP.model_copy(update={"framing": framing})
    path = folder / f"{view}.safetensors"
    save_classifier(path, classifier, ClassifierInfo(task, CLASSES, "encoder", NETWORK, clip, extraction))
    return f"{view}={path}"


@pytest.mark.parametrize("device", ["cpu", pytest.param("cuda", marks=ON_GPU)])
def test_a_video_file_gets_the_probabilities_of_its_shards(data: Path, tmp_path: Path, device: str) -> None:
    classifiers = [classifier_of(view, data, tmp_path) for view in ("rgb", "flow")]
    options = [
        "--classifiers",
        *classifiers,
        "--settings",
        "{ensemble: {flow: 5}}",
        "--threads",
        "1",
        "--device",
        device,
        "--output",
    ]
    assert run("predict", "--shards", data / "shards", *options, tmp_path / "shards.csv") == 0
    assert run("predict", data / "videos/walk/b.mp4", "--top-k", "3", *options, tmp_path / "file.csv") == 0
    (expected,) = (row for row in read_csv(tmp_path / "shards.csv") if row["video"] == "walk/b")
    found = {row["label"]: float(row["score"]) for row in read_csv(tmp_path / "file.csv")}
    assert found == pytest.approx({name: float(expected[f"p_{name}"]) for name in CLASSES}, abs=1e-3)


def test_a_model_refuses_classifiers_that_do_not_fit_its_encoders(data: Path, tmp_path: Path) -> None:
    encoder = tmp_path / "encoder.safetensors"
    save_encoder(encoder, initial_network("rgb", NETWORK, 0), "rgb", CLIP, "random")
    ingredients = Ingredients([encoder], [], data / "shards", None, None, True, None)

    def described(view: str, framing: str) -> tuple:
        files = parse_inputs([classifier_of(view, data, tmp_path, framing)])
        return describe_classifiers(files, ingredients, {})

    assert described("rgb", "centre")[1] == CLASSES
    with pytest.raises(CheckpointError, match="classifiers of flow, but encoders of rgb"):
        described("flow", "centre")
    with pytest.raises(CheckpointError, match="fine-tuned on other clips"):
        described("rgb", "whole")
    ingredients.pretraining = "cocon"
    with pytest.raises(CheckpointError, match="another training run"):
        described("rgb", "centre")


def test_an_older_file_may_not_know_the_view_that_its_crops_follow(
    data: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    classifier = classifier_of("rgb", data, tmp_path, framing="persons")
    assert run("predict", data / "videos/short.mp4", "--classifiers", classifier, "--threads", "1") == 2
    assert "does not record how the view pose was extracted" in capsys.readouterr().err
