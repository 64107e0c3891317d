# From encoders to metrics: features are computed once, every protocol reads them; fine-tuning reads shards.


rule features:
    input:
        manifest=input_of(evaluation.features, "manifest"),  # manifest.csv
        shards=input_of(evaluation.features, "shards"),  # shards/{view}/*.h5
        encoder=input_of(evaluation.features, "encoder"),  # pretrain/{pretraining}/{view}.safetensors
        one_pass=bind_wildcards(extra_inputs.after_mobilenet_pass),
        changed=rerun_marker(evaluation.features),
    output:
        f"{RUN}features/{{pretraining}}/{{view}}.h5",
    log:
        f"{RUN}logs/features/{{pretraining}}_{{view}}.log",
    benchmark:
        f"{RUN}benchmarks/features/{{pretraining}}_{{view}}.tsv"
    threads: bind_wildcards(GPUS.threads_of_features)
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.features_mb)),
        runtime=bind_wildcards(NEEDS.minutes, rule="features"),
        gpu=bind_wildcards(GPUS.of_features),
        disk_mb=DISK_MB,
    params:
        options=options_of(evaluation.features),
        shards=shards_folder,
        seed=bind_wildcards(ablations.seed_in_words),
        record=record_of(evaluation.features),
    message:
        "Computing the features {wildcards.pretraining}/{wildcards.view} of {wildcards.dataset}{params.seed}"
    shell:
        "cocon lease --gpus {resources.gpu} -- cocon features"
        " --shards {params.shards:q} --view {wildcards.view} {params.options:q}"
        " --threads {threads} --output {output:q} > {log:q} 2>&1 && {params.record}"


rule evaluate_features:
    input:
        manifest=input_of(evaluation.evaluate_features, "manifest"),  # manifest.csv
        features=input_of(evaluation.evaluate_features, "features"),  # features/{pretraining}/{view}.h5
        changed=rerun_marker(evaluation.evaluate_features),
    output:
        metrics=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.json",
        scores=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.npz",
    log:
        f"{RUN}logs/evaluation/{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.tsv"
    wildcard_constraints:
        protocol=values.any_of(values.protocols_with_input(CONFIG, FEATURES)),
    resources:
        **resources_of_probe(),
    params:
        options=options_of(evaluation.evaluate_features),
        seed=bind_wildcards(ablations.seed_in_words),
        record=record_of(evaluation.evaluate_features),
    message:
        "Evaluating {wildcards.pretraining}/{wildcards.view} on {wildcards.dataset}: {wildcards.protocol}, split {wildcards.split}{params.seed}"
    shell:
        "cocon evaluate {params.options:q} --manifest {input.manifest:q} --features {input.features:q}"
        " --output {output.metrics:q} > {log:q} 2>&1 && {params.record}"


rule finetune:
    input:
        manifest=input_of(evaluation.finetune, "manifest"),  # manifest.csv
        shards=input_of(evaluation.finetune, "shards"),  # shards/{view}/*.h5
        encoder=input_of(evaluation.finetune, "encoder"),  # pretrain/{pretraining}/{view}.safetensors
        changed=rerun_marker(evaluation.finetune),
    output:
        classifier=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.safetensors",
    log:
        f"{RUN}logs/evaluation/{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.tsv"
    wildcard_constraints:
        protocol=values.any_of(values.protocols_with_input(CONFIG, FRAMES)),
        view=TRAINED_VIEWS,
    threads: share_of(SHARING.of_finetuning, "threads")
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.finetuning_mb)),
        **gpu_resources(SHARING.of_finetuning),
        gpu=bind_wildcards(GPUS.of_job),
        mpi=CALLS_SRUN,
        sbatch_options=bind_wildcards(GPUS.slurm_options, nodes=1, per_node=1),
        disk_mb=DISK_MB,
        runtime=JOBS.finetune.runtime_minutes,
    params:
        options=options_of(evaluation.finetune),
        shards=shards_folder,
        seed=bind_wildcards(ablations.seed_in_words),
        record=record_of(evaluation.finetune),
    message:
        "Fine-tuning {wildcards.pretraining}/{wildcards.view} on {wildcards.dataset}: {wildcards.protocol}, split {wildcards.split}{params.seed}"
    shell:
        f"{POSITION} cocon launch --threads {{threads}} {LEASE} --"
        " cocon finetune {params.options:q} --manifest {input.manifest:q} --shards {params.shards:q}"
        " --view {wildcards.view} --checkpoint {input.encoder:q} --threads {threads}"
        " --no-test --output {output.classifier:q} > {log:q} 2>&1 && {params.record}"


rule evaluate_finetuned:
    input:
        manifest=input_of(evaluation.evaluate_finetuned, "manifest"),  # manifest.csv
        shards=input_of(evaluation.evaluate_finetuned, "shards"),  # shards/{view}/*.h5
        encoder=input_of(evaluation.evaluate_finetuned, "encoder"),  # what the classifier was trained from
        classifier=input_of(evaluation.evaluate_finetuned, "classifier"),  # the output of the rule finetune
        changed=rerun_marker(evaluation.evaluate_finetuned),
    output:
        metrics=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.json",
        scores=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.npz",
    log:
        f"{RUN}logs/evaluation/test_{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/test_{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.tsv"
    wildcard_constraints:
        protocol=values.any_of(values.protocols_with_input(CONFIG, FRAMES)),
        view=TRAINED_VIEWS,
    threads: share_of(SHARING.of_finetuning, "threads")
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.finetuning_mb)),
        **gpu_resources(SHARING.of_finetuning),
        gpu=bind_wildcards(GPUS.of_job),
        disk_mb=DISK_MB,
        runtime=JOBS.finetune.runtime_minutes,
    params:
        options=options_of(evaluation.evaluate_finetuned),
        shards=shards_folder,
        seed=bind_wildcards(ablations.seed_in_words),
        record=record_of(evaluation.evaluate_finetuned),
    message:
        "Testing {wildcards.pretraining}/{wildcards.view} on {wildcards.dataset}: {wildcards.protocol}, split {wildcards.split}{params.seed}"
    shell:
        f"cocon lease {LEASE} --"
        " cocon finetune {params.options:q} --manifest {input.manifest:q} --shards {params.shards:q}"
        " --view {wildcards.view} --classifier {input.classifier:q} --threads {threads}"
        " --output {output.metrics:q} > {log:q} 2>&1 && {params.record}"


rule ensemble:
    input:
        manifest=input_of(evaluation.ensemble, "manifest"),  # manifest.csv
        views=input_of(evaluation.ensemble, "views"),  # each view's features or scores, by the protocol
        changed=rerun_marker(evaluation.ensemble),
    output:
        metrics=f"{EVALUATION}/{{name}}/{{protocol}}_split{{split}}.json",
        scores=f"{EVALUATION}/{{name}}/{{protocol}}_split{{split}}.npz",
    log:
        f"{RUN}logs/evaluation/{{protocol}}_{{pretraining}}_{{name}}_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/{{protocol}}_{{pretraining}}_{{name}}_split{{split}}.tsv"
    wildcard_constraints:
        name=values.any_of(ENSEMBLES),
    resources:
        **resources_of_probe(),
    params:
        options=options_of(evaluation.ensemble),
        seed=bind_wildcards(ablations.seed_in_words),
        record=record_of(evaluation.ensemble),
    message:
        "Evaluating {wildcards.pretraining}/{wildcards.name} on {wildcards.dataset}: {wildcards.protocol}, split {wildcards.split}{params.seed}"
    shell:
        "cocon ensemble {params.options:q} --output {output.metrics:q} > {log:q} 2>&1 && {params.record}"
