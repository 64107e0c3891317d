# From official lists, a table or a renderer to the manifest of a data set.

# Every clip is declared, and outputs have wildcards or none: further rendered data sets have rules of their
# own.
for name, suffix in values.rendering(CONFIG).items():

    rule:
        name:
            f"render{suffix}"
        input:
            unpack(inputs(videos.render, dataset=name)),
        output:
            videos=checked(videos.rendered)(PROJECT, name),
        log:
            f"{RESULTS}/{name}/logs/render.log",
        benchmark:
            f"{RESULTS}/{name}/benchmarks/render.tsv"
        conda:
            beside_snakemake
        threads: JOBS.render.threads
        resources:
            mem_mb=growing(JOBS.render.memory_mb),
            runtime=growing(JOBS.render.runtime_minutes),
        params:
            **options_and_record(videos.render, dataset=name),
        message:
            "Rendering the videos of the embedded demo"
        shell:
            "cocon render {params.options:q} --processes {threads} > {log:q} 2>&1 && {params.record}"

    # Two persons in a frame: only the comparison of backends needs them.
    rule:
        name:
            f"render_pairs{suffix}"
        input:
            unpack(inputs(videos.render_pairs, dataset=name)),
        output:
            table=PATHS.pairs(name),
        log:
            f"{RESULTS}/{name}/logs/render_pairs.log",
        benchmark:
            f"{RESULTS}/{name}/benchmarks/render_pairs.tsv"
        conda:
            beside_snakemake
        threads: JOBS.render.threads
        resources:
            mem_mb=growing(JOBS.render.memory_mb),
            runtime=growing(JOBS.render.runtime_minutes),
        params:
            **options_and_record(videos.render_pairs, dataset=name),
        message:
            "Rendering videos with two persons in a frame"
        shell:
            "cocon render --persons 2 {params.options:q} --processes {threads} > {log:q} 2>&1 && {params.record}"


# Only the targets get_<data set> need its output: a run never starts a download by itself.
rule get:
    input:
        unpack(inputs(videos.get)),
    output:
        f"{RESULTS}/{{dataset}}/received.json",
    log:
        f"{RESULTS}/{{dataset}}/logs/get.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/get.tsv"
    wildcard_constraints:
        dataset=values.any_of(values.published(CONFIG)),
    localrule: True
    conda:
        beside_snakemake
    resources:
        mem_mb=2000,
    params:
        **options_and_record(videos.get),
    message:
        "Getting the archives and videos of a public data set"
    shell:
        "cocon data get {wildcards.dataset:q} {params.options:q} --output {output:q} > {log:q} 2>&1"
        " && {params.record}"


# Of one split, or of all: a change of one split of your own table does not affect the results of the others.
rule index:
    input:
        unpack(inputs(videos.index)),
    output:
        PATHS.manifest(suffix="{suffix}"),
    log:
        f"{RESULTS}/{{dataset}}/logs/index{{suffix}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/index{{suffix}}.tsv"
    conda:
        beside_snakemake
    resources:
        mem_mb=growing(2000),
        runtime=growing(10),
    params:
        **options_and_record(videos.index),
    message:
        "Listing the videos of {wildcards.dataset}"
    shell:
        "cocon index {params.options:q} --output {output:q} > {log:q} 2>&1 && {params.record}"


# The same table for pretraining. It changes with labels only where they choose the encoders (best_by: probe): a
# corrected label trains nothing again. (The probe during pretraining reads labels, for the curves; they are those
# of the time of training.)
rule index_for_pretraining:
    input:
        unpack(inputs(videos.index_for_pretraining)),
    output:
        PATHS.training_videos(suffix="{suffix}"),
    log:
        f"{RESULTS}/{{dataset}}/logs/index_for_pretraining{{suffix}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/index_for_pretraining{{suffix}}.tsv"
    conda:
        beside_snakemake
    resources:
        mem_mb=growing(2000),
        runtime=growing(10),
    params:
        **options_and_record(videos.index_for_pretraining),
    message:
        "Listing the videos of {wildcards.dataset} for pretraining"
    shell:
        "cocon index {params.options:q} --output {output:q} > {log:q} 2>&1 && {params.record}"
