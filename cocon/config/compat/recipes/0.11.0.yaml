# How the recipes differ from those of 0.10.0. Written by tests/releases/surface.py.
changed:
  demo:
    extraction.flow.compute_short_side: 96
    extraction.mask.selfie.movenet.frame_long_side: 160
    extraction.mask.selfie.movenet.follow: true
    extraction.pose.movenet.frame_long_side: 160
    extraction.pose.movenet.follow: true
    clip.frames_per_block: 2
removed: {}
