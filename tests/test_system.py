"""What differs between systems. tests/windows and tests/macos run whole programs there."""

import ast
import sys
from pathlib import Path

import pytest
from threadpoolctl import threadpool_info, threadpool_limits

from cocon import installation, system
from cocon.cli import main
from cocon.errors import CoConError


def test_no_other_module_asks_for_the_system(repository: Path) -> None:
    asking = {
        path.relative_to(repository).as_posix()
        for package in ("cocon", "view_extractors")
        for path in (repository / package).rglob("*.py")
        if "sys.platform" in (text := path.read_text()) or "os.name" in text
        for node in ast.walk(ast.parse(text))
        if isinstance(node, ast.Attribute) and ast.unparse(node) in ("sys.platform", "os.name")
    }
    assert asking == {"cocon/system.py"}


@pytest.mark.parametrize(("command", "what"), [("run", "training"), ("pretrain", "this command")])
def test_on_windows_one_sentence_names_wsl(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], command: str, what: str
) -> None:
    monkeypatch.setattr(system, "CAN_TRAIN", False)
    assert main([command]) == 2
    sentence = f"on Windows, {what} needs WSL, which `wsl --install` sets up"
    assert capsys.readouterr().err == f"cocon {command}: {sentence}\n"


def test_a_clone_without_links_is_explained(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "cocon/program").mkdir(parents=True)
    (tmp_path / "cocon/program/workflow").write_text("../../workflow")
    monkeypatch.setattr(installation, "_PROJECT_ROOT", tmp_path)
    with pytest.raises(CoConError, match="symbolic links out as text files"):
        installation.require_training()


@pytest.mark.parametrize(("platform", "expected"), [("darwin", 1), ("linux", 2)])
def test_only_on_macos_scikit_learn_starts_no_threads(
    monkeypatch: pytest.MonkeyPatch, platform: str, expected: int
) -> None:
    import sklearn.cluster  # noqa: F401

    def threads() -> set[int]:
        return {pool["num_threads"] for pool in threadpool_info() if pool["user_api"] == "openmp"}

    with threadpool_limits(2, "openmp"):
        monkeypatch.setattr(system, "sys", type("sys", (), {"platform": platform}))
        with system.without_second_openmp():
            assert threads() == {expected}
        assert threads() == {2}


def test_on_macos_the_openmp_of_torch_is_loaded_first(monkeypatch: pytest.MonkeyPatch) -> None:
    loaded: list[str] = []
    monkeypatch.setattr(system.ctypes, "CDLL", loaded.append)
    for platform in ("linux", "darwin"):
        monkeypatch.setattr(system, "sys", type("sys", (), {"platform": platform}))
        system.load_openmp_of_torch()
    assert loaded == [str(Path(sys.modules["torch"].__path__[0], "lib", "libomp.dylib"))]
