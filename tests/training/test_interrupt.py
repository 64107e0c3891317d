import os
import signal

import pytest

from cocon.training.interrupt import SIGNALS, stop_requests


@pytest.mark.parametrize("number", SIGNALS)
def test_first_signal_is_noted(number: signal.Signals) -> None:
    before = [signal.getsignal(s) for s in SIGNALS]
    with stop_requests() as stop:
        assert not stop
        os.kill(os.getpid(), number)
        assert stop == [number]
    assert [signal.getsignal(s) for s in SIGNALS] == before


def test_second_signal_has_its_usual_effect() -> None:
    with stop_requests() as stop:
        os.kill(os.getpid(), signal.SIGTERM)
        with pytest.raises(KeyboardInterrupt):
            os.kill(os.getpid(), signal.SIGINT)
        assert stop == [signal.SIGTERM]


def test_the_signals_of_slurm_and_of_the_run_do_not_cut_the_saving_short(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("SLURM_JOB_ID", "1")
    numbers = [signal.SIGUSR1, signal.SIGTERM, signal.SIGTERM, signal.SIGUSR1]
    with stop_requests() as stop:
        for number in numbers:
            assert callable(signal.getsignal(number))
            os.kill(os.getpid(), number)
    assert stop == numbers
