"""GitHub runs the checks of .ci/; what is shipped is complete."""

import itertools
import os
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests import warm
from tests.conftest import QUICK, TESTS, part_of
from tests.test_documents import targets

INSTALLATIONS = {".venv/dev", ".venv-conda/backends.txt", "release-environments"}


def checked_by(script: Path) -> set[str]:
    """Return the targets of the Makefile that a script in .ci/ makes."""
    lanes = re.findall(r"\bcheck \d+ ([\w ./-]+)", script.read_text())
    return set(" ".join(lanes).split())


def github_commands(job: dict[str, Any]) -> list[str]:
    """The job's commands, once for each cell of its matrix."""
    matrix = job.get("strategy", {}).get("matrix", {})
    cells = [dict(zip(matrix, values, strict=True)) for values in itertools.product(*matrix.values())]
    commands = [step["run"] for step in job["steps"] if "run" in step]
    return [
        re.sub(r"\$\{\{ matrix\.(\w+) \}\}", lambda name, cell=cell: cell[name[1]], command)  # type: ignore[misc]
        for cell in cells
        for command in commands
    ]


def test_github_runs_what_ci_runs(repository: Path) -> None:
    jobs = yaml.safe_load((repository / ".github" / "workflows" / "tests.yml").read_text())["jobs"]
    commands = "\n".join(command for job in jobs.values() for command in github_commands(job))
    assert "${{" not in commands
    asked = set(re.findall(r"^(?:sudo .* )?make ([\w-]+)", commands, re.M))
    of_changes = checked_by(repository / ".ci/run")
    of_releases = checked_by(repository / ".ci/release")
    assert not of_changes & of_releases
    ours = (of_changes | of_releases) - INSTALLATIONS
    tests = {name for name in targets(repository) if name.startswith("test")}
    assert tests - ours == {"test-gpu", "test-journeys", "test-release"}  # the last two only group others
    assert ours <= asked <= targets(repository)


@pytest.mark.parametrize(
    ("name", "broken"),
    [("run", []), ("run", ["lint", "test-slow"]), ("release", []), ("release", ["test-hub", "test-slurm"])],
)
def test_ci_runs_every_target_and_names_those_that_fail(
    repository: Path, tmp_path: Path, name: str, broken: list[str]
) -> None:
    script = shutil.copytree(repository / ".ci", tmp_path / ".ci") / name
    (tmp_path / "Makefile").write_text(
        "%:\n\t@echo output of $@; case ' $(BROKEN) ' in *' $@ '*) exit 1; esac\n"
    )
    environment = {"PATH": os.environ["PATH"], "BROKEN": " ".join(broken)}
    done = subprocess.run([script], env=environment, capture_output=True, text=True)
    assert done.returncode == bool(broken)
    assert sorted(re.findall(r"^FAILED +\d+ s +\d+ CPU s  make (\S+)$", done.stdout, re.M)) == broken
    assert set(re.findall(r"output of (\S+)", done.stdout)) == checked_by(script)


def test_a_target_collects_every_file_that_has_its_mark(repository: Path) -> None:
    """A mark that a helper or a conftest.py gave to tests would be missed."""
    sources = {
        str(path.relative_to(repository)): path.read_text() for path in repository.glob("tests/**/*.py")
    }
    for mark in ("slurm", "backends", "hub", "browser", "s3"):
        command = ["make", "--dry-run", "--no-print-directory", f"test-{mark}"]
        *_, line = subprocess.check_output(command, cwd=repository, text=True).splitlines()
        marked = sorted(name for name, text in sources.items() if re.search(rf"mark\.{mark}\b", text))
        assert line.split()[3:] == ["-m", mark, *marked]


