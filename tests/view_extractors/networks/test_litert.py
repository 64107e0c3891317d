import os
import subprocess
import sys
import threading
from pathlib import Path

import numpy as np
import pytest

from cocon.errors import AssetError
from cocon.files import assets
from view_extractors.networks.litert import LiteRt, _without_info, on_cpu


def test_missing_interpreter_is_named(forget, monkeypatch):
    forget("ai_edge_litert")
    monkeypatch.setattr(sys, "path", [])
    with pytest.raises(AssetError, match=r"a\.tflite needs the package ai-edge-litert, which is not"):
        LiteRt(Path("a.tflite"))


def test_the_input_may_change_its_size(movenet_weights):
    network = LiteRt(assets.fetch("movenet"))
    rng = np.random.default_rng(0)
    first, other = (rng.integers(0, 255, (height, 96, 3), np.uint8) for height in (64, 128))
    before = network(first)[1, 6, 56]
    assert not np.array_equal(network(other)[1, 6, 56], before)
    np.testing.assert_array_equal(network(first)[1, 6, 56], before)


def test_threads_keep_the_order_never_share_a_network_and_give_it_back_after_an_error(movenet_weights):
    lent, barrier = [], threading.Barrier(3)

    def work(network, item):
        lent.append(network)
        barrier.wait(30)  # three at a time, or it fails
        return 60 // item

    run = on_cpu(assets.fetch("movenet"), 3, work)
    with pytest.raises(ZeroDivisionError):
        run([0, 0, 0])
    assert run(range(1, 7)) == [60, 30, 20, 15, 12, 10]
    assert [len(set(lent[first : first + 3])) for first in (0, 3, 6)] == [3, 3, 3]


def test_it_prints_nothing(movenet_weights):
    """In a new process: LiteRT announces its delegate once."""
    program = (
        "import sys, pathlib, numpy; from view_extractors.networks.litert import LiteRt; "
        "LiteRt(pathlib.Path(sys.argv[1]))(numpy.zeros((64, 64, 3), 'uint8'))"
    )
    done = subprocess.run([sys.executable, "-c", program, assets.fetch("movenet")], capture_output=True)
    assert (done.returncode, done.stdout, done.stderr) == (0, b"", b"")


def test_other_messages_are_kept(capfd):
    with _without_info():
        os.write(2, b"INFO: Created a delegate.\nERROR: no memory\n")
    os.write(2, b"later\n")
    assert capfd.readouterr().err == "ERROR: no memory\nlater\n"
