"""Copies of public data sets whose files are named otherwise."""

from pathlib import Path

import pytest

from cocon.datasets.public.other_names import hint_on_other_names


@pytest.mark.parametrize(
    ("listed", "present"),
    [
        ("abcdefg_1_2_000010_000020.mp4", "abcdefg_1_2.mp4"),
        ("abcdefghijk_000010_000020.mp4", "abcdefghijk_000010_000020.mp4.mkv"),
        ("Tom_&_Jerry_run_f_nm_np1_ri_med_0.avi", "Tom___Jerry_run_f_nm_np1_ri_med_0.mp4"),
    ],
)
def test_the_hint_names_both_files(listed: str, present: str) -> None:
    hint = hint_on_other_names([Path("class", listed)], [present, "train.csv"])
    assert hint.startswith(f"your copy has {present} where the lists have {listed};")


def test_only_videos_and_parts_of_archives_are_named() -> None:
    assert not hint_on_other_names([Path("a.avi")], ["a.txt", "b.mp4", "all.tar.gz"])
    assert "join the parts into all.tar.gz first" in hint_on_other_names([Path("a.avi")], ["all.tar.gz.00"])
