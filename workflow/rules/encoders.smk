# From shards to encoders: random, stage 1 (each view alone), stage 2 (all views together); their export.


rule initialise:
    input:
        unpack(inputs(encoders.initialise, reads=[])),
    output:
        f"{RUN}pretrain/random/{{view}}.safetensors",
    log:
        f"{RUN}logs/pretrain/random_{{view}}.log",
    benchmark:
        f"{RUN}benchmarks/pretrain/random_{{view}}.tsv"
    wildcard_constraints:
        view=TRAINED_VIEWS,
    conda:
        snakemake_environment
    resources:
        **growing(mem_mb=2000, runtime=10),
    params:
        **parameters(encoders.initialise),
        folder=output_folder,
    message:
        "Initialising the encoder of {wildcards.view} at random for {wildcards.dataset}"
    shell:
        "cocon init --views {wildcards.view} {params.options:q} --output-dir {params.folder:q} > {log:q} 2>&1"
        " && {params.record}"


# `videos` is the table of the training videos.
rule pretrain_stage1:
    input:
        unpack(inputs(encoders.pretrain_stage1, reads=["videos", "shards"])),
    output:
        encoder=f"{RUN}pretrain/stage1/{{view}}.safetensors",
        curve=f"{RUN}pretrain/stage1/{{view}}.log.jsonl",
    log:
        f"{RUN}logs/pretrain/stage1_{{view}}.log",
    benchmark:
        f"{RUN}benchmarks/pretrain/stage1_{{view}}.tsv"
    wildcard_constraints:
        view=TRAINED_VIEWS,
    conda:
        snakemake_environment
    threads: bind_wildcards(GPUS.threads, job=JOBS.pretrain_stage1, count=JOBS.pretrain_stage1.gpus)
    resources:
        **resources_of_training(JOBS.pretrain_stage1),
    params:
        **parameters(encoders.pretrain_stage1),
        nodes=JOBS.pretrain_stage1.nodes,
        processes=JOBS.pretrain_stage1.gpus,
        folder=output_folder,
    message:
        "Pretraining {wildcards.view} of {wildcards.dataset} alone (stage 1)"
    shell:
        "cocon launch --nodes {params.nodes} --processes {params.processes} --threads {threads}"
        " --gpus {resources.gpu} --"
        " cocon pretrain {params.options:q} --manifest {input.videos:q} --shards {params.shards:q}"
        " --output-dir {params.folder:q} --log {output.curve:q} > {log:q} 2>&1 && {params.record}"


# `start` are the encoders of stage 1, or random ones. The trained encoders go into a folder, because the
# views differ between data sets and the outputs of a rule are fixed.
rule pretrain_stage2:
    input:
        unpack(inputs(encoders.pretrain_stage2, reads=["videos", "shards", "start"])),
    output:
        encoders=directory(f"{RUN}pretrain/{{pretraining}}/together"),
        curve=f"{RUN}pretrain/{{pretraining}}/log.jsonl",
    log:
        f"{RUN}logs/pretrain/{{pretraining}}.log",
    benchmark:
        f"{RUN}benchmarks/pretrain/{{pretraining}}.tsv"
    wildcard_constraints:
        pretraining=values.any_of(PRESETS),
    conda:
        snakemake_environment
    threads: bind_wildcards(GPUS.threads, job=JOBS.pretrain_stage2, count=JOBS.pretrain_stage2.gpus)
    resources:
        **resources_of_training(JOBS.pretrain_stage2),
    params:
        **parameters(encoders.pretrain_stage2),
        nodes=JOBS.pretrain_stage2.nodes,
        processes=JOBS.pretrain_stage2.gpus,
        init=lambda wildcards, input: common_folder(input.start),
    message:
        "Pretraining all views of {wildcards.dataset} together with the loss {wildcards.pretraining} (stage 2)"
    shell:
        "cocon launch --nodes {params.nodes} --processes {params.processes} --threads {threads}"
        " --gpus {resources.gpu} --"
        " cocon pretrain {params.options:q} --manifest {input.videos:q} --shards {params.shards:q}"
        " --init {params.init:q} --output-dir {output.encoders:q} --log {output.curve:q} > {log:q} 2>&1"
        " && {params.record}"


rule encoder:
    input:
        f"{RUN}pretrain/{{pretraining}}/together",
    output:
        f"{RUN}pretrain/{{pretraining}}/{{view}}.safetensors",
    log:
        f"{RUN}logs/pretrain/{{pretraining}}_{{view}}.log",
    benchmark:
        f"{RUN}benchmarks/pretrain/{{pretraining}}_{{view}}.tsv"
    wildcard_constraints:
        pretraining=values.any_of(PRESETS),
        view=TRAINED_VIEWS,
    localrule: True
    conda:
        snakemake_environment
    resources:
        **growing(runtime=10),
        mem_mb=500,
        disk_mb=DISK_MB,
    message:
        "Saving the encoder {wildcards.pretraining}/{wildcards.view}"
    shell:
        "cp {input:q}/{wildcards.view}.safetensors {output:q}.part > {log:q} 2>&1"
        " && mv {output:q}.part {output:q}"


rule export:
    input:
        unpack(inputs(encoders.export, reads=["encoders", "shards", "summary"])),
    output:
        directory(f"{RESULTS}/{{dataset}}/export/{{pretraining}}"),
    log:
        f"{RESULTS}/{{dataset}}/logs/export_{{pretraining}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/export_{{pretraining}}.tsv"
    conda:
        snakemake_environment
    resources:
        **growing(mem_mb=4000, runtime=10),
    params:
        **parameters(encoders.export),
        more=lambda wildcards, input: cli_options(
            shards=shards_folder(wildcards, input), summary=input.summary
        ),
    message:
        "Exporting the encoders {wildcards.pretraining} of {wildcards.dataset}"
    shell:
        "cocon export --encoders {input.encoders:q} {params.options:q} {params.more:q} --output {output:q}"
        " > {log:q} 2>&1 && {params.record}"