def test_make_names_a_missing_package_and_then_repeats_the_failed_step(
    repository: Path, tmp_path: Path
) -> None:
    """This Python's ``venv`` fails without the file ``installed``, and leaves an interpreter without pip."""
    for name in ("Makefile", "pyproject.toml", "requirements.txt"):
        shutil.copy(repository / name, tmp_path)
    python = tmp_path / "python"
    python.write_text(
        f"""#!/bin/sh
        case $2 in
            venv) mkdir -p $3/bin; ln -s $0 $3/bin/python; test -e installed && touch has_pip;;
            pip) echo words of pip; test -e has_pip && test ! -e offline;;
            *) exec {sys.executable} "$@";;
        esac"""
    )
    python.chmod(0o755)

    def make() -> tuple[int, str]:
        command = ["make", "--no-print-directory", ".venv/run", f"PYTHON={python}"]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
        return done.returncode, done.stdout

    status, said = make()
    assert status
    assert f"sudo apt install python3.{sys.version_info.minor}-venv" in said
    (tmp_path / "installed").touch()
    (tmp_path / "offline").touch()
    assert make() == (2, "words of pip\n")
    (tmp_path / "offline").unlink()
    assert make() == (0, "installing into .venv ...\n")


def test_make_help_lists_the_usual_targets(repository: Path) -> None:
    printed = subprocess.check_output(["make", "--no-print-directory", "help"], cwd=repository, text=True)
    listed = set(re.findall(r"^make (\S+) +\w", printed, re.M))
    assert {"demo", "test", "lint", "clean"} <= listed <= targets(repository)


@pytest.mark.parametrize(("second", "status"), [("pytest.skip()", 5), ("pass", 0)])
def test_a_run_fails_if_it_skips_all_its_tests(tmp_path: Path, second: str, status: int) -> None:
    (tmp_path / "conftest.py").write_text("from tests.conftest import pytest_sessionfinish")
    tests = f"import pytest\ndef test_first(): pytest.skip()\ndef test_second(): {second}"
    (tmp_path / "test_two.py").write_text(tests)
    command = warm.python("-m", "pytest", "--disable-plugin-autoload")
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == status, done.stdout
    assert ("All tests were skipped" in done.stdout) == bool(status)


def test_every_package_has_quick_tests() -> None:
    assert [line for line in QUICK if not (TESTS / line).exists()] == []
    quick = {file.parent for file in TESTS.rglob("test_*.py") if part_of(file) == "quick"}
    for package in [*TESTS.parent.glob("cocon/[a-z]*/"), *TESTS.parent.glob("view_extractors/[a-z]*/")]:
        folder = TESTS / str(package.relative_to(TESTS.parent)).removeprefix("cocon/")
        assert not folder.exists() or any(each.is_relative_to(folder) for each in quick), package
    assert part_of(TESTS / "test_tutorial.py") == "quick", "one workflow from videos to a table"
    assert part_of(TESTS / "workflow" / "test_end_to_end.py") == "slow"


def test_github_tests_every_python(repository: Path) -> None:
    jobs = yaml.safe_load((repository / ".github" / "workflows" / "tests.yml").read_text())["jobs"]
    pythons = jobs["test"]["strategy"]["matrix"]["python"]
    project = tomllib.loads((repository / "pyproject.toml").read_text())["project"]
    minors = [int(python.removeprefix("3.")) for python in pythons]
    assert minors == list(range(minors[0], minors[-1] + 1))
    assert project["requires-python"] == f">=3.{minors[0]},<3.{minors[-1] + 1}"


def test_the_image_gets_what_an_installation_needs(repository: Path) -> None:
    ignore = (repository / ".dockerignore").read_text().splitlines()
    sent = {line[1:] for line in ignore if line.startswith("!")}
    assert [name for name in sent if not (repository / name).exists()] == []
    document = tomllib.loads((repository / "pyproject.toml").read_text())
    project, packages = document["project"], document["tool"]["setuptools"]["packages"]["find"]["include"]
    needed = {project["readme"], *project["license-files"], *(name.removesuffix("*") for name in packages)}
    assert needed | {"pyproject.toml", "Snakefile", "config", "config.yaml", "profiles", "workflow"} <= sent
    copied = re.findall(r"^COPY (\S+) ", (repository / "Dockerfile").read_text(), re.M)
    assert copied == ["requirements.txt", "."]
    assert "requirements.txt" in sent


def test_the_catalog_and_snakedeploy_find_their_files(repository: Path) -> None:
    usage = yaml.safe_load((repository / ".snakemake-workflow-catalog.yml").read_text())["usage"]
    assert {"mandatory-flags", "software-stack-deployment", "report"} == set(usage)
    assert set(usage["mandatory-flags"]) == {"desc", "flags"}
    assert (repository / "config" / "README.md").is_file()
    assert (repository / "config" / "config.yaml").resolve() == repository.resolve() / "config.yaml"
