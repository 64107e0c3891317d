# Every key of the reference of 0.21.0. Written by freeze.py, and never edited.
include: []
plugins: []
results: results
shard_storage: ''
seed: 0
device: auto
views: [rgb, flow, mask, pose]
interpreters: {}
container: ''
jobs:
  render: {runtime_minutes: 240, threads: 2, memory_mb: 4000}
  extract: {runtime_minutes: 240, threads: null, memory_mb: null, max_failed_fraction: 0.05, check_backends: true,
    trial: true}
  pretrain_stage1: {probe_every: auto, probe_videos: null, checkpoint_every: 1, checkpoint_minutes: 30.0, keep_checkpoints: 2,
    workers: auto, cache_megabytes: 1000, loggers: [], tf32: true, fused_optimiser: true, pin_memory: true,
    runtime_minutes: 2880, threads: null, memory_mb: null, nodes: 1, gpus: 1}
  pretrain_stage2: {probe_every: auto, probe_videos: null, checkpoint_every: 1, checkpoint_minutes: 30.0, keep_checkpoints: 2,
    workers: auto, cache_megabytes: 1000, loggers: [], tf32: true, fused_optimiser: true, pin_memory: true,
    runtime_minutes: 2880, threads: null, memory_mb: null, nodes: 1, gpus: 1}
  features: {runtime_minutes: 240, threads: null, memory_mb: null, workers: auto, batch_size: 16, amp: auto}
  finetune: {checkpoint_every: 1, checkpoint_minutes: 30.0, keep_checkpoints: 2, workers: auto, cache_megabytes: 1000,
    loggers: [], tf32: true, fused_optimiser: true, pin_memory: true, runtime_minutes: 2880,
    threads: null, memory_mb: null}
datasets:
  demo: {recipe: my_recipe, shards: 1, splits: ['1'], finetune_splits: [], views: [], model_views: [],
    published_models: [], published_teachers: false, observed: {}, precomputed: {}, based_on: '',
    shards_of: '', pretrain_on: '', encoders: null, checkpoints: {}, start_from: null, evaluate_on: test,
    pretrain_split: '1', track_videos: true, card_accuracies: false, kind: demo, root: data/demo,
    train_subjects: 8, test_subjects: 4, validation_subjects: 0, takes: 2, frames: 48, size: 160,
    seed: 0, truth_flow_every: 6, compare_backends: false}
  ucf101: {recipe: my_recipe, shards: 1, splits: ['1'], finetune_splits: [], views: [], model_views: [],
    published_models: [], published_teachers: false, observed: {}, precomputed: {}, based_on: '',
    shards_of: '', pretrain_on: '', encoders: null, checkpoints: {}, start_from: null, evaluate_on: test,
    pretrain_split: '1', track_videos: true, card_accuracies: false, archives: null, from_archives: [],
    classes: [], kind: ucf101, videos: data/ucf101/videos, lists: data/ucf101/lists}
  hmdb51: {recipe: my_recipe, shards: 1, splits: ['1'], finetune_splits: [], views: [], model_views: [],
    published_models: [], published_teachers: false, observed: {}, precomputed: {}, based_on: '',
    shards_of: '', pretrain_on: '', encoders: null, checkpoints: {}, start_from: null, evaluate_on: test,
    pretrain_split: '1', track_videos: true, card_accuracies: false, archives: null, from_archives: [],
    classes: [], kind: hmdb51, videos: data/hmdb51/videos, lists: data/hmdb51/lists}
  kinetics400: {recipe: my_recipe, shards: 1, splits: ['1'], finetune_splits: [], views: [], model_views: [],
    published_models: [], published_teachers: false, observed: {}, precomputed: {}, based_on: '',
    shards_of: '', pretrain_on: '', encoders: null, checkpoints: {}, start_from: null, evaluate_on: test,
    pretrain_split: '1', track_videos: true, card_accuracies: false, archives: null, from_archives: [],
    classes: [], kind: kinetics400, videos: data/kinetics400/videos, lists: data/kinetics400/lists}
  folder:
    recipe: my_recipe
    shards: 1
    splits: []
    finetune_splits: []
    views: []
    model_views: []
    published_models: []
    published_teachers: false
    observed: {}
    precomputed: {}
    based_on: ''
    shards_of: ''
    pretrain_on: ''
    encoders: null
    checkpoints: {}
    start_from: null
    evaluate_on: test
    pretrain_split: each
    track_videos: true
    card_accuracies: false
    frame_rate: null
    timestamps: false
    series: null
    grey_levels: null
    kind: folder
    videos: /path/to/videos
    table: null
    columns: {video: '', label: [], start: '', end: '', duration: '', unit: auto, observer: '', reference: '',
      separator: '', empty: unlabelled}
    folds: null
    auto_split: false
    use_unlabelled: false
    follow_folders: false
    known_files: null
    untrimmed: false
    unmarked: auto
    extra_views: []
    motifs: null
    motif_names: null
    max_hours: 10.0
    multi_label: false
    literal_labels: false
