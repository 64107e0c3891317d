# How the recipes differ from those of 0.3.0. Written by tests/releases/surface.py.
changed:
  small:
    extraction.brighten: true
    pretraining.stage2.steps: 350
    pretraining.loss.earned: 20.0
    pretraining.optimiser: muon
    evaluation.pretrainings:
    - random
    - cmc_sync
  recordings_cropped:
    extraction.brighten: true
    pretraining.stage2.steps: 350
    pretraining.loss.earned: 20.0
    pretraining.optimiser: muon
  demo:
    pretraining.stage2.steps: 350
    pretraining.loss.earned: 20.0
    pretraining.optimiser: muon
    evaluation.pretrainings:
    - random
    - cmc_sync
removed: {}
