# yaml-language-server: $schema=../workflow/schemas/config.schema.json
# Our recipe on the paper's views and networks, for as many epochs. config.yaml includes this file.
# Command:   snakemake --cores 8 eval_hmdb51_improved, or eval_ucf101_improved
#            The same in miniature: add --configfile config/miniature.yaml
# Hardware:  that of the paper's run, whose shards it reads; we have run it only in miniature
# Expected:  see README.md
datasets:
  ucf101_improved: {kind: ucf101, based_on: ucf101, recipe: improved}
  hmdb51_improved: {kind: hmdb51, based_on: hmdb51, recipe: improved, pretrain_on: ucf101_improved}

recipes:
  # Only what differs from the recipe of the dataset under based_on.
  improved:
    clip:
      blocks: 4                         # half the work; a short video keeps more of its pace
      framing: persons                  # crops follow the persons, so that every view needs the poses
      pooling: inner                    # features include inner stages, and their changes over time
    network:
      views: {rgb: {differences: true}} # rgb also reads the differences of its frames
    pretraining:
      stage1: {learning_rate: 5.0e-3}
      stage2: {learning_rate: 5.0e-3}   # cmc_sync has no stage 1, and trains for the epochs of both stages
      optimiser: muon
      decoupled_weight_decay: true
      schedule: cosine
      warmup_epochs: 1.25
      warmup_steps: 0
      validation_fraction: 0.0          # a cosine needs no validation loss
      result: last
      loss: {cooperation: 1, earned: 20}
      augmentation:
        flow_flip: 0.5
        mask_flip: 0.5
        pose_flip: 0.5
        steady_colours: true            # colours that change with each frame would hide the motion
    evaluation:
      pretrainings: [random, cmc_sync]
      protocols: [linear, linear_last, retrieval, finetune_probe]
      finetune_pretrainings: [cmc_sync]
      ensemble_views: weighted          # one classifier reads all views
      retrieval: {standardise: true}    # so that it compares all features
      model_protocol: linear
