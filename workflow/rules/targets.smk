# Targets for the command line: snakemake eval_<data set>, and so on. Each is a rule that only has inputs.

TARGETS = {}
for name in CONFIG.datasets:
    TARGETS[f"eval_{name}"] = of(tables.target, dataset=name)
    TARGETS[f"pretrain_{name}"] = of(encoders.target, dataset=name)
    TARGETS[f"extract_{name}"] = stored(PATHS.all_shards(name))
    TARGETS[f"export_{name}"] = f"{RESULTS}/{name}/export/{CONFIG.recipe_of(name).evaluation.chosen}"
for name in CONFIG.ablations:
    TARGETS[f"ablation_{name}"] = ablations.target(PROJECT, name)
for name in values.published(CONFIG):
    TARGETS[f"get_{name}"] = f"{RESULTS}/{name}/received.json"
for name in values.rendered(CONFIG):
    TARGETS[f"score_{name}"] = PATHS.scores_of_backends(name)


for target, files in TARGETS.items():

    rule:
        name:
            target
        input:
            files,
