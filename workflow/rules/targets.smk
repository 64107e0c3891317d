# Targets for the command line: snakemake eval_<data set>, and so on. Each is a rule that only has inputs.

TARGETS = {}
for name in CONFIG.datasets:
    TARGETS[f"eval_{name}"] = bind_wildcards(tables.target, dataset=name)
    TARGETS[f"pretrain_{name}"] = bind_wildcards(encoders.target, dataset=name)
    TARGETS[f"model_{name}"] = bind_wildcards(model.target, dataset=name)
    TARGETS[f"extract_{name}"] = stored(extraction.target(PROJECT, name))
    TARGETS[f"export_{name}"] = f"{RESULTS}/{name}/export/{CONFIG.recipe_of(name).evaluation.chosen}"
for name in CONFIG.ablations:
    TARGETS[f"ablation_{name}"] = ablations.target(PROJECT, name)
for name in values.published(CONFIG):
    TARGETS[f"get_{name}"] = f"{RESULTS}/{name}/received.json"
for name in values.rendered(CONFIG):
    TARGETS[f"score_{name}"] = PATHS.scores_of_backends(name)
# What was set aside for a fault keeps its targets, which name the fault.
for name in CONFIG.faulty("datasets"):
    for verb in ("eval", "pretrain", "extract", "export", "model", "get", "score"):
        TARGETS[f"{verb}_{name}"] = bind_wildcards(CONFIG.check, key=f"datasets.{name}")
for name in CONFIG.faulty("ablations"):
    TARGETS[f"ablation_{name}"] = bind_wildcards(CONFIG.check, key=f"ablations.{name}")


for target, files in TARGETS.items():

    rule:
        name:
            target
        input:
            files,
