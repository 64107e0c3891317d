# How the recipes differ from those of 0.18.0. Written by tests/releases/surface.py.
changed:
  large:
    pretraining.stage2.learning_rate: 0.005
    pretraining.loss.earned: 20.0
    pretraining.augmentation.flow_flip: 0.5
    pretraining.augmentation.mask_flip: 0.5
    pretraining.augmentation.pose_flip: 0.5
    pretraining.optimiser: muon
    pretraining.decoupled_weight_decay: true
    evaluation.pretrainings:
    - random
    - cmc_sync
    evaluation.finetune_pretrainings:
    - random
    - cmc_sync
    evaluation.learn_direction: true
  miniature:
    evaluation.finetune.epochs: 40
    evaluation.finetune.dropout: 0.2
    evaluation.pretrainings:
    - random
    - cpc
    - cocon
  miniature_every_frame:
    evaluation.finetune.epochs: 40
    evaluation.finetune.dropout: 0.2
    evaluation.pretrainings:
    - random
    - cpc
    - cocon
  improved:
    pretraining.warmup_epochs: 1.25
    pretraining.warmup_steps: 0
    pretraining.stage2.learning_rate: 0.005
    pretraining.loss.cooperation: 1.0
    pretraining.loss.earned: 20.0
    pretraining.augmentation.flow_flip: 0.5
    pretraining.augmentation.mask_flip: 0.5
    pretraining.augmentation.pose_flip: 0.5
    pretraining.optimiser: muon
    pretraining.decoupled_weight_decay: true
    pretraining.schedule: cosine
    pretraining.validation_fraction: 0.0
    pretraining.result: last
    evaluation.pretrainings:
    - random
    - cmc_sync
    evaluation.protocols:
    - linear
    - retrieval
    - finetune_probe
    evaluation.finetune_pretrainings:
    - cmc_sync
    evaluation.model_protocol: linear
removed: {}
