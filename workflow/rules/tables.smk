# From metrics to the audit, the summary, the paper's table (of the data sets under `paper`), and the report.


rule audit:
    input:
        unpack(inputs(tables.audit, reads=["manifest", "shards", "features"])),
    output:
        PATHS.audit(),
    log:
        f"{RESULTS}/{{dataset}}/logs/audit.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/audit.tsv"
    conda:
        snakemake_environment
    resources:
        **growing(mem_mb=4000, runtime=120),
        disk_mb=DISK_MB,
    params:
        **parameters(tables.audit),
    message:
        "Looking for duplicates and wrong labels in {wildcards.dataset}"
    shell:
        "cocon audit --manifest {input.manifest:q} --shards {params.shards:q} {params.options:q}"
        " --output {output:q} > {log:q} 2>&1 && {params.record}"


rule summary:
    input:
        unpack(inputs(form_jobs.summary, reads=["metrics", "audit"])),
    output:
        json=f"{RESULTS}/{{dataset}}/summary.json",
        table=report(
            f"{RESULTS}/{{dataset}}/summary.csv",
            caption="../report/summary.rst",
            category="Accuracy",
            labels={"data set": "{dataset}"},
        ),
    log:
        f"{RESULTS}/{{dataset}}/logs/summary.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/summary.tsv"
    conda:
        snakemake_environment
    resources:
        **growing(mem_mb=2000, runtime=10),
    params:
        **parameters(form_jobs.summary),
    message:
        "Summarising the results of {wildcards.dataset}"
    shell:
        "cocon summary {params.options:q} --output {output.json:q}"
        " --csv {output.table:q} > {log:q} 2>&1 && {params.record}"


rule paper_cells:
    input:
        unpack(inputs(tables.paper_cells, reads=["metrics"])),
    output:
        json=f"{RESULTS}/{{dataset}}/paper.json",
        table=f"{RESULTS}/{{dataset}}/paper.csv",
    log:
        f"{RESULTS}/{{dataset}}/logs/paper.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/paper.tsv"
    conda:
        snakemake_environment
    resources:
        **growing(mem_mb=2000, runtime=10),
    params:
        **parameters(tables.paper_cells),
    message:
        "Collecting the results of {wildcards.dataset} for the paper's table"
    shell:
        "cocon summary --metrics {input.metrics:q} {params.options:q} --output {output.json:q}"
        " --csv {output.table:q} > {log:q} 2>&1 && {params.record}"


rule reproduce_paper:
    input:
        unpack(inputs(tables.reproduce_paper, reads=["cells"])),
    output:
        json=f"{RESULTS}/paper.json",
        table=report(f"{RESULTS}/paper.csv", caption="../report/paper.rst", category="Accuracy"),
    log:
        f"{RESULTS}/paper.log",
    benchmark:
        f"{RESULTS}/paper.tsv"
    conda:
        snakemake_environment
    resources:
        **growing(mem_mb=2000, runtime=10),
    params:
        **parameters(tables.reproduce_paper),
    message:
        "Writing the paper's table, with our results beside the published ones"
    shell:
        "cocon summary --paper {input.cells:q} --output {output.json:q} --csv {output.table:q} > {log:q} 2>&1"
        " && cat {log:q} && {params.record}"


rule page:
    input:
        unpack(inputs(form_jobs.page, reads=["manifest", "summary", "audit", "events", "shards", "truth"])),
    output:
        report(
            f"{RESULTS}/{{dataset}}/report.html",
            caption="../report/page.rst",
            category="Report",
            labels={"data set": "{dataset}"},
        ),
    log:
        f"{RESULTS}/{{dataset}}/logs/report.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/report.tsv"
    conda:
        snakemake_environment
    resources:
        **growing(mem_mb=4000, runtime=60),
        disk_mb=DISK_MB,
    params:
        **parameters(form_jobs.page),
        results=output_folder,
    message:
        "Writing the report of {wildcards.dataset}"
    shell:
        "cocon report --results {params.results:q} --manifest {input.manifest:q} --shards {params.shards:q}"
        " --summary {input.summary:q} {params.options:q} --output {output:q} > {log:q} 2>&1"
        " && {params.record}"
