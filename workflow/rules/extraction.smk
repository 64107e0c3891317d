# From official lists, a table or a renderer to the manifest of a data set, and on to its shards.

# A rule lists every rendered clip as an output, which rules out wildcards. So each demo has its own rules.
for name, suffix in values.rendering(CONFIG).items():

    rule:
        name:
            f"render{suffix}"
        input:
            changed=rerun_marker(extraction.render, dataset=name),
        output:
            videos=checked(extraction.rendered)(PROJECT, name),
        log:
            f"{RESULTS}/{name}/logs/render.log",
        benchmark:
            f"{RESULTS}/{name}/benchmarks/render.tsv"
        threads: JOBS.render.threads
        resources:
            **growing(mem_mb=JOBS.render.memory_mb),
            runtime=JOBS.render.runtime_minutes,
        params:
            options=options_of(extraction.render, dataset=name),
            record=record_of(extraction.render, dataset=name),
        message:
            "Rendering the videos of the embedded demo"
        shell:
            f"{POSITION} cocon render {{params.options:q}} --processes {{threads}} > {{log:q}} 2>&1 && {{params.record}}"

    # Two persons in a frame: only the comparison of backends needs them.
    rule:
        name:
            f"render_pairs{suffix}"
        input:
            changed=rerun_marker(extraction.render_pairs, dataset=name),
        output:
            table=PATHS.pairs(name),
        log:
            f"{RESULTS}/{name}/logs/render_pairs.log",
        benchmark:
            f"{RESULTS}/{name}/benchmarks/render_pairs.tsv"
        threads: JOBS.render.threads
        resources:
            **growing(mem_mb=JOBS.render.memory_mb),
            runtime=JOBS.render.runtime_minutes,
        params:
            options=options_of(extraction.render_pairs, dataset=name),
            record=record_of(extraction.render_pairs, dataset=name),
        message:
            "Rendering videos with two persons in a frame"
        shell:
            "cocon render --persons 2 {params.options:q} --processes {threads} > {log:q} 2>&1 && {params.record}"


# The table of videos. A split can have its own, so that changing it leaves the other splits' results alone.
rule index:
    input:
        videos=input_of(extraction.index, "videos"),  # rendered videos, in a demo
        changed=rerun_marker(extraction.index),
    output:
        PATHS.manifest(suffix="{suffix}"),
    log:
        f"{RESULTS}/{{dataset}}/logs/index{{suffix}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/index{{suffix}}.tsv"
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.tables_mb), runtime=10),
    params:
        options=options_of(extraction.index),
        record=record_of(extraction.index),
    message:
        "Listing the files of {wildcards.dataset}"
    shell:
        "cocon index {params.options:q} --output {output:q} > {log:q} 2>&1 && {params.record}"


# The same table for pretraining. It changes with labels only where they choose the encoders (best_by: probe): a
# corrected label trains nothing again. (The probe during pretraining reads labels, for the curves; they are those
# of the time of training.)
rule index_for_pretraining:
    input:
        videos=input_of(extraction.index_for_pretraining, "videos"),  # rendered videos, in a demo
        changed=rerun_marker(extraction.index_for_pretraining),
    output:
        PATHS.training_videos(suffix="{suffix}"),
    log:
        f"{RESULTS}/{{dataset}}/logs/index_for_pretraining{{suffix}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/index_for_pretraining{{suffix}}.tsv"
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.tables_mb), runtime=10),
    params:
        options=options_of(extraction.index_for_pretraining),
        record=record_of(extraction.index_for_pretraining),
    message:
        "Listing the files of {wildcards.dataset} for pretraining"
    shell:
        "cocon index {params.options:q} --output {output:q} > {log:q} 2>&1 && {params.record}"


# This runs on the login node, since the other nodes of a cluster may have no network. They read the cache.
rule download:
    input:
        changed=rerun_marker(extraction.download),
    output:
        PATHS.download(),
    log:
        f"{RESULTS}/{{dataset}}/logs/download_{{view}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/download_{{view}}.tsv"
    wildcard_constraints:
        view=values.any_of(values.published_views(CONFIG)),
    localrule: True
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.download_mb)),
    params:
        options=options_of(extraction.download),
        source=bind_wildcards(extraction.source_of),
        record=record_of(extraction.download),
    message:
        "Getting the pretrained model {wildcards.view}, unless it is cached"
    shell:
        "cocon download {params.options:q} --output {output:q} -- {params.source:q} > {log:q} 2>&1"
        " && {params.record}"


# From videos to HDF5 shards, one job per view and shard.
#
# Each job first lists the videos of its shard, and refuses if their files are not those of the plan.

