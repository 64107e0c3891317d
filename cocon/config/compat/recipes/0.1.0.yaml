# The recipes as they apply to a project of 0.1.0. Later files hold differences from the release before them.
changed:
  small:
    extraction:
      brighten: false
      as_displayed: false
      skip_unchanged: false
      scale_early: false
      fps: 0.0
      rgb: {short_side: 52, codec: dct, jpeg_quality: 92}
      flow:
        short_side: 52
        compute_short_side: 120
        bound: 4.0
        reference_fps: 0.0
        tvl1: {preset: fast}
      mask:
        short_side: 36
        selfie:
          movenet: {follow: false}
      pose:
        short_side: 36
        sigma: 1.0
        movenet: {follow: false}
      published: {halve_short: false}
    clip:
      blocks: 8
      frames_per_block: 3
      stride: 3
      predicted_blocks: 3
      crop: {rgb: 44, flow: 44, mask: 32, pose: 32}
      framing: centre
      pooling: plain
    network:
      layers: [1, 1, 1, 1]
      width: 16
      features: 128
      dropout: 0.1
      views:
        rgb: {width: 24}
    pretraining:
      warmup_steps: 40
      stage1: {steps: 100, batch_size: 8, learning_rate: 0.005}
      stage2: {steps: 500, min_epochs: 0, batch_size: 8, learning_rate: 0.005}
      loss: {temperature: 0.07, cooperation: 10.0, earned: 0.0, queue: 160}
      augmentation: {flow_flip: 0.0, mask_flip: 0.0, pose_flip: 0.0}
      optimiser: adam
      decoupled_weight_decay: false
      schedule: cosine
      validation_fraction: 0.0
    evaluation:
      retrieval: {standardise: false}
      pretrainings: [random, cmc_sync]
      protocols: [linear, retrieval]
      relations: {neighbours: 3, shared: 2}
      ensemble: {rgb: 1.0, flow: 1.0, mask: 1.0, pose: 1.0}
      ensemble_views: all
      self_training: false
      cheapest_views: false
      skeleton: false
  recordings:
    extraction:
      brighten: true
      as_displayed: true
      skip_unchanged: true
      scale_early: true
      fps: 5.0
      rgb: {short_side: 72, jpeg_quality: 85}
      flow: {backend: dis, short_side: 72, compute_short_side: 96, bound: 12.0, reference_fps: 5.0}
      mask:
        short_side: 72
        selfie:
          movenet: {follow: false}
      pose:
        short_side: 36
        sigma: 1.0
        movenet: {follow: false}
    clip:
      blocks: 4
      frames_per_block: 1
      stride: 5
      predicted_blocks: 2
      crop: {rgb: 64, flow: 64, mask: 32, pose: 32}
      framing: whole
    network: {encoder: convnet, width: 16, features: 64, keypoint_encoder: true}
    pretraining:
      warmup_steps: 40
      stage1: {steps: 150, min_epochs: 5, batch_size: 12, learning_rate: 0.005}
      stage2: {steps: 450, min_epochs: 15, batch_size: 12, learning_rate: 0.005}
      loss: {temperature: 0.1, cooperation: 1.0, earned: 20.0, contrast_temperature: 0.1}
      augmentation:
        rgb_flip: 0.0
        pose_flip: 0.5
        resized_crop: [rgb, flow, mask]
        crop_area: [0.6, 1.0]
        grey: 0.1
        brightness: 0.3
        contrast: 0.3
        saturation: 0.3
        hue: 0.0
        crop_candidates: 1
      optimiser: muon
      decoupled_weight_decay: true
      schedule: cosine
      validation_fraction: 0.0
    evaluation:
      pretrainings: [random, cmc]
      protocols: [segmentation]
      self_training: true
      skeleton: true
  recordings_cropped:
    extraction:
      brighten: false
      as_displayed: false
      skip_unchanged: false
      scale_early: false
      fps: 0.0
      rgb: {short_side: 52, codec: dct, jpeg_quality: 92}
      flow:
        short_side: 52
        compute_short_side: 120
        bound: 4.0
        reference_fps: 0.0
        tvl1: {preset: fast}
      mask:
        short_side: 36
        selfie:
          movenet: {follow: false}
      pose:
        short_side: 36
        sigma: 1.0
        movenet: {follow: false}
      published: {halve_short: false}
    clip:
      blocks: 8
      frames_per_block: 3
      stride: 3
      predicted_blocks: 3
      crop: {rgb: 44, flow: 44, mask: 32, pose: 32}
      framing: centre
      pooling: plain
    network:
      layers: [1, 1, 1, 1]
      width: 16
      features: 128
      dropout: 0.1
      views:
        rgb: {width: 24}
    pretraining:
      warmup_steps: 40
      stage1: {steps: 100, batch_size: 8, learning_rate: 0.005}
      stage2: {steps: 500, min_epochs: 0, batch_size: 8, learning_rate: 0.005}
      loss: {temperature: 0.07, cooperation: 10.0, earned: 0.0, queue: 160}
      augmentation: {flow_flip: 0.0, mask_flip: 0.0, pose_flip: 0.0}
      optimiser: adam
      decoupled_weight_decay: false
      schedule: cosine
      validation_fraction: 0.0
    evaluation:
      pretrainings: [random, cmc_sync]
      protocols: [segmentation]
      self_training: true
      skeleton: true
  large:
    extraction:
      as_displayed: false
      flow: {reference_fps: 0.0}
    clip: {frames_per_block: 3}
    pretraining:
      warmup_steps: 1000
      amp: bf16
      channels_last_3d: true
      stage1: {steps: 4000, batch_size: 32}
      stage2: {steps: 20000, batch_size: 32}
      loss: {temperature: 0.07, cooperation: 10.0}
      schedule: cosine
    evaluation:
      pretrainings: [random, cmc_sync]
      finetune_pretrainings: [random, cmc_sync]
      ensemble_views: all
      self_training: false
      cheapest_views: false
      skeleton: false
  demo:
    extraction:
      fps: 0.0
      rgb: {short_side: 52, codec: dct, jpeg_quality: 92}
      flow:
        short_side: 52
        compute_short_side: 120
        bound: 4.0
        reference_fps: 0.0
        tvl1: {preset: fast}
      mask:
        short_side: 36
        selfie:
          movenet: {frame_long_side: 192}
      pose:
        short_side: 36
        sigma: 1.0
        movenet: {frame_long_side: 192}
    clip:
      blocks: 8
      frames_per_block: 3
      stride: 3
      predicted_blocks: 3
      crop: {rgb: 44, flow: 44, mask: 32, pose: 32}
      framing: centre
      pooling: plain
    network:
      layers: [1, 1, 1, 1]
      width: 16
      features: 128
      dropout: 0.1
      views:
        rgb: {width: 24}
    pretraining:
      warmup_steps: 40
      stage1: {steps: 100, batch_size: 8, learning_rate: 0.005}
      stage2: {steps: 500, min_epochs: 0, batch_size: 8, learning_rate: 0.005}
      loss: {temperature: 0.07, cooperation: 10.0, earned: 0.0, queue: 160}
      augmentation: {flow_flip: 0.0, mask_flip: 0.0, pose_flip: 0.0}
      optimiser: adam
      decoupled_weight_decay: false
      schedule: cosine
      validation_fraction: 0.0
    evaluation:
      retrieval: {standardise: false}
      pretrainings: [random, cmc_sync]
      protocols: [linear, retrieval]
      relations: {neighbours: 3, shared: 2}
      ensemble: {rgb: 1.0, flow: 1.0, mask: 1.0, pose: 1.0}
      ensemble_views: all
      self_training: false
      cheapest_views: false
      skeleton: false
  r18_128: {}
  r18_128_kinetics:
    extraction:
      flow: {backend: farneback}
    pretraining:
      stage1: {epochs: 80}
      stage2: {epochs: 40}
      augmentation:
        resized_crop: [rgb]
  r34_224:
    extraction:
      rgb: {short_side: 256}
    clip:
      crop: {rgb: 224, flow: 128, mask: 64, pose: 64}
    network:
      layers: [2, 2, 2, 2]
      views:
        rgb:
          layers: [3, 4, 6, 3]
    evaluation:
      finetune:
        epochs: 200
        milestones: [0.3, 0.6, 0.9]
  r34_224_kinetics:
    extraction:
      rgb: {short_side: 256}
      flow: {backend: farneback}
    clip:
      crop: {rgb: 224, flow: 128, mask: 64, pose: 64}
    network:
      layers: [2, 2, 2, 2]
      views:
        rgb:
          layers: [3, 4, 6, 3]
    pretraining:
      stage1: {epochs: 80}
      stage2: {epochs: 40}
      augmentation:
        resized_crop: [rgb]
    evaluation:
      finetune:
        epochs: 200
        milestones: [0.3, 0.6, 0.9]
removed: {}
