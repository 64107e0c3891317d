# From videos to HDF5 shards, one job per view and shard.
#
# Each job lists the videos of its shard by itself, and refuses if they are not those of the plan.

# PYTHONPATH for a Python without the project installed; a user's own entries stay behind it.
CODE = code_for_others()
EXTRACT = (
    f"PYTHONPATH={quote(CODE)}${{{{PYTHONPATH:+:$PYTHONPATH}}}}"
    " cocon lease --gpus {resources.gpu} -- {params.python:q} -m view_extractors"
)


rule extract:
    input:
        unpack(inputs(extraction.extract)),
    output:
        stored(PATHS.shard()),
    log:
        f"{RESULTS}/{{dataset}}/logs/extract/{{view}}_{{shard}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/extract/{{view}}_{{shard}}.tsv"
    conda:
        of(extraction.environment)
    threads: of(GPUS.threads_of_extraction)
    resources:
        mem_mb=growing(of(GPUS.memory_mb_of_extraction)),
        runtime=growing(JOBS.extract.runtime_minutes),
        gpu=of(GPUS.of_extraction),
    params:
        **options_and_record(extraction.extract),
        listing=of(extraction.listing),
        table=f"{RESULTS}/{{dataset}}/logs/extract/{{view}}_{{shard}}.videos.csv",
        python=of(extraction.python),
    message:
        "Extracting {wildcards.view} of {wildcards.dataset}, shard {wildcards.shard}"
    shell:
        "cocon index {params.listing:q} --output {params.table:q} > {log:q} 2>&1 && "
        f"{EXTRACT} {{wildcards.view}} --manifest {{params.table:q}} --remember {{params.options:q}}"
        " --threads {threads} --output {output:q} >> {log:q} 2>&1 && {params.record}"


ruleorder: extract_persons > extract


rule extract_persons:
    input:
        unpack(inputs(extraction.extract)),
    output:
        mask=stored(PATHS.shard(view="mask")),
        pose=stored(PATHS.shard(view="pose")),
    log:
        f"{RESULTS}/{{dataset}}/logs/extract/mask_pose_{{shard}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/extract/mask_pose_{{shard}}.tsv"
    wildcard_constraints:
        dataset=values.any_of(values.extracting_persons_in_one_pass(CONFIG)),
    conda:
        of(extraction.environment)
    threads: of(GPUS.threads_of_extraction)
    resources:
        mem_mb=growing(of(GPUS.memory_mb_of_extraction)),
        runtime=growing(JOBS.extract.runtime_minutes),
        gpu=of(GPUS.of_extraction),
    params:
        **options_and_record(extraction.extract),
        listing=of(extraction.listing),
        table=f"{RESULTS}/{{dataset}}/logs/extract/mask_pose_{{shard}}.videos.csv",
        python=of(extraction.python),
        mask=of(extraction.settings_of_extraction, view="mask"),
    message:
        "Extracting mask and pose of {wildcards.dataset} in one pass, shard {wildcards.shard}"
    shell:
        "cocon index {params.listing:q} --output {params.table:q} > {log:q} 2>&1 && "
        f"{EXTRACT} pose --manifest {{params.table:q}} --remember {{params.options:q}}"
        " --threads {threads} --output {output.pose:q} --also mask {output.mask:q}"
        " --also-settings mask {params.mask:q} >> {log:q} 2>&1 && {params.record}"


rule score_shards:
    input:
        unpack(inputs(extraction.score_shards)),
    output:
        PATHS.scores_of_shards(),
    log:
        f"{RESULTS}/{{dataset}}/logs/scores.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/scores.tsv"
    wildcard_constraints:
        dataset=values.any_of(values.rendered(CONFIG)),
    conda:
        beside_snakemake
    resources:
        disk_mb=DISK_MB,
        mem_mb=growing(4000),
        runtime=growing(60),
    params:
        **options_and_record(extraction.score_shards),
        shards=folder_of_shards,
    message:
        "Comparing the views with the truth"
    shell:
        "view-extractors score --shards {params.shards:q} {params.options:q} --output {output:q} > {log:q} 2>&1"
        " && {params.record}"


rule score_backends:
    input:
        unpack(inputs(extraction.score_backends)),
    output:
        PATHS.scores_of_backends(),
    log:
        f"{RESULTS}/{{dataset}}/logs/backends.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/backends.tsv"
    wildcard_constraints:
        dataset=values.any_of(values.rendered(CONFIG)),
    conda:
        beside_snakemake
    resources:
        gpu=of(GPUS.of_job),
        mem_mb=growing(8000),
        runtime=growing(240),
    params:
        **options_and_record(extraction.score_backends),
    message:
        "Comparing every installed backend with the truth"
    shell:
        "cocon lease --gpus {resources.gpu} -- view-extractors compare --manifest {input.manifest:q}"
        " {params.options:q} --output {output:q} > {log:q} 2>&1 && {params.record}"
