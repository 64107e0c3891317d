"""``cocon suggest``: which videos, and the table that it writes."""

import csv
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.cli import main
from cocon.config.schema.datasets import KNOWN_FILES
from cocon.datasets.known.files import KnownFiles
from cocon.datasets.known.ledger import Ledger, write_ledger
from cocon.datasets.unlabelled import FEWEST_TESTED
from cocon.errors import CoConError
from cocon.labelling.suggestions import Suggestion, suggest
from cocon.own.tables.label_table import LabelTable
from cocon.shards.codecs import encode
from tests.datasets.cases import rows_in
from tests.labelling.conftest import COPY, TRUTH, Results, listed
from tests.shards.written import write_shard


def ids(found: list[Suggestion], split: str = "") -> list[str]:
    return [one.video.removesuffix(".mp4") for one in found if split in ("", one.split)]


def test_the_first_suggestions_cover_all_classes_and_a_quarter_is_for_the_test(results: Results) -> None:
    found = suggest(results.folder, 12)
    assert {TRUTH[video] for video in ids(found, "train")} == set(TRUTH.values())
    assert [(one.split, one.reason) for one in found[3::4]] == [("test", "random")] * 3
    assert len(ids(found, "train")) == 9
    assert suggest(results.folder, 12) == found


def test_no_labelled_video_no_test_video_and_no_copy_is_suggested(results: Results) -> None:
    everything = ids(suggest(results.folder, 100))
    assert len(set(everything)) == len(everything) == len(TRUTH) - 1
    assert len({"0_0", COPY} & set(everything)) == 1
    tested = [f"1_{take}" for take in range(FEWEST_TESTED)]
    results.label(tested, "test")
    results.label(["0_0", "2_0"])
    found = suggest(results.folder, 100)
    assert set(ids(found)) == set(ids(found, "train")) == set(TRUTH) - {*tested, "0_0", "2_0", COPY}


def test_a_black_video_is_not_suggested(results: Results) -> None:
    noise = np.random.default_rng(0).integers(0, 256, (len(TRUTH), 4, 24, 32, 3), np.uint8)
    frames = dict(zip(TRUTH, noise, strict=True))
    frames["2_0"][:] = 0
    coded = {name: [encode(frame, 90) for frame in clip] for name, clip in frames.items()}
    write_shard(results.folder / "shards/rgb/00000.h5", "rgb", "jpeg", coded, (24, 32), fps=10)
    assert set(TRUTH) - set(ids(suggest(results.folder, 100))) == {"2_0"}


def test_a_class_that_has_no_label_yet_is_found(results: Results) -> None:
    results.label([f"{label}_{take}" for label in "012" for take in range(2, 6)])
    assert "3" in {TRUTH[video] for video in ids(suggest(results.folder, 5), "train")}


def test_a_group_is_suggested_for_one_side_only(results: Results) -> None:
    results.rewrite([replace(video, group=f"person{row % 8}") for row, video in enumerate(results.videos)])
    for _ in range(3):
        found = suggest(results.folder, 12)
        for role in ("train", "test"):
            results.label(ids(found, role), role)
    train, test = (
        {v.group for v in results.videos if v.label and v.splits["1"] == r} for r in ("train", "test")
    )
    assert train
    assert test
    assert not train & test


def test_the_clips_that_are_set_aside_are_suggested_only_for_the_test(results: Results) -> None:
    set_aside = tuple(sorted(TRUTH)[2::4])
    write_ledger(results.folder / KNOWN_FILES, Ledger(files=KnownFiles(set_aside=set_aside)))
    for _ in range(3):
        found = suggest(results.folder, 12)
        assert len(set(ids(found, "test")).intersection(set_aside)) == 3
        assert set(ids(found, "train")).isdisjoint(set_aside)
        for role in ("train", "test"):
            results.label(ids(found, role), role)


def test_a_skipped_video_comes_last(results: Results) -> None:
    first, *others = ids(suggest(results.folder, 4), "train")
    results.label(others)
    assert first not in ids(suggest(results.folder, 40))
    assert first in ids(suggest(results.folder, 100))


def test_the_table_begins_with_the_suggestions_and_keeps_earlier_labels(
    results: Results, tmp_path: Path
) -> None:
    results.rewrite([replace(v, label="=1+1, ü") if v.id == "2_0" else v for v in results.videos])
    found = suggest(results.folder, 8)
    assert main(["suggest", str(results.folder), "-n", "8", "--output", str(tmp_path / "next.csv")]) == 0
    with (tmp_path / "next.csv").open(encoding="utf-8-sig") as handle:
        rows = list(csv.reader(handle))
    assert rows[0] == ["video", "label", "split", "cocon_project"]
    assert [row[:3] for row in rows[1:9]] == [[one.video, "", one.split] for one in found]
    assert ["2_0.mp4", "'=1+1, ü", "train"] in [row[:3] for row in rows]
    assert {v.id: v.label for v in listed(tmp_path / "next.csv")} == {v.id: v.label for v in results.videos}


@pytest.mark.parametrize(
    "table",
    [
        "video,start,end,label,split,group\nb/a@1.mp4,1,2.5,x,train,g\nb/a@1.mp4,3,,,train,\nc.v1,,,y,test,\n",
        "video,start_frame,end_frame,label,split_1,split_2\na.mp4,0,10,x,train,test\na.mp4,10,,y,test,\n",
    ],
)
def test_the_written_table_gives_the_same_videos(table: str, tmp_path: Path) -> None:
    (tmp_path / "c.v1").mkdir()
    (tmp_path / "given.csv").write_text(table)
    LabelTable.of(listed(tmp_path / "given.csv"), []).write(tmp_path / "written.csv")
    assert listed(tmp_path / "written.csv") == listed(tmp_path / "given.csv")


def test_what_cannot_be_done_gets_a_sentence(results: Results, tmp_path: Path) -> None:
    (tmp_path / "labels.csv").write_text("mine")
    for arguments, sentence in [
        ((tmp_path,), "holds no results"),
        ((results.folder, 0), "cannot be suggested"),
        ((results.folder, 5, tmp_path / "a.txt"), "unknown format"),
        ((results.folder, 5, tmp_path / "labels.csv"), "may hold labels"),
    ]:
        with pytest.raises(CoConError, match=sentence):
            suggest(*arguments)
    results.label(list(TRUTH))
    with pytest.raises(CoConError, match="nothing to suggest"):
        suggest(results.folder)


def test_labels_that_were_saved_since_the_last_run_are_kept(results: Results, tmp_path: Path) -> None:
    table = tmp_path / "labels.csv"
    first = suggest(results.folder, 4, table)
    table.write_text(table.read_text().replace(".mp4,,", ".mp4,walk,", 4))
    second = suggest(results.folder, 6, tmp_path / "next.csv")
    assert not {one.video for one in first} & {one.video for one in second}
    kept = {(row["video"], row["split"]) for row in rows_in(tmp_path / "next.csv") if row["label"]}
    assert kept == {(one.video, one.split) for one in first}
