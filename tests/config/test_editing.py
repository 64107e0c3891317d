"""One value of a user's file changes, and nothing else."""

from pathlib import Path

import pytest

from cocon.config.editing import set_value


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("# ü\na:\n  b: old  # why\n", '# ü\na:\n  b: "x: ü"  # why\n'),
        ("a:\n  b:\n  c: 1\n", 'a:\n  b: "x: ü"\n  c: 1\n'),
        ("a:\n  c: 1\n", 'a:\n  b: "x: ü"\n  c: 1\n'),
        ("a:\n  b:\n    d:\n    - 1\n  c: 1\n", 'a:\n  b:\n    "x: ü"\n  c: 1\n'),
        ("a: {c: 1}\n", 'a: {b: "x: ü", c: 1}\n'),
        ("c: 1\n", "c: 1\n"),
    ],
)
def test_a_value_is_replaced_or_added(tmp_path: Path, before: str, after: str) -> None:
    (file := tmp_path / "a.yaml").write_text(before, encoding="utf-8")
    assert set_value(file, ("a", "b"), "x: ü") == (before != after)
    assert file.read_text(encoding="utf-8") == after
