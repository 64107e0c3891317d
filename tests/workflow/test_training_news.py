"""The terminal of a run shows whether its pretrainings learn."""

import logging
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from snakemake.logging import logger

from cocon.wiring.training_news import TrainingNews

PROBE = "after epoch 5 of 50, a linear probe reaches rgb 31% (untrained 20%)"
COLLAPSE = "after epoch 6 of 50, the features of rgb have collapsed"


class Terminal(logging.Handler):
    def __init__(self) -> None:
        super().__init__()
        self.lines: list[str] = []
        self.got_a_line = threading.Event()

    def emit(self, record: logging.LogRecord) -> None:
        if not hasattr(record, "event"):
            self.lines.append(record.getMessage())
            self.got_a_line.set()


@pytest.fixture
def terminal(caplog: pytest.LogCaptureFixture) -> Iterator[Terminal]:
    caplog.set_level(logging.INFO, logger.name)
    handler = Terminal()
    logger.addHandler(handler)
    yield handler
    logger.removeHandler(handler)


def start(number: int, rule: str, log: Path) -> None:
    fields = {"jobid": number, "rule_name": rule, "rule_msg": "Pretraining rgb", "log": [str(log)]}
    logger.info("", extra={"event": "job_info", **fields})


def test_whole_lines_are_shown_once_while_the_job_runs(
    terminal: Terminal, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("cocon.wiring.training_news._POLL_SECONDS", 0.01)
    log = tmp_path / "stage1_rgb.log"
    text = f"stage1 rgb: epoch 5/50, loss 3.1\nstage1 rgb: {PROBE}\nwarning: stage1 rgb: {COLLAPSE}\n"
    with TrainingNews(own_name=str):
        start(1, "pretrain_stage1", log)
        start(2, "features", log)
        log.write_text(text[:-10])
        assert terminal.got_a_line.wait(60)
        with log.open("a") as file:
            file.write(text[-10:])
        for number in (1, 2):
            logger.info("", extra={"event": "job_finished", "job_id": number})
    assert terminal.lines == [f"Pretraining rgb: {PROBE}", f"warning: Pretraining rgb: {COLLAPSE}"]
