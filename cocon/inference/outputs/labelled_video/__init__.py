"""A copy of a video with its labels drawn in; begin with ``write.py``.

The copy keeps the frames' times and the main sound track. Tiny videos are enlarged, interlaced ones are
deinterlaced, HDR is tone-mapped, and ambisonic sound becomes mono. Time without scores has no label, a point
event stays for half a second, and a result with a warning gets a question mark and a note.
A player may refuse the level of H.264 that 8K or a high-speed camera needs.
"""
