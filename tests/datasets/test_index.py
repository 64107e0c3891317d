"""`cocon index` as the rules call it: whole tables, and the list of one shard."""

import json
from collections.abc import Iterable
from pathlib import Path

import pytest

from cocon.cli import main
from cocon.datasets.identity import as_text, members_of, states_of
from cocon.datasets.registry import list_videos, listing_of
from cocon.datasets.shard_lists import write_shard_lists
from cocon.shards import shard_of
from cocon.video.reading import Reading
from tests.datasets.cases import put, rows_in, section

NAMES = [f"v{number}" for number in range(12)]
SECTION = {"kind": "folder", "recipe": "r", "shards": 2, "videos": "v", "table": "t.csv"}


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name in NAMES[1:]:  # one is missing
        put(Path(f"v/{name}.mp4"), b"video")
    write_table("split", (f"{name}.mp4,x,train" for name in NAMES))


def write_table(splits: str, rows: Iterable[str]) -> None:
    Path("t.csv").write_text("\n".join([f"video,label,{splits}", *rows]))


def index(*options: str, **keys: object) -> int:
    """The exit status of the command, with more keys in the settings."""
    Path("m.csv").unlink(missing_ok=True)
    return main(["index", "--settings", json.dumps(SECTION | keys), "--output", "m.csv", *options])


def listed(*options: str, **keys: object) -> list[dict[str, str]]:
    assert index(*options, **keys) == 0
    return rows_in(Path("m.csv"))


def planned(shard: int, tracked: bool = True) -> list[str]:
    """The options for the list of a shard, as its videos are now."""
    videos = [video for video in list_videos(section(**SECTION)) if shard_of(video.id, 2) == shard]
    members = members_of(videos, states_of(videos, Reading()) if tracked else None)
    return ["--shard", f"{shard:05d}", "--shards", "2", "--expect", as_text(members)]


@pytest.mark.parametrize("tracked", [True, False])
def test_a_shard_has_its_part_and_knows_what_is_missing(tracked: bool) -> None:
    found = [row for shard in (0, 1) for row in listed(*planned(shard, tracked), track_videos=tracked)]
    assert sorted(row["id"] for row in found) == sorted(NAMES)
    assert {row["id"] for row in found if row["status"] == "missing"} == {"v0"}


@pytest.mark.parametrize("tracked", [True, False])
def test_files_that_are_tracked_are_described(tracked: bool) -> None:
    there = [("5", str(path.stat().st_mtime_ns), "") for path in sorted(Path("v").iterdir())]
    expected = [("", "", "missing"), *there] if tracked else [("", "", "")] * len(NAMES)
    assert [(row["size"], row["modified"], row["status"]) for row in listed(track_videos=tracked)] == expected


def test_the_manifest_needs_no_labels(capsys: pytest.CaptureFixture[str]) -> None:
    write_table("split", ["v0.mp4,,train", "v1.mp4,,train"])
    assert [(row["id"], row["status"]) for row in listed()] == [("v0", "missing"), ("v1", "")]
    assert "m.csv: 2 videos, 0 classes" in capsys.readouterr().err


@pytest.mark.parametrize("changed", ["v3", "new"])
def test_a_file_or_row_that_changed_since_it_was_planned_is_refused(
    capsys: pytest.CaptureFixture[str], changed: str
) -> None:
    plans = [planned(shard) for shard in (0, 1)]
    put(Path(f"v/{changed}.mp4"), b"a longer video")
    write_table("split", (f"{name}.mp4,x,train" for name in {*NAMES, changed}))
    for shard, options in enumerate(plans):
        affected = shard == shard_of(changed, 2)
        assert index(*options) == (2 if affected else 0)
        assert Path("m.csv").exists() != affected
    assert "changed after the run was planned" in capsys.readouterr().err


@pytest.mark.parametrize("tracked", [True, False])
def test_a_shard_that_the_run_has_listed_needs_nothing_of_the_others(tracked: bool) -> None:
    options = planned(1, tracked)
    rows = listed(*options, track_videos=tracked)
    write_shard_lists(Path(), section(**SECTION), listing_of(section(**SECTION)), [1])
    Path("t.csv").unlink()
    assert listed(*options, track_videos=tracked) == rows


def test_a_file_that_changed_after_the_run_has_listed_it_is_refused(
    capsys: pytest.CaptureFixture[str],
) -> None:
    options = planned(shard_of("v3", 2))
    write_shard_lists(Path(), section(**SECTION), listing_of(section(**SECTION)), [0, 1])
    put(Path("v/v3.mp4"), b"a longer video")
    assert index(*options) == 2
    assert "changed after the run was planned" in capsys.readouterr().err


def test_a_table_may_be_limited_to_one_split(capsys: pytest.CaptureFixture[str]) -> None:
    rows = (f"v{n}.mp4,x,{'train' if n % 2 else 'test'},{'train' if n else ''}" for n in range(12))
    write_table("split_1,split_2", rows)
    whole, second, common = listed(), listed("--split", "2"), listed("--split", "common")
    assert [row["split_2"] for row in whole].count("train") == 11
    assert [row["split_2"] for row in second] == [row["split_2"] for row in whole]
    assert "split_1" not in second[0]
    assert [row["id"] for row in common if row["split_common"] == "train"] == sorted(NAMES[1::2])
    assert {row["split_any"] for row in listed("--split", "any")} == {"train"}
    assert index("--split", "3") == 2
    assert "there is no split '3'" in capsys.readouterr().err


def test_a_table_for_pretraining_hides_labels_of_test_videos() -> None:
    write_table("split", (f"{name}.mp4,x,{'test' if name == 'v1' else 'train'}" for name in NAMES))
    for options, hidden in (((), set()), (("--for-pretraining",), {"v1"})):
        found = listed("--split", "all", *options, pretrain_split="all")
        assert {row["id"] for row in found if not row["label"]} == hidden
        assert len(found) == len(NAMES)
