# How the recipes differ from those of 0.13.0. Written by tests/releases/surface.py.
changed:
  small:
    evaluation.learn_direction: true
  observed:
    evaluation.learn_direction: true
  demo:
    evaluation.learn_direction: false
removed: {}
