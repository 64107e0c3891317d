"""Files that are written in place, such as logs and journals, are named when they do not fit."""

from collections.abc import Callable
from pathlib import Path

import pytest

from cocon.datasets.check import facts_of_all
from cocon.datasets.manifest import Video
from cocon.inference.archive.computation import Computation
from cocon.inference.archive.kept import KeptResults, folder_beside
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.resume import entry_of
from cocon.machine.exit_status import explain
from cocon.training.loggers import Loggers, Run
from cocon.workflow.records.store import write_record
from tests.full_disk import files_up_to

VIDEO = Video("a", Path(__file__).parent.parent / "video" / "files" / "starts_at_10_h.mkv", "", "", {})


def curves(folder: Path) -> None:
    loggers = Loggers(Run("rgb", "key", folder / "log.jsonl", {}))
    with loggers.opened(0):
        loggers.step({"step": 1, "loss": 2.0})


def predictions(folder: Path) -> None:
    kept = KeptResults([VIDEO], folder_beside([folder / "x.csv"]), Computation("labels"))
    kept.keep(VIDEO, entry_of([Result("a", VIDEO.path, scores={"walk": 1.0})]))


@pytest.mark.parametrize(
    ("write", "name"),
    [
        (curves, "tensorboard/events.out.tfevents."),
        (predictions, ".x.csv.kept/"),
        (lambda folder: facts_of_all([VIDEO], folder / "facts.jsonl", 1), "facts.jsonl"),
        (lambda folder: write_record(folder / "job.json", {"files": ["a" * 20]}), "job.json"),
    ],
)
def test_the_message_begins_with_the_file(tmp_path: Path, write: Callable[[Path], object], name: str) -> None:
    with files_up_to(20), pytest.raises(OSError, match="File too large") as caught:
        write(tmp_path)
    assert explain(caught.value).message.startswith(f"{tmp_path}/{name}")
