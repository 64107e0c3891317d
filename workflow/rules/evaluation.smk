# From encoders to metrics: features are computed once, every protocol reads them; fine-tuning reads shards.

EVALUATION = f"{RUN}evaluation/{{pretraining}}"


rule features:
    input:
        unpack(inputs(evaluation.features)),
    output:
        f"{RUN}features/{{pretraining}}/{{view}}.h5",
    log:
        f"{RUN}logs/features/{{pretraining}}_{{view}}.log",
    benchmark:
        f"{RUN}benchmarks/features/{{pretraining}}_{{view}}.tsv"
    threads: of(GPUS.threads, job=JOBS.features)
    resources:
        **growing(mem_mb=of(GPUS.memory_mb, job=JOBS.features), runtime=JOBS.features.runtime_minutes),
        gpu=of(GPUS.of_job),
        disk_mb=DISK_MB,
    params:
        **parameters(evaluation.features),
    message:
        "Features of {wildcards.dataset}: {wildcards.view} by the encoder {wildcards.pretraining}"
    shell:
        "cocon lease --gpus {resources.gpu} -- cocon features --manifest {input.manifest:q}"
        " --shards {params.shards:q} --view {wildcards.view} --checkpoint {input.encoder:q}"
        " {params.options:q} --threads {threads} --output {output:q} > {log:q} 2>&1 && {params.record}"


rule evaluate_features:
    input:
        unpack(inputs(evaluation.evaluate_features)),
    output:
        metrics=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.json",
        scores=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.npz",
    log:
        f"{RUN}logs/evaluation/{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.tsv"
    wildcard_constraints:
        protocol=values.any_of(values.protocols_that_read(CONFIG, FEATURES)),
    resources:
        **growing(mem_mb=4000, runtime=60),
    params:
        **parameters(evaluation.evaluate_features),
    message:
        "{wildcards.protocol} of {wildcards.pretraining}/{wildcards.view} on {wildcards.dataset}, split {wildcards.split}"
    shell:
        "cocon evaluate {params.options:q} --manifest {input.manifest:q} --features {input.features:q}"
        " --output {output.metrics:q} > {log:q} 2>&1 && {params.record}"


rule finetune:
    input:
        unpack(inputs(evaluation.finetune)),
    output:
        metrics=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.json",
        scores=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.npz",
        classifier=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.safetensors",
    log:
        f"{RUN}logs/evaluation/{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.tsv"
    wildcard_constraints:
        protocol=values.any_of(values.protocols_that_read(CONFIG, FRAMES)),
    threads: of(GPUS.threads, job=JOBS.finetune)
    resources:
        **growing(mem_mb=of(GPUS.memory_mb, job=JOBS.finetune)),
        gpu=of(GPUS.of_job),
        mpi=CALLS_SRUN,
        slurm_extra=of(GPUS.slurm_options, nodes=1, per_node=1),
        disk_mb=DISK_MB,
        runtime=JOBS.finetune.runtime_minutes,
    params:
        **parameters(evaluation.finetune),
    message:
        "{wildcards.protocol} of {wildcards.pretraining}/{wildcards.view} on {wildcards.dataset}, split {wildcards.split}"
    shell:
        "cocon launch --threads {threads} --gpus {resources.gpu} --"
        " cocon finetune {params.options:q} --manifest {input.manifest:q} --shards {params.shards:q}"
        " --view {wildcards.view} --checkpoint {input.encoder:q} --threads {threads}"
        " --output {output.metrics:q} > {log:q} 2>&1 && {params.record}"


# From scores, or from joined features and the labels of their videos, depending on the protocol.
rule ensemble:
    input:
        unpack(inputs(evaluation.ensemble)),
    output:
        metrics=f"{EVALUATION}/ensemble/{{protocol}}_split{{split}}.json",
        scores=f"{EVALUATION}/ensemble/{{protocol}}_split{{split}}.npz",
    log:
        f"{RUN}logs/evaluation/{{protocol}}_{{pretraining}}_ensemble_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/{{protocol}}_{{pretraining}}_ensemble_split{{split}}.tsv"
    resources:
        **growing(mem_mb=4000, runtime=60),
    params:
        **parameters(evaluation.ensemble),
        inputs=by_view,
        manifest=lambda wildcards, input: given(manifest=input.manifest),
    message:
        "Fusing the views of {wildcards.pretraining}: {wildcards.protocol} on {wildcards.dataset}"
    shell:
        "cocon ensemble {params.options:q} --inputs {params.inputs:q} {params.manifest:q}"
        " --output {output.metrics:q} > {log:q} 2>&1 && {params.record}"
