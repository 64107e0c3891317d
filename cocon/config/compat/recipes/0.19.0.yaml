# How the recipes differ from those of 0.18.0. Written by tests/releases/surface.py.
changed: {}
removed: {}
