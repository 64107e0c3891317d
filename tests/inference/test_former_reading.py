"""A model of 0.9.0 that has learned from misread files goes on reading them in its way."""

from pathlib import Path

import numpy as np
import pytest

from cocon.inference.compat.signals import as_in_training
from cocon.signals.clock import DEFAULT_OPTIONS, SignalFile
from cocon.signals.layout import Layout
from cocon.signals.measures import Measures


@pytest.mark.parametrize(("third", "was_misread"), [("velocity", True), ("neck", False)])
def test_files_get_the_reading_that_fits_the_model(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, third: str, was_misread: bool
) -> None:
    path = tmp_path / "a.csv"
    header = f"nose_x,nose_y,tail_x,tail_y,{third}_x,{third}_y"
    np.savetxt(
        path, np.random.default_rng(0).uniform(10, 90, (200, 6)), "%.2f", ",", header=header, comments=""
    )
    literal = DEFAULT_OPTIONS._replace(literal=True)
    trained_on = SignalFile(path, 20, options=literal).read()
    arranged = Layout.of(trained_on).arranged(trained_on, path, "the model")
    files = as_in_training({"a": SignalFile(path, 20)}, Measures.fit([arranged], 0.2, literal))
    np.testing.assert_array_equal(files["a"].read().values_NPD, trained_on.values_NPD)
    assert ("misread" in caplog.text) == was_misread
