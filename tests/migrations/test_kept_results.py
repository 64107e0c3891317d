"""The kept results of 0.19.0 serve wherever they are certain to be right.

``kept_results.tar.xz`` has the folder ``kept`` for that release's projects: a few more inputs, and what the
commands below have written there. ``large.mp4`` is a clip with 5 MiB of padding.
"""

import json
import tarfile
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from cocon.cli import main
from cocon.datasets.manifest import Video
from cocon.files.checked import read_npz
from cocon.inference.archive.kept import KeptResults
from tests.releases.archives import unpacked
from tests.releases.test_answers import assert_the_same_table

CLIPS = "--model results/clips/model --output"
LABELS = f"predict clips/squat/1.mp4 kept/regions.csv kept/large.mp4 {CLIPS} kept/labels.csv"
FRAMES = f"predict kept/frames --rate video=5 {CLIPS} kept/frames.csv"
RANGE = f"predict kept/large.mp4@0-2 {CLIPS} kept/range.csv"
VECTORS = f"embed clips/squat/1.mp4 --per-window {CLIPS} kept/vectors.csv"
PAIRED = (
    "predict paired/wave/1.mp4 --view side=side/ --view imu=imu/ --model results/paired/model --timeline "
    "--output kept/paired.csv"
)
RECORDING = "predict new/day.mp4 --model results/rec/model --timeline --output timeline.csv"
TRACKS = "predict unmarked/ --model results/unmarked/model --timeline --output motifs.csv"

Arrays = dict[str, np.ndarray]


@pytest.fixture(autouse=True)
def projects(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(unpacked("0.19.0", tmp_path))
    with tarfile.open(Path(__file__).with_name("kept_results.tar.xz")) as archive:
        archive.extractall(filter="data")


@pytest.fixture(autouse=True)
def pending(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The videos that a command would compute. It is stopped before it does."""
    ids: list[str] = []

    def stop(self: KeptResults, videos: Sequence[Video], entries: Iterator[Any]) -> None:
        ids.extend(video.id for video in videos)
        raise KeyboardInterrupt

    monkeypatch.setattr(KeptResults, "keep_all", stop)
    return ids


@pytest.fixture
def without_correction_of_labels(monkeypatch: pytest.MonkeyPatch) -> None:
    """Labels are named as embeddings are, and the archive has more cases of them."""
    monkeypatch.setattr("cocon.inference.archive.computation.corrected_labels", lambda views: [])


def test_only_labels_of_pictures_are_computed_again_since_these_may_be_blank(pending: list[str]) -> None:
    for command in (FRAMES, VECTORS, RECORDING, TRACKS):
        main(command.split())
    assert pending == ["kept/frames/a", "new/day.mp4"]


@pytest.mark.usefixtures("without_correction_of_labels")
@pytest.mark.parametrize("command", [LABELS, FRAMES, VECTORS, PAIRED, RECORDING, TRACKS])
def test_they_give_the_same_table_without_computing(command: str) -> None:
    output = Path(command.split()[-1])
    former = output.rename("former.csv")
    assert main(command.split()) == 0
    assert_the_same_table(output, former, seconds=0)


@pytest.mark.usefixtures("without_correction_of_labels")
def test_a_range_of_a_large_file_is_computed_again(pending: list[str]) -> None:
    main(RANGE.split())
    assert pending == ["kept/large.mp4@0-2"]


@pytest.mark.usefixtures("without_correction_of_labels")
def test_a_changed_file_and_a_damaged_result_are_computed_again(pending: list[str]) -> None:
    with Path("kept/large.mp4").open("r+b") as file:
        file.seek(3_000_000)
        file.write(b"x")
    main(LABELS.split())
    (result,) = Path("kept").glob(".vectors.csv.kept/*/*.npz")
    content = result.read_bytes()
    result.write_bytes(content[:120] + b"XXXXXXXX" + content[128:])
    main(VECTORS.split())
    assert pending == ["kept/large.mp4", "clips/squat/1.mp4"]


@pytest.mark.usefixtures("without_correction_of_labels")
def test_a_correction_reaches_them(pending: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("cocon.migrations.answers._TOUCHES", {"wrong": lambda model: True})
    main(FRAMES.split())
    assert pending == ["kept/frames/a"]


def with_reason(reason: str) -> Callable[[Arrays], Arrays]:
    def changed(arrays: Arrays) -> Arrays:
        document = json.loads(str(arrays["results"]))
        document["videos"][0]["reason"] = reason
        return {"results": np.array(json.dumps(document))}

    return changed


@pytest.mark.usefixtures("without_correction_of_labels")
@pytest.mark.parametrize(
    ("command", "change"),
    [
        (RECORDING, with_reason("from 192 s: cannot be opened as a video: Permission denied")),
        (RECORDING, with_reason("1 frames left out, damaged or predicted from these (reading stopped: …)")),
        (PAIRED, lambda arrays: {"0.frames": 200 * arrays["0.frames"]}),
        (VECTORS, lambda arrays: {"end": arrays["end"] + 500}),
    ],
    ids=["denied", "stopped", "long with a sensor", "long embedding"],
)
def test_what_may_be_incomplete_or_of_another_computation_is_computed_again(
    command: str, change: Callable[[Arrays], Arrays], pending: list[str]
) -> None:
    output = Path(command.split()[-1])
    (result,) = output.parent.glob(f".{output.name}.kept/*/*.npz")
    arrays = read_npz(result)
    np.savez(result, allow_pickle=False, **arrays | change(arrays))
    main(command.split())
    assert len(pending) == 1
