"""Reads and writes annotations of recordings, as BORIS, ELAN, Label Studio and other tools export them.

``docs/inputs.md`` says what is read of each format. Begin with ``read.py``.
"""

from cocon.timelines.annotations.annotation import NONE
from cocon.timelines.annotations.video_names import VideoNames

__all__ = ["NONE", "VideoNames"]
