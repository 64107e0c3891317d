"""Which Python extracts a view, and in which conda environment."""

import re
import shutil
import sys
from pathlib import Path
from typing import Any

import pytest
import yaml

from cocon.machine.gpu.builds import diagnose
from cocon.machine.gpu.cards import Card
from tests.conftest import RULE_FILES
from tests.workflow.conftest import (
    REPOSITORY,
    document_with,
    jobs_in,
    official_lists,
    shipped_with_few_shards,
    stand_in_videos,
    with_keys,
    write_table,
)

OWN = {"raft": "torchvision", "torchvision": "torchvision", "mmpose": "mmpose", "detectron2": "detectron2"}


@pytest.fixture
def configured(two_videos):
    """A function that configures a data set of two videos, with backends by view."""

    def configure(backends: dict[str, str], **config: Any):
        extraction = {view: {"backend": backend} for view, backend in backends.items()}
        two_videos.configure(document_with({"extraction": extraction}, **config))
        return two_videos

    return configure


@pytest.fixture
def conda(tmp_path: Path, monkeypatch) -> None:
    """A stand-in for a Miniconda whose terms were never accepted, and that finds no package.

    It answers what Snakemake asks in a dry run, and refuses whatever would use the configured channels.
    """
    folder = tmp_path / "conda" / "bin"
    folder.mkdir(parents=True)
    (folder / "activate").touch()
    command = folder / "conda"
    info = f'{{"conda_prefix": "{tmp_path / "conda"}", "platform": "linux-64"}}'
    priority = '{"get": {"channel_priority": "strict"}}'
    command.write_text(
        "#!/bin/sh\n"
        'case "$*" in\n'
        "*--version*) echo 'conda 25.1.0' ;;\n"
        "clean*) ;;\n"
        f"*info*) echo '{info}' ;;\n"
        f"*channel_priority*) echo '{priority}' ;;\n"
        "*'--override-channels --channel conda-forge --prefix'*) echo \"not found: $*\"; exit 1 ;;\n"
        "*) echo CondaToSNonInteractiveError; exit 1 ;;\nesac\n"
    )
    command.chmod(0o755)
    monkeypatch.setenv("PATH", str(folder), prepend=":")


def pythons(output: str) -> dict[str, str]:
    """The Python that extracts each view, from the commands of a dry run."""
    found = re.findall(r"PYTHONPATH=\S+ (?:\S+ cocon lease .*? -- )?(.+) -m view_extractors (\w+)", output)
    return {view: python for python, view in found}


def test_a_backend_can_live_in_another_environment(configured):
    workflow = configured(
        {"mask": "detectron2", "pose": "mmpose", "flow": "raft"},
        interpreters={"mmpose": "/opt/my env/bin/python", "detectron2": "venvs/d2/bin/python"},
    )
    assert pythons(workflow.shown("extract_mine")) == {
        "rgb": "python",
        "flow": "python",
        "mask": "venvs/d2/bin/python",
        "pose": "'/opt/my env/bin/python'",
    }


@pytest.mark.parametrize(
    ("backends", "named"),
    [({}, "movenet"), ({"mask": "blazepose", "pose": "blazepose"}, "blazepose")],
)
def test_one_pass_has_one_interpreter(configured, backends, named):
    output = configured(backends, interpreters={named: "/opt/b/bin/python"}).shown("extract_mine")
    assert pythons(output) == {"rgb": "python", "flow": "python", "pose": "/opt/b/bin/python"}


@pytest.mark.parametrize("inherited", ["", "/opt/modules/h5py:/opt/modules/torch"])
@pytest.mark.thorough
def test_the_other_python_finds_the_project(
    configured, tmp_path: Path, repository: Path, monkeypatch, inherited: str
):
    """Its job sees the project on the path, whatever the folder that Snakemake works in.

    What the user's environment has on the path stays: the module systems of clusters put packages there.
    """
    monkeypatch.setenv("PYTHONPATH", inherited)
    python = tmp_path / "python"
    python.write_text('#!/bin/sh\nset -f; IFS=:; set -- $PYTHONPATH "$@"\n'
                      '(cd "$1" && pwd -P) > seen\necho "$@" >> seen\nexit 1\n')  # fmt: skip
    python.chmod(0o755)
    workflow = configured({"pose": "blazepose"}, interpreters={"blazepose": str(python)})
    workflow.fail("results/mine/shards/pose/00000.h5")
    folder, arguments = (tmp_path / "seen").read_text().splitlines()
    assert Path(folder) == repository.resolve()
    paths, _, options = arguments.partition(" -m view_extractors pose --manifest ")
    assert paths.split()[1:] == [path for path in inherited.split(":") if path]
    assert options.startswith("results/mine/logs/extract/pose_00000.videos.csv")


