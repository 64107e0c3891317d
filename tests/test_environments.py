"""The environments of make and of conda agree with each other and with pyproject.toml."""

import importlib.metadata
import re
import tomllib
from pathlib import Path

import pytest
import yaml

from cocon.wiring.patches import TESTED_VERSION

LOCKS = ["requirements.txt", *(f".ci/requirements-{name}.txt" for name in ("backends", "docs", "s3"))]
#: what the backends need in another version than everything else: torch, and the parts of CUDA that it brings
DIFFERENT = re.compile(r"torch|triton|nvidia-.+|cuda-.+")


def pins(path: Path) -> dict[str, str]:
    """The version of every package, under the name that the package index has for it.

    Of a package with several versions, each for other versions of Python, the last one: the newest.
    """
    found = re.findall(r"^([\w.-]+)==(\S+)(?: ;.+)?$", path.read_text().lower(), re.M)
    return {re.sub(r"[-_.]+", "-", name): version for name, version in found}


@pytest.mark.parametrize("name", LOCKS)
def test_locks_are_those_that_make_lock_writes(repository: Path, name: str) -> None:
    """Nothing but pins with their markers: no index, no path, nothing added by hand."""
    made_by, command, *lines = (repository / name).read_text().splitlines()
    assert (made_by[:1], command.split()) == ("#", ["#", "make", "lock"])
    assert f"--output-file {name}\n" in (repository / "Makefile").read_text()
    pin = re.compile(r"[a-z0-9-]+==[\w.]+( ; [\w.<>=!' ()*]+)?")
    assert [line for line in lines if not pin.fullmatch(line)] == []


def test_both_environments_have_the_same_versions(repository: Path) -> None:
    small, large = pins(repository / "requirements.txt"), pins(repository / ".ci/requirements-backends.txt")
    assert set(small) <= set(large)
    different = {name for name in small if small[name] != large[name]}
    assert "torch" in different
    assert [name for name in different if not DIFFERENT.fullmatch(name)] == []


@pytest.mark.parametrize("name", [".ci/requirements-docs.txt", ".ci/requirements-s3.txt"])
def test_what_environments_share_has_one_version(repository: Path, name: str) -> None:
    """.venv has the versions of two files once what test-s3 needs is installed."""
    base, more = pins(repository / "requirements.txt"), pins(repository / name)
    shared = [package for package in more if package in base and not DIFFERENT.fullmatch(package)]
    assert len(shared) > 10
    assert {package: more[package] for package in shared} == {package: base[package] for package in shared}


def test_one_opencv_and_no_more(repository: Path) -> None:
    """Two distributions would write the same files, and the last one installed would win."""
    for name in ("requirements.txt", ".ci/requirements-backends.txt"):
        found = [pin for pin in pins(repository / name) if pin.startswith("opencv")]
        assert found == ["opencv-contrib-python-headless"], name
    assert len(set(importlib.metadata.packages_distributions()["cv2"])) == 1


REQUIREMENT = re.compile(r"([\w-]+)(>=([\w.]+)(?:,<[\d.]+)?)(; .+)?")


def required(repository: Path, extra: str) -> dict[str, re.Match[str]]:
    """What ``pip install '.[<extra>]'`` requires, by name: bound, lowest version and marker."""
    project = tomllib.loads((repository / "pyproject.toml").read_text())["project"]
    found = {}
    lines = [*project["dependencies"], *project["optional-dependencies"][extra]]
    for line in lines:  # which grows while it is read
        if own := re.fullmatch(r"cocon\[([\w,]+)\]", line):
            lines += [each for name in own[1].split(",") for each in project["optional-dependencies"][name]]
            continue
        requirement = REQUIREMENT.fullmatch(line)
        assert requirement, line
        assert found.setdefault(requirement[1], requirement)[0] == line, "two extras, two bounds"
    return found


def test_environment_yml_mirrors_pyproject(repository: Path) -> None:
    renamed = {
        "libarchive-c": "python-libarchive-c",
        "matplotlib": "matplotlib-base",
        "torch": "pytorch",
        "xxhash": "python-xxhash",
    }
    environment = yaml.safe_load((repository / "environment.yml").read_text())
    *packages, from_index = environment["dependencies"]
    listed = {name: bound for name, _, bound in (package.partition(" ") for package in packages)}
    project = tomllib.loads((repository / "pyproject.toml").read_text())["project"]
    expected = {"python": project["requires-python"], "pip": ""}
    assert environment["channels"] == ["conda-forge"], "behind a mirror, conda 26.7 fails on nodefaults"
    assert listed.pop("immutables") == ""
    requirements = required(repository, "all")
    for line in from_index["pip"]:
        assert requirements.pop(line.partition(">=")[0])[0] == line
    expected |= {renamed.get(name, name): requirement[2] for name, requirement in requirements.items()}
    assert listed == expected


def test_any_snakemake_9_is_accepted_and_the_pinned_one_is_advised(repository: Path) -> None:
    assert required(repository, "all")["snakemake"][2] == ">=9.10,<10"
    assert pins(repository / "requirements.txt")["snakemake"] == TESTED_VERSION


def test_mmpose_replaces_no_pinned_package(repository: Path) -> None:
    script = (repository / "workflow" / "envs" / "mmpose.post-deploy.sh").read_text()
    pinned = pins(repository / ".ci/requirements-backends.txt")
    added = dict(re.findall(r"([\w-]+)==([\w.]+)", script))
    assert added == {name: pinned.get(name, version) for name, version in added.items()}


@pytest.mark.parametrize("backend", ["detectron2", "mmpose", "torchvision"])
def test_a_backend_has_the_bounds_of_the_project(repository: Path, backend: str) -> None:
    environment = yaml.safe_load((repository / "workflow" / "envs" / f"{backend}.yml").read_text())
    bounds = {name: bound for name, _, bound in (text.partition(" ") for text in environment["dependencies"])}
    requirements = required(repository, "all")
    assert bounds["pytorch"] == requirements["torch"][2]
    shared = bounds.keys() & requirements.keys()
    assert {"av", "h5py", "numba", "numpy"} <= shared
    assert {name: bounds[name] for name in shared} == {name: requirements[name][2] for name in shared}
