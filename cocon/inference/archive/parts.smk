# The jobs of `cocon predict` and `cocon embed` with --cores or --workflow-profile: the same command, once for each
# part of the videos. cocon/inference/archive/jobs.py writes the parts and plan.json into the working folder.

from cocon.files import read_json
from cocon.wiring.execution import run_as_usual

PLAN = read_json("plan.json")


rule all:
    input:
        [f"{part}.done.json" for part in PLAN["parts"]],


rule:
    name:
        PLAN["rule"]
    input:
        "{part}.json",  # the ids of its videos
    output:
        "{part}.done.json",  # the names of their kept results
    log:
        "{part}.log",
    wildcard_constraints:
        part=r"\d+",
    threads: PLAN["threads"]
    resources:
        mem_mb=lambda wildcards, attempt: attempt * PLAN["memory_mb"],
        runtime=lambda wildcards: PLAN["minutes"][wildcards.part],
        gpu=PLAN["gpus"],
    params:
        command=lambda wildcards: PLAN["command"],
        folder=lambda wildcards: PLAN["working_folder"],
        content=lambda wildcards: PLAN["parts"][wildcards.part],
    message:
        "Computing part {wildcards.part}: {params.content}"
    shell:
        '(part="$PWD"/{input:q}; cd {params.folder:q} && cocon lease --gpus {resources.gpu} --'
        ' cocon {rule} --part "$part" --threads {threads} {params.command}) > {log:q} 2>&1'


run_as_usual(workflow)
