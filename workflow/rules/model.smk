# The model: one folder that labels new videos and embeds them for search.


rule model:
    input:
        unpack(
            inputs(
                form_jobs.model,
                reads=["manifest", "shards", "encoders", "features", "summary", "metrics", "events"],
            )
        ),
    output:
        directory(f"{RESULTS}/{{dataset}}/model"),
    log:
        f"{RESULTS}/{{dataset}}/logs/model.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/model.tsv"
    priority: 1  # it can be used while the report is computed
    conda:
        snakemake_environment
    resources:
        **growing(mem_mb=bind_wildcards(GPUS.memory_mb, job=GpuJob()), runtime=60),
        gpu=bind_wildcards(GPUS.of_job),
        disk_mb=DISK_MB,
    params:
        **parameters(form_jobs.model),
    message:
        "Fitting the model of {wildcards.dataset}"
    shell:
        "cocon lease --gpus {resources.gpu} --"
        " cocon model --manifest {input.manifest:q} --shards {params.shards:q} --encoders {input.encoders:q}"
        " {params.options:q} --threads {threads} --output {output:q} > {log:q} 2>&1 && {params.record}"
