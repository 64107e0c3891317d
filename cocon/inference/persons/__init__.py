"""Finds and tracks the persons of a video, and labels a crop around each.

The detector, MoveNet, sees five frames a second, and its boxes are linked by motion and colour. While
somebody is far away, it also searches each frame at twice the width.
"""