def test_an_unknown_backend_has_no_interpreter(configured):
    output = configured({}, interpreters={"mmpos": "/opt/b/bin/python"}).fail("--dry-run")
    assert "interpreters" in output


def test_a_backend_has_its_conda_environment(configured, conda, repository: Path):
    workflow = configured({"mask": "detectron2", "pose": "mmpose", "flow": "raft"})
    output = workflow.run("extract_mine", "--dry-run", "--sdm", "conda")
    files = re.findall(r"Conda environment (\S+) will be created", output)
    resolved = {(workflow.folder / file).resolve().relative_to(repository.resolve()) for file in files}
    assert resolved == {Path("workflow/envs") / f"{name}.yml" for name in OWN.values()}


def test_one_file_gives_the_paper_masks_of_detectron2_and_poses_of_mmpose(workflow, conda):
    workflow.configure(shipped_with_few_shards())
    official_lists(workflow.folder, "data/{}/lists")
    stand_in_videos(workflow.folder, ["hmdb51"])
    file = REPOSITORY / "config" / "detectron2_mmpose.yaml"
    raft = REPOSITORY / "config" / "raft.yaml"
    output = workflow.run("extract_hmdb51", "-n", "--sdm", "conda", "--configfile", str(file), str(raft))
    created = re.findall(r"Conda environment \S+/(\w+).yml will be created", output)
    assert sorted(created) == ["detectron2", "mmpose", "torchvision"]
    without_conda = workflow.fail("extract_hmdb51", "--configfile", str(file))
    assert "error: the backend detectron2, for mask of hmdb51, is not installed" in without_conda
    assert "Execute" not in without_conda


def test_with_a_gpu_and_conda_the_paper_gets_them_without_an_option(workflow, conda):
    workflow.configure(shipped_with_few_shards() | {"device": "cuda"})
    official_lists(workflow.folder, "data/{}/lists")
    stand_in_videos(workflow.folder, ["hmdb51"])
    output = workflow.shown("extract_hmdb51")
    assert "masks from detectron2 and poses from mmpose" in output
    assert jobs_in(output) == {
        "check_backend": 2,
        "try_extract": 4,
        "trial": 1,
        "extract": 4,
        "extract_hmdb51": 1,
    }
    created = re.findall(r"Conda environment \S+/(\w+).yml will be created", output)
    assert sorted(created) == ["detectron2", "mmpose"]
    assert pythons(output)["mask"] == pythons(output)["pose"] == '"$CONDA_PREFIX/bin/python"'
    assert not (workflow.folder / "results/hmdb51/backends.yaml").exists()

    output = workflow.run("-n", "results/hmdb51/shards/rgb/00000.h5")
    assert jobs_in(output) == {"extract": 1}
    assert "will be created" not in output


def test_an_environment_is_of_conda_forge_alone_and_a_failure_has_a_way_out(configured, conda):
    output = configured({"mask": "detectron2"}).fail("extract_mine", "--sdm", "conda")
    assert re.search("not found: create .* python =3.12 .* detectron2 =0.6", output)
    assert "CondaToS" not in output
    assert re.search(r"hint: to go on with the light backends.*--configfile \S*light_backends.yaml", output)


