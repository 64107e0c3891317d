"""Reads and writes annotations of recordings, as BORIS, ELAN, Label Studio and other tools export them.

``docs/inputs.md`` says what is read of each format.
"""

import importlib
from typing import TYPE_CHECKING, Any

from cocon.timelines.annotations.annotation import NONE, Annotation
from cocon.timelines.annotations.video_names import VideoNames

if TYPE_CHECKING:
    from cocon.timelines.annotations.elan import write_elan
    from cocon.timelines.annotations.label_studio_writer import write_label_studio
    from cocon.timelines.annotations.read import annotation_files, read_annotations

__all__ = [
    "NONE",
    "Annotation",
    "VideoNames",
    "annotation_files",
    "read_annotations",
    "write_elan",
    "write_label_studio",
]
_MODULES = {
    "annotation_files": "read",
    "read_annotations": "read",
    "write_elan": "elan",
    "write_label_studio": "label_studio_writer",
}


def __getattr__(name: str) -> Any:
    """Import a reader or a writer when it is first used, since most predictions need none."""
    if name in _MODULES:
        return getattr(importlib.import_module(f"{__name__}.{_MODULES[name]}"), name)
    raise AttributeError(f"module '{__name__}' has no attribute '{name}'")
