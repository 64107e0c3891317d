# yaml-language-server: $schema=../workflow/schemas/config.schema.json
# Every key with its default, what it means, and what it can be. `make schema` writes this file from
# cocon/config/schema/, and nothing reads it: take what you need into a file of your own. The same as a page:
# docs/configuration.md. Keys that must be given have an example; what occurs again is not explained again,
# and "as in" names the keys that a section has as well, with the same defaults.

# files whose keys apply unless this one sets them; their paths are relative to the folder of this file, the working
# folder, or the program's [list, each text]
include: []
plugins: []  # Python files that add your own components, such as an encoder; they are run [list, each path]
results: results  # folder for everything that is computed [path]
shard_storage: ''  # s3://bucket/folder for the shards; empty: among the results
seed: 0  # seed of initialisation, sampling and augmentation [integer]
device: auto  # where networks run; auto: on a GPU if the machine has one [auto, cpu or cuda]
views: [rgb, flow, mask, pose]  # what is extracted, pretrained and evaluated [list, each rgb, flow, mask or pose]
# the Python interpreter of each backend that is installed in another environment [for tvl1, raft, selfie, blazepose,
# torchvision, detectron2, movenet or mmpose: path]
interpreters: {}
container: ''  # image that jobs run in with --sdm apptainer: a file, or a place such as docker://...; empty: none
paper: []  # datasets that fill the paper's table of results [list, each text]

jobs:  # How the stages run: threads, memory and time. Only the number of GPUs can change a result.
  render:  # Resources for rendering the demo.
    # time limit of a job on a cluster, in minutes; rules without such a key first ask for no more than is set for
    # features; the defaults of extract and features grow with the data [integer ≥ 1]
    runtime_minutes: 240
    threads: 2  # CPU cores of a job [integer ≥ 1]
    memory_mb: 4000  # memory of a job, MB, for a scheduler; doubled for a retry after a lack of it [integer ≥ 1]
  extract:  # Resources for extracting one shard.
    runtime_minutes: 240
    # CPU cores of a job; null: 1, or a GPU's share of the cores (4 on a cluster, 8 to load clips of rgb) [integer ≥ 1
    # or null]
    threads: null
    # memory of a job, MB, for a scheduler; doubled for a retry after a lack of it; null: estimated, on a cluster at
    # least 4000, or 8000 per GPU [integer ≥ 1 or null]
    memory_mb: null
    max_failed_fraction: 0.05  # a shard fails if more than this fraction of its videos cannot be read [number 0 to 1]
    # stop before the extraction if masks or poses of Detectron2, MMPose or torchvision disagree with MoveNet
    check_backends: true
    trial: true  # run a smoke test of every stage on a few videos, before the long extraction of a public dataset
  pretrain_stage1:  # Resources for pretraining; threads and memory are those of a node, for all its processes.
    # epochs between two measurements of the encoders on labelled training videos, by a linear probe, k-NN and
    # neighbours; 0: none; auto: first, last and as 3 % of the time allow, in long trainings whose length is given in
    # epochs [integer ≥ 0 or auto]
    probe_every: auto
    # number of training videos in such a measurement; null: 400, and with auto half of them, up to 2,000 [integer ≥ 8
    # or null]
    probe_videos: null
    checkpoint_every: 1  # epochs between two checkpoints, which are always at least a minute apart [integer ≥ 1]
    # a long epoch also gets a checkpoint every so many minutes; 0 turns that off [number ≥ 0]
    checkpoint_minutes: 30.0
    # number of checkpoints that are kept; an older one is used if the newest is damaged [integer ≥ 1]
    keep_checkpoints: 2
    # processes that load data; with 0, the training process does it; auto is 0 on a CPU, and on a GPU one less than the
    # threads [integer ≥ 0 or auto]
    workers: auto
    # memory for decoded frames, MB, of all workers together; 0: decode every time [integer ≥ 0]
    cache_megabytes: 1000
    copy_shards_to: ''  # a folder of the node, such as $TMPDIR, to copy the shards to if they fit; empty: none
    loggers: []  # where the curves go in addition to log.jsonl and tensorboard/ [list, each wandb or mlflow]
    tf32: true  # a GPU rounds the inputs of float32 multiplications to 10 bits (TF32), and is faster
    fused_optimiser: true  # on a GPU a step of the optimiser is one kernel
    pin_memory: true  # batches are in page-locked memory, so that copies to the GPU are asynchronous
    runtime_minutes: 2880
    threads: null
    memory_mb: null
    nodes: 1  # machines of a cluster that train together [integer ≥ 1]
    # number of GPUs per machine, each of which gets a process; without GPUs, these processes run on the CPU [integer ≥
    # 1]
    gpus: 1
  pretrain_stage2:  # Resources for pretraining all views together.
    # as in jobs.pretrain_stage1: every key that is not given below
    threads: null  # CPU cores of a job; null: 4, or a GPU's share of the cores (8 on a cluster) [integer ≥ 1 or null]
    # memory of a job, MB, for a scheduler; doubled for a retry after a lack of it; null: estimated, on a cluster at
    # least 8000, or 16000 per GPU [integer ≥ 1 or null]
    memory_mb: null
  features:  # Resources for computing features.
    # as in jobs.pretrain_stage1: pin_memory, threads, memory_mb
    runtime_minutes: 240
    # processes that decode frames; with 0, the main process does it; auto is 0 on a CPU, and on a GPU one less than the
    # threads [integer ≥ 0 or auto]
    workers: auto
    batch_size: 16  # windows per forward pass [integer ≥ 1]
    amp: auto  # auto: a GPU computes in half precision, which rounds like TF32 (10 bits) [auto or 'off']
  finetune: {}  # Resources for fine-tuning.
    # as in jobs.pretrain_stage1: checkpoint_every, checkpoint_minutes, keep_checkpoints, workers, cache_megabytes,
    # copy_shards_to, loggers, tf32, fused_optimiser, pin_memory, runtime_minutes, threads, memory_mb