# The Python of a backend finds our code by PYTHONPATH. The folder is a parameter and no part of the command,
# so that moving it does not count as a change of the code.
CODE_FOLDER = code_for_others()
EXTRACT = (
    "PYTHONPATH={params.code:q}${{PYTHONPATH:+:$PYTHONPATH}}"
    f" {POSITION} cocon lease {LEASE} -- {{params.python}} -m view_extractors"
)


# MoveNet runs beside Snakemake, and the backend in its own Python.
rule check_backend:
    input:
        videos=bind_wildcards(extraction.rendered),
    output:
        temp(touch(PATHS.backend_check())),
    log:
        f"{RESULTS}/{{dataset}}/logs/check_{{view}}_{{backend}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/check_{{view}}_{{backend}}.tsv"
    wildcard_constraints:
        view="mask|pose",
    conda:
        bind_view(extraction.environment)
    resources:
        **growing(mem_mb=bind_view(NEEDS.extraction_mb), runtime=60),
        gpu=bind_view(GPUS.of_extraction),
    params:
        listing=bind_wildcards(backend_check.listing),
        table=f"{RESULTS}/{{dataset}}/logs/check_{{view}}_{{backend}}.videos.csv",
        options=bind_wildcards(backend_check.options),
        python=bind_view(extraction.python),
    message:
        "Checking the {wildcards.view}s of {wildcards.backend} against MoveNet, on frames of {wildcards.dataset}"
    shell:
        "cocon index {params.listing:q} --output {params.table:q} > {log:q} 2>&1 && "
        "cocon lease --gpus {resources.gpu} -- view-extractors check {wildcards.view} --manifest {params.table:q}"
        " --python {params.python} {params.options:q} > {log:q} 2>&1"
        " && cat {log:q}"


rule extract_in_one_pass:
    input:
        videos=bind_wildcards(extraction.rendered),
        models=bind_wildcards(extra_inputs.one_pass_models),
        checks=bind_wildcards(trial_inputs.before_all_views),
    output:
        temp(touch(PATHS.one_pass())),
    log:
        f"{RESULTS}/{{dataset}}/logs/extract/all_{{shard}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/extract/all_{{shard}}.tsv"
    threads: bind_wildcards(extra_inputs.one_pass_threads)
    resources:
        **growing(mem_mb=bind_wildcards(extra_inputs.one_pass_mb)),
        runtime=JOBS.extract.runtime_minutes,
        gpu=0,
        jobs_per_gpu=1,
        gpu_mb=0,
    params:
        listing=bind_wildcards(extra_inputs.one_pass_listing),
        code=CODE_FOLDER,
        python="python",
        arguments=bind_wildcards(extra_inputs.one_pass_arguments),
    message:
        "Extracting all views of {wildcards.dataset} in one pass, shard {wildcards.shard}"
    shell:
        "({params.listing}) > {log:q} 2>&1 && "
        f"{EXTRACT} {{params.arguments:q}} --threads {{threads}} >> {{log:q}} 2>&1"


rule extract:
    input:
        videos=input_of(extraction.extract, "videos"),  # rendered videos, in a demo
        model=input_of(extraction.extract, "model"),  # downloads/{view}.json, for a pretrained model
        changed=rerun_marker(extraction.extract),
        one_pass=bind_wildcards(extra_inputs.after_one_pass),
        checks=bind_wildcards(trial_inputs.before_extraction),
    output:
        stored(PATHS.shard()),
    log:
        f"{RESULTS}/{{dataset}}/logs/extract/{{view}}_{{shard}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/extract/{{view}}_{{shard}}.tsv"
    wildcard_constraints:
        view=values.any_of(values.extracted_views(CONFIG)),
    conda:
        bind_view(extraction.environment)
    threads: share_of(SHARING.of_extraction, "threads")
    resources:
        **growing(mem_mb=bind_view(NEEDS.extraction_mb)),
        **gpu_resources(SHARING.of_extraction),
        runtime=bind_view(NEEDS.minutes, rule="extract"),
        gpu=bind_view(GPUS.of_extraction),
    params:
        options=options_of(extraction.extract),
        listing=bind_wildcards(extraction.listing),
        table=f"{RESULTS}/{{dataset}}/logs/extract/{{view}}_{{shard}}.videos.csv",
        command=bind_view(extraction.command),
        code=CODE_FOLDER,
        python=bind_view(extraction.python),
        record=record_of(extraction.extract),
    message:
        "Extracting {wildcards.view} of {wildcards.dataset}, shard {wildcards.shard}"
    shell:
        "cocon index {params.listing:q} --output {params.table:q} > {log:q} 2>&1 && "
        f"{EXTRACT} {{params.command}} --manifest {{params.table:q}} {{params.options:q}}"
        " --threads {threads} --output {output:q} >> {log:q} 2>&1 && {params.record}"


