# How the recipes differ from those of 0.9.0. Written by tests/releases/surface.py.
changed:
  small:
    pretraining.stage1.global_batch_size: null
    pretraining.stage2.global_batch_size: null
  recordings:
    pretraining.stage1.global_batch_size: null
    pretraining.stage2.global_batch_size: null
    pretraining.loss.recordings_per_batch: 2
    pretraining.loss.measures: 3.0
  recordings_cropped:
    pretraining.stage1.global_batch_size: null
    pretraining.stage2.global_batch_size: null
  signals:
    pretraining.stage1.global_batch_size: null
    pretraining.stage2.global_batch_size: null
    pretraining.loss.recordings_per_batch: 4
    pretraining.loss.measures: 3.0
    pretraining.augmentation.dropped_measures: 0.0
  large:
    pretraining.stage1.global_batch_size: null
    pretraining.stage2.global_batch_size: null
  demo:
    pretraining.stage1.global_batch_size: null
    pretraining.stage2.global_batch_size: null
removed: {}
