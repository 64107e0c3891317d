# Targets for the command line: snakemake eval_<data set>, and so on.

for name in CONFIG.datasets:

    rule:
        name:
            f"eval_{name}"
        input:
            of(tables.target, dataset=name),

    rule:
        name:
            f"pretrain_{name}"
        input:
            of(encoders.target, dataset=name),

    rule:
        name:
            f"extract_{name}"
        input:
            stored(PATHS.all_shards(name)),

    rule:
        name:
            f"export_{name}"
        input:
            f"{RESULTS}/{name}/export/{CONFIG.recipe_of(name).evaluation.chosen}",


for name in CONFIG.ablations:

    rule:
        name:
            f"ablation_{name}"
        input:
            ablations.target(PROJECT, name),


for name in values.published(CONFIG):

    rule:
        name:
            f"get_{name}"
        input:
            f"{RESULTS}/{name}/received.json",


for name in values.rendered(CONFIG):

    rule:
        name:
            f"score_{name}"
        input:
            PATHS.scores_of_backends(name),
