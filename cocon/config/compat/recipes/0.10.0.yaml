# How the recipes differ from those of 0.9.0. Written by tests/releases/surface.py.
changed:
  small:
    pretraining.stage1.global_batch_size: null
    pretraining.stage2.global_batch_size: null
  recordings:
    pretraining.stage1.global_batch_size: null
    pretraining.stage2.global_batch_size: null
  recordings_cropped:
    pretraining.stage1.global_batch_size: null
    pretraining.stage2.global_batch_size: null
  signals:
    pretraining.stage1.global_batch_size: null
    pretraining.stage2.global_batch_size: null
  large:
    pretraining.stage1.global_batch_size: null
    pretraining.stage2.global_batch_size: null
  demo:
    pretraining.stage1.global_batch_size: null
    pretraining.stage2.global_batch_size: null
removed: {}
