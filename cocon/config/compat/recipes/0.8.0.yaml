# How the recipes differ from those of 0.7.0. Written by tests/releases/surface.py.
changed:
  recordings:
    extraction.fill_gaps: true
    evaluation.motion: true
  recordings_cropped:
    extraction.fill_gaps: true
removed: {}
