# The recipes of config.yaml as 0.7.0 shipped them, and as users have copied them.
recipes:
  small: &small
    extraction:
      fps: 10                     # default since 0.3.0; stored frames per second
      brighten: true              # default since 0.4.0; dark frames are amplified
      as_displayed: true          # default since 0.5.0; HDR, pixels that are not square, 16-bit grey
      skip_unchanged: true        # default since 0.6.0; nothing is computed twice for a picture that has not changed
      scale_early: true           # default since 0.6.0; large frames are scaled as they are decoded
      rgb: &small_rgb
        short_side: 96            # default since 0.5.0; stored px
        jpeg_quality: 92
        codec: jpeg               # default since 0.3.0
      flow: &small_flow
        short_side: 96            # default since 0.5.0
        reference_fps: 30         # default since 0.5.0; flow per 1/30 s, whatever the frame rate
        compute_short_side: 120   # px at which the flow is computed; 0: the video's own size
        bound: 8                  # default since 0.5.0; flow is clipped to +-8 px at stored size
        tvl1: {preset: fast}      # or exact: see docs/extraction.md
      mask:
        short_side: 72            # default since 0.5.0
        selfie:
          movenet: &followed
            follow: true          # default since 0.6.0; most frames are searched only around known persons
      pose: {short_side: 36, sigma: 1.0, movenet: *followed}
      published:
        halve_short: true         # default since 0.6.0; half as many frames of clips of up to 1.6 s
    clip: &small_clip
      blocks: 8
      frames_per_block: 3         # 24 frames: 2.4 s. Of a shorter video, some are repeated
      stride: 1                   # default since 0.3.0
      predicted_blocks: 3
      crop: {rgb: 44, flow: 44, mask: 32, pose: 32}           # px
      framing: persons            # default since 0.5.0; crops follow the persons
      pooling: temporal           # default since 0.5.0; features say how a clip changes, too
    network:
      layers: [1, 1, 1, 1]
      width: 16
      features: 128
      dropout: 0.1
      keypoint_encoder: true      # default since 0.5.0; pose is encoded from coordinates, not from pixels
      views: {rgb: {width: 24}}
    pretraining: &small_pretraining
      stage1: {steps: 100, batch_size: 8, learning_rate: 5.0e-3}
      stage2: &small_stage2
        steps: 350                # default since 0.4.0
        min_epochs: 8             # default since 0.5.0
        batch_size: 8
        learning_rate: 5.0e-3
      optimiser: muon             # default since 0.4.0
      decoupled_weight_decay: true # default since 0.5.0
      schedule: cosine
      warmup_steps: 40
      loss:
        temperature: 0.07
        queue: 160
        cooperation: 1            # default since 0.3.0; with 10 the views agree that all videos are alike
        earned: 20                # default since 0.4.0; views cooperate as far as their contrast has learned
      augmentation:               # all views are mirrored; 0, and rgb_flip: 0, where left and right tell classes apart
        flow_flip: 0.5            # default since 0.3.0
        mask_flip: 0.5            # default since 0.3.0
        pose_flip: 0.5            # default since 0.3.0
      validation_fraction: 0.0    # there are too few videos to hold any out
    evaluation: &small_evaluation
      pretrainings: [random, cmc_sync] # default since 0.4.0
      protocols: [linear, retrieval]
      ensemble: {rgb: 1, flow: 1, mask: 1, pose: 1}
      skeleton: true              # default since 0.5.0; statistics of the keypoints are a view
      ensemble_views: weighted    # default since 0.5.0; weights are learned on training videos
      self_training: true         # default since 0.6.0; the classifier learns from unlabelled videos too
      cheapest_views: true        # default since 0.6.0; `cocon predict --fast` extracts only cheap views
      retrieval:
        standardise: true         # default since 0.3.0; false: as in published figures
      relations: {neighbours: 3, shared: 2}
  recordings:
    extraction:
      fps: 5                      # a frame per time step
      brighten: true
      as_displayed: true
      skip_unchanged: true
      scale_early: true
      rgb: {short_side: 72, jpeg_quality: 85}
      flow: {backend: dis, short_side: 72, compute_short_side: 96, reference_fps: 5, bound: 12}
      mask: {short_side: 72, selfie: {movenet: *followed}}
      pose: {short_side: 36, sigma: 1.0, movenet: *followed}
    clip:
      blocks: 4                   # single frames, a second apart
      frames_per_block: 1
      stride: 5
      predicted_blocks: 2
      crop: {rgb: 64, flow: 64, mask: 32, pose: 32}
      framing: whole
    network: {encoder: convnet, width: 16, features: 64, keypoint_encoder: true}
    pretraining:
      stage1: {steps: 150, min_epochs: 5, batch_size: 12, learning_rate: 5.0e-3}
      stage2: {steps: 450, min_epochs: 15, batch_size: 12, learning_rate: 5.0e-3}
      optimiser: muon
      decoupled_weight_decay: true
      schedule: cosine
      warmup_steps: 40
      loss: {temperature: 0.1, contrast_temperature: 0.1, cooperation: 1, earned: 20}
      augmentation:
        resized_crop: [rgb, flow, mask]
        crop_area: [0.6, 1.0]
        crop_candidates: 1
        rgb_flip: 0               # left and right count; the skeleton ignores them
        pose_flip: 0.5
        grey: 0.1
        brightness: 0.3
        contrast: 0.3
        saturation: 0.3
        hue: 0
      validation_fraction: 0.0
    evaluation:
      pretrainings: [random, cmc]
      protocols: [segmentation]
      skeleton: true
      self_training: true
  recordings_cropped:
    <<: *small
    evaluation:
      pretrainings: [random, cmc_sync]
      protocols: [segmentation]
      skeleton: true
      self_training: true
  large:
    extraction:
      as_displayed: true          # default since 0.5.0
      flow:
        reference_fps: 30         # default since 0.5.0
    clip: {frames_per_block: 3}
    pretraining:
      stage1: {steps: 4000, batch_size: 32}
      stage2: {steps: 20000, batch_size: 32}
      schedule: cosine
      warmup_steps: 1000
      loss:
        temperature: 0.07
        cooperation: 1            # default since 0.3.0
      amp: bf16
      channels_last_3d: true
    evaluation:
      pretrainings: [random, cmc] # default since 0.3.0
      finetune_pretrainings: [random, cmc] # default since 0.3.0
      skeleton: true              # default since 0.5.0
      ensemble_views: weighted    # default since 0.5.0
      self_training: true         # default since 0.6.0
      cheapest_views: true        # default since 0.6.0
  demo:
    <<: *small
    extraction:
      fps: 5                      # default since 0.5.0
      rgb: *small_rgb
      flow: *small_flow
      mask:
        short_side: 72            # default since 0.5.0
        selfie: {movenet: &movenet {frame_long_side: 192}}
      pose: {short_side: 36, sigma: 1.0, movenet: *movenet}
    clip:
      <<: *small_clip
      blocks: 4                   # default since 0.5.0; 12 frames: 2.4 s
    pretraining:
      <<: *small_pretraining
      stage2:
        <<: *small_stage2
        steps: 200                # default since 0.5.0
    evaluation:
      <<: *small_evaluation
      cheapest_views: false       # no second classifier
