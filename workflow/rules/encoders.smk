# From shards to encoders: random, stage 1 (each view alone), stage 2 (all views together); the distilled
# MobileNet; the export.


rule initialise:
    input:
        changed=rerun_marker(encoders.initialise),
    output:
        f"{RUN}pretrain/random/{{view}}.safetensors",
    log:
        f"{RUN}logs/pretrain/random_{{view}}.log",
    benchmark:
        f"{RUN}benchmarks/pretrain/random_{{view}}.tsv"
    wildcard_constraints:
        view=TRAINED_VIEWS,
    resources:
        **growing(mem_mb=2000, runtime=10),
    params:
        options=options_of(encoders.initialise),
        folder=output_folder,
        seed=bind_wildcards(ablations.seed_in_words),
        record=record_of(encoders.initialise),
    message:
        "Initialising the encoder of {wildcards.view} at random for {wildcards.dataset}{params.seed}"
    shell:
        "cocon init --views {wildcards.view} {params.options:q} --output-dir {params.folder:q} > {log:q} 2>&1"
        " && {params.record}"


rule import_checkpoint:
    input:
        encoder=input_of(imports.import_checkpoint, "encoder"),  # the file under checkpoints
        manifest=input_of(imports.import_checkpoint, "manifest"),  # manifest.csv
        shards=input_of(imports.import_checkpoint, "shards"),  # shards/{view}/*.h5
        changed=rerun_marker(imports.import_checkpoint),
    output:
        PATHS.imported(),
    log:
        f"{RESULTS}/{{dataset}}/logs/import/{{pretraining}}_{{view}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/import/{{pretraining}}_{{view}}.tsv"
    wildcard_constraints:
        pretraining=values.any_of(values.checkpoints(CONFIG)),
    threads: bind_wildcards(GPUS.threads_of_features)
    resources:
        **growing(mem_mb=3000, runtime=20),
        gpu=bind_wildcards(GPUS.of_features),
        disk_mb=DISK_MB,
    params:
        options=options_of(imports.import_checkpoint),
        shards=shards_folder,
        record=record_of(imports.import_checkpoint),
    message:
        "Importing the checkpoint {wildcards.pretraining}/{wildcards.view} for {wildcards.dataset}"
    shell:
        "cocon lease --gpus {resources.gpu} -- cocon import {params.options:q} --manifest {input.manifest:q}"
        " --shards {params.shards:q} --threads {threads} --output {output:q} > {log:q} 2>&1 && {params.record}"


rule pretrain_stage1:
    input:
        videos=input_of(encoders.pretrain_stage1, "videos"),  # pretraining.csv
        shards=input_of(encoders.pretrain_stage1, "shards"),  # shards/{view}/*.h5
        changed=rerun_marker(encoders.pretrain_stage1),
    output:
        encoder=f"{RUN}pretrain/stage1/{{view}}.safetensors",
        curve=f"{RUN}pretrain/stage1/{{view}}.log.jsonl",
    log:
        f"{RUN}logs/pretrain/stage1_{{view}}.log",
    benchmark:
        f"{RUN}benchmarks/pretrain/stage1_{{view}}.tsv"
    wildcard_constraints:
        view=TRAINED_VIEWS,
    threads: share_of(SHARING.of_pretraining, "threads", stage="stage1")
    resources:
        **resources_of_training("stage1"),
    params:
        options=options_of(encoders.pretrain_stage1),
        shards=shards_folder,
        nodes=JOBS.pretrain_stage1.nodes,
        processes=JOBS.pretrain_stage1.gpus,
        folder=output_folder,
        seed=bind_wildcards(ablations.seed_in_words),
        record=record_of(encoders.pretrain_stage1),
    message:
        "Pretraining {wildcards.view} of {wildcards.dataset} alone{params.seed}"
    shell:
        f"{POSITION} cocon launch --nodes {{params.nodes}} --processes {{params.processes}} --threads {{threads}}"
        f" {LEASE} --"
        " cocon pretrain {params.options:q} --manifest {input.videos:q} --shards {params.shards:q}"
        " --output-dir {params.folder:q} --log {output.curve:q} > {log:q} 2>&1 && {params.record}"


