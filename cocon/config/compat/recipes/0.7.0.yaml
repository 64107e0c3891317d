# How the recipes differ from those of 0.6.0. Written by tests/releases/surface.py.
changed:
  small:
    evaluation.keep_views: true
  large:
    evaluation.keep_views: true
  demo:
    evaluation.keep_views: true
removed: {}
