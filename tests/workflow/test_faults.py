"""A fault of a data set stops the targets that need it, and no others."""

from pathlib import Path
from typing import Any

import pytest
import yaml

from cocon.config.load import load_config
from cocon.errors import CoConError
from tests.workflow.conftest import DEMO, FEW_VIDEOS, MINE, document_with, jobs_in

RECIPES = {
    "r": FEW_VIDEOS,
    "low": {"extraction": {"rgb": {"short_side": 64}}},
    "odd": {"pretraining": {"stage2": {"batch_size": 5}}, "evaluation": {"pretrainings": ["nce"]}},
}


@pytest.mark.parametrize(
    ("keys", "fault"),
    [
        ({"recipe": "none"}, r"line \d+: datasets.bad.recipe: no recipe 'none'"),
        ({"pretrain_on": "none"}, "no dataset 'none'"),
        ({"recipe": "low"}, "128 px do not fit"),
        ({"recipe": "odd"}, "do not fill a batch of 5"),
        ({"shards_of": "mine", "published_models": ["xclip"]}, "lacks the model"),
        ({}, "defaults.yaml is damaged"),
    ],
)
def test_a_fault_is_kept_for_what_needs_the_data_set(tmp_path: Path, keys: Any, fault: str) -> None:
    datasets = {"bad": MINE | keys, "mine": MINE, "user": MINE | {"pretrain_on": "bad"}}
    ablations = {"a": {"dataset": "user"}, "b": {"dataset": "mine"}}
    document = {"datasets": datasets, "recipes": RECIPES, "ablations": ablations, "paper": ["mine", "user"]}
    (tmp_path / "c.yaml").write_text(yaml.safe_dump(document | {"results": str(tmp_path)}))
    if not keys:
        (tmp_path / "bad").mkdir()
        (tmp_path / "bad" / "defaults.yaml").write_text("[")
    config = load_config(tmp_path / "c.yaml", lenient=True)
    assert (list(config.datasets), list(config.ablations)) == (["mine"], ["b"])
    config.check("datasets.mine")
    for key in ("datasets.bad", "datasets.user", "ablations.a", "paper"):
        with pytest.raises(CoConError, match=fault):
            config.check(key)


def test_targets_and_files_of_a_faulty_data_set_name_the_fault(two_videos) -> None:
    unlisted = DEMO | {"evaluate_on": "validation"}
    datasets = {"bad": MINE | {"recipe": "none"}, "demo": unlisted, "mine": MINE}
    two_videos.configure(document_with(FEW_VIDEOS, datasets=datasets, views=["rgb"]))
    assert two_videos.plan("eval_mine")["page"] == 1
    for target in ([], ["extract_bad"], ["results/bad/manifest.csv"]):
        assert "no recipe 'none'" in two_videos.fail("-n", *target)
    assert "no labelled validation video" in two_videos.fail("-n", "eval_demo")


def test_hmdb51_with_the_small_recipe(workflow, shared_data: Path) -> None:
    """Its frames are too small for hmdb51_by_kinetics, which reads the same shards."""
    jhmdb = shared_data / "sets" / "jhmdb"
    if not jhmdb.is_dir():
        pytest.skip(f"no {jhmdb}")
    own = {"recipe": "small", "pretrain_on": "", "shards": 4}
    own |= {"videos": str(jhmdb / "videos"), "lists": str(jhmdb / "lists")}
    (workflow.folder / "mine.yaml").write_text(yaml.safe_dump({"datasets": {"hmdb51": own}}))
    planned = jobs_in(workflow.run("-n", "eval_hmdb51", "--configfile", "mine.yaml"))
    assert (planned["pretrain_stage2"], planned["summary"]) == (1, 1)
