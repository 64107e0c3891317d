# The model: one folder that labels new videos and embeds them for search.


rule model:
    input:
        manifest=input_of(form_jobs.model, "manifest"),  # manifest.csv
        shards=input_of(form_jobs.model, "shards"),  # shards/*/*.h5
        encoders=input_of(form_jobs.model, "encoders"),  # pretrain/*/*.safetensors
        features=input_of(form_jobs.model, "features"),  # features/*/*.h5
        classifiers=input_of(form_jobs.model, "classifiers"),  # evaluation/*/*/*.safetensors
        summary=input_of(form_jobs.model, "summary"),  # summary.json
        metrics=input_of(form_jobs.model, "metrics"),  # evaluation/*/*/*.json
        events=input_of(form_jobs.model, "events"),  # the result of the rule events or motifs
        changed=rerun_marker(form_jobs.model),
    output:
        directory(f"{RESULTS}/{{dataset}}/model"),
    log:
        f"{RESULTS}/{{dataset}}/logs/model.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/model.tsv"
    priority: 1  # it can be used while the report is computed
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.model_mb), runtime=bind_wildcards(NEEDS.classifier_minutes)),
        gpu=bind_wildcards(GPUS.of_job),
        disk_mb=DISK_MB,
    params:
        options=options_of(form_jobs.model),
        shards=shards_folder,
        record=record_of(form_jobs.model),
    message:
        "Fitting the model of {wildcards.dataset}"
    shell:
        "cocon lease --gpus {resources.gpu} --"
        " cocon model --manifest {input.manifest:q} --shards {params.shards:q} --encoders {input.encoders:q}"
        " {params.options:q} --threads {threads} --output {output:q} > {log:q} 2>&1 && {params.record}"
