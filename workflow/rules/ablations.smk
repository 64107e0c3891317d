# What each term of the loss is worth: several pretrainings by one budget, over several seeds and splits.


rule copies:
    input:
        manifest=input_of(ablations.copies, "manifest"),  # manifest.csv
        shards=input_of(ablations.copies, "shards"),  # shards/*/*.h5
        changed=rerun_marker(ablations.copies),
    output:
        PATHS.copies(),
    log:
        f"{RESULTS}/{{dataset}}/logs/copies.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/copies.tsv"
    resources:
        **growing(
            mem_mb=bind_wildcards(NEEDS.report_mb),
            runtime=bind_wildcards(NEEDS.classifier_minutes, basic=120),
        ),
        disk_mb=DISK_MB,
    params:
        options=options_of(ablations.copies),
        shards=shards_folder,
        record=record_of(ablations.copies),
    message:
        "Looking for copies among the test clips of {wildcards.dataset}"
    shell:
        "cocon audit --manifest {input.manifest:q} --shards {params.shards:q} {params.options:q}"
        " --output {output:q} > {log:q} 2>&1 && {params.record}"


rule relations:
    input:
        manifest=input_of(ablations.relations, "manifest"),  # manifest.csv
        views=input_of(ablations.relations, "views"),  # features/{pretraining}/*.h5
        copies=input_of(ablations.relations, "copies"),  # evaluation/copies.json
        changed=rerun_marker(ablations.relations),
    output:
        f"{RUN}evaluation/{{pretraining}}/relations_split{{split}}.json",
    log:
        f"{RUN}logs/evaluation/relations_{{pretraining}}_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/relations_{{pretraining}}_split{{split}}.tsv"
    resources:
        **resources_of_probe(),
    params:
        options=options_of(ablations.relations),
        features=BINDINGS.files_by_view,
        seed=bind_wildcards(ablations.seed_in_words),
        record=record_of(ablations.relations),
    message:
        "Comparing the classes of {wildcards.dataset} in all views of {wildcards.pretraining}{params.seed}"
    shell:
        "cocon relations --manifest {input.manifest:q} --features {params.features:q}"
        " --split {wildcards.split:q} {params.options:q} --output {output:q} > {log:q} 2>&1"
        " && {params.record}"


rule neighbours:
    input:
        manifest=input_of(ablations.neighbours, "manifest"),  # manifest.csv
        views=input_of(ablations.neighbours, "views"),  # features/{pretraining}/*.h5
        copies=input_of(ablations.neighbours, "copies"),  # evaluation/copies.json
        changed=rerun_marker(ablations.neighbours),
    output:
        f"{RUN}evaluation/{{pretraining}}/neighbours_split{{split}}.json",
    log:
        f"{RUN}logs/evaluation/neighbours_{{pretraining}}_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/neighbours_{{pretraining}}_split{{split}}.tsv"
    resources:
        **resources_of_probe(),
    params:
        options=options_of(ablations.neighbours),
        features=BINDINGS.files_by_view,
        seed=bind_wildcards(ablations.seed_in_words),
        record=record_of(ablations.neighbours),
    message:
        "Measuring the similarity within classes of {wildcards.dataset} for {wildcards.pretraining}{params.seed}"
    shell:
        "cocon neighbours --manifest {input.manifest:q} --features {params.features:q}"
        " --split {wildcards.split:q} {params.options:q} --output {output:q} > {log:q} 2>&1"
        " && {params.record}"


rule frame_size:
    input:
        manifest=input_of(ablations.frame_size, "manifest"),  # manifest.csv
        shards=input_of(ablations.frame_size, "shards"),  # shards/*/*.h5
        copies=input_of(ablations.frame_size, "copies"),  # evaluation/copies.json
        changed=rerun_marker(ablations.frame_size),
    output:
        PATHS.frame_size(),
    log:
        f"{RESULTS}/{{dataset}}/logs/evaluation/frame_size_split{{split}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/evaluation/frame_size_split{{split}}.tsv"
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.scores_mb), runtime=10),
        disk_mb=DISK_MB,
    params:
        options=options_of(ablations.frame_size),
        shards=shards_folder,
        record=record_of(ablations.frame_size),
    message:
        "Classifying {wildcards.dataset} by frame size alone, as a baseline"
    shell:
        "cocon sizes --manifest {input.manifest:q} --shards {params.shards:q} --split {wildcards.split:q}"
        " {params.options:q} --output {output:q} > {log:q} 2>&1 && {params.record}"


