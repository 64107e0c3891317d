from pathlib import Path

from cocon.cli import main
from cocon.config import kept
from cocon.config.schema import Clip, Network, Recipe
from cocon.config.schema.made import Made
from cocon.models.network import build_network
from cocon.report.inputs import Inputs
from cocon.report.sections import setup
from cocon.report.settings import ReportSettings
from cocon.training.network_file import save_encoder
from cocon.workflow.records.store import write_record
from tests.report.page import shown


def facts_of(inputs: Inputs) -> dict[str, str]:
    page = shown(setup, inputs)
    return dict(zip(page.texts("dt"), page.texts("dd"), strict=True))


def test_facts_of_data_and_checkpoints(inputs: Inputs) -> None:
    facts = facts_of(inputs)
    assert [facts[key] for key in ("Videos", "Classes", "Frames per view")] == ["25", "4", "240"]
    assert [facts[key] for key in ("Seeds", "Epochs", "Trained on")] == ["0, 7", "12", "2 x A100"]
    assert facts["Clip"] == "4 blocks of 3 frames, stride 1"
    assert facts["Network"] == "2D3D-ResNet 1-1-1-1, width 16, D 64"
    assert facts_of(Inputs(inputs.results, views=["rgb", "pose"]))["Crop"] == "rgb 48 px, pose 48 px"
    page = shown(setup, inputs)
    assert page.rows(0) == [["1", "17", "–", "8", "–"]]
    assert page.rows(1)[1] == ["flow", "tvl1_opencv", "64 × 64", "jpeg", "24", "1"]


def test_networks_that_differ_and_what_chose_the_epoch(tmp_path: Path) -> None:
    network = Network(width=8, features=8, views={"rgb": {"encoder": "s3d"}, "pose": {"width": 4}})
    folder, told = tmp_path / "pretrain" / "cocon", {"epoch": 6, "epochs": 7, "chosen_by": "k-NN on x"}
    for view in ("rgb", "flow", "mask"):
        save_encoder(
            folder / f"{view}.safetensors", build_network(view, network), view, Clip(), "cocon", **told
        )
    (folder / "damaged.safetensors").write_bytes(b"\xff" * 64)
    facts = facts_of(Inputs(tmp_path, pretraining="cocon"))
    assert facts["Network"] == "flow, mask: 2D3D-ResNet-18, width 8, D 8; rgb: S3D, width 8, D 8"
    assert facts["Epochs"] == "6 of 7, chosen by k-NN on x"


def test_the_report_has_the_settings_and_the_code_of_the_trainings_of_another_data_set(
    tmp_path: Path,
) -> None:
    source = tmp_path / "source"
    runs = {"first": {"cocon": "1.0", "git": "12ab-dirty"}, "second": {"cocon": "1.1", "git": ""}}
    for run, versions in runs.items():
        (source / "runs" / run).mkdir(parents=True)
        (source / "runs" / run / "settings.yaml").write_text(kept.as_text({}, Made(versions=versions)))
    records = {
        "stage1/rgb.log.jsonl": {"run": "first", "with": {"learning_rate": 0.00137}},
        "stage1/flow.log.jsonl": {"with": {}},
        "cocon/log.jsonl": {"run": "second", "with": {"cooperation": 3.125}},
        "cmc/log.jsonl": {"run": "second", "with": {"temperature": 0.0625}},
    }
    for name, record in records.items():
        write_record(source / f"made/pretrain/{name}.json", record)
    options = ["--results", str(tmp_path), "--encoders", str(source / "pretrain"), "--pretraining", "cocon"]
    assert main(["report", *options]) == 0
    page = (tmp_path / "report.html").read_text()
    code = "stage1/flow: not recorded; stage1/rgb: cocon 1.0, commit 12ab, with changes; cocon: cocon 1.1<"
    assert code in page
    assert "0.00137" in page
    assert "3.125" in page
    assert "0.0625" not in page


def test_only_what_differs_is_told_with_its_default(tmp_path: Path) -> None:
    recipe = Recipe(
        clip={"stride": 1, "crop": {"mask": 32, "flow": 128}}, network={"views": {"rgb": {"width": 32}}}
    )
    page = shown(setup, Inputs(tmp_path, settings=ReportSettings(recipe_name="r", recipe=recipe)))
    assert page.rows() == [
        ["clip.stride", "1", "3"],
        ["clip.crop.mask", "32", "64"],
        ["network.views.rgb.width", "32", "–"],
    ]
    page = shown(setup, Inputs(tmp_path, settings=ReportSettings(recipe_name="r")))
    assert page.texts("details") == ["Recipe r all settings are the defaults"]
