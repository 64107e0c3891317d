# yaml-language-server: $schema=../workflow/schemas/config.schema.json
# Four small data sets to choose settings on: `python -m benchmarks.recipes`, or
#   snakemake --cores 2 --configfile config/validation.yaml -- eval_people
# people: the demo's training people, and ten validation people.
# ut:     UT-Interaction, prepared as config/ut_interaction.yaml says.
# hockey: 160 clips of the Hockey Fight Dataset (Bermejo Nievas et al. 2011): every fourth of the numbers 4 to 320 of both
#         classes, in a table with the columns video, label and group; neighbouring numbers are a group.
# dark:   ut with little light and much noise, made by `python -m benchmarks.darken`.
# The encoders of ut, hockey and dark see all of their videos, without labels: one training serves all folds.

jobs: {pretrain_stage2: {threads: 1}}
datasets:
  people: {kind: demo, recipe: demo, shards: 2, root: data/people, train_subjects: 8, test_subjects: 1,
    validation_subjects: 10, evaluate_on: validation, takes: 2, frames: 40, size: 160}
  ut: {kind: folder, recipe: small, shards: 2, folds: 10, pretrain_split: all, videos: data/ut_interaction/videos,
    table: data/ut_interaction/folds.csv}
  hockey: {kind: folder, recipe: small, shards: 2, folds: 5, pretrain_split: all, videos: data/hockey/videos,
    table: data/hockey/training.csv}
  dark: {kind: folder, recipe: small, shards: 2, folds: 10, pretrain_split: all, videos: data/dark,
    table: data/ut_interaction/folds.csv}
  # Test videos, to be looked at when all is chosen: the demo's 80, and 80 more clips of hockey (a table with all 240 and their split).
  people_test: {kind: demo, recipe: demo, shards: 4, root: data/people_test, pretrain_on: people, train_subjects: 8,
    test_subjects: 4, takes: 2, frames: 40, size: 160}
  hockey_test: {kind: folder, recipe: small, shards: 2, pretrain_on: hockey, videos: data/hockey/videos,
    table: data/hockey/videos/table.csv}
