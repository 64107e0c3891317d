"""`snakemake eval_hmdb51` from a fresh clone: what it says first, and the way from archives to the table."""

import json
import re
from pathlib import Path

import cv2
import pytest

from cocon.cli import main
from cocon.shards import Shard
from tests.datasets.cases import put
from tests.datasets.public.test_get import ucf_lists, ucf_zip
from tests.datasets.rar import hmdb51_archives
from tests.tiny import HMDB51, RECIPE
from tests.video_files import moving, write
from tests.workflow.conftest import FEW_VIDEOS, jobs_in, with_keys


def archives(folder: Path) -> tuple[bytes, bytes]:
    """Two classes of three films each, under names of HMDB51's form; every split tests another film."""
    contents, lists = {}, {}
    for number, label in enumerate(("cartwheel", "wave")):
        names = [f"film_{film}_{label}_u_cm_np1_fr_med_0.avi" for film in range(3)]
        for film, name in enumerate(names):
            clip = write(folder / "clip.mp4", moving(18 + 3 * number + film, 48, 64))
            contents[f"{label}/{name}"] = clip.read_bytes()
        for split, tested in enumerate(names, 1):
            rows = (f"{name} {2 if name == tested else 1} \r\n" for name in names)
            lists[f"{label}_test_split{split}.txt"] = "".join(rows).encode()
    return hmdb51_archives(contents, lists)


def test_a_dry_run_in_a_fresh_clone_says_what_it_takes(workflow) -> None:
    output = workflow.run("-n", "eval_hmdb51", "eval_hmdb51_small", "--config", "device=cpu")
    assert "download: 9.0 GB (HMDB51 2.1 GB, UCF101 6.9 GB)" in output
    assert "The target eval_hmdb51_small takes roughly" in output
    assert jobs_in(output) == {"get": 2, "eval_hmdb51": 1, "eval_hmdb51_small": 1}, "HMDB51 comes once"
    assert not (workflow.folder / "data").exists()


def test_a_dry_run_counts_no_download_for_a_copy(workflow) -> None:
    put(workflow.folder / "data/ucf101/train/Archery/v_Archery_g01_c01.avi")
    output = workflow.shown("eval_hmdb51", "--config", "device=cpu")
    assert "download: HMDB51 2.1 GB" in output
    assert output.count("--only-lists") == 1


def test_a_dry_run_ends_with_its_plan_and_refuses_an_unknown_class(workflow) -> None:
    last_lines = workflow.run("-n", "eval_hmdb51", "--config", "device=cpu").splitlines()[-22:]
    for text in ("HMDB51, pretrained on UCF101", "extract views", "fine-tune"):
        assert any(text in line for line in last_lines)
    output = workflow.fail("-n", "eval_hmdb51", "--config", "datasets={ucf101: {classes: [Pushups]}}")
    assert "dataset 'ucf101': there is no class 'Pushups' in UCF101; the nearest are 'PushUps'" in output


def test_kinetics_is_asked_for_before_anything_is_downloaded(workflow) -> None:
    output = workflow.fail("-n", "eval_hmdb51_by_kinetics")
    assert "error: dataset 'kinetics400'" in output
    assert "`cocon run get_kinetics400 " in output
    assert "Exception" not in output
    assert "File " not in output


@pytest.mark.e2e
def test_from_archives_to_the_table(
    workflow, tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    given = tmp_path_factory.mktemp("given")
    for name, content in zip(HMDB51["from_archives"], archives(given), strict=True):
        (given / name).write_bytes(content)
    (given / "ucf_lists.zip").write_bytes(ucf_lists())
    (given / "ucf_videos.zip").write_bytes(ucf_zip())
    datasets = {
        kind: HMDB51 | {"kind": kind, "videos": f"data/{kind}/videos", "lists": f"data/{kind}/lists"}
        for kind in ("hmdb51", "ucf101")
    }
    datasets["hmdb51"] |= {"from_archives": [str(given)], "splits": ["1", "3"], "pretrain_on": "ucf101"}
    datasets["ucf101"] |= {"from_archives": [str(given)]}
    recipe = with_keys(RECIPE, FEW_VIDEOS | {"evaluation.pretrainings": ["random"]})
    workflow.configure({"views": ["rgb"], "datasets": datasets, "recipes": {"tiny": recipe}})
    output = workflow.run("eval_hmdb51")
    assert output.index("disk:") < output.index("unpacking the videos of hmdb51") < output.index("Extracting")
    assert (jobs_in(output)["get"], jobs_in(output)["page"]) == (2, 1), "counted again after the downloads"
    results = workflow.folder / "results" / "hmdb51"
    (mean,) = json.loads((results / "summary.json").read_text())["means"]
    assert (mean["splits"], mean["n"], mean["coverage"]) == (["1", "3"], 4, 1.0)
    assert "cartwheel" in (results / "report.html").read_text()
    assert workflow.plan("eval_hmdb51") == {}
    monkeypatch.chdir(workflow.folder)
    (command,) = re.findall("`cocon (table .*)` writes the table", output)
    assert main(command.split()) == 0
    assert "on HMDB51 (2 classes)" in Path("table.tex").read_text()
    assert main(["clean", "--delete", "videos", "archives"]) == 0
    assert not list(Path("data/hmdb51").rglob("*.avi"))
    assert list(Path("data/ucf101").rglob("*.avi")), "nothing was extracted of these"
    assert len(list(given.iterdir())) == 5
    assert workflow.plan("eval_hmdb51") == {}


@pytest.mark.e2e
@pytest.mark.thorough
def test_from_a_copy_of_frames_to_the_report(workflow) -> None:
    """The copy is MMAction2's, with flow among the frames, and has the lists of one split."""
    copy = workflow.folder / "data/hmdb51"
    for number, label in enumerate(("cartwheel", "wave")):
        names = [f"film_{film}_{label}_u_cm_np1_fr_med_0" for film in range(3)]
        rows = (f"{name}.avi {flag}\n" for name, flag in zip(names, "112", strict=True))
        put(copy / f"annotations/{label}_test_split1.txt", "".join(rows))
        for film, name in enumerate(names):
            folder = copy / "rawframes" / label / name
            folder.mkdir(parents=True)
            for index, frame in enumerate(moving(18 + 3 * number + film, 48, 64)):
                cv2.imwrite(str(folder / f"img_{index:05}.jpg"), frame)
                cv2.imwrite(str(folder / f"flow_x_{index:05}.jpg"), 0 * frame)
    dataset = HMDB51 | {"videos": "data/hmdb51/videos", "lists": "data/hmdb51/lists", "from_archives": []}
    recipe = with_keys(RECIPE, FEW_VIDEOS | {"evaluation.pretrainings": ["random"]})
    workflow.configure({"views": ["rgb"], "datasets": {"hmdb51": dataset}, "recipes": {"tiny": recipe}})
    assert "no split '2'" in workflow.fail("-n", "eval_hmdb51")
    dataset["splits"] = ["1"]
    workflow.configure({"views": ["rgb"], "datasets": {"hmdb51": dataset}, "recipes": {"tiny": recipe}})
    assert "get" not in jobs_in(workflow.run("eval_hmdb51"))
    results = workflow.folder / "results/hmdb51"
    assert "6 of the 6 videos of HMDB51 are not the published files" in (results / "report.html").read_text()
    (shard,) = map(Shard, results.glob("shards/rgb/*.h5"))
    assert {video.fps for video in shard.videos.values()} == {30}
    assert workflow.plan("eval_hmdb51") == {}
