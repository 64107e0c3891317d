"""Opens the pickles of a ``VideoClassifier`` that earlier releases have written."""

import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from cocon.errors import CheckpointError
from cocon.inference.saved_model import copy
from cocon.inference.saved_model.config import read_config


def register_stored_modules() -> None:
    """Let ``pickle`` find the model's files in the module that 0.6.0 has named.

    A pickle names ``cocon.api`` first, so it is early enough to call this when that module is imported.
    """
    sys.modules["cocon.inference.model_copy"] = copy


def upgraded_state(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return the attributes of a pickled estimator as they are today.

    Raises:
        CheckpointError: the pickle only names the folder of its model, which is gone or holds another one.
    """
    state = {"interpreters": None, "model_views": None, **stored}
    if "folder_" not in state:
        return state

    # A pickle of 0.5.0 does not hold the model.
    folder = Path(state.pop("folder_"))
    if read_config(folder).checksum != state.pop("_checksum"):
        raise CheckpointError(f"{folder} holds a different model from the pickled one", "fit it again")
    return state | {"_copy": copy.ModelCopy.of(folder), "_folder": folder.absolute(), "_interpreters": {}}
