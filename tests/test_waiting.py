"""Threads that wait leave their core to others, unless the user wants it otherwise."""

import os
import subprocess
import sys

import pytest

NAMES = {"OMP_WAIT_POLICY", "GOMP_SPINCOUNT", "KMP_BLOCKTIME", "KMP_LIBRARY", "OPENBLAS_THREAD_TIMEOUT"}


def run(code: str, **chosen: str) -> str:
    """Output and errors of Python code where the user has chosen these variables and no others."""
    environment = {name: value for name, value in os.environ.items() if name not in NAMES} | chosen
    command = [sys.executable, "-c", code]
    return subprocess.check_output(command, env=environment, stderr=subprocess.STDOUT, text=True)


def test_openmp_reads_that_threads_shall_not_spin() -> None:
    said = run("import view_extractors, torch", OMP_DISPLAY_ENV="true")
    assert "OMP_WAIT_POLICY" in said
    assert "PASSIVE" in said


@pytest.mark.parametrize("name", sorted(NAMES))
def test_the_users_own_way_of_waiting_wins(name: str) -> None:
    show = f"import os, cocon; print(os.environ['{name}'], os.environ.get('OMP_WAIT_POLICY'))"
    others = {"OMP_WAIT_POLICY": "20", "OPENBLAS_THREAD_TIMEOUT": "PASSIVE"}
    assert run(show, **{name: "20"}) == f"20 {others.get(name)}\n"
