from snakemake.utils import min_version

min_version("9.10")


# Use ./config.yaml if it exists, and otherwise the bundled one. --configfile and --config go on top of it.
configfile: "config.yaml" if os.path.exists("config.yaml") else f"{workflow.current_basedir}/config.yaml"


include: "workflow/rules/common.smk"


container: CONFIG.container


report: "workflow/report/workflow.rst"


wildcard_constraints:
    dataset=values.any_of([*CONFIG.listed_datasets, *CONFIG.variants]),
    run=values.RUN,
    suffix=r"(_\w+)?",
    view=values.any_of(
        [
            *CONFIG.views,
            SKELETON,
            *TAUGHT_VIEWS,
            *values.observed_views(CONFIG),
            *values.published_views(CONFIG),
        ]
    ),
    shard=r"\d{5}",
    pretraining=values.any_of([*PRETRAININGS, *values.checkpoints(CONFIG)]),
    protocol=values.any_of(values.protocols_with_input(CONFIG, FEATURES, FRAMES)),
    split=r"\w+",


include: "workflow/rules/targets.smk"
include: "workflow/rules/downloads.smk"
include: "workflow/rules/extraction.smk"
include: "workflow/rules/trial.smk"
include: "workflow/rules/encoders.smk"
include: "workflow/rules/evaluation.smk"
include: "workflow/rules/tables.smk"
include: "workflow/rules/model.smk"
include: "workflow/rules/ablations.smk"


for rule_file in rule_files():

    include: rule_file


# Without a target, evaluate the first data set.
rule all:
    default_target: True
    input:
        [TARGETS[f"eval_{name}"] for name in SESSION.default_datasets],


onstart:
    SESSION.on_start()


onerror:
    SESSION.on_error()


onsuccess:
    SESSION.on_success()


SESSION.finish_rules()
