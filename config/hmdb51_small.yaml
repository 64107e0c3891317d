# yaml-language-server: $schema=../workflow/schemas/config.schema.json
# HMDB51 for a laptop or an afternoon: its own videos alone, the official splits, and the recipe and the views that
# `cocon run videos/` takes. config.yaml includes this file.
# Command:   snakemake --cores 8 eval_hmdb51_small
# Hardware:  no GPU is needed; the command says how long it takes
# Expected:  no run of ours on all of HMDB51; on its subset JHMDB, docs/results.md. These are linear probes on frozen
#            features, so the paper's fine-tuned figures are no comparison.
datasets:
  hmdb51_small:
    kind: hmdb51
    recipe: small
    shards: 16
    splits: ["1", "2", "3"]      # the result is of split 1: its pretraining sees test videos of the others
    published_models: [xclip, dinov2]
    videos: data/hmdb51/videos   # shared with the dataset hmdb51
    lists: data/hmdb51/lists