def test_an_environment_without_cuda_is_deleted_and_created_for_the_gpu(
    configured, conda, tmp_path, monkeypatch
):
    create = (
        'while [ "$1" != --prefix ]; do shift; done; mkdir -p "$2/conda-meta"; '
        'touch "$2/conda-meta/pytorch-2.10.0-${CONDA_OVERRIDE_CUDA:-cpu}.json"'
    )
    stand_in = tmp_path / "conda/bin/conda"
    stand_in.write_text(stand_in.read_text().replace('echo "not found: $*"; exit 1', create))
    monkeypatch.delenv("CONDA_OVERRIDE_CUDA", raising=False)

    def torch_created_for(device: str) -> Path:
        workflow = configured({"mask": "detectron2"}, device=device)
        workflow.run("extract_mine", "--sdm", "conda", "--conda-create-envs-only")
        (package,) = tmp_path.glob(".snakemake/conda/*/conda-meta/pytorch-*")
        return package

    with monkeypatch.context() as in_environment:
        in_environment.setattr(sys, "prefix", str(torch_created_for("cpu").parents[1]))
        _, hint = diagnose(Card(name="RTX", driver="570.1", capability="8.9"), "2.10.0", None, "")
    ((folder, cuda),) = re.findall(r"delete (\S+), and run the same command again.* CUDA (\S+)", hint)
    shutil.rmtree(folder)
    assert torch_created_for("cuda").name == f"pytorch-2.10.0-{cuda}.json"


@pytest.mark.thorough
def test_the_check_of_a_backend_repeats_no_finished_shard(configured):
    configured({"mask": "detectron2", "pose": "mmpose"}).finish("extract_mine")
    workflow = configured({"mask": "detectron2", "pose": "detectron2"})
    assert workflow.plan("extract_mine") == {"check_backend": 1, "extract": 1, "extract_mine": 1}
    unchecked = workflow.plan("extract_mine", "--config", "jobs={extract: {check_backends: false}}")
    assert unchecked == {"extract": 1, "extract_mine": 1}


def test_with_conda_a_backend_runs_in_the_python_of_its_environment(configured, conda):
    """With conda's base active, a bare `python` would be the one beside Snakemake."""
    workflow = configured({"mask": "detectron2", "pose": "mmpose"}, interpreters={"mmpose": "/opt/python"})
    found = pythons(workflow.shown("extract_mine", "--sdm", "conda"))
    own = '"$CONDA_PREFIX/bin/python"'
    assert found == {"rgb": "python", "flow": "python", "mask": own, "pose": "/opt/python"}


def test_all_else_runs_beside_snakemake(configured, conda, tmp_path: Path):
    """An environment whose Python no command starts would be made for nothing."""
    write_table(tmp_path, [f"{n},{'xy'[n % 2]},{'train' if n > 20 else 'test'}" for n in range(100)])
    output = configured({}).shown("eval_mine", "--sdm", "conda")
    assert "Conda environment" not in output
    assert jobs_in(output).keys() >= {"extract", "extract_persons", "pretrain_stage2", "finetune", "page"}
    assert set(pythons(output).values()) == {"python"}


def test_only_commands_that_use_an_environment_name_one(repository: Path):
    """With --sdm conda `python` is that of the environment; `cocon` is the one beside Snakemake."""
    rules = 0
    for path in RULE_FILES:
        for text in re.split(r"^ *(?:rule|checkpoint)(?: \w+)?:$", path.read_text(), flags=re.M)[1:]:
            if "shell:" not in text:
                continue
            expected = [
                f"{bind}(extraction.environment)" for bind in re.findall(r"python=(bind_\w+)\(", text)
            ]
            assert re.findall(r"^ *conda:\n *(.+)$", text, re.M) == expected, text
            rules += 1
    assert rules > 20


# --------------------------------------------------------------------------------------- the container


@pytest.fixture
def apptainer(tmp_path: Path, monkeypatch) -> Path:
    """A stand-in for Apptainer, which runs the command outside; the file that it writes its arguments to."""
    folder, seen = tmp_path / "apptainer", tmp_path / "seen"
    folder.mkdir()
    command = folder / "apptainer"
    command.write_text(
        "#!/bin/sh\n"
        'if [ "$1" = --version ]; then echo "apptainer version 1.4.0"; exit; fi\n'
        f'printf "%s\\n" "$*" >> {seen}\n'
        'while [ "$1" != sh ] && [ "$1" != bash ]; do shift; done\n'
        'exec "$@"\n'
    )
    command.chmod(0o755)
    monkeypatch.setenv("PATH", str(folder), prepend=":")
    return seen


