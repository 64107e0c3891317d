# How the recipes differ from those of 0.16.0. Written by tests/releases/surface.py.
changed:
  small:
    extraction.cut_borders: true
  observed:
    extraction.cut_borders: true
  recordings:
    extraction.cut_borders: true
  recordings_cropped:
    extraction.cut_borders: true
  large:
    extraction.cut_borders: true
removed: {}
