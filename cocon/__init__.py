"""CoCon: cooperative-contrastive video representations, from raw videos to a model that labels new ones.

The package has three parts:

* **The pipeline** leads from videos to the report. The method is in ``losses``, ``models``, ``data`` and
  ``training``, and ``workflow`` describes its jobs. It is all that is not named below, and works alone.
* **Timelines**, in ``timelines``, add long recordings: annotations, events and motifs. The pipeline finds
  them only through the tables in ``registry``.
* **Using a model** of either kind on new videos is ``inference``, ``labelling`` and ``api``. The names that
  this module offers belong to it, and are imported at their first use.
"""

from __future__ import annotations

import importlib
import os
from typing import TYPE_CHECKING, Any

from cocon.versions import __version__

if TYPE_CHECKING:
    from cocon.api import VideoClassifier, load, search, zero_shot
    from cocon.inference.encoder import load_encoder
    from cocon.inference.outputs.results import Results
    from cocon.labelling.suggestions import suggest

__all__ = [
    "Results",
    "VideoClassifier",
    "__version__",
    "load",
    "load_encoder",
    "search",
    "suggest",
    "zero_shot",
]
_MODULES = dict.fromkeys(("VideoClassifier", "load", "search", "zero_shot"), "cocon.api") | {
    "Results": "cocon.inference.outputs.results",
    "load_encoder": "cocon.inference.encoder",
    "suggest": "cocon.labelling.suggestions",
}

# Threads of OpenMP, and of the OpenBLAS of numpy and scipy, spin while they wait, which takes the cores from
# other programs and from each other. The libraries read these variables when they are loaded, so this stands
# before any import of torch. The user's variables, of GNU's OpenMP or LLVM's, take precedence.
if not {"OMP_WAIT_POLICY", "GOMP_SPINCOUNT", "KMP_BLOCKTIME", "KMP_LIBRARY"} & os.environ.keys():
    os.environ["OMP_WAIT_POLICY"] = "PASSIVE"
os.environ.setdefault("OPENBLAS_THREAD_TIMEOUT", "4")  # spin for 2^4 cycles; the default is 2^26 or more

# Nothing but a stated download leaves the machine. Both libraries read these when they are imported.
os.environ.setdefault("ORT_DISABLE_TELEMETRY", "1")
os.environ.setdefault("HF_HUB_DISABLE_TELEMETRY", "1")


def __getattr__(name: str) -> Any:
    """Import a public name on first use, so that ``import cocon`` does not load torch."""
    if name == "plugins":
        return importlib.import_module("cocon.plugins")
    if name in _MODULES:
        return getattr(importlib.import_module(_MODULES[name]), name)
    raise AttributeError(f"module '{__name__}' has no attribute '{name}'")


def __dir__() -> list[str]:
    return sorted({*globals(), *_MODULES})
