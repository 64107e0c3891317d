import subprocess
import sys

import pytest

FORKING = """
import os
{before}
if os.fork():
    os.wait()
from cocon.machine.host import is_forked
print(is_forked())
"""
ONLY_LINUX = pytest.mark.skipif(sys.platform != "linux", reason="only Linux tells")


@pytest.mark.parametrize("before", ["import cocon.machine.host", pytest.param("", marks=ONLY_LINUX)])
def test_a_fork_is_known_whether_it_came_before_the_import_or_after(before: str) -> None:
    printed = subprocess.check_output([sys.executable, "-c", FORKING.format(before=before)], text=True)
    assert printed.split() == ["True", "False"]
