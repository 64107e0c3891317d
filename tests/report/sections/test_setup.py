from pathlib import Path

import pytest

from cocon.config.schema import Clip, Network, Recipe
from cocon.models.network import build_network
from cocon.report.inputs import Inputs
from cocon.report.sections import setup
from cocon.report.settings import ReportSettings
from cocon.training.checkpoint import save_encoder
from tests.report.page import shown


def facts_of(inputs: Inputs) -> dict[str, str]:
    page = shown(setup, inputs)
    return dict(zip(page.texts("dt"), page.texts("dd"), strict=True))


def test_facts_of_data_and_checkpoints(inputs: Inputs) -> None:
    expected = {
        **{"Videos": "25", "Classes": "4", "Frames per view": "240", "Seeds": "0, 7", "Epochs": "12"},
        "Clip": "4 blocks of 3 frames, stride 1",
        "Crop": "rgb 48 px, flow 48 px, mask 48 px, pose 48 px",
        "Network": "2D3D-ResNet 1-1-1-1, width 16, D 64",
        "Trained on": "2 x A100",
    }
    assert expected.items() <= facts_of(inputs).items()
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


@pytest.mark.parametrize(
    ("recipe", "changes"),
    [
        ({}, []),
        ({"pretraining": {"stage1": {"epochs": 4}}}, ["pretraining.stage1.epochs 4 100"]),
        (
            {"clip": {"stride": 1, "crop": {"mask": 32, "flow": 128}}},
            ["clip.stride 1 3", "clip.crop.mask 32 64"],
        ),
        (
            {"network": {"views": {"rgb": {"width": 32}}}},
            ["network.views.rgb.width 32 –", "network.views – {}"],
        ),
    ],
)
def test_only_what_differs_is_told_with_its_default(tmp_path: Path, recipe: dict, changes: list[str]) -> None:
    page = shown(setup, Inputs(tmp_path, settings=ReportSettings(recipe_name="r", recipe=Recipe(**recipe))))
    assert page.texts("summary")[0].startswith(f"Recipe r {len(changes) or 'all'} settings")
    assert not changes or [" ".join(row) for row in page.rows()] == changes
