# How the recipes differ from those of 0.8.0. Written by tests/releases/surface.py.
changed:
  recordings:
    extraction.mask.motion.preset: fast
  signals:
    clip.blocks: 4
    clip.frames_per_block: 1
    clip.stride: 5
    clip.predicted_blocks: 2
    clip.framing: whole
    network.encoder: tcn
    network.width: 16
    network.features: 64
    pretraining.warmup_steps: 40
    pretraining.stage1.steps: 200
    pretraining.stage1.batch_size: 32
    pretraining.stage1.learning_rate: 0.005
    pretraining.stage2.steps: 600
    pretraining.stage2.batch_size: 32
    pretraining.stage2.learning_rate: 0.005
    pretraining.loss.temperature: 0.1
    pretraining.loss.cooperation: 1.0
    pretraining.loss.earned: 20.0
    pretraining.loss.contrast_temperature: 0.1
    pretraining.augmentation.time_shift: 12
    pretraining.optimiser: muon
    pretraining.decoupled_weight_decay: true
    pretraining.schedule: cosine
    pretraining.validation_fraction: 0.0
    evaluation.pretrainings:
    - random
    - cmc
    evaluation.protocols:
    - segmentation
removed:
  recordings:
  - evaluation.self_training
  recordings_cropped:
  - evaluation.self_training