datasets:  # by name; each gives the targets extract_<name>, pretrain_<name> and eval_<name>
  demo:  # Synthetic human actions, rendered on this machine.
    recipe: my_recipe  # name of the recipe, under recipes, that this dataset is processed with
    shards: 1  # HDF5 files per view; aim at 100-300 videos each, 600 beyond 100,000 [integer 1 to 100000]
    splits: ['1']  # official splits to evaluate on [list, each text]
    # those of the splits on which protocols train on frames; empty: all of them [list, each text]
    finetune_splits: []
    # the views of this dataset, a subset of the top-level key views; empty: all of them [list, each rgb, flow, mask or
    # pose]
    views: []
    # the views, modalities and pretrained models that the table, the model and the export may use, such as [mobilenet]
    # or [rgb]; other views only help to train it; empty: all [list, each text]
    model_views: []
    # pretrained models as frozen views: xclip, dinov2, vjepa2, mobilenet, or another encoder of transformers by its
    # name on the model hub or its folder [list, each text]
    published_models: []
    # the published_models that model_views leaves out are extracted too, and help to label the unlabelled clips for the
    # model; --published-models sets it
    published_teachers: false
    # extra modalities (cameras, tracks, sensors), as --view sets them: {gyro: {files: gyro, rate: 50, training_only:
    # false}} [for any name: files, rate, training_only, read_as, content, grey_levels]
    observed: {}
    precomputed: {}  # folders of images that replace inference: {flow: rawframes} [for flow or mask: path]
    # dataset whose keys, recipe and shards this one takes, but not its encoders; the own recipe gives only what
    # differs, and the report compares both
    based_on: ''
    shards_of: ''  # dataset of the same videos whose shards are used; empty: its own
    pretrain_on: ''  # dataset whose encoders are evaluated; empty: this one
    encoders: null  # the folder pretrain of another project, whose encoders replace the pretraining [path or null]
    # weights of other code bases, by a name that pretrainings can list and then by view: {dpc_k400: {rgb: dpc.pth.tar}}
    # [sections]
    checkpoints: {}
    start_from: null  # a folder of encoders, <view>.safetensors, from which stage 2 continues [path or null]
    # which videos are evaluated; choose validation while you compare settings, so that the test videos stay unseen
    # [test or validation]
    evaluate_on: test
    # name of the split whose training videos are pretrained on; with each, every split gets its own encoders; common
    # takes the videos that train in every split, and all takes all videos
    pretrain_split: '1'
    # extract again when the content of a video file changes; false plans faster beyond 20,000 videos
    track_videos: true
    card_accuracies: false  # export_<name> evaluates the encoders first, and the model card has the accuracies
    kind: demo  # rendered people doing ten actions
    root: data/demo  # where the videos and their ground truth are rendered to [path]
    train_subjects: 8  # people in the training split [integer ≥ 1]
    test_subjects: 4  # other people, in the test split [integer ≥ 1]
    validation_subjects: 0  # further people, in the validation split; rendered with the others [integer 0 to 500]
    takes: 2  # clips per person and action [integer ≥ 1]
    frames: 48  # frames per clip, at 16 frames per second [integer ≥ 1]
    size: 160  # width and height of a clip, px [integer ≥ 1]
    seed: 0  # seed of people, clothes, rooms and motion [integer]
    truth_flow_every: 6  # ground-truth flow is rendered once in so many frames [integer ≥ 1]
    compare_backends: false  # the report compares every installed backend with the ground truth, as score_<name> does
  ucf101:  # UCF101 in any layout, and its official split lists.
    # as in datasets.demo: splits, finetune_splits, views, model_views, published_models, published_teachers, observed,
    # precomputed, based_on, shards_of, pretrain_on, encoders, checkpoints, start_from, evaluate_on, pretrain_split,
    # track_videos, card_accuracies
    recipe: my_recipe
    shards: 1
    archives: null  # where get_<name> puts its archives, or finds yours; null: next to the videos [path or null]
    # archives or folders that get_<name> takes as they are, instead of downloading [list, each path]
    from_archives: []
    # the classes that are used, named as in the official lists; the download stays whole, and a part gets no published
    # figures beside it; empty: all [list, each text]
    classes: []
    kind: ucf101  # UCF101 (Soomro et al. 2012)
    videos: data/ucf101/videos  # folder with the videos or their frames anywhere below [path]
    lists: data/ucf101/lists  # folder with classInd.txt, trainlist01.txt, testlist01.txt, ... [path]
  hmdb51:  # HMDB51 in any layout, and its official split lists.
    # as in datasets.ucf101: every key that is not given below
    recipe: my_recipe
    shards: 1
    kind: hmdb51  # HMDB51 (Kuehne et al. 2011)
    videos: data/hmdb51/videos
    lists: data/hmdb51/lists  # folder with <class>_test_split1.txt, ... [path]
  kinetics400:  # Kinetics-400 in videos/<split>/<label>/<id>_<start>_<end>.mp4 and its csv lists.
    # as in datasets.ucf101: every key that is not given below
    recipe: my_recipe
    shards: 1
    kind: kinetics400  # Kinetics-400 (Kay et al. 2017)
    videos: data/kinetics400/videos  # folder with <id>_<start>_<end>.mp4 anywhere below [path]
    lists: data/kinetics400/lists  # folder with train.csv and val.csv (test.csv if it has labels) [path]
  folder:  # Your own videos: a folder and a CSV table with the columns video, label, split (or split_1, ...).
    # as in datasets.demo: finetune_splits, views, model_views, published_models, published_teachers, observed,
    # precomputed, based_on, shards_of, pretrain_on, encoders, checkpoints, start_from, evaluate_on, track_videos,
    # card_accuracies
    recipe: my_recipe
    shards: 1
    splits: []  # those to evaluate on; empty: all of the table [list, each text]
    # which videos are pretrained on; with each, every split gets encoders from its own training videos; all splits
    # share one pretraining with common (the videos that train in every split), with all, or with the name of a split
    pretrain_split: each
    frame_rate: null  # frames per second of image folders; null: 25 [number > 0, ≤ 1e+06 or null]
    timestamps: false  # Unix timestamps in image names override frame_rate
    series: null  # a word in the names of the images to read; null: the colour frames [text or null]
    # the values of 16-bit videos that become [black, white]; null: measured once for all videos; each: measured per
    # video [list of 2, each integer or each or null]
    grey_levels: null
    kind: folder  # your own videos and their table
    videos: /path/to/videos  # folder that the paths of the table are relative to [path]
    # CSV, Excel or JSON with the columns video, label, split (or split_1, ...), group; null: the folders are the
    # classes [path or null]
    table: null
    # cross-validation instead of the column split: a number of folds, or leave_one_group_out [integer or
    # leave_one_group_out or null]
    folds: null
    auto_split: false  # without a column split and without folds, a quarter of the groups is tested
    # the parts of the paths that name a group: subject# (these letters and a number), word2 (of the name, without
    # classes), folder1 (that of the file), subfolder (that below the class), beginning, same_take; null: all that leave
    # each class a quarter to test; --group-by sets it [list, each text or null]
    group_by: null
    # videos that the table does not list are trained on without a label, and a changed label reruns neither pretraining
    # nor features; the encoders are kept until a quarter of the training clips is new to them or gone; cocon run FOLDER
    # sets it
    use_unlabelled: false
    # each run updates the table that cocon run FOLDER has written with the clips that were added, moved or deleted, and
    # keeps your edits; --follow-folders sets it
    follow_folders: false
    # where runs record the files, so that known ones keep their groups, splits and paired files; the table of files
    # lies beside it, as .csv; null: known_files.json among its results [path or null]
    known_files: null
    # all videos of the folder are recordings that are stored whole, and the table marks events in them; cocon run
    # FOLDER sets it for a table with times, and for long unlabelled videos
    untrimmed: false
    # what the unmarked time of annotated recordings is; auto: background, but unknown where the events of a recording
    # clearly begin late or stop early [auto, background or unknown]
    unmarked: auto
    # further views for timelines, which need no training: rgb_whole and flow_whole (the whole frame in addition to a
    # crop), and NAME.sway (faint, slow deviations of a sensor at rest) [list, each text]
    extra_views: []
    # number of recurring behaviours that are found while the table has no event; null: none [integer 2 to 99 or null]
    motifs: null
    motif_names: null  # table with the columns motif, name; equal names merge motifs [path or null]
    # largest number of hours that are extracted; of longer footage, half of them are a sample of all recordings, and
    # the rest favours chunks with events [number > 0]
    max_hours: 10
    multi_label: false  # a clip may have several labels, or none; cocon run FOLDER sets it for such a table
    literal_labels: false  # every text in the column label is a class, also 'talk;walk' and 'nan'
    columns:  # how the table is read, where its names are unusual; --column sets it
      video: ''  # the column with the video
      # the columns, tiers or Label Studio's tags with the labels; tier: the names of ELAN's tiers are the labels [list,
      # each text]
      label: []
      start: ''  # the column with the start, or with the time of each row
      end: ''  # the column with the end
      duration: ''  # the column with the duration, in place of the end
      # unit of times that are plain numbers; auto takes it from the column's name, and otherwise seconds [auto, s, ms,
      # min or frames]
      unit: auto
      observer: ''  # the column that says who has scored a row
      # the observer whose labels are used for training if several have scored a recording; empty: the one with the most
      # recordings
      reference: ''
      # what stands between the labels of a clip that has several: a character, space, and, or auto for whatever clearly
      # separates them; any of these implies multi_label
      separator: ''
      # with multi_label, what an empty cell means: that nobody has labelled the clip, or that it has none of the labels
      # [unlabelled or none]
      empty: unlabelled

