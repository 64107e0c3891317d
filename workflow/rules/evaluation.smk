# From encoders to metrics: features are computed once, every protocol reads them; fine-tuning reads shards.


rule features:
    input:
        unpack(inputs(evaluation.features, reads=["manifest", "shards", "encoder"])),
    output:
        f"{RUN}features/{{pretraining}}/{{view}}.h5",
    log:
        f"{RUN}logs/features/{{pretraining}}_{{view}}.log",
    benchmark:
        f"{RUN}benchmarks/features/{{pretraining}}_{{view}}.tsv"
    conda:
        snakemake_environment
    threads: bind_wildcards(GPUS.threads_of_features)
    resources:
        **growing(mem_mb=bind_wildcards(GPUS.memory_mb, job=JOBS.features)),
        runtime=JOBS.features.runtime_minutes,
        gpu=bind_wildcards(GPUS.of_features),
        disk_mb=DISK_MB,
    params:
        **parameters(evaluation.features),
    message:
        "Computing the features {wildcards.pretraining}/{wildcards.view} of {wildcards.dataset}"
    shell:
        "cocon lease --gpus {resources.gpu} -- cocon features"
        " --shards {params.shards:q} --view {wildcards.view} {params.options:q}"
        " --threads {threads} --output {output:q} > {log:q} 2>&1 && {params.record}"


rule evaluate_features:
    input:
        unpack(inputs(evaluation.evaluate_features, reads=["manifest", "features"])),
    output:
        metrics=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.json",
        scores=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.npz",
    log:
        f"{RUN}logs/evaluation/{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.tsv"
    wildcard_constraints:
        protocol=values.any_of(values.protocols_with_input(CONFIG, FEATURES)),
    conda:
        snakemake_environment
    resources:
        **resources_of_probe(),
    params:
        **parameters(evaluation.evaluate_features),
    message:
        "Evaluating {wildcards.pretraining}/{wildcards.view} on {wildcards.dataset}: {wildcards.protocol}, split {wildcards.split}"
    shell:
        "cocon evaluate {params.options:q} --manifest {input.manifest:q} --features {input.features:q}"
        " --output {output.metrics:q} > {log:q} 2>&1 && {params.record}"


rule finetune:
    input:
        unpack(inputs(evaluation.finetune, reads=["manifest", "shards", "encoder"])),
    output:
        metrics=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.json",
        scores=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.npz",
        classifier=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.safetensors",
    log:
        f"{RUN}logs/evaluation/{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.tsv"
    wildcard_constraints:
        protocol=values.any_of(values.protocols_with_input(CONFIG, FRAMES)),
        view=TRAINED_VIEWS,
    conda:
        snakemake_environment
    threads: bind_wildcards(GPUS.threads, job=JOBS.finetune)
    resources:
        **growing(mem_mb=bind_wildcards(GPUS.memory_mb, job=JOBS.finetune)),
        gpu=bind_wildcards(GPUS.of_job),
        mpi=CALLS_SRUN,
        sbatch_options=bind_wildcards(GPUS.slurm_options, nodes=1, per_node=1),
        disk_mb=DISK_MB,
        runtime=JOBS.finetune.runtime_minutes,
    params:
        **parameters(evaluation.finetune),
    message:
        "Evaluating {wildcards.pretraining}/{wildcards.view} on {wildcards.dataset}: {wildcards.protocol}, split {wildcards.split}"
    shell:
        "cocon launch --threads {threads} --gpus {resources.gpu} --"
        " cocon finetune {params.options:q} --manifest {input.manifest:q} --shards {params.shards:q}"
        " --view {wildcards.view} --checkpoint {input.encoder:q} --threads {threads}"
        " --output {output.metrics:q} > {log:q} 2>&1 && {params.record}"


# `views` has a file per view: its scores or its features, depending on the protocol.
rule ensemble:
    input:
        unpack(inputs(evaluation.ensemble, reads=["manifest", "views"])),
    output:
        metrics=f"{EVALUATION}/{{name}}/{{protocol}}_split{{split}}.json",
        scores=f"{EVALUATION}/{{name}}/{{protocol}}_split{{split}}.npz",
    log:
        f"{RUN}logs/evaluation/{{protocol}}_{{pretraining}}_{{name}}_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/{{protocol}}_{{pretraining}}_{{name}}_split{{split}}.tsv"
    wildcard_constraints:
        name=values.any_of(ENSEMBLES),
    conda:
        snakemake_environment
    resources:
        **resources_of_probe(),
    params:
        **parameters(evaluation.ensemble),
    message:
        "Evaluating {wildcards.pretraining}/{wildcards.name} on {wildcards.dataset}: {wildcards.protocol}, split {wildcards.split}"
    shell:
        "cocon ensemble {params.options:q} --output {output.metrics:q} > {log:q} 2>&1 && {params.record}"
