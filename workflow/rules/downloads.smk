# Public data sets. The jobs of a data set follow from its lists, so its download is a checkpoint: Snakemake
# plans the rest once it is done.


checkpoint get:
    input:
        changed=rerun_marker(extraction.get),
        lost=bind_wildcards(extra_inputs.lost_videos),
    output:
        PATHS.received(),
    log:
        f"{RESULTS}/{{dataset}}/logs/get.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/get.tsv"
    wildcard_constraints:
        dataset=values.any_of(values.published(CONFIG)),
    localrule: True
    resources:
        mem_mb=2000,
    params:
        options=options_of(extraction.get),
        scope=lambda wildcards: downloads.scope_of_download(
            CONFIG, SESSION.request.targets, wildcards.dataset
        ),
        record=record_of(extraction.get),
    message:
        "Downloading, verifying and unpacking the videos of {wildcards.dataset}"
    shell:
        "cocon data get {wildcards.dataset:q} {params.options:q} {params.scope} --output {output:q}"
        " > {log:q} 2>&1 && {params.record}"
