"""The version of the program, and the version of each stage's results.

Raise the version of a stage when the same settings give another result. Unfinished work of another version is
not continued. Finished results note their version and stay, unless they were wrong: such a fault gets an
entry in :mod:`cocon.corrections.table`.
"""

from cocon.registry.backends import BACKENDS
from cocon.registry.views import view_named

__version__ = "0.22.0"

STAGES: dict[str, int] = {
    "get": 1,
    "render": 2,
    "pairs": 1,
    "index": 1,
    "signals": 3,
    "initialise": 1,
    "import": 1,
    "pretrain": 1,
    "teach": 1,
    "features": 1,
    "instants": 3,
    "events": 9,
    "motifs": 3,
    "segmentation": 8,
    "linear": 5,
    "linear_last": 1,
    "retrieval": 2,
    "finetune": 1,
    "evaluate_finetuned": 2,
    "ensemble": 1,
    "relations": 1,
    "neighbours": 1,
    "frame_size": 1,
    "ablation": 2,
    "curves": 1,
    "audit": 6,
    "summary": 6,
    "report": 5,
    "model": 6,
    "download": 1,
    "export": 1,
    "scores": 2,
    "backends": 2,
}
"""The version of each stage's results. Every protocol that reads features counts as a stage."""


def version_of(protocol: str) -> int:
    """Return the version of a protocol that reads features. It is 1 unless :data:`STAGES` lists it."""
    return STAGES.get(protocol, 1)


_RAISED = {"mask/detectron2": 2, "pose/detectron2": 2, "pose/torchvision": 2}
"""The versions of the backends that are past 1. A change of the decoder affects all backends."""


def extraction_version(view: str, backend: str) -> int:
    """Return the version of a view's backend, which is 1 for backends of other packages.

    An empty ``backend`` stands for the view's only backend.
    """
    view = view_named(view).like
    backend = backend or next(iter(BACKENDS[view]))
    return _RAISED.get(f"{view}/{backend}", 1)
