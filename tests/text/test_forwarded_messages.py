"""Our log messages under plain ``snakemake``."""

import subprocess

from tests import warm


def test_snakemake_gets_messages_with_their_arguments_filled_in() -> None:
    code = """
import logging
from cocon.text import messages

class Unformatted(logging.Handler):
    def emit(self, record):
        print(record.msg)

logger = logging.getLogger("other")
logger.addHandler(Unformatted())
messages.forward_to(logger)
logging.getLogger("cocon.signals").warning("%s lacks %d %%", "a.csv", 5)
"""
    done = subprocess.run(warm.python("-c", code), capture_output=True, text=True, check=True)
    assert done.stdout == "a.csv lacks 5 %\n"
