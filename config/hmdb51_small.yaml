# yaml-language-server: $schema=../workflow/schemas/config.schema.json
# HMDB51 for a laptop or an afternoon: pretraining on HMDB51 itself, the official splits, and the recipe of
# `cocon run videos/`. Beside X-CLIP it has DINOv2, where that command takes MobileNet. config.yaml includes this file.
# Command:   snakemake --cores 8 eval_hmdb51_small
# Hardware:  no GPU is needed; the command says how long it takes
# Findings:  we have run only its subset JHMDB: docs/results.md#your-own-data. These are linear probes on frozen
#            features, so the paper's fine-tuned figures are not comparable.
datasets:
  hmdb51_small:
    kind: hmdb51
    recipe: small
    shards: 16
    splits: ["1", "2", "3"]      # the result is of split 1: its pretraining sees test videos of the others
    published_models: [xclip, dinov2]
    videos: data/hmdb51/videos   # shared with the dataset hmdb51
    lists: data/hmdb51/lists
