# yaml-language-server: $schema=../workflow/schemas/config.schema.json
# The paper: CoCon on UCF101, HMDB51 and Kinetics-400 (Rai et al., CVPR workshop 2021, arXiv 2104.14764). config.yaml
# includes this file. To change something, give the key in a file of your own, for instance
#   datasets: {ucf101: {videos: /data/ucf101, lists: /data/ucf101/lists}}
# and add `--configfile mine.yaml`. Downloads, commands and expected results: docs/reproduce_paper.md.

# Datasets that fill the paper's table of results: `snakemake --cores all reproduce_paper` makes <results>/paper.json and
# .csv, by fine-tuning on all their splits, next to the published figures of the same setting.
paper: [ucf101, hmdb51, ucf101_by_kinetics, hmdb51_by_kinetics, ucf101_224, hmdb51_224]

# ---------------------------------------------------------------------------------------- datasets
datasets:
  ucf101:
    kind: ucf101
    recipe: r18_128
    shards: 100
    splits: ["1", "2", "3"]
    videos: data/ucf101/videos   # v_<Class>_g01_c01.avi anywhere below, in any format
    lists: data/ucf101/lists     # classInd.txt, trainlist01.txt, testlist01.txt, ...

  hmdb51:
    kind: hmdb51
    recipe: r18_128
    pretrain_on: ucf101          # as in the paper; without it the 3,570 training videos of split 1
    shards: 50
    splits: ["1", "2", "3"]
    videos: data/hmdb51/videos   # likewise
    lists: data/hmdb51/lists     # <class>_test_split1.txt, ...

  kinetics400:
    kind: kinetics400
    recipe: r18_128_kinetics
    shards: 400                  # 600 clips each: see docs/cluster.md#large-datasets
    videos: data/kinetics400/videos   # <youtube id>_<start>_<end>.mp4 anywhere below
    lists: data/kinetics400/lists     # train.csv, val.csv
    views: [rgb, flow]           # the paper's
    track_videos: false

  # The same videos with encoders of Kinetics-400, and at 224 px.
  ucf101_by_kinetics: {kind: ucf101, recipe: r18_128, shards: 100, splits: ["1", "2", "3"], views: [rgb, flow],
    shards_of: ucf101, pretrain_on: kinetics400, videos: data/ucf101/videos, lists: data/ucf101/lists}
  hmdb51_by_kinetics: {kind: hmdb51, recipe: r18_128, shards: 50, splits: ["1", "2", "3"], views: [rgb, flow],
    shards_of: hmdb51, pretrain_on: kinetics400, videos: data/hmdb51/videos, lists: data/hmdb51/lists}
  kinetics400_224: {kind: kinetics400, recipe: r34_224_kinetics, shards: 1200, views: [rgb, flow],
    track_videos: false, videos: data/kinetics400/videos, lists: data/kinetics400/lists}
  ucf101_224: {kind: ucf101, recipe: r34_224, shards: 100, splits: ["1", "2", "3"], views: [rgb, flow],
    pretrain_on: kinetics400_224, videos: data/ucf101/videos, lists: data/ucf101/lists}
  hmdb51_224: {kind: hmdb51, recipe: r34_224, shards: 50, splits: ["1", "2", "3"], views: [rgb, flow],
    pretrain_on: kinetics400_224, videos: data/hmdb51/videos, lists: data/hmdb51/lists}

# ---------------------------------------------------------------------------------------- ablations
ablations:
  ucf101: {dataset: ucf101, seeds: 1, splits: ["1"], protocols: [linear, retrieval, finetune]}

