# How the recipes differ from those of 0.6.0. Written by tests/releases/surface.py.
changed: {}
removed: {}
