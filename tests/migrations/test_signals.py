"""The options of reading keep their roles and their arena in every stored form."""

from typing import Any

import pytest
from pydantic import TypeAdapter

from cocon.files import fingerprint
from cocon.inference.migrations.kept_results import options_in_keys
from cocon.migrations.signals import upgraded_options
from cocon.signals.options import ReadOptions

ROLES = [["x", "ignore"]]
ARENA = [0, 0, 8, 8]


@pytest.mark.parametrize("stored", [[ROLES, True, ARENA], [ROLES, False, ARENA, True], [ROLES, ARENA]])
def test_stored_options_open(stored: list[Any]) -> None:
    options = TypeAdapter(ReadOptions).validate_python(upgraded_options(stored))
    assert options == ReadOptions((("x", "ignore"),), (0, 0, 8, 8))
    assert fingerprint(options_in_keys(options)) == fingerprint([ROLES, False, ARENA, True])
