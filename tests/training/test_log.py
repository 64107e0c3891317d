from pathlib import Path

import pytest

from cocon.training.log import Reporter, write_log


def test_log_refuses_what_is_no_number(tmp_path: Path) -> None:
    with pytest.raises(ValueError, match="not JSON compliant"):
        write_log(tmp_path / "log.jsonl", [{"loss": float("nan")}])


@pytest.mark.usefixtures("as_program")
def test_plain_lines_without_a_terminal(capsys: pytest.CaptureFixture[str]) -> None:
    reporter = Reporter("cocon rgb")
    assert list(reporter.steps([1, 2], 0, 20, 0, 2)) == [1, 2]
    row = {"epoch": 3, "loss": 1.25, "validation/loss": 2.0, "accuracy/rgb": 0.5, "knn/rgb": 0.2}
    row["data_share"] = 0.08
    reporter.epoch({**row, "data_seconds": 0.26, "compute_seconds": 3.0, "clips_per_second": 12}, 20)
    expected = "epoch 3/20, loss 1.250, validation 2.000, knn rgb 20%, rgb 50%, data 0.3 s, compute 3.0 s"
    assert capsys.readouterr().err == f"cocon rgb: {expected}, 12.0 clips/s\n"
    reporter.epoch({"epoch": 0, "step": 0, "linear/rgb": 0.3}, 20)
    assert capsys.readouterr().err == "cocon rgb: epoch 0/20, linear rgb 30%\n"


@pytest.mark.usefixtures("as_program")
def test_silent(capsys: pytest.CaptureFixture[str]) -> None:
    reporter = Reporter("cocon rgb", silent=True)
    reporter.say("nothing")
    reporter.warn("nothing")
    assert list(reporter.steps([1], 0, 20, 0, 1)) == [1]
    assert capsys.readouterr().err == ""
