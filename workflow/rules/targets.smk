# Targets for the command line: snakemake eval_<data set>, and so on. Each is a rule that only has inputs.

TARGETS = {}
for name in CONFIG.datasets:
    files_by_verb = {
        "eval": bind_wildcards(tables.target, dataset=name),
        "pretrain": bind_wildcards(encoders.target, dataset=name),
        "model": bind_wildcards(model.target, dataset=name),
        "extract": stored(extraction.target(PROJECT, name)),
        "export": f"{RESULTS}/{name}/export/{CONFIG.recipe_of(name).evaluation.chosen}",
    }
    for verb, files in files_by_verb.items():
        TARGETS[f"{verb}_{name}"] = after_downloads(verb, name, files)
for name, ablation in CONFIG.ablations.items():
    TARGETS[f"ablation_{name}"] = after_downloads(
        "ablation", ablation.dataset, ablations.target(PROJECT, name)
    )
for name in values.published(CONFIG):
    TARGETS[f"get_{name}"] = [PATHS.received(name), bind_wildcards(postponed_files, dataset=name)]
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
