# What each term of the loss is worth: several pretrainings by one budget, over several seeds and splits.


rule relations:
    input:
        unpack(inputs(ablations.relations, reads=["manifest", "views"])),
    output:
        f"{RUN}evaluation/{{pretraining}}/relations_split{{split}}.json",
    log:
        f"{RUN}logs/evaluation/relations_{{pretraining}}_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/relations_{{pretraining}}_split{{split}}.tsv"
    conda:
        snakemake_environment
    resources:
        **growing(mem_mb=4000, runtime=10),
    params:
        **parameters(ablations.relations),
        features=BINDINGS.files_by_view,
    message:
        "Comparing the classes of {wildcards.dataset} in all views of {wildcards.pretraining}"
    shell:
        "cocon relations --manifest {input.manifest:q} --features {params.features:q}"
        " --split {wildcards.split:q} {params.options:q} --output {output:q} > {log:q} 2>&1"
        " && {params.record}"


rule neighbours:
    input:
        unpack(inputs(ablations.neighbours, reads=["manifest", "views"])),
    output:
        f"{RUN}evaluation/{{pretraining}}/neighbours_split{{split}}.json",
    log:
        f"{RUN}logs/evaluation/neighbours_{{pretraining}}_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/neighbours_{{pretraining}}_split{{split}}.tsv"
    conda:
        snakemake_environment
    resources:
        **growing(mem_mb=4000, runtime=10),
    params:
        **parameters(ablations.neighbours),
        features=BINDINGS.files_by_view,
    message:
        "Measuring the similarity within classes of {wildcards.dataset} for {wildcards.pretraining}"
    shell:
        "cocon neighbours --manifest {input.manifest:q} --features {params.features:q}"
        " --split {wildcards.split:q} {params.options:q} --output {output:q} > {log:q} 2>&1"
        " && {params.record}"


rule frame_size:
    input:
        unpack(inputs(ablations.frame_size, reads=["manifest", "shards"])),
    output:
        PATHS.frame_size(),
    log:
        f"{RESULTS}/{{dataset}}/logs/evaluation/frame_size_split{{split}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/evaluation/frame_size_split{{split}}.tsv"
    conda:
        snakemake_environment
    resources:
        **growing(mem_mb=2000, runtime=10),
        disk_mb=DISK_MB,
    params:
        **parameters(ablations.frame_size),
    message:
        "Classifying {wildcards.dataset} by frame size alone, as a baseline"
    shell:
        "cocon sizes --manifest {input.manifest:q} --shards {params.shards:q} --split {wildcards.split:q}"
        " {params.options:q} --output {output:q} > {log:q} 2>&1 && {params.record}"


rule compare:
    input:
        unpack(
            inputs(
                ablations.compare,
                reads=["manifest", "metrics", "scores", "relations", "neighbours", "sizes"],
            )
        ),
    output:
        json=f"{RESULTS}/{{dataset}}/ablation_{{ablation}}.json",
        table=report(
            f"{RESULTS}/{{dataset}}/ablation_{{ablation}}.csv",
            caption="../report/ablation.rst",
            category="Accuracy",
            labels={"ablation": "{ablation}"},
        ),
    log:
        f"{RESULTS}/{{dataset}}/logs/ablation_{{ablation}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/ablation_{{ablation}}.tsv"
    wildcard_constraints:
        dataset=values.datasets_of(CONFIG, CONFIG.ablations),
    conda:
        snakemake_environment
    resources:
        **growing(mem_mb=4000, runtime=60),
    params:
        **parameters(ablations.compare),
    message:
        "Comparing the pretrainings of the ablation {wildcards.ablation}"
    shell:
        "cocon ablation {params.options:q} --manifest {input.manifest:q} --output {output.json:q}"
        " --csv {output.table:q} > {log:q} 2>&1 && cat {log:q} && {params.record}"


rule curves:
    input:
        unpack(inputs(ablations.curves, reads=["logs"])),
    output:
        report(
            f"{RESULTS}/{{dataset}}/ablation_{{ablation}}.svg",
            caption="../report/curves.rst",
            category="Accuracy",
            labels={"ablation": "{ablation}"},
        ),
    log:
        f"{RESULTS}/{{dataset}}/logs/curves_{{ablation}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/curves_{{ablation}}.tsv"
    wildcard_constraints:
        dataset=values.datasets_of(CONFIG, ablations.with_curves(CONFIG)),
    conda:
        snakemake_environment
    resources:
        **growing(mem_mb=1000, runtime=10),
    params:
        **parameters(ablations.curves),
    message:
        "Plotting the training curves of the ablation {wildcards.ablation}"
    shell:
        "cocon curves {params.options:q} --output {output:q} > {log:q} 2>&1 && {params.record}"