recipes:
  my_recipe:
    extraction:
      brighten: false
      as_displayed: false
      skip_unchanged: false
      scale_early: false
      fill_gaps: false
      cut_borders: false
      fps: 0.0
      rgb: {short_side: 150, codec: jpeg, jpeg_quality: 90}
      flow:
        backend: tvl1
        short_side: 150
        compute_short_side: 0
        bound: 20.0
        reference_fps: 0.0
        tvl1: {preset: exact, lambda: 0.15, theta: 0.3, scales: null, scale_step: null, warps: null, iterations: null,
          epsilon: null, median_filter: null}
        tvl1_opencv: {tau: 0.25, lambda: 0.15, theta: 0.3, scales: 5, scale_step: 0.8, warps: 5, epsilon: 0.01,
          inner_iterations: 30, outer_iterations: 10, median_filter: 5}
        dis: {preset: medium}
        farneback: {scale_step: 0.5, levels: 3, window: 15, iterations: 3, neighbourhood: 5, sigma: 1.2}
        raft: {model: large, updates: 12}
        files: {bound: 20.0}
      mask: {backend: selfie, short_side: 75, selfie: {margin: 1.1, movenet: {frame_long_side: 256, score: 0.08,
        persons: 6, follow: false}}, motion: {preset: exact}, torchvision: {score: 0.8, persons: 10,
        frame_short_side: 480}, detectron2: {score: 0.8, persons: 10, frame_short_side: 480, confidence: persons}}
      pose: {backend: movenet, short_side: 75, sigma: 1.5, smoothing: none, movenet: {frame_long_side: 256,
        score: 0.08, persons: 6, follow: false}, torchvision: {score: 0.8, persons: 10, frame_short_side: 480},
        detectron2: {score: 0.8, persons: 10, frame_short_side: 480}, mmpose: {model: rtmpose-m-aic-coco,
        detector: rtmdet-m, padding: square, detection_score: 0.3, persons: 10, score: 0.3}, one_euro: {
        min_cutoff: 2.0, beta: 20.0, speed_cutoff: 1.0}}
      published: {frames: 2, precision: auto, halve_short: false, video: {frames: 0, size: 0, layer: 0}}
    clip: {blocks: 8, frames_per_block: 5, stride: 3, predicted_blocks: 3, crop: {rgb: 128, flow: 128,
      mask: 64, pose: 64}, framing: centre, pooling: plain}
    network: {encoder: resnet2d3d, layers: [2, 2, 2, 2], width: 64, features: 256, weights: random, dropout: 0.1,
      keypoint_encoder: false, signal_encoder: tcn, views: {rgb: {encoder: null, layers: null,
      width: null}}}
    pretraining:
      weight_decay: 1.0e-05
      warmup_epochs: 0.0
      warmup_steps: 0
      clip_gradient: 0.0
      amp: auto
      compile: false
      channels_last_3d: null
      stage1: {epochs: 100, steps: null, min_epochs: 0, batch_size: 16, global_batch_size: 64, accumulate: 1,
        learning_rate: 0.001}
      stage2: {epochs: 60, steps: null, min_epochs: 0, batch_size: 16, global_batch_size: 64, accumulate: 1,
        learning_rate: 0.001}
      loss: {temperature: 0.005, cooperation: 10.0, similarity: 1.0, sync: l1, earned: 0.0, sim: hinge,
        margin: 1.0, contrast_temperature: 0.07, recordings_per_batch: 0, measures: 0.0, queue: 2048,
        nearest: 5, centred: false}
      augmentation: {rgb_flip: 0.5, flow_flip: 0.0, mask_flip: 0.0, pose_flip: 0.0, resized_crop: [], crop_area: [
        0.5, 1.0], crop_aspect: [0.75, 1.3333333333333333], grey: 0.5, brightness: 0.5, contrast: 0.5,
        saturation: 0.5, hue: 0.25, crop_candidates: 3, shared_crop: false, time_shift: 0, dropped_measures: 0.2}
      optimiser: adam
      decoupled_weight_decay: false
      schedule: plateau
      milestones: [0.6, 0.8]
      plateau_factor: 0.1
      plateau_patience: 10
      minimum_learning_rate: 1.0e-05
      validation_fraction: 0.1
      result: last
      best_by: validation_loss
      best_every: null
      best_videos: 400
      sync_batch_norm: false
    evaluation:
      linear: {inverse_regularisation: 0.1, max_iterations: 2000}
      retrieval: {ranks: [1, 5, 10, 20, 50], standardise: false}
      segmentation: {}
      finetune: {weight_decay: 1.0e-05, warmup_epochs: 0.0, warmup_steps: 0, clip_gradient: 0.0, amp: auto,
        compile: false, channels_last_3d: null, epochs: 100, steps: null, min_epochs: 0, batch_size: 16,
        accumulate: 1, learning_rate: 0.001, backbone_rate: 1.0, optimiser: adam, momentum: 0.9,
        schedule: step, milestones: [0.5, 0.7], head: context, as_authors: true, refit: false, dropout: 0.7,
        label_smoothing: 0.0, jitter: 0.3, test_crops: 1}
      linear_sgd: {weight_decay: 0.001, warmup_epochs: 0.0, warmup_steps: 0, clip_gradient: 0.0, amp: auto, compile: false,
        channels_last_3d: null, epochs: 100, steps: null, min_epochs: 0, batch_size: 16, accumulate: 1,
        learning_rate: 0.1, backbone_rate: 0.0, optimiser: sgd, momentum: 0.9, schedule: step, milestones: [
        0.6, 0.8], head: encoder, as_authors: false, refit: false, dropout: 0.0, label_smoothing: 0.0,
        jitter: 0.3, test_crops: 1}
      finetune_probe: {weight_decay: 1.0e-05, warmup_epochs: 0.0, warmup_steps: 0, clip_gradient: 0.0, amp: auto,
        compile: false, channels_last_3d: null, epochs: 3, steps: null, min_epochs: 0, batch_size: 16,
        accumulate: 1, learning_rate: 0.001, backbone_rate: 1.0, optimiser: adam, momentum: 0.9,
        schedule: cosine, milestones: [0.5, 0.7, 0.9], head: probe, as_authors: false, refit: false,
        dropout: 0.3, label_smoothing: 0.1, jitter: 0.3, test_crops: 1}
      finetune_dpc: {weight_decay: 0.001, warmup_epochs: 0.0, warmup_steps: 0, clip_gradient: 0.0, amp: auto, compile: false,
        channels_last_3d: null, epochs: 300, steps: null, min_epochs: 0, batch_size: 16, accumulate: 1,
        learning_rate: 0.001, backbone_rate: 1.0, optimiser: adam, momentum: 0.9, schedule: step,
        milestones: [0.2, 0.26666666666666666], head: context, as_authors: false, refit: false,
        dropout: 0.5, label_smoothing: 0.0, jitter: 0.3, test_crops: 1}
      finetune_memdpc: {weight_decay: 0.001, warmup_epochs: 0.0, warmup_steps: 0, clip_gradient: 0.0, amp: auto, compile: false,
        channels_last_3d: null, epochs: 500, steps: null, min_epochs: 0, batch_size: 16, accumulate: 1,
        learning_rate: 0.001, backbone_rate: 1.0, optimiser: adam, momentum: 0.9, schedule: step,
        milestones: [0.6], head: context, as_authors: false, refit: false, dropout: 0.9, label_smoothing: 0.0,
        jitter: 0.3, test_crops: 10}
      finetune_coclr: {weight_decay: 0.001, warmup_epochs: 0.0, warmup_steps: 0, clip_gradient: 0.0, amp: auto, compile: false,
        channels_last_3d: null, epochs: 500, steps: null, min_epochs: 0, batch_size: 16, accumulate: 1,
        learning_rate: 0.001, backbone_rate: 0.1, optimiser: adam, momentum: 0.9, schedule: step,
        milestones: [0.8, 0.9], head: context, as_authors: false, refit: false, dropout: 0.9, label_smoothing: 0.0,
        jitter: 0.3, test_crops: 10}
      pretrainings: [random, stage1, cocon]
      protocols: [linear, retrieval, finetune]
      finetune_pretrainings: [random, cocon]
      model_protocol: linear
      own: {}
      relations: {neighbours: 5, shared: 4}
      ensemble: {rgb: 2.0, flow: 2.0, mask: 1.0, pose: 1.0}
      ensemble_views: all
      self_training: false
      cheapest_views: false
      heads: none
      learn_direction: false
      skeleton: false
      motion: false
      time_step: 0.2
ablations: {example: {dataset: demo, pretrainings: [random, cpc, cpc_sync, cpc_sim, cocon, cmc, nce, cmc_sync,
  cocon_nce, coclr], seeds: 3, protocols: [linear, retrieval], splits: [], sweep: {},
  references: []}}
paper: []
