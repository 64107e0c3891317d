"""``cocon suggest`` in long recordings."""

import csv
import json
import os
from pathlib import Path

import numpy as np
import pytest

from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import write_manifest
from cocon.errors import DatasetError
from cocon.labelling.suggestions import suggest
from cocon.shards.ranges import chunk_of
from cocon.timelines.annotations import NONE
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.recordings.events import Event, write_events
from cocon.timelines.recordings.listing import list_untrimmed
from tests.inference.project import write_video

SECONDS, RARE = 96, (20, 25)


def finish(folder: Path, table: Path | None, **settings: object) -> list[Event]:
    """The results of a run on the recordings of ``folder``: in ``b``, something happens once."""
    own = {"videos": folder / "rec", "table": table, "untrimmed": True, **settings}
    found = list_untrimmed(FolderDataset(kind="folder", recipe="small", shards=1, **own))
    write_manifest(folder / "results/manifest.csv", [*found.chunks, *found.ranges])
    write_manifest(folder / "results/pretraining.csv", found.stretches)
    write_events(folder / "results/events.csv", found.events)
    times = {chunk.id: chunk_of(chunk.id)[1] + np.arange(241) / 5 for chunk in found.chunks}
    rng = np.random.default_rng(0)

    def features(chunk: str) -> np.ndarray:
        happens_T = chunk.startswith("b") & (RARE[0] <= times[chunk][:-1]) & (times[chunk][:-1] < RARE[1])
        return (rng.normal(size=(240, 8)) + 4 * happens_T[:, None]).astype(np.float32)

    StepFeatures.compute(times, features, list(times)).write(folder / "results/instants/flow.npz")
    return found.events


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    for number, name in enumerate("abc"):  # copies of a test recording would not be trained on
        write_video(tmp_path / f"rec/{name}.mp4", [number] * 10 * SECONDS)
    return tmp_path


def test_a_round_keeps_what_was_annotated_and_leaves_the_rest_unknown(folder: Path) -> None:
    (folder / "first.csv").write_text(
        "video,start,end,label,split\na.mp4,10,14,x,train\na.mp4,10,14,y,train\n"
    )
    with (folder / "first.csv").open("a") as handle:
        handle.write("a.mp4,80,84,x,train\nc.mp4,5,9,x,test\nc.mp4,85,89,y,test\n")
    before = finish(folder, folder / "first.csv")
    found = suggest(folder / "results", 4, folder / "next.csv")
    assert {one.video for one in found} == {"b.mp4"}, "a is annotated, and c is for the test"
    assert [round(one.end - one.start, 3) for one in found] == [2.4] * 4
    with (folder / "next.csv").open() as handle:
        rows = list(csv.reader(handle))
    assert rows[0] == ["video", "start", "end", "label", "split", "cocon_project"]
    rows[1][3], rows[2][3] = "z", NONE
    (folder / "next.csv").write_text("".join(",".join(row) + "\n" for row in rows))
    labelled = [
        Event("b", one.start, one.end, row[3], one.split, "b")
        for one, row in zip(found[:2], rows[1:], strict=False)
    ]
    assert sorted(finish(folder, folder / "next.csv")) == sorted(before + labelled)
    assert not {one.start for one in found} & {one.start for one in suggest(folder / "results", 8)}


def test_without_labels_a_rare_event_is_among_the_suggestions(folder: Path) -> None:
    finish(folder, None)
    found = suggest(folder / "results", 20)
    typical = [one for one in found if one.reason == "typical" and one.video == "b.mp4"]
    assert any(RARE[0] <= (one.start + one.end) / 2 < RARE[1] for one in typical)
    train, test = (
        {(one.video, one.start // 48) for one in found if one.split == role} for role in ("train", "test")
    )
    assert len(test) == 1
    assert not train & test


def write_settings(folder: Path, **keys: object) -> None:
    """Write the settings by which ``folder/results`` belongs to the table ``labels.csv``."""
    section = {"kind": "folder", "recipe": "recordings", "shards": 1, "videos": "rec", "untrimmed": True}
    section |= {"table": "labels.csv", **keys}
    (folder / "results.yaml").write_text(json.dumps({"results": ".", "datasets": {"results": section}}))


def test_a_saved_table_counts_without_another_run(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(folder)
    finish(folder, None)
    write_settings(folder)
    table = folder / "labels.csv"
    table.write_text("video,start,end,label,group\na.mp4,0,96,x,Ann\nb.mp4,0,96,y,Ann\nc.mp4,,,,Bob\n")
    assert {one.video for one in suggest("results", 8, "next.csv")} == {"c.mp4"}
    with open("next.csv") as file:
        rows = {(row["video"], row["label"], row["group"]) for row in csv.DictReader(file)}
    assert rows >= {("a.mp4", "x", "Ann"), ("b.mp4", "y", "Ann"), ("c.mp4", "", "Bob")}
    table.write_text("video,start,end,label\na.mp4,9,2,x\n")
    os.utime("results/events.csv", (0, 0))
    with pytest.raises(DatasetError, match="line 2"):
        suggest("results")
    table.unlink()
    assert len(suggest("results", 8)) == 8, "the results alone are enough"


def test_the_table_is_read_rightly_whatever_the_first_one_needed(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(folder)
    settings = {"columns": {"label": ["what"], "unit": "frames"}, "unmarked": "unknown"}
    write_settings(folder, **settings)
    (folder / "labels.csv").write_text(
        "video,start,end,what,split\na.mp4,100,140,x,train\nc.mp4,50,90,x,test\n"
    )
    before = finish(folder, folder / "labels.csv", **settings)
    pretrained = (folder / "results/pretraining.csv").read_text()
    suggest("results", 8, "next.csv")
    assert finish(folder, folder / "next.csv", **settings | {"unmarked": "background"}) == before
    assert (folder / "results/pretraining.csv").read_text() == pretrained
