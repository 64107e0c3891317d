# The paper's pipeline in miniature, to try everything on a laptop before a run of days.
# Command:   snakemake --cores 8 eval_hmdb51 --configfile config/miniature.yaml
#            The same with eval_hmdb51_improved trains by our recipe, config/improved.yaml.
# Hardware:  no GPU is needed; a dry run (-n) says how long it takes
# Smaller:   the number of classes, the frames, the networks, the batch, the schedule, and fine-tuning's dropout
# The paper's: the loss, the optimiser, both stages, the clips' timing, the augmentation, the four views, fine-tuning
results: results/miniature       # the whole datasets keep their own results

datasets:
  ucf101:
    classes: &ten [BodyWeightSquats, HandstandPushups, HandstandWalking, JumpingJack, JumpRope, Lunges, PullUps,
      PushUps, TrampolineJumping, WallPushups]
    recipe: miniature
    shards: 8
    splits: ["1"]
  hmdb51:
    # The classes of JHMDB (Jhuang et al. 2013).
    classes: &jhmdb [brush_hair, catch, clap, climb_stairs, golf, jump, kick_ball, pick, pour, pullup, push, run,
      shoot_ball, shoot_bow, shoot_gun, sit, stand, swing_baseball, throw, walk, wave]
    recipe: miniature_every_frame
    shards: 8
    finetune_splits: ["1"]       # frozen encoders are tested on all three
  # These read the shards of the two above.
  ucf101_by_kinetics: {classes: *ten, recipe: miniature, shards: 8}
  hmdb51_by_kinetics: {classes: *jhmdb, recipe: miniature_every_frame, shards: 8}

  # For the paper's ablation, which pretrains two views and fine-tunes rgb.
  ucf101_ten: &two_views {kind: ucf101, classes: *ten, recipe: miniature_longer, shards: 8, splits: ["1"],
    views: [rgb, flow], shards_of: ucf101, videos: data/ucf101/videos, lists: data/ucf101/lists}
  ucf101_ten_rgb: {<<: *two_views, views: [rgb], pretrain_on: ucf101_ten}
  # A short stage 2, after ablation_ten has trained stage 1.
  ucf101_short: {<<: *two_views, recipe: miniature, start_from: results/miniature/ucf101_ten/pretrain/stage1}

# Commands and results: docs/results.md
ablations:
  # README's table
  hmdb51: &paper {dataset: hmdb51, seeds: 3, pretrainings: [random, cpc, cocon]}
  hmdb51_improved: &ours {dataset: hmdb51_improved, seeds: 3, pretrainings: [random, cmc_sync],
    protocols: [linear, linear_last, retrieval]}
  ucf101_frozen: {<<: *paper, dataset: ucf101}
  ucf101_improved: {<<: *ours, dataset: ucf101_improved}
  contrast_alone: {dataset: hmdb51_improved, seeds: 1, pretrainings: [cmc, cmc_sync]}
  # With two views
  ten: &table
    dataset: ucf101_ten
    seeds: 1
    pretrainings: [random, cpc, cocon, cocon_centred, cmc_sync]
    protocols: [linear, retrieval]
  ten_finetuned: {<<: *table, dataset: ucf101_ten_rgb, protocols: [finetune]}
  variants:
    dataset: ucf101_short
    seeds: 3
    pretrainings: [cocon, cocon_nce]
    protocols: [linear]
    sweep: {pretraining.loss.centred: [false, true], pretraining.loss.sync: [l1, squared]}

recipes:
  miniature: &miniature
    extraction: &extraction
      fps: 8.3333                # every third frame of UCF101, which is all that a clip sees
      rgb: {short_side: 75}
      flow: &flow
        short_side: 75
        compute_short_side: 96
        reference_fps: 25        # flow per frame of the video
        bound: 5.85              # the authors' 20 px in frames of 256 px
        tvl1: {preset: fast}
      mask: {short_side: 40, selfie: {movenet: &followed {follow: true}}}
      pose: {short_side: 40, sigma: 1.0, movenet: *followed}
    clip: &clip
      stride: 1
      crop: {rgb: 64, flow: 64, mask: 32, pose: 32}
    network: &network {layers: [1, 1, 1, 1], width: 16, features: 64}
    pretraining:
      stage1: {epochs: 15, batch_size: 16, global_batch_size: 16}
      stage2: {epochs: 9, batch_size: 16, global_batch_size: 16}
    evaluation: &evaluation
      pretrainings: [random, cpc, cocon]
      finetune: {epochs: 40, batch_size: 8, dropout: 0.2}   # 0.7 would leave 19 of the 64 features

  # Most videos of HMDB51 are shorter than a clip, which then takes their frames with a smaller stride.
  miniature_every_frame:
    extraction: {<<: *extraction, fps: 0, flow: {<<: *flow, reference_fps: 0}}
    clip: {<<: *clip, stride: 3}
    network: *network
    evaluation: *evaluation

  # Half of the paper's epochs.
  miniature_longer:
    <<: *miniature
    pretraining:
      stage1: {epochs: 50, batch_size: 16, global_batch_size: 16}
      stage2: {epochs: 30, batch_size: 16, global_batch_size: 16}
    evaluation:
      finetune: {epochs: 50, batch_size: 8}