rule compare:
    input:
        manifest=input_of(ablations.compare, "manifest"),  # manifest.csv
        metrics=input_of(ablations.compare, "metrics"),  # evaluation/*/*/*.json
        scores=input_of(ablations.compare, "scores"),  # evaluation/*/*/*.npz
        relations=input_of(ablations.compare, "relations"),  # evaluation/*/relations_*.json
        neighbours=input_of(ablations.compare, "neighbours"),  # evaluation/*/neighbours_*.json
        sizes=input_of(ablations.compare, "sizes"),  # evaluation/frame_size_*.json
        copies=input_of(ablations.compare, "copies"),  # evaluation/copies.json
        changed=rerun_marker(ablations.compare),
    output:
        json=f"{RESULTS}/{{dataset}}/ablation_{{ablation}}.json",
        table=report(
            f"{RESULTS}/{{dataset}}/ablation_{{ablation}}.csv",
            caption="../report/ablation.rst",
            category="Accuracy",
            labels={"ablation": "{ablation}"},
        ),
        latex=f"{RESULTS}/{{dataset}}/ablation_{{ablation}}.tex",
        markdown=f"{RESULTS}/{{dataset}}/ablation_{{ablation}}.md",
    log:
        f"{RESULTS}/{{dataset}}/logs/ablation_{{ablation}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/ablation_{{ablation}}.tsv"
    wildcard_constraints:
        dataset=values.datasets_of(CONFIG, CONFIG.ablations),
    resources:
        **resources_of_probe(),
    params:
        options=options_of(ablations.compare),
        record=record_of(ablations.compare),
    message:
        "Comparing the pretrainings of the ablation {wildcards.ablation}"
    shell:
        "cocon ablation {params.options:q} --manifest {input.manifest:q} --output {output.json:q}"
        " --csv {output.table:q} --latex {output.latex:q} --markdown {output.markdown:q} > {log:q} 2>&1"
        " && cat {log:q} && {params.record}"


rule figure:
    input:
        table=input_of(ablations.figure, "table"),  # ablation_{ablation}.json
        changed=rerun_marker(ablations.figure),
    output:
        report(
            f"{RESULTS}/{{dataset}}/ablation_{{ablation}}.{{kind}}.svg",
            caption="../report/figure.rst",
            category="Accuracy",
            labels={"ablation": "{ablation}, {kind}"},
        ),
    log:
        f"{RESULTS}/{{dataset}}/logs/figure_{{ablation}}.{{kind}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/figure_{{ablation}}.{{kind}}.tsv"
    wildcard_constraints:
        dataset=values.datasets_of(CONFIG, CONFIG.ablations),
        ablation=values.any_of(CONFIG.ablations),
        kind=r"[^/]+",
    resources:
        **growing(mem_mb=1000, runtime=10),
    params:
        record=record_of(ablations.figure),
    message:
        "Drawing the figure {wildcards.kind} of the ablation {wildcards.ablation}"
    shell:
        "cocon curves --ablation {input.table:q} --figure {wildcards.kind} --output {output:q}"
        " > {log:q} 2>&1 && {params.record}"


rule curves:
    input:
        logs=input_of(ablations.curves, "logs"),  # pretrain/*/*log.jsonl
        changed=rerun_marker(ablations.curves),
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
        ablation=values.any_of(ablations.with_curves(CONFIG)),
    resources:
        **growing(mem_mb=1000, runtime=10),
    params:
        options=options_of(ablations.curves),
        record=record_of(ablations.curves),
    message:
        "Plotting the training curves of the ablation {wildcards.ablation}"
    shell:
        "cocon curves {params.options:q} --output {output:q} > {log:q} 2>&1 && {params.record}"
