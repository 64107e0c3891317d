# How the recipes differ from those of 0.2.0. Written by tests/releases/surface.py.
changed:
  small:
    extraction.fps: 10.0
    extraction.rgb.codec: jpeg
    clip.stride: 1
    pretraining.loss.cooperation: 1.0
    pretraining.augmentation.flow_flip: 0.5
    pretraining.augmentation.mask_flip: 0.5
    pretraining.augmentation.pose_flip: 0.5
    evaluation.retrieval.standardise: true
    evaluation.pretrainings:
    - random
    - cmc
    evaluation.ensemble_views: best
  recordings_cropped:
    extraction.fps: 10.0
    extraction.rgb.codec: jpeg
    clip.stride: 1
    pretraining.loss.cooperation: 1.0
    pretraining.augmentation.flow_flip: 0.5
    pretraining.augmentation.mask_flip: 0.5
    pretraining.augmentation.pose_flip: 0.5
  large:
    pretraining.loss.cooperation: 1.0
    evaluation.pretrainings:
    - random
    - cmc
    evaluation.finetune_pretrainings:
    - random
    - cmc
    evaluation.ensemble_views: best
  demo:
    extraction.fps: 10.0
    extraction.rgb.codec: jpeg
    clip.stride: 1
    pretraining.loss.cooperation: 1.0
    pretraining.augmentation.flow_flip: 0.5
    pretraining.augmentation.mask_flip: 0.5
    pretraining.augmentation.pose_flip: 0.5
    evaluation.retrieval.standardise: true
    evaluation.pretrainings:
    - random
    - cmc
    evaluation.ensemble_views: best
removed: {}
