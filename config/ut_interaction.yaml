# yaml-language-server: $schema=../workflow/schemas/config.schema.json
# UT-Interaction (Ryoo and Aggarwal 2010): 120 clips of two persons, six classes.
# Download the segmented sets 1 and 2 from its authors, name and sort the files as
# examples/ut_interaction.py says, and make the tables:
#
#   python examples/ut_interaction.py data/ut_interaction/videos --output data/ut_interaction
#   snakemake --cores 2 --configfile config/ut_interaction.yaml -- ablation_ut ablation_ut_folds

datasets:
  # Set 1 trains and set 2 tests, and the other way round; encoders are pretrained on the training set only.
  ut: {kind: folder, recipe: small, shards: 4, videos: data/ut_interaction/videos, table: data/ut_interaction/sets.csv}
  # Ten folds, by sequence.
  ut_folds: {kind: folder, recipe: small, shards: 4, shards_of: ut, folds: 10, videos: data/ut_interaction/videos,
    table: data/ut_interaction/folds.csv}

ablations:
  ut: {dataset: ut, seeds: 3, pretrainings: [random, cpc, cocon, cmc, cmc_sync, cocon_nce], protocols: [linear, retrieval]}
  # One seed, and the two rows that are closest to each other: whether cooperation helps with nine tenths of the clips.
  ut_folds: {dataset: ut_folds, seeds: 1, pretrainings: [random, cmc, cmc_sync], protocols: [linear, retrieval]}
