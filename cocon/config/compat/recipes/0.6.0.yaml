# How the recipes differ from those of 0.5.0. Written by tests/releases/surface.py.
changed:
  small:
    extraction.skip_unchanged: true
    extraction.scale_early: true
    extraction.mask.selfie.movenet.follow: true
    extraction.pose.movenet.follow: true
    extraction.published.halve_short: true
    evaluation.self_training: true
    evaluation.cheapest_views: true
  recordings:
    extraction.mask.selfie.movenet.follow: true
    extraction.pose.movenet.follow: true
  recordings_cropped:
    extraction.skip_unchanged: true
    extraction.scale_early: true
    extraction.mask.selfie.movenet.follow: true
    extraction.pose.movenet.follow: true
    extraction.published.halve_short: true
  large:
    evaluation.self_training: true
    evaluation.cheapest_views: true
  demo:
    evaluation.self_training: true
removed: {}
