"""Our log messages under plain ``snakemake``."""

import subprocess

from tests import warm


def test_snakemake_gets_messages_with_their_arguments_filled_in() -> None:
    code = """
import logging
from cocon.wiring import session

class Unformatted(logging.Handler):
    def emit(self, record):
        print(record.msg)

session.logger.addHandler(Unformatted())
session._forward_messages()
logging.getLogger("cocon.signals").warning("%s lacks %d %%", "a.csv", 5)
"""
    assert subprocess.check_output(warm.python("-c", code), text=True) == "a.csv lacks 5 %\n"
