"""Projects in the conda environments that `make test-conda` has created in .venv-conda."""

import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from benchmarks.video_files import moving, write
from cocon.files import assets, read_json, write_text
from cocon.files.weights import WEIGHTS
from cocon.shards import Shard
from tests import tiny
from tests.datasets.cases import zipped
from tests.datasets.rar import hmdb51_archives
from tests.workflow.conftest import REPOSITORY, VIEWS, document_with, with_keys

pytestmark = [pytest.mark.conda, pytest.mark.timeout(1500)]
ENVIRONMENTS = REPOSITORY / ".venv-conda"
SMALL_BACKENDS = {
    "mask": {"detectron2": {"frame_short_side": 64, "persons": 2}},
    "pose": {"mmpose": {"model": "rtmpose-t", "detector": "frame", "score": 0}},
}
#: read by every Python that starts; it acts in the environments of backends alone
SITECUSTOMIZE = """
import os, sys
if os.path.basename(os.path.dirname(sys.prefix)) == "backends":
    import pytest
    from tests.conda import random_weights
    random_weights.use(pytest.MonkeyPatch())
    print(sys.prefix, file=open("prefixes", "a"), flush=True)
"""


def activated(environment: str, command: str, folder: Path, **variables: str) -> str:
    """The output of a shell command after `conda activate`."""
    hook, prefix = ENVIRONMENTS / "base/etc/profile.d/conda.sh", ENVIRONMENTS / environment
    done = subprocess.run(
        ["bash", "-c", f'. "$0" && conda activate "$1" && {command}', hook, prefix],
        cwd=folder,
        env=os.environ | variables,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    assert done.returncode == 0, done.stdout
    return done.stdout


def test_environment_yml_is_whole_and_has_the_newest_python(tmp_path: Path) -> None:
    assert activated("cocon", "python --version", tmp_path).startswith("Python 3.14.")
    assert "No broken requirements" in activated("cocon", "pip check", tmp_path)
    # so that the hints' `pip install -e '.[extra]'` puts nothing on top of conda's packages
    extras = f"pip install --dry-run --editable {shlex.quote(f'{REPOSITORY}[all]')}"
    assert len(activated("cocon", extras, tmp_path).partition("Would install")[2].split()) == 1


def test_a_project_runs_in_environment_yml(tmp_path: Path) -> None:
    document = {"datasets": {"demo": tiny.DEMO | {"train_subjects": 1}}, "recipes": {"tiny": tiny.RECIPE}}
    (tmp_path / "config.yaml").write_text(yaml.safe_dump(document))
    activated("cocon", "cocon run eval_demo --cores 2", tmp_path, COCON_PRELOAD="")
    results = tmp_path / "results" / "demo"
    assert (results / "report.html").is_file()
    assert read_json(results / "summary.json")


def with_random_weights(program: str, arguments: str, folder: Path, status: int = 0) -> str:
    """Run a program of the project's venv while conda's base is active, as it is after `conda init`."""
    (folder / "sitecustomize.py").write_text(SITECUSTOMIZE)
    (folder / "weights").mkdir(exist_ok=True)
    for weights in WEIGHTS.values():  # without the random ones a job fails on these, and downloads nothing
        (folder / "weights" / weights.filename).touch()
    command = [str(Path(sys.executable).with_name(program)), *arguments.split()]
    command += ["--conda-prefix", str(ENVIRONMENTS / "backends")]
    command += ["--conda-not-block-search-path-envvars"]  # for sitecustomize.py
    path = os.pathsep.join(map(str, [folder, ENVIRONMENTS / "pytest"]))
    script = f"{shlex.join(command)}; test $? = {status}"
    return activated("base", script, folder, PYTHONPATH=path, COCON_CACHE=str(folder), COCON_PRELOAD="")


def test_random_weights_stop_the_run_before_any_extraction(tmp_path: Path, shared_data: Path) -> None:
    (tmp_path / "videos").mkdir()
    for name, clip in zip("ab", sorted(shared_data.glob("sets/jhmdb/videos/golf/*.avi")), strict=False):
        shutil.copy(clip, tmp_path / "videos" / f"{name}.avi")
    (tmp_path / "table.csv").write_text("video,label,split\na.avi,x,train\nb.avi,x,test\n")
    movenet = assets.fetch("movenet")
    cached = tmp_path / movenet.relative_to(assets.cache_folder())
    cached.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(movenet, cached)
    extraction = with_keys(SMALL_BACKENDS, {"mask.backend": "detectron2", "pose.backend": "mmpose"})
    (tmp_path / "config.yaml").write_text(yaml.safe_dump(document_with({"extraction": extraction})))
    output = with_random_weights("cocon", "run extract_mine --cores 1 --sdm conda", tmp_path, status=2)
    assert "the masks of detectron2 agree with MoveNet on only" in output
    assert "the poses of mmpose agree with MoveNet on only" in output
    assert "Traceback" not in output
    assert not (tmp_path / "results/mine/shards").exists()


def write_archives(folder: Path) -> None:
    """Write miniatures of the archives of HMDB51 and UCF101, with clips of four frames."""
    folder.mkdir()
    frames = moving(32, 64, 80)
    clips = (write(folder.parent / "clip.mp4", frames[at : at + 4]).read_bytes() for at in range(0, 32, 4))
    videos = {}
    lists = {}
    for label in ("cartwheel", "wave"):
        train, test = (f"film_{film}_{label}_u_cm_np1_fr_med_0.avi" for film in "ab")
        videos |= {f"{label}/{name}": next(clips) for name in (train, test)}
        lists |= {f"{label}_test_split{split}.txt": f"{train} 1\n{test} 2\n".encode() for split in "123"}
    for name, content in zip(tiny.HMDB51["from_archives"], hmdb51_archives(videos, lists), strict=True):
        (folder / name).write_bytes(content)

    first, second, test = (f"Archery/v_Archery_g0{group}_c01.avi" for group in "123")
    lists = {"ucfTrainTestlist/classInd.txt": b"1 Archery\n"}
    for split in "123":
        lists[f"ucfTrainTestlist/trainlist0{split}.txt"] = f"{first} 1\n{second} 1\n".encode()
        lists[f"ucfTrainTestlist/testlist0{split}.txt"] = f"{test}\n".encode()
    (folder / "ucf_lists.zip").write_bytes(zipped(lists))
    videos = {f"UCF-101/{name}": next(clips) for name in (first, second, test)}
    (folder / "ucf_videos.zip").write_bytes(zipped(videos))


def test_the_papers_command_runs_from_archives_to_its_table(tmp_path: Path) -> None:
    write_archives(tmp_path / "archives")
    dataset = {"from_archives": ["archives"], "shards": 1, "splits": ["1"]}
    stage = {"epochs": 1, "batch_size": 1, "global_batch_size": 2}
    recipe = tiny.RECIPE | {
        "extraction": tiny.RECIPE["extraction"] | SMALL_BACKENDS,
        "pretraining": {"stage1": stage, "stage2": stage, "validation_fraction": 0},
        "evaluation": {
            "protocols": ["finetune"],
            "finetune_pretrainings": ["cocon"],
            "finetune": {"epochs": 1, "batch_size": 2},
        },
    }
    document = {
        "include": ["config/paper.yaml"],
        "datasets": {"hmdb51": dataset, "ucf101": dataset},
        "recipes": {"r18_128": recipe},
        "jobs": {"extract": {"check_backends": False}},  # the weights are random
    }
    (tmp_path / "config.yaml").write_text(yaml.safe_dump(document))
    results = tmp_path / "results"
    # The choice that a machine with a GPU stores; nothing else names the backends, or asks for conda.
    write_text(results / "ucf101/backends.yaml", "mask: detectron2\npose: mmpose\n")
    for name in ("Snakefile", "workflow", "profiles"):
        (tmp_path / name).symlink_to(REPOSITORY / name)

    output = with_random_weights("snakemake", "--cores 8 eval_hmdb51", tmp_path)

    used = {Path(prefix) for prefix in (tmp_path / "prefixes").read_text().splitlines()}
    assert used == {(ENVIRONMENTS / name).resolve() for name in ("detectron2", "mmpose")}
    stored = yaml.safe_load((results / "hmdb51/backends.yaml").read_text())
    assert stored == {"mask": "detectron2", "pose": "mmpose"}
    for view, backend in stored.items():
        shard = Shard(results / "hmdb51/shards" / view / "00000.h5")
        assert shard.parameters["backend"] == backend
        assert [video.frames for video in shard.videos.values()] == [4] * 4
        assert all(shard.read(video, range(4)).any() for video in shard.videos)
    for pretraining in ("stage1", "cocon"):
        encoders = (results / "ucf101/pretrain" / pretraining).glob("*.safetensors")
        assert {path.stem for path in encoders} == set(VIEWS)
    rows = read_json(results / "hmdb51/summary.json")["rows"]
    measured = {(row["pretraining"], row["protocol"], row["view"], row["n"]) for row in rows}
    assert measured == {("cocon", "finetune", view, 2) for view in (*VIEWS, "ensemble")}
    difference = "extraction.pose.backend: mmpose (paper: detectron2)"
    assert output.index(difference) < output.index("unpacking the videos")
    assert difference in (results / "hmdb51/report.html").read_text()
    assert "Nothing to be done" in with_random_weights("snakemake", "-n eval_hmdb51", tmp_path)
