"""An edit of the code is noticed; a comment and an upgrade are not."""

import shutil
from pathlib import Path

import pytest

from cocon.registry.backends import backend_named
from cocon.training import source_code
from cocon.training.source_code import edited_folders, training_code, upgraded, without_comments

SOURCE = '''def loss(x):
    """Return the loss, it's "small"."""
    colour = "#fff"  # white
    if x:
        x = 2 * x
    return x
'''


@pytest.mark.parametrize(
    ("old", "new", "is_edit"),
    [
        ("# white", "# isn't black", False),
        ("Return the loss", "Compute it.\n\n    More", False),
        ("    if x:", "\n    # why\n    if x:", False),
        ("2 * x", "3 * x", True),
        ("#fff", "#000", True),
        ("    return", "        return", True),
    ],
)
def test_only_what_is_executed_counts(old: str, new: str, is_edit: bool) -> None:
    assert (without_comments(SOURCE.replace(old, new)) != without_comments(SOURCE)) == is_edit


def test_other_code_of_another_release_is_no_edit() -> None:
    current = training_code("stage2")
    edited = current | {"cocon/losses": "other"}
    assert edited_folders(edited, current) == ["cocon/losses"]
    assert edited_folders(edited | {"release": "0.1.0"}, current) == []
    assert edited_folders({}, current) == []


def test_an_upgrade_hides_no_edit_of_a_plugin() -> None:
    names = ("cocon/losses", "the file weights.pt", "the term 'pull' of mine.py")
    recorded = {"release": "0.15.0", **dict.fromkeys(names, "then")}
    current = {"release": "0.17.0", **dict.fromkeys(names, "now")}
    assert edited_folders(upgraded(recorded, current), current) == list(names[1:])


@pytest.fixture
def clone(repository: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A copy of the tracked code, whose fingerprints are taken anew at each call."""
    for folder in ("cocon/losses", "view_extractors"):
        shutil.copytree(repository / folder, tmp_path / folder, ignore=shutil.ignore_patterns("__pycache__"))
    monkeypatch.setattr(source_code, "_ROOT", tmp_path)
    for name in ("_fingerprint_losses", "_fingerprint_extractor", "_fingerprint_folder"):
        monkeypatch.setattr(source_code, name, getattr(source_code, name).__wrapped__)
    return tmp_path


@pytest.mark.parametrize(
    ("file", "touched"),
    [
        ("cocon/losses/sim.py", "cocon"),
        ("cocon/losses/infonce.py", "cocon cmc"),
        ("cocon/losses/instances.py", "cocon cmc cpc nce"),
        ("view_extractors/flow/tvl1/cpu.py", "tvl1"),
        ("view_extractors/flow/base.py", "tvl1 dis"),
        ("view_extractors/flow/raft.py", ""),
    ],
)
def test_an_edit_touches_only_what_uses_it(clone: Path, file: str, touched: str) -> None:
    def versions() -> dict[str, dict[str, str]]:
        losses = {name: training_code("stage2", preset=name) for name in ("cocon", "cmc", "cpc", "nce")}
        modules = {name: backend_named("flow", name).path.partition(":")[0] for name in ("tvl1", "dis")}
        return losses | {
            name: source_code.extractor_code({"flow": [module]}) for name, module in modules.items()
        }

    before = versions()
    with (clone / file).open("a") as source:
        source.write("FACTOR = 2\n")
    assert [
        name for name, code in versions().items() if edited_folders(before[name], code)
    ] == touched.split()
