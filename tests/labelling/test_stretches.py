"""``cocon suggest`` in long recordings."""

import csv
from pathlib import Path

import numpy as np
import pytest

from cocon.annotations import NONE
from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import write_manifest
from cocon.datasets.own.untrimmed.events import Event, write_events
from cocon.datasets.own.untrimmed.listing import list_untrimmed
from cocon.features.steps.components import StepFeatures
from cocon.labelling import suggest
from cocon.shards.ranges import chunk_of
from tests.inference.project import write_video

SECONDS, RARE = 96, (60, 65)


def finish(folder: Path, table: Path | None) -> list[Event]:
    """The results of a run on the recordings of ``folder``: in ``b``, something happens once."""
    own = {"videos": folder / "rec", "table": table, "untrimmed": True}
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
    video = write_video(tmp_path / "rec/a.mp4", [0] * 10 * SECONDS)
    for name in "bc":
        video.with_stem(name).write_bytes(video.read_bytes())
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
    assert rows[0] == ["video", "start", "end", "label", "split"]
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
    assert any(one.video == "b.mp4" and RARE[0] <= one.start + 1.2 < RARE[1] for one in found)
    train, test = (
        {(one.video, one.start // 48) for one in found if one.split == role} for role in ("train", "test")
    )
    assert len(test) == 1
    assert not train & test