def test_jobs_run_in_the_image(configured, apptainer: Path):
    workflow = configured({}, container="images/cocon-1.sif")
    workflow.run("results/mine/manifest.csv", "--sdm", "apptainer", "--apptainer-args=--nv")
    calls = [line for line in apptainer.read_text().splitlines() if line.startswith("exec ")]
    assert calls, "the command of the job is not in the container"
    for call in calls:
        assert call.startswith(f"exec --home {workflow.folder} --nv")
        assert " images/cocon-1.sif bash -c" in call
    assert any("cocon index --settings" in call for call in calls)


def test_every_rule_has_the_image(configured, apptainer: Path):
    """Snakemake names an image that it has to get once, if all jobs of the plan have the same one."""
    workflow = configured({}, container="docker://host/cocon:cuda")
    output = workflow.run("extract_mine", "--dry-run", "--sdm", "apptainer")
    assert re.findall(r"Singularity image (\S+) will be pulled", output) == ["docker://host/cocon:cuda"]
    for path in RULE_FILES:
        assert not re.search(r"^ *container(ized)?:", path.read_text(), re.M), "an image of its own"


@pytest.mark.parametrize(
    ("image", "options"), [("cocon.sif", []), ("cocon.sif", ["--sdm", "conda"]), ("", ["--sdm", "apptainer"])]
)
@pytest.mark.thorough
def test_without_the_option_or_the_key_jobs_run_outside(configured, conda, apptainer: Path, image, options):
    workflow = configured({}, container=image)
    workflow.run("results/mine/manifest.csv", *options)
    assert not apptainer.exists()
    assert (workflow.folder / "results" / "mine" / "manifest.csv").is_file()


# ------------------------------------------------------------------------------------------- the files


def pip_pins(path: Path) -> dict[str, str]:
    """Versions in a script that calls pip."""
    return {name.lower(): version for name, version in re.findall(r"([\w.-]+)==([\w.]+)", path.read_text())}


def imported(folder: Path) -> set[str]:
    """The packages that the modules of a folder name in their imports."""
    lines = "".join(path.read_text() for path in folder.rglob("*.py"))
    return set(re.findall(r"^ *(?:import|from) (\w+)", lines, re.M))


@pytest.mark.parametrize("name", sorted(set(OWN.values())))
def test_environments_hold_what_extraction_imports(repository: Path, name: str):
    text = (repository / "workflow" / "envs" / f"{name}.yml").read_text()
    environment = yaml.safe_load(text)
    assert environment["channels"] == ["conda-forge", "nodefaults"]
    assert "python =3.12" in environment["dependencies"]
    needed = imported(repository / "view_extractors") | imported(repository / "cocon" / "shards")
    needed -= {*sys.stdlib_module_names, "cocon", "view_extractors"}
    needed -= {"ai_edge_litert", "mmengine", "torch", "torchvision"}  # of single backends
    needed -= {
        "huggingface_hub",
        "onnx",
        "onnxruntime",
        "safetensors",
        "transformers",
    }  # of pretrained models
    needed -= {"llvmlite", "triton"}  # come with numba, and with torch where there is a GPU
    for package in needed:
        assert {"cv2": "opencv", "yaml": "pyyaml"}.get(package, package) in text


def test_mmpose_is_installed_without_dependencies(repository: Path):
    script = repository / "workflow" / "envs" / "mmpose.post-deploy.sh"
    assert "--no-deps" in script.read_text()
    pins = pip_pins(script)
    assert {"mmpose", "mmdet", "mmengine", "mmcv-lite"} <= pins.keys()
    assert not [name for name in pins if "opencv" in name], "OpenCV is there already"
    from_conda = yaml.safe_load(script.with_name("mmpose.yml").read_text())["dependencies"]
    assert not pins.keys() & {package.split()[0] for package in from_conda}


def test_a_plan_takes_no_poses_of_hmdb51_from_a_network_that_has_learned_it(workflow):
    document = shipped_with_few_shards()
    pose = {"backend": "mmpose", "mmpose": {"model": "rtmpose-l"}}
    workflow.configure(with_keys(document, {"recipes.r18_128.extraction.pose": pose}))
    official_lists(workflow.folder, "data/{}/lists")
    stand_in_videos(workflow.folder, ["hmdb51", "ucf101"])
    assert "hmdb51 would take its poses from rtmpose-l" in workflow.fail("-n", "extract_hmdb51")
    assert workflow.plan("extract_ucf101")["extract"]
