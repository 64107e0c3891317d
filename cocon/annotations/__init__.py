"""Annotations of recordings as BORIS, ELAN, Label Studio and other tools export them, read and written.

``docs/annotations.md`` says what is read of each format.
"""

from cocon.annotations.annotation import NONE, Annotation
from cocon.annotations.elan import write_elan
from cocon.annotations.label_studio_writer import write_label_studio
from cocon.annotations.read import annotation_files, read_annotations
from cocon.annotations.video_names import VideoNames

__all__ = [
    "NONE",
    "Annotation",
    "VideoNames",
    "annotation_files",
    "read_annotations",
    "write_elan",
    "write_label_studio",
]
