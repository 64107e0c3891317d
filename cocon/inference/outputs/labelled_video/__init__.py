"""A copy of a video with its labels drawn in; begin with ``write.py``."""
