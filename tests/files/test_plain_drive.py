"""A project on a Windows share or an exFAT disk, which is simulated by refusing what they lack."""

import errno
import os
import stat
import subprocess
import sys
from pathlib import Path

import pytest

from cocon.errors import OutputError
from cocon.files import atomic_path
from cocon.machine import host
from cocon.system import copy_file
from cocon.workflow.stages.input_folders import common_folder


@pytest.fixture(autouse=True)
def drive(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Makes the working directory such a drive."""
    folder = tmp_path / "drive"
    folder.mkdir()
    monkeypatch.chdir(folder)
    real_symlink = os.symlink

    def refuse(*_: object, **__: object) -> None:
        raise OSError(errno.EPERM, os.strerror(errno.EPERM))

    def symlink(target: Path, link: Path, *_: object) -> None:
        if link.absolute().is_relative_to(folder):
            refuse()
        real_symlink(target, link)

    def fsync(descriptor: int) -> None:
        if stat.S_ISDIR(os.fstat(descriptor).st_mode):
            raise OSError(errno.EINVAL, os.strerror(errno.EINVAL))

    for name, call in {"chmod": refuse, "utime": refuse, "symlink": symlink, "fsync": fsync}.items():
        monkeypatch.setattr(os, name, call)


def test_files_are_written_and_copied() -> None:
    with atomic_path(Path("a")) as temporary:
        temporary.unlink()
        temporary.touch(0o600)
        temporary.write_text("content")
    copy_file("a", "b")
    assert Path("b").read_text() == "content"


def test_another_python_runs_the_installed_code(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for version in ("old", "new"):
        package = tmp_path / version / "cocon"
        package.mkdir(parents=True)
        (package / "__init__.py").write_text(f"VERSION = {version!r}")
        (package / "__main__.py").write_text("from cocon import VERSION; print(VERSION)")
        monkeypatch.setattr(host, "__file__", str(package / "machine" / "host.py"))
        environment = {"PYTHONPATH": host.code_for_others()}
        printed = subprocess.check_output([sys.executable, "-SBm", "cocon"], env=environment, text=True)
        assert printed.strip() == version


def test_inputs_are_joined_in_the_cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COCON_CACHE", str(tmp_path / "cache"))
    assert Path(common_folder(["a/rgb", "b/flow"]), "flow").resolve() == Path("b/flow").resolve()
    monkeypatch.setenv("COCON_CACHE", os.path.abspath("cache"))
    with pytest.raises(OutputError, match="needs symbolic links"):
        common_folder(["a/rgb", "b/flow"])
