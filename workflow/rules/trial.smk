# Before the long extraction of a public data set, every stage is tried on a few videos. A rule try_<name> gets
# the resources of the rule <name>, also those of a profile, but it is timed with a GPU to itself.

TRIAL = trial.folder(PROJECT)
TRIAL_MINUTES = 30
TRY_TRAINING = (
    "cocon launch --nodes {params.nodes} --processes {params.processes} --threads {threads}"
    " --gpus {resources.gpu} --"
    " cocon trial train {params.options:q} --shards {params.patterns:q} --output {output:q} > {log:q} 2>&1"
    " && {params.record}"
)


rule try_extract:
    input:
        model=input_of(trial.try_extract, "model"),  # downloads/{view}.json, for a pretrained model
        changed=rerun_marker(trial.try_extract),
    output:
        f"{TRIAL}/extract/{{view}}.json",
    log:
        f"{RESULTS}/{{dataset}}/logs/trial/extract_{{view}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/trial/extract_{{view}}.tsv"
    conda:
        bind_view(extraction.environment)
    threads: share_of(SHARING.of_extraction, "threads")
    resources:
        **growing(mem_mb=bind_view(NEEDS.extraction_mb)),
        runtime=JOBS.extract.runtime_minutes,
        gpu=bind_view(GPUS.of_extraction),
        jobs_per_gpu=1,
        gpu_mb=share_of(SHARING.of_extraction, "gpu_mb"),
        timed_cores=SESSION.machine.timed_cores,
    params:
        options=options_of(trial.try_extract),
        listing=bind_wildcards(trial.listing),
        table=f"{RESULTS}/{{dataset}}/logs/trial/extract_{{view}}.videos.csv",
        command=bind_view(extraction.command),
        code=CODE_FOLDER,
        python=bind_view(extraction.python),
        record=record_of(trial.try_extract),
    message:
        "Trying the extraction of {wildcards.view} on a few videos of {wildcards.dataset}"
    shell:
        "cocon index {params.listing:q} --output {params.table:q} > {log:q} 2>&1 && "
        f"{EXTRACT} {{params.command}} --manifest {{params.table:q}} {{params.options:q}}"
        " --threads {threads} --speeds {output:q} >> {log:q} 2>&1 && {params.record}"


for stage in ("pretrain_stage1", "pretrain_stage2"):
    section = getattr(JOBS, stage)

    rule:
        name:
            f"try_{stage}"
        input:
            changed=rerun_marker(trial.try_pretraining),
            samples=bind_wildcards(trial_inputs.samples),
        output:
            f"{TRIAL}/{stage}/{{training}}.json",
        log:
            f"{RESULTS}/{{dataset}}/logs/trial/{stage}_{{training}}.log",
        benchmark:
            f"{RESULTS}/{{dataset}}/benchmarks/trial/{stage}_{{training}}.tsv"
        threads: bind_wildcards(GPUS.threads_of_trial, job=section, count=section.gpus)
        resources:
            **(resources_of_training(stage.removeprefix("pretrain_")) | growing(runtime=TRIAL_MINUTES)),
            timed_cores=SESSION.machine.timed_cores,
        params:
            options=options_of(trial.try_pretraining),
            patterns=bind_wildcards(trial.shard_patterns),
            nodes=section.nodes,
            processes=section.gpus,
            record=record_of(trial.try_pretraining),
        message:
            "Trying a few steps of the pretraining {wildcards.training} on {wildcards.dataset}"
        shell:
            TRY_TRAINING


rule try_finetune:
    input:
        changed=rerun_marker(trial.try_finetune),
        samples=bind_wildcards(trial_inputs.samples),
    output:
        f"{TRIAL}/finetune/{{training}}.json",
    log:
        f"{RESULTS}/{{dataset}}/logs/trial/finetune_{{training}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/trial/finetune_{{training}}.tsv"
    threads: bind_wildcards(GPUS.threads_of_trial, job=JOBS.finetune)
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.tried_finetuning_mb), runtime=TRIAL_MINUTES),
        gpu=bind_wildcards(GPUS.of_job),
        mpi=CALLS_SRUN,
        timed_cores=SESSION.machine.timed_cores,
    params:
        options=options_of(trial.try_finetune),
        patterns=bind_wildcards(trial.shard_patterns),
        nodes=1,
        processes=1,
        record=record_of(trial.try_finetune),
    message:
        "Trying a few steps of the protocol {wildcards.training} on {wildcards.dataset}"
    shell:
        TRY_TRAINING


rule trial:
    input:
        speeds=bind_wildcards(trial_inputs.speeds),
        checks=bind_wildcards(trial_inputs.checks),
    output:
        trial.summary_file(PROJECT),
    log:
        f"{RESULTS}/{{dataset}}/logs/trial/estimate.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/trial/estimate.tsv"
    localrule: True
    resources:
        **growing(mem_mb=2000, runtime=10),
    params:
        options=bind_wildcards(trial_inputs.estimate_options),
    message:
        "Estimating the time for {wildcards.dataset} from the speeds of the smoke test"
    shell:
        "cocon trial estimate {input.speeds:q} {params.options:q} --output {output:q} > {log:q} 2>&1"
        " && cat {log:q}"
