# yaml-language-server: $schema=../workflow/schemas/config.schema.json
# The recipes for your own data, and that of the demo. config.yaml includes this file.
# These values are defaults, which a project stores when it begins. To change one, give its key in a file of your own.
recipes:
  # ---- For a few dozen to a few hundred videos, small enough for two cores: contrastive and cooperative losses
  # between the views, as docs/method.md describes.
  # Command:   cocon run videos/; or eval_<name> of your own dataset, with `recipe: small`
  # Findings:  docs/results.md#your-own-data
  small: &small
    extraction: &small_extraction
      fps: 10                     # stored frames per second
      brighten: true              # dark frames are amplified
      as_displayed: true          # HDR, non-square pixels and 16-bit grey are converted for display
      skip_unchanged: true        # nothing is computed twice for a frame that has not changed
      scale_early: true           # large frames are scaled as they are decoded
      cut_borders: true           # black bars are cut off your own videos
      rgb: &small_rgb
        short_side: 96            # stored px
        jpeg_quality: 92
        codec: jpeg
      flow: &small_flow
        short_side: 96
        reference_fps: 30         # flow per 1/30 s, whatever the frame rate
        compute_short_side: 120   # px at which the flow is computed; 0: the video's own size
        bound: 8                  # flow is clipped to +-8 px at stored size
        tvl1: {preset: fast}      # or exact: see docs/views.md
      mask:
        short_side: 72
        selfie:
          movenet: &followed
            follow: true          # most frames are searched only around known persons
      pose: {short_side: 36, sigma: 1.0, movenet: *followed}
      published:
        halve_short: true         # pretrained models see half as many frames of clips of up to 1.6 s
    clip: &small_clip
      blocks: 8
      frames_per_block: 3         # 24 frames: 2.4 s; a shorter video repeats frames
      stride: 1
      predicted_blocks: 3
      crop: {rgb: 44, flow: 44, mask: 32, pose: 32}           # px
      framing: persons            # crops follow the persons
      pooling: temporal           # features include their standard deviation and trend over time
    network:
      layers: [1, 1, 1, 1]
      width: 16
      features: 128
      dropout: 0.1
      keypoint_encoder: true      # pose is encoded from coordinates, not from pixels
      views: {rgb: {width: 24}}
    pretraining: &small_pretraining
      # Training lasts for `steps` or for `min_epochs`, whichever is longer.
      stage1: {steps: 100, batch_size: 8, learning_rate: 5.0e-3}
      stage2: &small_stage2
        steps: 350
        min_epochs: 8
        batch_size: 8
        learning_rate: 5.0e-3
      optimiser: muon
      decoupled_weight_decay: true
      schedule: cosine
      warmup_steps: 40
      loss:
        temperature: 0.07
        queue: 160
        cooperation: 1            # with 10, the representations can collapse
        earned: 20                # the weight of L_sync grows to this value as the contrastive loss falls
      augmentation:               # random horizontal flips, in all views
        flow_flip: 0.5
        mask_flip: 0.5
        pose_flip: 0.5
      validation_fraction: 0.0    # there are too few videos to hold any out
    evaluation: &small_evaluation
      pretrainings: [random, cmc_sync]
      # To fine-tune, add the protocol finetune_probe, and finetune_pretrainings: [random, cmc_sync]
      protocols: [linear, retrieval]
      finetune_probe: {optimiser: muon, learning_rate: 5.0e-3, refit: true}
      ensemble: {rgb: 1, flow: 1, mask: 1, pose: 1}
      skeleton: true              # statistics of the keypoints are a view
      learn_direction: true       # features are invariant to flips, unless the classes depend on left and right
      ensemble_views: weighted    # weights are learned on training videos
      self_training: true         # the classifier learns from unlabelled videos too
      cheapest_views: true        # `cocon predict --fast` extracts only cheap views
      retrieval:
        standardise: true         # false: as in published figures
      relations: {neighbours: 3, shared: 2}

  # ---- For clips with a second camera, tracks or a sensor, on two cores: cheap encoders, and many contrastive training steps.
  # Command:   cocon run videos/ --table table.csv --view imu=imu/
  # Findings:  docs/results.md#your-own-data
  observed:
    extraction: {<<: *small_extraction, fps: 15, brighten: false}   # in a depth video, brightness is distance
    clip:
      <<: *small_clip
      stride: 4                   # a clip of up to 6.4 s is seen whole
      crop: {rgb: 32, flow: 32, mask: 32, pose: 32}
    network:
      encoder: stacked_convnet
      width: 32
      features: 128
      keypoint_encoder: true
      views: {rgb: &narrow {width: 16}, flow: *narrow, mask: *narrow, pose: *narrow}
    pretraining:
      <<: *small_pretraining
      stage1: {steps: 600, batch_size: 24, learning_rate: 1.0e-2}
      stage2: {steps: 1800, min_epochs: 20, batch_size: 24, learning_rate: 1.0e-2}
      loss: {temperature: 0.1, contrast_temperature: 0.1, cooperation: 1, earned: 20}
      augmentation:
        resized_crop: [rgb, flow, mask]
        crop_area: [0.6, 1.0]
        crop_candidates: 1
        rgb_flip: 0               # a flipped video would not match its sensor
        grey: 0                   # colour jitter per frame would hide the motion
        brightness: 0
        contrast: 0
        saturation: 0
        hue: 0
        dropped_measures: 0
    evaluation: {<<: *small_evaluation, cheapest_views: false}

  # ---- For long recordings of a fixed camera, on two cores: small encoders see the full frame, and keep its spatial layout.
  # For a small subject, `cocon run` adds crops.
  # Command:   cocon run recordings/ --table events.csv
  # Findings:  docs/results.md#your-own-data
  recordings:
    extraction:
      fps: 5                      # a frame per time step; `cocon run` takes more for quick events
      brighten: true
      as_displayed: true
      skip_unchanged: true
      scale_early: true
      cut_borders: true
      fill_gaps: true             # where a camera has dropped frames, the one before is repeated
      rgb: {short_side: 72, jpeg_quality: 85}
      flow: {backend: dis, short_side: 72, compute_short_side: 96, reference_fps: 5, bound: 12}
      mask: {short_side: 72, selfie: {movenet: *followed}, motion: {preset: fast}}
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
      # Up to half an hour of video trains for this many steps, more for min_epochs.
      stage1: {steps: 150, min_epochs: 5, batch_size: 12, learning_rate: 5.0e-3}
      stage2: {steps: 450, min_epochs: 15, batch_size: 12, learning_rate: 5.0e-3}
      optimiser: muon
      decoupled_weight_decay: true
      schedule: cosine
      warmup_steps: 40
      loss:
        temperature: 0.1
        contrast_temperature: 0.1
        cooperation: 1
        earned: 20
        recordings_per_batch: 2   # negatives come from the same recording
        measures: 3               # encoders of tracks and sensors also predict their handcrafted features
      augmentation:
        resized_crop: [rgb, flow, mask]
        crop_area: [0.6, 1.0]
        crop_candidates: 1
        rgb_flip: 0               # left and right matter, but skeleton features are invariant to flips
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
      motion: true

  # ---- For long recordings, on request: the encoders of `small`, on crops around the subject.
  recordings_cropped:
    <<: *small
    extraction: {<<: *small_extraction, fill_gaps: true}
    evaluation:
      pretrainings: [random, cmc_sync]
      protocols: [segmentation]
      skeleton: true

  # ---- For keypoint tracks or sensors without videos: posture and movement are contrasted, a little apart in time.
  # Command:   cocon run tracks/ --table events.csv --rate 30
  # Findings:  docs/results.md#your-own-data
  signals:
    clip: {blocks: 4, frames_per_block: 1, stride: 5, predicted_blocks: 2, framing: whole}
    network: {encoder: tcn, width: 16, features: 64}
    pretraining:
      stage1: {steps: 200, batch_size: 32, learning_rate: 5.0e-3}
      stage2: {steps: 600, batch_size: 32, learning_rate: 5.0e-3}
      optimiser: muon
      decoupled_weight_decay: true
      schedule: cosine
      warmup_steps: 40
      loss:
        temperature: 0.1
        contrast_temperature: 0.1
        cooperation: 1
        earned: 20
        recordings_per_batch: 4   # negatives come from the same recording
        measures: 3               # encoders of tracks and sensors also predict their handcrafted features
      augmentation:
        time_shift: 12            # without a shift, matching movement to posture would be trivial
        dropped_measures: 0       # dropout would hide the faint handcrafted features that are to be predicted
      validation_fraction: 0.0
    evaluation:
      pretrainings: [random, cmc]
      protocols: [segmentation]

  # ---- The pretraining of config/improved.yaml, at the paper's size of network and frames, for a thousand videos or more.
  # Command:   cocon run eval_<name> of your own dataset, with `recipe: large`
  # Hardware:  one GPU; we have not run it
  large:
    extraction:
      cut_borders: true
      as_displayed: true
      flow:
        reference_fps: 30
    clip: {frames_per_block: 3, framing: persons, pooling: inner}
    network:
      views: {rgb: {differences: true}}
    pretraining:
      stage1: {steps: 4000, batch_size: 32, learning_rate: 5.0e-3}
      stage2: {steps: 20000, batch_size: 32, learning_rate: 5.0e-3}
      optimiser: muon
      decoupled_weight_decay: true
      schedule: cosine
      warmup_steps: 1000
      loss:
        temperature: 0.07
        cooperation: 1
        earned: 20
      augmentation: {flow_flip: 0.5, mask_flip: 0.5, pose_flip: 0.5, steady_colours: true}
      amp: bf16
      channels_last_3d: true
    evaluation:
      pretrainings: [random, cmc_sync]
      finetune_pretrainings: [random, cmc_sync]
      skeleton: true
      learn_direction: true
      ensemble_views: weighted
      self_training: true
      cheapest_views: true

  # ---- The embedded demo: `small` with a third of the frames, fewer steps and a smaller input of the person networks.
  demo:
    <<: *small
    extraction:
      fps: 5
      rgb: *small_rgb
      flow: {<<: *small_flow, compute_short_side: 96}
      mask:
        short_side: 72
        selfie: {movenet: &movenet {frame_long_side: 160, follow: true}}
      pose: {short_side: 36, sigma: 1.0, movenet: *movenet}
    clip:
      <<: *small_clip
      blocks: 4
      frames_per_block: 2         # 8 frames: 1.6 s
    pretraining:
      <<: *small_pretraining
      stage2:
        <<: *small_stage2
        steps: 200
    evaluation:
      <<: *small_evaluation
      learn_direction: false      # no class of the demo depends on left and right
      cheapest_views: false       # no second classifier for --fast