recipes:  # by name; how the videos of a dataset become views, encoders and accuracies
  my_recipe:  # The settings of extraction, pretraining and evaluation, by default those of the paper's text.
    extraction:  # How the views are made from videos; one sub-section per view.
      brighten: false  # amplify dark frames, up to 16 times, before any view is extracted
      # store frames as a player shows them: HDR is tone-mapped, pixels that are not square are stretched, and grey of
      # more than 8 bit is scaled to the range that it uses
      as_displayed: false
      # a frame that shows nothing new but noise, flicker or a clock gets the results of the one before, and no flow
      skip_unchanged: false
      # large frames are scaled to a shorter side of 240 px while they are decoded, for views that need no higher
      # resolution
      scale_early: false
      fill_gaps: false  # where a camera has dropped frames, the one before is repeated, as a player shows it
      # borders that are empty in every frame, such as black bars, are cut off your own videos before any view is
      # extracted
      cut_borders: false
      # frames per second that are stored, the same ones in every view; flow also reads frames in between; 0: all
      # [number ≥ 0]
      fps: 0.0
      rgb:  # Decoded frames.
        short_side: 150  # stored size of the shorter side, px [integer ≥ 1]
        codec: jpeg  # coding of stored frames; new frames are JPEG with either value [dct or jpeg]
        jpeg_quality: 90  # quality of stored frames, on JPEG's scale [integer 1 to 100]
      flow:  # Optical flow from a frame to a later one, 2 channels, 8 bit, zero = 128.
        backend: tvl1  # the method; each has a section of its name [tvl1, tvl1_opencv, dis, farneback, raft or files]
        short_side: 150
        compute_short_side: 0  # frames are scaled to this before the flow is computed, px; 0: full size [integer ≥ 0]
        bound: 20.0  # flow is clipped to +-bound px per frame, at stored size; 20: Rai et al. 2021 [number > 0]
        # flow is scaled to this many frames per second, whatever a video's own rate and even if it repeats frames; with
        # 0, it is the displacement to the next frame [number ≥ 0]
        reference_fps: 0.0
        tvl1:  # Our TV-L1 (Zach, Pock and Bischof 2007); null is the value of the preset.
          # exact: a little more accurate than OpenCV's; fast: as accurate, twice as fast [exact or fast]
          preset: exact
          lambda: 0.15  # weight of the data term, relative to the total variation [number > 0, ≤ 100]
          # coupling of the flow and its auxiliary copy, without unit; smaller: tighter [number > 0, ≤ 100]
          theta: 0.3
          scales: null  # levels of the image pyramid, at most [integer ≥ 1 or null]
          scale_step: null  # size of a level, as a fraction of the finer one [number > 0, < 1 or null]
          warps: null  # warps at the finest level, at most; twice as many at coarser ones [integer ≥ 1 or null]
          iterations: null  # iterations per warp; coarser levels have more, by scale_step [integer ≥ 1 or null]
          # a level ends when a warp changes the flow by less than this, px (root mean square) [number ≥ 0 or null]
          epsilon: null
          median_filter: null  # width of the median filter of the flow, px; 1: off [1, 3 or 5 or null]
        tvl1_opencv:  # OpenCV's TV-L1 (Zach, Pock and Bischof 2007), with OpenCV's names and defaults.
          tau: 0.25  # time step of the numerical scheme, without unit [number > 0]
          lambda: 0.15  # weight of the data term, relative to the total variation [number > 0]
          theta: 0.3  # coupling of the flow and its auxiliary copy, without unit; smaller: tighter [number > 0]
          scales: 5  # levels of the image pyramid, at most [integer ≥ 1]
          scale_step: 0.8  # size of a level, as a fraction of the finer one [number > 0, < 1]
          warps: 5  # warps per level [integer ≥ 1]
          epsilon: 0.01  # iterations end when the update is below this, px (root mean square) [number > 0]
          inner_iterations: 30  # iterations between two median filters, at most [integer ≥ 1]
          outer_iterations: 10  # rounds of inner iterations per warp, at most [integer ≥ 1]
          median_filter: 5  # width of the median filter of the flow, px; 1: off [1, 3 or 5]
        dis:  # Dense inverse search (Kroeger et al. 2016).
          preset: medium  # OpenCV's preset: medium is the slowest and the most accurate [ultrafast, fast or medium]
        farneback:  # Polynomial expansion (Farneback 2003) by the names that OpenCV gives its parameters.
          scale_step: 0.5
          levels: 3  # levels of the image pyramid [integer ≥ 1]
          window: 15  # width of the averaging window, px [integer ≥ 1]
          iterations: 3  # iterations per level [integer ≥ 1]
          neighbourhood: 5  # width of the polynomial's neighbourhood, px [5 or 7]
          sigma: 1.2  # width of the Gaussian of the polynomial, px [number > 0]
        raft:  # RAFT (Teed and Deng 2020) through torchvision, with its pretrained weights.
          model: large  # small: four times faster on a CPU, errors on Sintel a third larger [large or small]
          updates: 12  # updates (iterations) of the recurrent network [integer ≥ 1]
        files:  # Precomputed flow.
          bound: 20.0  # the flow value that white represents, px; denseflow's -b [number > 0]
      mask:  # Confidence that a pixel shows a person or, with the backend motion, any subject; 1 channel.
        # the method; each with options has a section of its name [selfie, blazepose, torchvision, detectron2, motion or
        # files]
        backend: selfie
        short_side: 75
        selfie:  # MediaPipe's selfie segmentation, in a square around every person.
          margin: 1.1  # side of the square, as a multiple of the longer side of the person's box [number 1 to 4]
          movenet:  # the person detector; with equal settings in pose.movenet the two views share it
            # longer side of the frames that the network sees, px; a larger one finds smaller persons, and takes longer
            # [integer 32 to 1280]
            frame_long_side: 256
            # persons below this score, 0 to 1, are left out; with the default, a second person needs 0.2; a lower value
            # finds more who are small or blurred [number 0 to 1]
            score: 0.08
            persons: 6  # largest number of persons per frame; those with the highest scores are kept [integer 1 to 6]
            # only every fifth frame is searched as a whole, and the others around the persons that were found in it:
            # faster, and whoever enters is found up to four frames late
            follow: false
        motion:  # What differs from the still scene.
          # fast: extraction.scale_early applies to masks of up to 120 px, which saves a second decoding, and a shake of
          # the camera is only looked for if most corners of the scene have changed [exact or fast]
          preset: exact
        torchvision:  # Mask R-CNN or Keypoint R-CNN (He et al. 2017).
          score: 0.8  # detections below this score, 0 to 1, are left out; 0.8: Rai et al. 2021 [number 0 to 1]
          persons: 10  # largest number of persons per frame; those with the highest scores are kept [integer ≥ 1]
          # shorter side of the frames that the network sees, px; the pretrained weights expect 800 [integer ≥ 1]
          frame_short_side: 480
        detectron2:  # Panoptic FPN (Kirillov et al. 2019).
          # as in mask.torchvision: all keys
          # what a pixel's value is; persons: masks of the instances that are persons, times their scores; things: the
          # semantic branch's probability of anything countable, persons or not, whatever the score [persons or things]
          confidence: persons
      pose:  # Persons x 17 COCO keypoints; the reader renders them as 17 heatmaps.
        # the method; each with options has a section of its name [movenet, blazepose, torchvision, detectron2 or
        # mmpose]
        backend: movenet
        short_side: 75  # size of the heatmaps' shorter side, px [integer ≥ 1]
        sigma: 1.5  # width of a keypoint's Gaussian, px of the heatmap [number > 0]
        smoothing: none  # one_euro: keypoints are filtered along time [none or one_euro]
        movenet: {}  # MoveNet MultiPose Lightning (Google 2021).
          # as in selfie.movenet: all keys
        torchvision: {}  # Mask R-CNN or Keypoint R-CNN (He et al. 2017).
          # as in mask.torchvision: all keys
        detectron2: {}  # Mask R-CNN or Keypoint R-CNN (He et al. 2017).
          # as in mask.torchvision: all keys
        mmpose:  # RTMPose (Jiang et al. 2023): the keypoints of the persons that a detector has found.
          # pretrained network: the first has learned COCO and AI Challenger; the others, from tiny to large, seven
          # datasets, among them a part of HMDB51, for which they are refused [rtmpose-m-aic-coco, rtmpose-t, rtmpose-s,
          # rtmpose-m or rtmpose-l]
          model: rtmpose-m-aic-coco
          # the person detector: RTMDet (Lyu et al. 2022); frame: none, one person fills the frame [rtmdet-m,
          # rtmdet-tiny or frame]
          detector: rtmdet-m
          # the detector's input: a square of 640 px, as in MMDetection, or the smallest rectangle around the scaled
          # frame, which saves a quarter of the work at 4:3, and two fifths at 16:9 [square or rectangle]
          padding: square
          detection_score: 0.3  # detections below this score, 0 to 1, are left out [number 0 to 1]
          persons: 10
          score: 0.3  # persons whose keypoints have a lower mean score, 0 to 1, are left out [number 0 to 1]
        one_euro:  # One-Euro filter (Casiez, Roussel and Vogel 2012): the faster a keypoint, the less it is smoothed.
          min_cutoff: 2.0  # cutoff of a keypoint at rest, Hz; lower: steadier [number > 0]
          beta: 20.0  # Hz that the cutoff rises by at a speed of one person's size per second [number ≥ 0]
          speed_cutoff: 1.0  # cutoff of the speed itself, Hz [number > 0]
      published:  # Embeddings of a pretrained model: an image or video encoder of transformers.
        frames: 2  # frames that an image encoder sees per 2.4 s; X-CLIP sees 8 [integer ≥ 1]
        # int8: on the CPU; float32: on a GPU if there is one; float16: half precision on a GPU; auto: int8 for xclip
        # and dinov2, float32 for other image encoders, and for video encoders the fastest of their device [auto, int8,
        # float16 or float32]
        precision: auto
        halve_short: false  # the model sees half as many frames if a video lasts 1.6 s or less
        video:  # What V-JEPA 2, VideoMAE, TimeSformer, ViViT and VideoPrism see, and which of their layers is read.
          frames: 0  # frames per 2.4 s; 0: 16 for V-JEPA 2, and for others as they were trained [integer ≥ 0]
          size: 0  # side of the frames, px; 0: 192 for V-JEPA 2, and for others as they were trained [integer ≥ 0]
          # number of layers that are computed, of which the last is read; 0: five sixths of V-JEPA 2's layers (20 of
          # 24), and the last of others [integer ≥ 0]
          layer: 0
    clip:  # What the network sees of a video: N blocks of K frames.
      blocks: 8  # N, blocks per clip (Rai et al. 2021) [integer ≥ 1]
      frames_per_block: 5  # K, frames per block (Rai et al. 2021) [integer ≥ 1]
      stride: 3  # stored frames from one used frame to the next; fewer in a video that is too short [integer ≥ 1]
      # the last blocks of a clip, which are predicted from the others (Rai et al. 2021) [integer ≥ 1]
      predicted_blocks: 3
      # side of the square that the network sees, px, by view; those not named keep these values (Rai et al. 2021) [for
      # rgb, flow, mask or pose: integer ≥ 1]
      crop: {rgb: 128, flow: 128, mask: 64, pose: 64}
      # the part of the frames that is scaled to the crop; centre: none is scaled, the crop is cut out (Rai et al.
      # 2021); whole: the whole frame; persons: a box around the persons of the clip, and the whole frame if there is
      # nobody or no pose view; mask: the same around what the mask view shows, for subjects that are not persons
      # [centre, whole, persons or mask]
      framing: centre
      # how an encoder's blocks become the features of a clip; plain: mean, maximum and the aggregator's state;
      # temporal: also deviation and trend, and all averaged with those of the mirrored clip unless
      # pretraining.augmentation.pose_flip is 0, or evaluation.learn_direction finds a direction; inner: as temporal,
      # and of resnet2d3d also from its second and third stage [plain, temporal or inner]
      pooling: plain
    network:  # An encoder, a one-layer ConvGRU and a predictor.
      # resnet2d3d: 2D3D-ResNet (Han et al. 2019); r2plus1d_18: R(2+1)D-18 (Tran et al. 2018); r3d_18: R3D-18 (Tran et
      # al. 2018); mc3_18: MC3-18 (Tran et al. 2018); s3d: S3D (Xie et al. 2018); keypoint_mlp: Keypoint MLP (after Yang
      # et al. 2019); convnet: 2D ConvNet (projection head of Chen et al. 2020); stacked_convnet: 2D ConvNet on stacked
      # frames (frame differences of Wang et al. 2016); tcn: Temporal ConvNet (Pavllo et al. 2019) [resnet2d3d,
      # r2plus1d_18, r3d_18, mc3_18, s3d, keypoint_mlp, convnet, stacked_convnet or tcn]
      encoder: resnet2d3d
      # residual blocks per stage, of resnet2d3d only: 2 2 2 2 is ResNet-18, 3 4 6 3 ResNet-34 [list of 4, each integer
      # ≥ 1]
      layers: [2, 2, 2, 2]
      width: 64  # channels of the stem; those of all stages but the last are in proportion [integer ≥ 1]
      # the stem of resnet2d3d also reads how each frame differs from the next one of its block (Wang et al. 2016)
      differences: false
      features: 256  # D, channels of the last stage, in all views (Han et al. 2019) [integer ≥ 1]
      # what the encoder of rgb starts from; kinetics400: torchvision's weights of r2plus1d_18 (width 64, features 512)
      # or s3d (64, 1024), trained with labels [random or kinetics400]
      weights: random
      dropout: 0.1  # probability of dropout on the state of the ConvGRU (Han et al. 2019) [number 0 to 1]
      keypoint_encoder: false  # pose has the encoder keypoint_mlp, unless views.pose names an encoder or layers
      signal_encoder: tcn  # the encoder of the tracks and sensors of clips: tcn, or a plugin's
      views:  # the encoder and its shape in single views, where they differ
        rgb:  # Overrides for the network of one view; D is common to all views, since L_sim compares them.
          # null: the value shared by all views [resnet2d3d, r2plus1d_18, r3d_18, mc3_18, s3d, keypoint_mlp, convnet,
          # stacked_convnet or tcn or null]
          encoder: null
          # residual blocks per stage, of resnet2d3d only; null: the value shared by all views [list of 4, each integer
          # ≥ 1 or null]
          layers: null
          width: null  # channels of the stem; null: the value shared by all views [integer ≥ 1 or null]
          differences: null  # null: the value shared by all views [true or false or null]
    pretraining:  # Two stages: every view alone with L_cpc, then all views together.
      weight_decay: 1.0e-05  # strength of the L2 penalty on the weights; 1e-5: Rai et al. 2021 [number ≥ 0]
      warmup_epochs: 0.0  # epochs in which the learning rate rises linearly, step by step; 0: off [number ≥ 0]
      warmup_steps: 0  # steps of the optimiser, in place of warmup_epochs; 0: off [integer ≥ 0]
      clip_gradient: 0.0  # largest L2 norm of the gradient; a larger one is scaled down to it; 0: off [number ≥ 0]
      # mixed precision: the type that convolutions compute in; auto: bf16 on a GPU that has it, and off elsewhere; off
      # repeats a training that has computed in bf16; fp16 has a loss scale [auto, bf16, fp16 or 'off']
      amp: auto
      compile: false  # training steps run the networks through torch.compile; not together with amp on a CPU
      # weights of convolutions have their channels last in memory; null: on a GPU (results are not recomputed between
      # null and false) [true or false or null]
      channels_last_3d: null
      optimiser: adam  # adam, as in the paper; muon (Jordan et al. 2024) learns more in few steps [adam or muon]
      # with optimiser muon: each step multiplies the weights by 1 - learning rate * weight_decay (Jordan et al. 2024);
      # false: weight_decay is an L2 penalty, added to the gradient
      decoupled_weight_decay: false
      # how the learning rate falls; plateau: when the validation loss stalls (Rai et al. 2021); step: tenfold at every
      # milestone; cosine: down to the minimum, step by step [plateau, step, cosine or constant]
      schedule: plateau
      milestones: [0.6, 0.8]  # with schedule step: fractions of the epochs [list, each number 0 to 1]
      plateau_factor: 0.1  # with schedule plateau: factor of the learning rate each time [number > 0, < 1]
      plateau_patience: 10  # with schedule plateau: epochs without improvement [integer ≥ 1]
      minimum_learning_rate: 1.0e-05  # with the schedules plateau and cosine: the lowest learning rate [number ≥ 0]
      # fraction of the training groups held out; 0: no validation, no plateau [number ≥ 0, < 1]
      validation_fraction: 0.1
      result: last  # encoders that are kept: of the last epoch, or of the one that is best by best_by [last or best]
      # with result best: the epoch with the lowest loss on videos held out, or with the highest accuracy of k-NN on
      # labelled training videos [validation_loss or probe]
      best_by: validation_loss
      # with best_by probe: epochs between measurements; null: a twentieth of the training [integer ≥ 1 or null]
      best_every: null
      best_videos: 400  # with best_by probe: number of labelled training videos, at most [integer ≥ 8]
      sync_batch_norm: false  # batch norm over the batches of all processes of a distributed run
      stage1:  # Every view alone, with L_cpc; 100 epochs on UCF101, 80 on Kinetics-400 (Rai et al. 2021).
        epochs: 100  # passes over the training videos, one clip of each; null: steps are given [integer ≥ 1 or null]
        # steps of the optimiser, in place of epochs and rounded up to whole ones; a small dataset then trains as long
        # as a large one [integer ≥ 1 or null]
        steps: null
        # with steps: at least this many epochs, so that many videos are trained on longer [integer ≥ 0]
        min_epochs: 0
        # clips per process and batch, or fewer if there are not as many videos (Rai et al. 2021: 16 on each of 4 GPUs)
        # [integer ≥ 1]
        batch_size: 16
        # clips that are contrasted together on any number of GPUs, batch_size at a time; null, the default where
        # batch_size or accumulate is set: one batch per process [integer ≥ 1 or null]
        global_batch_size: 64
        # batches whose mean gradient makes one step; each is contrasted within itself only [integer ≥ 1]
        accumulate: 1
        learning_rate: 0.001  # learning rate at its highest, per step [number > 0]
      stage2:  # All views together, with all terms; 60 epochs on UCF101, 40 on Kinetics-400 (Rai et al. 2021).
        # as in pretraining.stage1: every key that is not given below
        epochs: 60
      loss:  # Kinds, weights and temperatures of the terms of the loss.
        temperature: 0.005  # tau of L_cpc, by which cosines are divided (Rai et al. 2021) [number > 0]
        cooperation: 10.0  # lambda, weight of L_sync + alpha L_sim (Rai et al. 2021) [number ≥ 0]
        similarity: 1.0  # alpha, weight of L_sim relative to L_sync (Rai et al. 2021) [number ≥ 0]
        # distance of L_sync: absolute, as in the authors' code; squared, as in US 2022/0180101 [l1 or squared]
        sync: l1
        # with the terms cmc and sync: adaptive weight of L_sync; for each pair of views it grows from 0 at chance to
        # this value as their contrastive loss falls; 0: plain L_sync [number ≥ 0]
        earned: 0.0
        # kind of L_sim: a balanced hinge (Rai et al. 2021), or a cross-entropy between views (HOMAGE, Rai et al. 2021,
        # arXiv 2105.05226) [hinge or infonce]
        sim: hinge
        # mu of the hinge: the distance 1 - cos that different instances keep (Rai et al. 2021) [number > 0, ≤ 2]
        margin: 1.0
        # tau of every InfoNCE: sim: infonce, and the losses cmc, nce and coclr (Wu et al. 2018) [number > 0]
        contrast_temperature: 0.07
        # with the term cmc: a batch comes from about this many recordings, and negatives from a clip's own recording;
        # 0: from all clips [integer ≥ 0]
        recordings_per_batch: 0
        # with the term cmc: weight of L_measures, by which each encoder of tracks or of a sensor predicts their
        # handcrafted features [number ≥ 0]
        measures: 0.0
        # with coclr: number of clips from past batches that are kept as further candidates (Han, Xie and Zisserman
        # 2020) [integer ≥ 1]
        queue: 2048
        # with coclr: this many clips of the queue, the nearest in another view, count as positives [integer ≥ 1]
        nearest: 5
        # L_sync, L_sim and L_cmc compare each view's instances less their mean in the batch, as the pretraining
        # cocon_centred always does
        centred: false
      augmentation:  # Augmentation in pretraining; the crop is random in any case.
        rgb_flip: 0.5  # probability of a horizontal flip of rgb [number 0 to 1]
        flow_flip: 0.0  # probability of a horizontal flip of flow; u changes its sign [number 0 to 1]
        mask_flip: 0.0  # probability of a horizontal flip of mask [number 0 to 1]
        pose_flip: 0.0  # probability of a horizontal flip of pose; left and right change places [number 0 to 1]
        # views whose crop has a random size and shape (the paper: rgb on Kinetics) [list, each rgb, flow, mask or pose]
        resized_crop: []
        # area of a resized crop, lowest and highest, as a fraction of the frame's [list of 2, each number > 0]
        crop_area: [0.5, 1.0]
        # width / height of a resized crop, lowest and highest [list of 2, each number > 0]
        crop_aspect: [0.75, 1.3333333333333333]
        grey: 0.5  # probability per frame that rgb loses its colour [number 0 to 1]
        # the brightness of each rgb frame is multiplied by a random factor that differs from 1 by up to this value
        # [number ≥ 0]
        brightness: 0.5
        contrast: 0.5  # as brightness, for the factor of the contrast [number ≥ 0]
        saturation: 0.5  # as brightness, for the factor of the saturation [number ≥ 0]
        # the hue of each rgb frame is shifted by up to this fraction of the colour circle, in either direction [number
        # 0 to 0.5]
        hue: 0.25
        # grey and these changes of colour are drawn once per clip; false: per frame, which hides the motion (Rai et al.
        # 2021)
        steady_colours: false
        # random crops of flow, mask and pose, of which the one with most content is taken; 1: off, 3: the authors' code
        # [integer ≥ 1]
        crop_candidates: 3
        shared_crop: false  # one crop for all views of a clip, drawn once
        time_shift: 0  # each block of tracks or of a sensor is shifted by up to this many time steps [integer ≥ 0]
        # probability that a block of tracks or of a sensor loses a handcrafted feature [number ≥ 0, < 1]
        dropped_measures: 0.2
    evaluation:  # Which encoders are evaluated, how, and with what weights the views are fused.
      # encoders that are evaluated: pretrainings, or a dataset's checkpoints [list, each random, stage1, cpc, cpc_sync,
      # cpc_sim, cocon, cocon_centred, cmc, nce, cmc_sync, cocon_nce or coclr or text]
      pretrainings: [random, stage1, cocon]
      # ways to evaluate: linear, linear_last, linear_sgd, retrieval, finetune, finetune_probe, finetune_dpc,
      # finetune_memdpc, finetune_coclr, segmentation, and the names under own [list, each text]
      protocols: [linear, retrieval, finetune]
      # encoders that are evaluated by the slow protocols, which train on frames: linear_sgd and the kinds of finetune
      # [list, each random, stage1, cpc, cpc_sync, cpc_sim, cocon, cocon_centred, cmc, nce, cmc_sync, cocon_nce or coclr
      # or text]
      finetune_pretrainings: [random, cocon]
      # the protocol whose classifier the saved model has; linear: on frozen features, fitted on all labels; a kind of
      # finetune: the fine-tuned networks of the first split
      model_protocol: linear
      # your own protocols by name; each names an existing one under like, and gives the keys that differ from it
      # [sections]
      own: {}
      # weights of the views in the late fusion, relative to each other; those not named keep these values [for rgb,
      # flow, mask or pose: number > 0]
      ensemble: {rgb: 2.0, flow: 2.0, mask: 1.0, pose: 1.0}
      # views in the ensemble of protocols that read features; all: with the weights of ensemble; best: the subset that
      # is best on folds of the training videos; weighted: all, with weights learned on such folds [all, best or
      # weighted]
      ensemble_views: all
      # with ensemble_views: weighted, the classifier of clips also learns from unlabelled videos
      self_training: false
      # with ensemble_views: weighted, the model gets a second classifier for cocon predict --fast, of cheap views that
      # do nearly as well as all on folds of the training videos
      cheapest_views: false
      # with ensemble_views: weighted, the loss by which the views of an ensemble of clips train a linear head each, on
      # their stored features and without labels; the embeddings of single views gain most [none, cmc or cmc_sync]
      heads: none
      # features of clips are not averaged with those of the mirror image if the training labels show that left and
      # right tell classes apart
      learn_direction: false
      skeleton: false  # statistics of the keypoints of the view pose are a further view, skeleton
      # adds two views for timelines that need no network: motion (statistics of the flow) and differences (where the
      # frame changes)
      motion: false
      # seconds between the steps of a timeline; cocon run chooses a finer one for quick events, together with
      # extraction.fps [number 0.001 to 0.2]
      time_step: 0.2
      linear:  # Logistic regression on cached features of the frozen encoder.
        # C of logistic regression: the inverse of the weight of the L2 penalty [number > 0]
        inverse_regularisation: 0.1
        max_iterations: 2000  # iterations of L-BFGS, at most [integer ≥ 1]
      retrieval:  # Nearest neighbours by cosine; gallery: training videos, queries: test videos (CoCLR's protocol).
        ranks: [1, 5, 10, 20, 50]  # k of the reported R@k [list, each integer ≥ 1]
        # compare mean and maximum of the features, standardised on the training videos; false: the plain mean, as in
        # published figures
        standardise: false
      segmentation: {}  # Kernel ridge regression on the time steps of untrimmed recordings; it has no settings.
      linear_last:  # The same without the inner stages of clip.pooling: inner.
        inverse_regularisation: 0.1
        max_iterations: 2000
      finetune:  # The encoder and the aggregator trained further with labels, as in CoCon (Rai et al. 2021).
        # as in my_recipe.pretraining: weight_decay, warmup_epochs, warmup_steps, clip_gradient, amp, compile,
        # channels_last_3d
        epochs: 100
        steps: null
        min_epochs: 0
        batch_size: 16  # clips per batch; batch norm needs two [integer ≥ 2]
        accumulate: 1  # batches whose mean gradient makes one step [integer ≥ 1]
        learning_rate: 0.001
        # learning rate of encoder and aggregator, as a fraction of learning_rate; 0: frozen [number 0 to 1]
        backbone_rate: 1.0
        optimiser: adam  # adam (Kingma and Ba 2015), sgd, or muon [adam, sgd or muon]
        momentum: 0.9  # with optimiser sgd: part of the last step that is added to the next [number ≥ 0, < 1]
        # how the learning rate falls: tenfold at every milestone, along a cosine to 0, or not [step, cosine or
        # constant]
        schedule: step
        # with schedule step: the learning rate falls tenfold at these fractions of the epochs [list, each number 0 to
        # 1]
        milestones: [0.5, 0.7]
        # what is classified; context: the aggregator's last state; encoder: the mean of the encoder's features,
        # L2-normalised; probe: the linear probe's features, starting from its weights [context, encoder or probe]
        head: context
        # with head context: follow the code of CoCon's authors, where only rgb is mirrored and resized at random, and
        # the aggregator reads features that are not normalised; false: all views are treated like rgb, and features
        # have length 1 as in pretraining
        as_authors: true
        refit: false  # with head probe: finally refit it by calibrated ridge regression
        dropout: 0.7  # probability of dropout before the linear layer [number 0 to 1]
        label_smoothing: 0.0  # share of a label that is spread over all classes [number 0 to 1]
        # probability of a colour jitter of rgb, equal for all frames of a clip (Rai et al. 2021) [number 0 to 1]
        jitter: 0.3
        # crops averaged per window: 1, the centre; 10, centre and corners, each mirrored too if the training mirrors [1
        # or 10]
        test_crops: 1
      linear_sgd:  # A linear layer on the frozen encoder, trained on augmented clips by SGD, as in CoCLR.
        # as in evaluation.finetune: every key that is not given below
        weight_decay: 0.001
        learning_rate: 0.1
        backbone_rate: 0.0
        optimiser: sgd
        milestones: [0.6, 0.8]
        head: encoder
        as_authors: false
        dropout: 0.0
      finetune_probe:  # A short fine-tuning for few videos, which starts from the linear probe (Kumar et al. 2022).
        # as in evaluation.finetune: every key that is not given below
        epochs: 3
        schedule: cosine
        milestones: [0.5, 0.7, 0.9]
        head: probe
        as_authors: false
        dropout: 0.3
        label_smoothing: 0.1
      finetune_dpc:  # Fine-tuning as in DPC (Han et al. 2019); milestones for UCF101 at 128 px.
        # as in evaluation.finetune: every key that is not given below
        weight_decay: 0.001
        epochs: 300
        milestones: [0.2, 0.26666666666666666]
        as_authors: false
        dropout: 0.5
      finetune_memdpc:  # Fine-tuning as in MemDPC (Han et al. 2020); epochs and milestones for UCF101.
        # as in evaluation.finetune: every key that is not given below
        weight_decay: 0.001
        epochs: 500
        milestones: [0.6]
        as_authors: false
        dropout: 0.9
        test_crops: 10
      finetune_coclr:  # Fine-tuning as in CoCLR (Han et al. 2020): the backbone learns ten times more slowly.
        # as in evaluation.finetune: every key that is not given below
        weight_decay: 0.001
        epochs: 500
        backbone_rate: 0.1
        milestones: [0.8, 0.9]
        as_authors: false
        dropout: 0.9
        test_crops: 10
      relations:  # Do the views agree on which classes are alike? See cocon/evaluation/relations.py.
        neighbours: 5  # nearest classes that are compared per class (Rai et al. 2021: 5) [integer ≥ 1]
        # the views agree on a class if they share this number of its nearest classes (Rai et al. 2021: 4) [integer ≥ 1]
        shared: 4

