"""An edit of the code is noticed; a comment and an upgrade are not."""

import pytest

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