ruleorder: extract_persons > extract


rule extract_persons:
    input:
        videos=input_of(extraction.extract, "videos"),  # rendered videos, in a demo
        model=input_of(extraction.extract, "model"),  # downloads/{view}.json, for a pretrained model
        changed=rerun_marker(extraction.extract),
        one_pass=bind_wildcards(extra_inputs.after_one_pass),
        one_network=bind_wildcards(extra_inputs.only_if_one_network),
        checks=bind_wildcards(trial_inputs.before_extraction),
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
        bind_view(extraction.environment)
    threads: share_of(SHARING.of_extraction, "threads")
    resources:
        **growing(mem_mb=bind_view(NEEDS.extraction_mb)),
        **gpu_resources(SHARING.of_extraction),
        runtime=bind_view(NEEDS.minutes, rule="extract"),
        gpu=bind_view(GPUS.of_extraction),
    params:
        options=options_of(extraction.extract),
        listing=bind_wildcards(extraction.listing),
        table=f"{RESULTS}/{{dataset}}/logs/extract/mask_pose_{{shard}}.videos.csv",
        code=CODE_FOLDER,
        python=bind_view(extraction.python),
        mask=bind_view(extraction.settings_of_extraction, view="mask"),
        record=record_of(extraction.extract),
    message:
        "Extracting mask and pose of {wildcards.dataset} in one pass, shard {wildcards.shard}"
    shell:
        "cocon index {params.listing:q} --output {params.table:q} > {log:q} 2>&1 && "
        f"{EXTRACT} pose --manifest {{params.table:q}} {{params.options:q}}"
        " --threads {threads} --output {output.pose:q} --also mask {output.mask:q}"
        " --also-settings mask {params.mask:q} >> {log:q} 2>&1 && {params.record}"


rule score_shards:
    input:
        shards=input_of(extraction.score_shards, "shards"),  # shards/*/*.h5
        changed=rerun_marker(extraction.score_shards),
    output:
        PATHS.scores_of_shards(),
    log:
        f"{RESULTS}/{{dataset}}/logs/scores.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/scores.tsv"
    wildcard_constraints:
        dataset=values.any_of(values.rendered(CONFIG)),
    resources:
        **growing(mem_mb=4000, runtime=60),
        disk_mb=DISK_MB,
    params:
        options=options_of(extraction.score_shards),
        shards=shards_folder,
        record=record_of(extraction.score_shards),
    message:
        "Scoring the views against the ground truth"
    shell:
        "view-extractors score --shards {params.shards:q} {params.options:q} --output {output:q} > {log:q} 2>&1"
        " && {params.record}"


rule score_backends:
    input:
        videos=input_of(extraction.score_backends, "videos"),  # rendered videos, in a demo
        manifest=input_of(extraction.score_backends, "manifest"),  # manifest.csv
        pairs=input_of(extraction.score_backends, "pairs"),  # the table of render_pairs
        changed=rerun_marker(extraction.score_backends),
    output:
        PATHS.scores_of_backends(),
    log:
        f"{RESULTS}/{{dataset}}/logs/backends.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/backends.tsv"
    wildcard_constraints:
        dataset=values.any_of(values.rendered(CONFIG)),
    resources:
        **growing(mem_mb=8000, runtime=240),
        gpu=bind_wildcards(GPUS.of_job),
    params:
        options=options_of(extraction.score_backends),
        record=record_of(extraction.score_backends),
    message:
        "Scoring every installed backend against the ground truth"
    shell:
        "cocon lease --gpus {resources.gpu} -- view-extractors compare --manifest {input.manifest:q}"
        " {params.options:q} --output {output:q} > {log:q} 2>&1 && {params.record}"


rule extract_signals:
    input:
        changed=rerun_marker(observed.extract_signals),
    output:
        stored(PATHS.shard(shard=SHARD)),
    log:
        f"{RESULTS}/{{dataset}}/logs/extract/{{view}}_{SHARD}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/extract/{{view}}_{SHARD}.tsv"
    wildcard_constraints:
        view=values.any_of(values.stored_signals(CONFIG)),
    resources:
        **growing(mem_mb=4000, runtime=60),
        disk_mb=DISK_MB,
    params:
        options=options_of(observed.extract_signals),
        record=record_of(observed.extract_signals),
    message:
        "Reading the files of the view {wildcards.view} of {wildcards.dataset}"
    shell:
        "cocon signals --view {wildcards.view} {params.options:q} --output {output:q} > {log:q} 2>&1"
        " && {params.record}"
