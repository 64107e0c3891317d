# Targets for the command line: snakemake eval_<data set>, and so on. Each is a rule that only has inputs.

TARGETS = inputs_by_target(SESSION, BINDINGS)


for target, files in TARGETS.items():

    rule:
        name:
            target
        input:
            files,
