# How the recipes differ from those of 0.17.0. Written by tests/releases/surface.py.
changed: {}
removed: {}
