"""HMDB51 takes no poses from a network that has learned it, and other projects and models keep theirs."""

from pathlib import Path

import pytest

from cocon.config import nested
from cocon.config.defaults import defaults_to_store, kept_keys, store_defaults
from cocon.config.load import load_settings
from cocon.config.schema import Config, PoseExtraction
from cocon.corrections.projects import upgrade
from cocon.errors import ConfigError
from cocon.inference.saved_model.networks import networks_of
from cocon.workflow.checks.prerequisites import refuse_learned_videos
from cocon.workflow.jobs import Job
from cocon.workflow.records.store import Records, write_record
from cocon.workflow.stages.extraction import weights_of
from view_extractors.pose.mmpose import MmposePose

FORMER = "rtmpose-m"
CLEAN = "rtmpose-m-aic-coco"
SHARD = "shards/pose/00000.h5"
MINE = {"kind": "folder", "recipe": "r18_128", "shards": 1, "videos": "videos", "table": "table.csv"}


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def settings(backend: str = "mmpose", **mmpose: str) -> Config:
    recipe = nested({"extraction.pose": {"backend": backend, **({"mmpose": mmpose} if mmpose else {})}})
    return load_settings(changes={"datasets": {"mine": MINE}, "recipes": {"r18_128": recipe}})


def extracted_before(*datasets: str, backend: str = "mmpose") -> None:
    for dataset in datasets:
        pose = {"backend": backend, **({"mmpose": {"model": FORMER}} if backend == "mmpose" else {})}
        write_record(Path(f"results/{dataset}/made/{SHARD}.json"), {"with": {"extraction": {"pose": pose}}})
        Path(f"results/{dataset}/defaults.yaml").write_text("release: 0.19.0\n")


def network_of(config: Config, dataset: str) -> str:
    return config.recipe_of(dataset).extraction.pose.mmpose.model


def fault_of(config: Config, dataset: str) -> str:
    records = Records(config.results)
    records.upgrade = lambda name: upgrade(config, records, name)
    return records.fault(Job((f"{dataset}/{SHARD}",), {}, {}))


def test_a_new_project_loads_weights_of_coco_and_ai_challenger_alone() -> None:
    config = settings()
    assert weights_of(config.recipe_of("hmdb51"), "pose") == {CLEAN, "rtmdet-m"}
    refuse_learned_videos(config, [("hmdb51", "pose")])


@pytest.mark.parametrize("first", ["hmdb51", "ucf101"])
def test_finished_poses_of_hmdb51_are_corrected_with_those_of_its_encoders(first: str) -> None:
    extracted_before("hmdb51", "ucf101", "mine")
    config = settings()
    assert "had learned from videos of HMDB51" in fault_of(config, "hmdb51")
    assert not fault_of(config, "mine")
    store_defaults(config.results / first, defaults_to_store(config, first) or {})
    config = settings()
    assert [network_of(config, name) for name in ("hmdb51", "ucf101", "mine")] == [CLEAN, CLEAN, FORMER]
    assert kept_keys(config, "mine")["extraction.pose.mmpose.model"] == (FORMER, CLEAN)


def test_other_backends_are_not_touched() -> None:
    extracted_before("hmdb51", "mine", backend="movenet")
    config = settings("movenet")
    assert not fault_of(config, "hmdb51")
    assert not kept_keys(config, "mine")


def test_ucf101_alone_keeps_its_poses_and_hmdb51_does_not_inherit_the_leak() -> None:
    extracted_before("ucf101")
    config = settings()
    assert network_of(config, "ucf101") == FORMER
    assert not fault_of(config, "ucf101")
    refuse_learned_videos(config, [("ucf101", "pose"), ("hmdb51", "flow")])
    with pytest.raises(ConfigError, match=f"(?s)poses from {FORMER}, .*r18_128.* to {CLEAN}"):
        refuse_learned_videos(config, [("hmdb51", "pose")])
    config = settings(model=CLEAN)
    assert network_of(config, "ucf101") == network_of(config, "hmdb51") == CLEAN


@pytest.mark.parametrize(("model", "weights"), [(FORMER, "body7 2023-05-04"), (CLEAN, "aic-coco 2023-01-26")])
def test_a_stored_model_extracts_with_its_own_weights(model: str, weights: str) -> None:
    stored = {"backend": "mmpose", "mmpose": {"model": model, "detector": "frame"}}
    extractor = MmposePose(PoseExtraction.model_validate(stored))
    assert extractor.parameters["weights"] == f"OpenMMLab: RTMPose {weights}, RTMDet COCO 2022"
    (network,) = networks_of({"pose": stored}, ["pose"])
    assert network.name == model
