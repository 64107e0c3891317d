# How the recipes differ from those of 0.4.0. Written by tests/releases/surface.py.
changed:
  small:
    extraction.as_displayed: true
    extraction.rgb.short_side: 96
    extraction.flow.short_side: 96
    extraction.flow.bound: 8.0
    extraction.flow.reference_fps: 30.0
    extraction.mask.short_side: 72
    clip.framing: persons
    clip.pooling: temporal
    network.keypoint_encoder: true
    pretraining.stage2.min_epochs: 8
    pretraining.decoupled_weight_decay: true
    evaluation.ensemble_views: weighted
    evaluation.skeleton: true
  recordings_cropped:
    extraction.as_displayed: true
    extraction.rgb.short_side: 96
    extraction.flow.short_side: 96
    extraction.flow.bound: 8.0
    extraction.flow.reference_fps: 30.0
    extraction.mask.short_side: 72
    clip.framing: persons
    clip.pooling: temporal
    network.keypoint_encoder: true
    pretraining.stage2.min_epochs: 8
    pretraining.decoupled_weight_decay: true
  large:
    extraction.as_displayed: true
    extraction.flow.reference_fps: 30.0
    evaluation.ensemble_views: weighted
    evaluation.skeleton: true
  demo:
    extraction.fps: 5.0
    extraction.rgb.short_side: 96
    extraction.flow.short_side: 96
    extraction.flow.bound: 8.0
    extraction.flow.reference_fps: 30.0
    extraction.mask.short_side: 72
    clip.blocks: 4
    clip.framing: persons
    clip.pooling: temporal
    network.keypoint_encoder: true
    pretraining.stage2.steps: 200
    pretraining.stage2.min_epochs: 8
    pretraining.decoupled_weight_decay: true
    evaluation.ensemble_views: weighted
    evaluation.skeleton: true
removed: {}
