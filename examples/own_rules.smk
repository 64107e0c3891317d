# Rules of your own beside CoCon's. Outside a clone, copy profiles/ beside your Snakefile.
# - PATHS.shards(dataset, view) lists the shards of a view. With shard_storage, pass each to Snakemake's storage().
# - A file of features has the `ids` of the videos, and a row for each in `encoder`: the encoder's mean output.
# - The wildcards dataset, view, pretraining, protocol, split, shard, run and suffix match only CoCon's values.
import csv

import h5py

from cocon.shards import ShardSet


include: "../Snakefile"


rule mean_pixel_value:
    input:
        shards=lambda wildcards: PATHS.shards(wildcards.dataset, wildcards.view),
    output:
        table="results/{dataset}/lab/mean_{view}.csv",
    run:
        shards = ShardSet(map(Path, input.shards))
        with open(output.table, "w", newline="") as table:
            for video, info in shards.videos.items():
                if info.usable:
                    frames = shards.read(video, range(info.frames))
                    csv.writer(table).writerow([video, frames.mean()])


rule feature_table:
    input:
        features="results/{dataset}/features/{pretraining}/{view}.h5",
    output:
        table="results/{dataset}/lab/features_{pretraining}_{view}.csv",
    run:
        with h5py.File(input.features) as features, open(output.table, "w", newline="") as table:
            for video, vector in zip(features["ids"], features["encoder"]):
                csv.writer(table).writerow([video.decode(), *vector])
