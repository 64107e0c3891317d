"""The cells of examples/tour.ipynb, run in their order at a tiny size."""

import json
from pathlib import Path
from typing import Any

import pytest

RECIPE = {
    "extraction": {"rgb": {"short_side": 28}, "flow": {"short_side": 28, "backend": "dis"}},
    "clip": {"crop": {"rgb": 24, "flow": 24}},
    "network": {"width": 4, "features": 8, "views": {"rgb": {"width": 4}}},
    "pretraining": {"stage1": {"steps": 1}, "stage2": {"steps": 1, "min_epochs": 1}, "warmup_steps": 0},
    "evaluation": {"protocols": ["linear"]},
}
TINY = {
    "PEOPLE": 2,
    "FRAMES": 6,
    "SIZE": 48,
    "SETTINGS": {"views": ["rgb", "flow"], "recipes": {"demo": RECIPE}},
}


@pytest.mark.e2e
@pytest.mark.usefixtures("warm_python")
@pytest.mark.thorough
def test_the_tour_leads_from_rendered_clips_to_neighbours_and_predictions(
    repository: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    notebook = json.loads((repository / "examples" / "tour.ipynb").read_text())
    variables: dict[str, Any] = {}
    for cell in notebook["cells"]:
        if cell["cell_type"] == "code":
            exec(compile("".join(cell["source"]), cell["id"], "exec"), variables)
        if "parameters" in cell["metadata"].get("tags", []):
            assert TINY.keys() <= variables.keys()
            variables.update(TINY)

    assert (variables["results"] / "report.html").is_file()
    assert {("flow", "random"), ("flow", "cmc_sync")} <= variables["accuracies"].keys()
    neighbours = {Path(hit.video).name for hit in variables["hits"]}
    assert len(neighbours) == 3
    assert neighbours <= {Path(row["video"]).name for row in variables["known"]}
    assert len(variables["predicted"]) == 10
    assert set(variables["predicted"]) <= {row["label"] for row in variables["known"]}