ablations:  # by name; each gives the target ablation_<name>
  example:  # What each loss term contributes: several pretrainings with the same budget, over several seeds.
    dataset: demo  # name of the dataset, under datasets
    # encoders that are compared: pretrainings, or the dataset's checkpoints [list, each random, stage1, cpc, cpc_sync,
    # cpc_sim, cocon, cocon_centred, cmc, nce, cmc_sync, cocon_nce or coclr or text]
    pretrainings: [random, cpc, cpc_sync, cpc_sim, cocon, cmc, nce, cmc_sync, cocon_nce, coclr]
    seeds: 3  # number of repetitions, with the seeds seed, seed + 1, ... [integer ≥ 1]
    # ways to evaluate them [list, each linear, linear_last, linear_sgd, retrieval, finetune, finetune_probe,
    # finetune_dpc, finetune_memdpc, finetune_coclr or segmentation]
    protocols: [linear, retrieval]
    splits: []  # splits of the dataset; empty: all that it is evaluated on [list, each text]
    # values to compare, by dotted key of the recipe, or under views (lists of views) or labels (training labels per
    # class, their share such as 10%, or all); with several keys, all combinations [for any key: list]
    sweep: {}
    # what the rows get paired differences to, named as in the table: pretrainings, variants such as labels=all, or
    # single rows; empty: the first variant, random, cmc, cpc and cocon [list, each text]
    references: []
