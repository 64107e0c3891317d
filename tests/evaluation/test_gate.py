"""A clip that the gate keeps out changes no figure: all are as if it had never been tested."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from cocon.datasets.manifest import Video, write_manifest
from cocon.errors import ConfigError
from cocon.evaluation.gate import Gate, row_numbers
from cocon.evaluation.metrics import Task, Tradeoff
from cocon.evaluation.scores import ClassScores, NeighbourScores, Scores, write_result
from cocon.evaluation.summary import read_results
from tests.evaluation.conftest import run

VIDEOS = [
    Video(f"{n:02}", f"{n}.mp4", "ab"[n % 3 > 0], f"g{n // 2}", dict.fromkeys("12", "test"))
    for n in range(20)
]
SEEN = {"00", "01", "02", "07", "19"}


def write_scores(folder: Path, videos: list[Video], split: str = "1") -> list[Path]:
    """Write the metrics of two pretrainings and two protocols, whose answers suit any choice of clips."""
    rows = [VIDEOS.index(video) for video in videos]
    ids = [video.id for video in videos]
    labels = np.array(["ab".index(video.label) for video in videos])
    chance = np.bincount(labels).max() / len(ids)
    files = []
    for seed, pretraining in enumerate(("random", "cocon")):
        random = np.random.default_rng([seed, int(split)])
        task = Task("d", pretraining, "rgb", "linear", split)
        classified = ClassScores(
            task, ids, ("a", "b"), labels, random.random((20, 2))[rows], len(ids), chance
        )
        nearest = random.integers(0, 4, (20, 2))[rows]
        task = replace(task, protocol="retrieval")
        gallery = np.array([0, 1, 0, 1])
        retrieved = NeighbourScores(
            task,
            ids,
            list("wxyz"),
            ("a", "b"),
            labels,
            gallery,
            nearest,
            1.0 * nearest,
            (1, 2),
            len(ids),
            chance,
        )
        answers = {video: int(video) % 2 == 0 for video in ids}
        rival = Tradeoff(("rgb",), 1.0, float(np.mean(list(answers.values()))), answers)
        every: list[Scores] = [classified, retrieved]
        for scores in every:
            files.append(folder / f"{pretraining}_{scores.task.protocol}_{split}.json")
            groups = {video.id: video.group for video in videos}
            write_result(scores, files[-1], groups, tradeoffs=dict.fromkeys(("all", "delivered"), rival))
    write_manifest(folder / "manifest.csv", videos)
    return files


def table(command: str, files: list[Path], *options: str) -> dict[str, Any]:
    folder = files[0].parent
    outputs = ("--output", folder / "table.json", "--csv", folder / "table.csv")
    assert run(command, "--metrics", *files, "--manifest", folder / "manifest.csv", *outputs, *options) == 0
    return dict(json.loads((folder / "table.json").read_text()))


@pytest.mark.parametrize(
    ("command", "parts"),
    [("summary", ["rows", "means", "gains", "by_class"]), ("ablation", ["rows", "cells"])],
)
def test_tables_are_those_of_the_other_clips(
    command: str, parts: list[str], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    expected = table(
        command, write_scores(tmp_path / "new", [clip for clip in VIDEOS if clip.id not in SEEN])
    )
    assert "Left out" not in capsys.readouterr().out
    rows = json.dumps({"1": row_numbers(SEEN, VIDEOS)})
    gated = table(command, write_scores(tmp_path / "all", VIDEOS), "--leave-out", rows)
    assert "Left out of all figures: 5 test clips" in capsys.readouterr().out
    assert gated["left_out"] == {"1": sorted(SEEN)}
    assert {row.pop("left_out") for row in gated["rows"]} == {5}
    for cell in gated.get("cells", ()):
        cell["left_out"] -= 5
    assert [gated[part] for part in parts] == [expected[part] for part in parts]
    assert "left_out" in (tmp_path / "all/table.csv").read_text()


def test_a_table_changes_no_file_of_metrics_and_these_say_what_they_count(tmp_path: Path) -> None:
    files = write_scores(tmp_path, VIDEOS)
    before = [file.read_bytes() for file in files]
    rows = table("summary", files, "--leave-out", json.dumps({"1": row_numbers(SEEN, VIDEOS)}))["rows"]
    assert {(row["n"], "note" in row) for row in rows} == {(15, False)}
    assert [file.read_bytes() for file in files] == before
    for stored in map(json.loads, before):
        assert stored["n"] == 20
        assert "count every test clip" in stored["note"]


def test_a_file_of_metrics_that_has_left_out_other_clips_is_scored_again(tmp_path: Path) -> None:
    """The summary of 0.20.0 has rewritten these files."""
    files = write_scores(tmp_path, VIDEOS)
    whole = table("summary", files)["rows"]
    for path, row in Gate({"1": SEEN}).results(read_results(files)).items():
        path.write_text(json.dumps(row.row()))
    assert table("summary", files)["rows"] == whole


def test_an_ablation_averages_seen_splits_only_by_the_papers_convention(tmp_path: Path) -> None:
    first, second = (write_scores(tmp_path, VIDEOS, split) for split in "12")
    cells = table("ablation", [*first, *second], "--seen", '{"2": [20, 20]}')["cells"]
    assert [cell | {"paper_convention": None} for cell in cells] == table("ablation", first)["cells"]
    of_both = table("ablation", [*first, *second])["cells"]
    assert [cell["paper_convention"] for cell in cells] == [cell["mean"] for cell in of_both]


def test_clips_are_named_by_their_rows() -> None:
    assert row_numbers(SEEN, VIDEOS) == "1-3,8,20"
    assert Gate.of_rows({"1": "1-3,8,20", "2": ""}, VIDEOS).left_out == {"1": SEEN}
    for wrong in ("0", "21", "3-2", "a", "1,,2"):
        with pytest.raises(ConfigError, match="not among the 20 rows"):
            Gate.of_rows({"1": wrong}, VIDEOS)