# ------------------------------------------------------------------------------------------ recipes
recipes:
  # ---- CoCon on UCF101, ResNet-18 at 128 px (Rai et al., CVPR workshop 2021, arXiv 2104.14764).
  # Command:   snakemake --cores all eval_ucf101 eval_hmdb51
  # Hardware:  1, 2 or 4 GPUs, 64 clips per step (the paper has 4; we have not run it)
  # Expected:  fine-tune top-1, mean of 3 splits (the paper gives no range): UCF101 RGB 70.5 (71.0 in its text),
  #            ensemble 82.4, random initialisation 46.7; HMDB51 RGB 38.4, ensemble 52.0, random 20.6
  # Masks and poses come from Detectron2 and MMPose where these can run; the authors took both from Detectron2. A run
  # begins by listing its differences from the paper.
  r18_128:
    extraction: &extraction
      flow: {bound: 11.7}        # the authors' 20 px in frames of 256 px
      mask: &detected
        short_side: 80           # a crop of 64 px has four fifths of the height
        detectron2: {frame_short_side: 192}
      pose: {<<: *detected, mmpose: {padding: rectangle}}
    evaluation:
      finetune: {batch_size: 8}  # as in the authors' README
  # All other keys have their defaults. These are the main ones; config.default.yaml has all.
  #   clip:
  #     blocks: 8                # N
  #     frames_per_block: 5      # K
  #     stride: 3                # every third frame
  #     predicted_blocks: 3
  #     crop: {rgb: 128, flow: 128, mask: 64, pose: 64}
  #   network: {encoder: resnet2d3d, layers: [2, 2, 2, 2], features: 256}
  #   pretraining:
  #     stage1: {epochs: 100, global_batch_size: 64, learning_rate: 1.0e-3}   # each view alone: L_cpc
  #     stage2: {epochs: 60, global_batch_size: 64, learning_rate: 1.0e-3}    # L_cpc + lambda (L_sync + alpha L_sim)
  #     optimiser: adam
  #     weight_decay: 1.0e-5
  #     loss:
  #       temperature: 0.005     # tau
  #       cooperation: 10        # lambda
  #       similarity: 1          # alpha
  #   evaluation:
  #     finetune: {epochs: 100, learning_rate: 1.0e-3, milestones: [0.5, 0.7], dropout: 0.7}
  #     ensemble: {rgb: 2, flow: 2, mask: 1, pose: 1}

  # ---- CoCon on Kinetics-400, ResNet-18 at 128 px.
  # Command:   snakemake --cores all eval_ucf101_by_kinetics eval_hmdb51_by_kinetics
  # Hardware:  1, 2 or 4 GPUs, 64 clips per step (the paper has 4; we have not run it)
  # Expected:  fine-tune top-1 (the paper, two views): UCF101 RGB 71.6, ensemble 78.1; HMDB51 RGB 46.0, ensemble 52.0
  r18_128_kinetics:
    extraction:
      <<: *extraction
      flow: &kinetics_flow {bound: 11.7, backend: farneback}   # the paper's choice for so many videos
    pretraining: &kinetics_pretraining
      stage1: {epochs: 80}
      stage2: {epochs: 40}
      augmentation: {resized_crop: [rgb]}

  # ---- CoCon on UCF101 at 224 px: ResNet-34 for rgb, ResNet-18 at 128 px or less for the other views.
  # Command:   snakemake --cores all eval_ucf101, with `recipe: r34_224`
  # Hardware:  4 GPUs (the paper's; we have not run it)
  # Expected:  the paper has no such run; it fine-tunes at 224 px from Kinetics-400 only
  r34_224:
    extraction: {<<: *extraction, rgb: {short_side: 256}}
    clip: &clip_224 {crop: {rgb: 224, flow: 128, mask: 64, pose: 64}}
    network: &r34
      layers: [2, 2, 2, 2]
      views: {rgb: {layers: [3, 4, 6, 3]}}
    evaluation: &evaluation_224
      finetune: {epochs: 200, batch_size: 8, milestones: [0.3, 0.6]}   # learning rate / 10 at epochs 60 and 120

  # ---- CoCon on Kinetics-400 at 224 px.
  # Command:   snakemake --cores all eval_ucf101_224 eval_hmdb51_224
  # Hardware:  4 GPUs (the paper's; we have not run it)
  # Expected:  fine-tune top-1 (the paper, two views): UCF101 RGB 79.1, ensemble 82.0; HMDB51 RGB 48.5, ensemble 53.1
  r34_224_kinetics:
    extraction: {<<: *extraction, rgb: {short_side: 256}, flow: *kinetics_flow}
    clip: *clip_224
    network: *r34
    pretraining: *kinetics_pretraining
    evaluation: *evaluation_224
