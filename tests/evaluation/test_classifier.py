import json
import shutil
from dataclasses import asdict, replace
from pathlib import Path

import pytest
import torch
from safetensors import safe_open
from safetensors.torch import load_file, save_file

from cocon.errors import CheckpointError, DatasetError
from cocon.evaluation.classifier import ClassifierInfo, class_probabilities, load_classifier, save_classifier
from cocon.evaluation.metrics import Task
from cocon.models.classifier import Classifier
from cocon.shards import ShardSet, ShardWriter
from cocon.training.initialise import initial_network
from cocon.training.network_file import load_network
from tests.damage import flips, mutants, refused
from tests.evaluation.conftest import CLASSES, CPU, TINY_CLIP, TINY_NETWORK, run
from tests.tables import read_csv

TASK = Task("demo", "random", "mask", "finetune_dpc", "2", 5)
INFO = ClassifierInfo(TASK, CLASSES, "encoder", TINY_NETWORK, TINY_CLIP)


@pytest.fixture
def classifier() -> Classifier:
    torch.manual_seed(0)
    return Classifier(initial_network("mask", TINY_NETWORK, 0), 3, 0.5, head="encoder")


@pytest.fixture
def path(classifier: Classifier, tmp_path: Path) -> Path:
    save_classifier(tmp_path / "split2.safetensors", classifier, INFO)
    return tmp_path / "split2.safetensors"


def test_round_trip(classifier: Classifier, path: Path) -> None:
    loaded, info = load_classifier(path, "mask")
    assert info == INFO
    x = torch.randn(2, 2, 1, 2, 16, 16)
    assert torch.equal(loaded(x), classifier.eval()(x))
    with pytest.raises(CheckpointError, match=r"split2.safetensors is a classifier \(mask\), not an encoder"):
        load_network(path)


def test_a_flipped_bit_is_noticed_wherever_it_is(classifier: Classifier, path: Path) -> None:
    def same(found: tuple[Classifier, ClassifierInfo]) -> bool:
        ours, theirs = found[0].state_dict(), classifier.state_dict()
        return found[1] == INFO and all(torch.equal(ours[name], theirs[name]) for name in theirs)

    content = path.read_bytes()
    for damaged in (*flips(content, 60), *mutants(content, 20)):
        refused(path, damaged, lambda: load_classifier(path, "mask"), same)


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("classes", []),
        ("classes", ["a", "b", "a"]),
        ("classes", {"a": 1}),
        ("head", "neck"),
        ("task", {"dataset": "demo"}),
        ("task", None),
        ("task", {**asdict(TASK), "view": "rgb"}),
        ("task", {**asdict(TASK), "seed": "five"}),
    ],
)
def test_metadata_of_another_kind(path: Path, key: str, value: object) -> None:
    with safe_open(path, "pt") as file:
        document = json.loads(file.metadata()["cocon"])
    save_file(load_file(path), path, {"cocon": json.dumps(document | {key: value})})
    with pytest.raises(CheckpointError, match=r"split2\.safetensors is not a readable classifier") as error:
        load_classifier(path, "mask")
    assert error.value.hint


def test_weights_that_are_not_finite_are_neither_written_nor_loaded(
    classifier: Classifier, path: Path
) -> None:
    with torch.no_grad():
        classifier.linear.weight[1, 1] = torch.nan
    with pytest.raises(CheckpointError, match=r"classifier of the view mask .*linear\.weight"):
        save_classifier(path.with_name("new.safetensors"), classifier, INFO)
    assert not path.with_name("new.safetensors").exists()
    with safe_open(path, "pt") as file:
        document = {"cocon": file.metadata()["cocon"]}
    save_file(load_file(path) | {"linear.weight": classifier.linear.weight.detach()}, path, document)
    with pytest.raises(CheckpointError, match="not finite"):
        load_classifier(path, "mask")


def predict(striped: Path, classifier: str, *more: str) -> int:
    files = ["--classifiers", classifier, "--shards", striped / "shards", "--output", striped / "labels.csv"]
    return run("predict", *files, "--device", "cpu", *more)


def test_every_video_of_the_shards_gets_the_label_of_its_windows(
    striped: Path, shards: ShardSet, classifier: Classifier, path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert predict(striped, f"mask={path}") == 0
    assert "2 videos cannot be classified: run/test1, extra/0" in capsys.readouterr().err
    rows = read_csv(striped / "labels.csv")
    assert len(rows) == 23
    ids = [row["video"] for row in rows]
    expected = class_probabilities(classifier, shards, ids, TINY_CLIP, device=CPU, batch_size=5, workers=0)
    for row, p_C in zip(rows, expected, strict=True):
        assert row["label"] == CLASSES[p_C.argmax()]
        assert [float(row[f"p_{name}"]) for name in CLASSES] == pytest.approx(list(p_C), abs=1e-4)
        assert float(row["probability"]) == pytest.approx(p_C.max(), abs=1e-4)


@pytest.mark.parametrize(
    ("given", "weight", "message"),
    [
        ("mask={}/none.safetensors", "1", "run `cocon finetune` first"),
        ("mask={}/demo/mask.safetensors", "1", "mask.safetensors is an encoder (mask), not a classifier"),
        ("pose={}/split2.safetensors", "1", "a classifier of the view 'mask', not of 'pose'"),
        ("mask={}/split2.safetensors", "0", "at least one must be above 0"),
        ("mask={}/split2.safetensors", "-1", "are not usable (look at mask)"),
    ],
)
def test_mistakes_get_a_sentence(
    striped: Path, path: Path, given: str, weight: str, message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert predict(striped, given.format(path.parent), "--settings", f"{{ensemble: {{mask: {weight}}}}}") == 2
    assert message in capsys.readouterr().err
    assert not (striped / "labels.csv").exists()


def test_probabilities_that_are_not_finite_name_the_video(shards: ShardSet, classifier: Classifier) -> None:
    with torch.no_grad():
        classifier.linear.bias[0] = torch.nan
    with pytest.raises(DatasetError, match=r"probabilities of the view mask .* for example 'run/test0'"):
        class_probabilities(classifier, shards, ["run/test0"], TINY_CLIP, device=CPU, batch_size=5, workers=0)


def test_shards_of_other_settings_than_the_trainings_are_refused(
    striped: Path, shards: ShardSet, classifier: Classifier, path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    parameters = shards.shards[0].parameters
    save_classifier(path, classifier, replace(INFO, extraction={**parameters, "fps": 10, "short_side": 52}))
    assert predict(striped, f"mask={path}") == 2
    assert "different settings: fps: 10, not null; short_side: 52, not " in capsys.readouterr().err
    save_classifier(path, classifier, replace(INFO, extraction={**parameters, "opencv": "1.0"}))
    assert predict(striped, f"mask={path}") == 0


def test_an_older_classifier_is_compared_with_the_shards_of_its_project(
    striped: Path, path: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert predict(striped, f"mask={path}") == 0
    assert "does not record how its training shards were extracted" in capsys.readouterr().err
    (folder := tmp_path / "old" / "demo" / "evaluation" / "random" / "mask").mkdir(parents=True)
    output = tmp_path / "old" / "demo" / "shards" / "mask" / "00000.h5"
    with ShardWriter(output, view="mask", video_ids=[], parameters={"fps": 7}, codec="delta") as writer:
        writer.finish()
    assert predict(striped, f"mask={shutil.copy(path, folder)}") == 2
    assert "fps: 7, not null" in capsys.readouterr().err
