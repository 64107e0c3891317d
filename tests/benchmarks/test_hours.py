import json

import pytest

from benchmarks.hours import main


@pytest.mark.e2e
@pytest.mark.usefixtures("warm_python")
@pytest.mark.thorough
def test_the_hops_of_a_single_recording_are_found(capsys: pytest.CaptureFixture[str]) -> None:
    main(["--hours", "1", "--seconds", "280"])
    (figures,) = json.loads(capsys.readouterr().out.splitlines()[-1]).values()
    assert (figures["f1"], figures["hops"]) == (1, 3)
