"""A run downloads HMDB51 and UCF101 into the default folders, and nothing else anywhere."""

from pathlib import Path
from typing import Any

import pytest

from cocon.config.schema import Config
from cocon.workflow.stages.downloads import is_awaited, new_to, read_by, scope_of_download
from tests.workflow.conftest import official_lists, shipped_with_few_shards, with_keys

VIDEO = "wave/C{0}_wave_u_cm_np1_ba_med_0.avi"


@pytest.fixture(autouse=True)
def _in_a_fresh_clone(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def shipped(**hmdb51: Any) -> Config:
    return Config.model_validate(with_keys(shipped_with_few_shards(), {"datasets.hmdb51": hmdb51}))


def touch(path: str) -> None:
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).touch()


@pytest.mark.parametrize(
    ("verb", "dataset", "read"),
    [
        ("eval", "hmdb51", ["hmdb51", "ucf101"]),
        ("extract", "hmdb51", ["hmdb51"]),
        ("eval", "hmdb51_small", ["hmdb51_small"]),
        ("eval", "hmdb51_by_kinetics", ["hmdb51", "kinetics400"]),
    ],
)
def test_what_a_target_reads(verb: str, dataset: str, read: list[str]) -> None:
    assert read_by(shipped(), verb, dataset) == read


def test_neither_kinetics_nor_the_demo_is_awaited() -> None:
    config = shipped()
    assert {config.datasets[name].kind for name in config.datasets if is_awaited(config, name)} == {
        "hmdb51",
        "ucf101",
    }


@pytest.mark.parametrize("key", ["videos", "lists", "archives"])
def test_a_path_of_the_user_is_not_downloaded_into(key: str) -> None:
    assert not is_awaited(shipped(**{key: "elsewhere"}), "hmdb51")


@pytest.mark.parametrize("link", ["data", "data/hmdb51", "data/hmdb51/videos"])
def test_nor_is_a_disk_that_is_not_mounted(link: str) -> None:
    Path(link).parent.mkdir(parents=True, exist_ok=True)
    Path(link).symlink_to("/not/mounted")
    assert not is_awaited(shipped(), "hmdb51")


def test_only_a_download_that_was_cut_off_is_completed(tmp_path: Path) -> None:
    official_lists(tmp_path, "data/{}/lists")
    assert is_awaited(shipped(), "hmdb51")
    touch(f"data/hmdb51/videos/{VIDEO}")
    assert not is_awaited(shipped(), "hmdb51")
    touch("data/hmdb51/archives/.unfinished")
    assert is_awaited(shipped(), "hmdb51")


@pytest.mark.parametrize("folder", ["data/hmdb51/videos", "data/hmdb51/kaggle/train", "mine"])
def test_a_copy_gets_only_its_lists(tmp_path: Path, folder: str) -> None:
    config = shipped(videos="mine") if folder == "mine" else shipped()
    assert not scope_of_download(config, ["eval_hmdb51"], "hmdb51")
    touch(f"{folder}/{VIDEO}")
    assert is_awaited(config, "hmdb51")
    assert scope_of_download(config, ["eval_hmdb51"], "hmdb51") == ["--only-lists"]
    assert not scope_of_download(config, ["get_hmdb51"], "hmdb51")
    official_lists(tmp_path, f"{folder}/annotations/{{}}")
    assert not is_awaited(config, "hmdb51")


def test_videos_that_were_deleted_after_their_extraction_stay_so() -> None:
    touch("results/hmdb51/shards/rgb/00000.h5")
    assert not is_awaited(shipped(), "hmdb51")


def test_only_public_data_sets_without_results_are_new() -> None:
    touch("results/ucf101/manifest.csv")
    assert new_to(shipped(), "eval", "hmdb51") == ["hmdb51"]
    assert new_to(shipped(), "eval", "demo") == []
