# yaml-language-server: $schema=workflow/schemas/config.schema.json
# What a run does. Current keys, their defaults and meanings: docs/configuration.md; the same as a file:
# config/config.default.yaml. An unknown key is an error with its line.
#
# Your own settings belong in another file, on top of this: `cocon run videos/` writes it for a folder of
# videos, and `--configfile mine.yaml` adds any other. For instance
#   datasets:
#     mine: {kind: folder, recipe: small, shards: 1, videos: /path/to/videos, table: /path/to/table.csv}

# The recipes for your own data; ucf101, hmdb51, kinetics400 and the paper's recipes; ucf101_improved and
# hmdb51_improved; hmdb51_small
include: [config/recipes.yaml, config/paper.yaml, config/improved.yaml, config/hmdb51_small.yaml]

plugins: []                    # Python files with your own encoders, losses or views
results: results               # folder for everything that is computed
shard_storage: ""              # s3://bucket/folder for the shards; empty: among the results
seed: 0                        # of initialisation, sampling and augmentation
device: auto                   # cpu, cuda, or auto: a GPU if there is one
views: [rgb, flow, mask, pose] # what is extracted, pretrained and evaluated
interpreters: {}               # by backend, the Python of its own environment: {mmpose: .venv-backends/bin/python}
container: ""                  # image that jobs run in with --sdm apptainer, cocon.sif: docs/cluster.md; empty: none

# Threads, memory and time of each stage, workers, loggers, ...: docs/configuration.md#jobs. Nothing there changes a result or
# reruns a job, except for nodes and gpus.
jobs: {}

# ---------------------------------------------------------------------------------------- datasets
# Each gives the targets extract_<name>, pretrain_<name> and eval_<name>. Without a target, the first is evaluated.
datasets:
  # Rendered people doing ten actions; nothing to download.
  demo:
    kind: demo
    recipe: demo
    shards: 2
    root: data/demo
    train_subjects: 8   # people in the training split
    test_subjects: 10   # other people, in the test split
    validation_subjects: 0   # further people, in the validation split: see demo_validation
    takes: 1            # clips per person and action
    frames: 24          # per clip, at 16 frames/s
    size: 128           # px

  # The demo's encoders, on longer clips of more people: 20 to be tested on (400 clips) and 10 to choose settings
  # with (200 clips). For ablations; `make demo` needs none of it.
  demo_large: &demo_large {kind: demo, recipe: demo, pretrain_on: demo, shards: 8, root: data/demo_large,
    train_subjects: 8, test_subjects: 20, validation_subjects: 10, takes: 2, frames: 40, size: 160}
  # The same videos, shards and encoders, tested on the validation people. Choose settings here, and look at the
  # test people once: docs/evaluation.md.
  demo_validation:
    <<: *demo_large
    shards_of: demo_large
    evaluate_on: validation

# ---------------------------------------------------------------------------------------- ablations
# What each term of the loss contributes: target ablation_<name>, table <results>/<dataset>/ablation_<name>.csv.
# With probe_every under jobs.pretrain_stage2, ablation_<name>.svg beside it shows the training curves.
ablations:
  demo: {dataset: demo_large, seeds: 3}
  demo_validation: {dataset: demo_validation, seeds: 3}