# The encoders go into a folder, because the views differ between data sets and a rule's outputs are fixed.
rule pretrain_stage2:
    input:
        videos=input_of(encoders.pretrain_stage2, "videos"),  # pretraining.csv
        shards=input_of(encoders.pretrain_stage2, "shards"),  # shards/*/*.h5
        start=input_of(encoders.pretrain_stage2, "start"),  # pretrain/stage1/*.safetensors, or random ones
        changed=rerun_marker(encoders.pretrain_stage2),
    output:
        encoders=directory(f"{RUN}pretrain/{{pretraining}}/together"),
        curve=f"{RUN}pretrain/{{pretraining}}/log.jsonl",
    log:
        f"{RUN}logs/pretrain/{{pretraining}}.log",
    benchmark:
        f"{RUN}benchmarks/pretrain/{{pretraining}}.tsv"
    wildcard_constraints:
        pretraining=values.any_of(PRESETS),
    threads: share_of(SHARING.of_pretraining, "threads", stage="stage2")
    resources:
        **resources_of_training("stage2"),
    params:
        options=options_of(encoders.pretrain_stage2),
        shards=shards_folder,
        nodes=JOBS.pretrain_stage2.nodes,
        processes=JOBS.pretrain_stage2.gpus,
        init=lambda wildcards, input: common_folder(input.start),
        seed=bind_wildcards(ablations.seed_in_words),
        record=record_of(encoders.pretrain_stage2),
    message:
        "Pretraining all views of {wildcards.dataset} together with the loss {wildcards.pretraining}{params.seed}"
    shell:
        f"{POSITION} cocon launch --nodes {{params.nodes}} --processes {{params.processes}} --threads {{threads}}"
        f" {LEASE} --"
        " cocon pretrain {params.options:q} --manifest {input.videos:q} --shards {params.shards:q}"
        " --init {params.init:q} --output-dir {output.encoders:q} --log {output.curve:q} > {log:q} 2>&1"
        " && {params.record}"


rule encoder:
    input:
        encoders=f"{RUN}pretrain/{{pretraining}}/together",
        damaged=bind_wildcards(extra_inputs.damaged_encoder),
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
    resources:
        **growing(runtime=10),
        mem_mb=500,
        disk_mb=DISK_MB,
    message:
        "Saving the encoder {wildcards.pretraining}/{wildcards.view}"
    shell:
        "cp {input.encoders:q}/{wildcards.view}.safetensors {output:q}.part > {log:q} 2>&1"
        " && mv {output:q}.part {output:q}"


rule teach:
    input:
        videos=input_of(distillation.teach, "videos"),  # pretraining.csv
        shards=input_of(distillation.teach, "shards"),  # shards/mobilenet/*.h5, and those of pose or mask
        changed=rerun_marker(distillation.teach),
    output:
        network=PATHS.student(),
        curve=PATHS.distillation_log(),
    log:
        f"{RUN}logs/pretrain/taught.log",
    benchmark:
        f"{RUN}benchmarks/pretrain/taught.tsv"
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.teaching_mb), runtime=20),
        disk_mb=DISK_MB,
    params:
        options=options_of(distillation.teach),
        shards=shards_folder,
        folder=output_folder,
        seed=bind_wildcards(ablations.seed_in_words),
        record=record_of(distillation.teach),
    message:
        "Training MobileNet's keypoint head on {wildcards.dataset}{params.seed}"
    shell:
        "cocon pretrain {params.options:q} --manifest {input.videos:q} --shards {params.shards:q}"
        " --threads {threads} --output-dir {params.folder:q} --log {output.curve:q} > {log:q} 2>&1"
        " && {params.record}"


rule export:
    input:
        encoders=input_of(export.export, "encoders"),  # pretrain/{pretraining}/*.safetensors
        shards=input_of(export.export, "shards"),  # shards/*/*.h5
        summary=input_of(export.export, "summary"),  # summary.json
        changed=rerun_marker(export.export),
    output:
        directory(f"{RESULTS}/{{dataset}}/export/{{pretraining}}"),
    log:
        f"{RESULTS}/{{dataset}}/logs/export_{{pretraining}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/export_{{pretraining}}.tsv"
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.networks_mb), runtime=10),
    params:
        options=options_of(export.export),
        more=lambda wildcards, input: cli_options(
            shards=shards_folder(wildcards, input), summary=input.summary
        ),
        record=record_of(export.export),
    message:
        "Exporting the encoders {wildcards.pretraining} of {wildcards.dataset}"
    shell:
        "cocon export --encoders {input.encoders:q} {params.options:q} {params.more:q} --output {output:q}"
        " > {log:q} 2>&1 && {params.record}"
