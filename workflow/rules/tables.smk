# From metrics to the audit, the summary, the paper's table (of the data sets under `paper`), and the report.


rule audit:
    input:
        manifest=input_of(tables.audit, "manifest"),  # manifest.csv
        shards=input_of(tables.audit, "shards"),  # shards/*/*.h5
        features=input_of(tables.audit, "features"),  # features/*/*.h5
        changed=rerun_marker(tables.audit),
    output:
        PATHS.audit(),
    log:
        f"{RESULTS}/{{dataset}}/logs/audit.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/audit.tsv"
    resources:
        **growing(
            mem_mb=bind_wildcards(NEEDS.report_mb),
            runtime=bind_wildcards(NEEDS.classifier_minutes, basic=120),
        ),
        disk_mb=DISK_MB,
    params:
        options=options_of(tables.audit),
        shards=shards_folder,
        record=record_of(tables.audit),
    message:
        "Looking for duplicates and wrong labels in {wildcards.dataset}"
    shell:
        "cocon audit --manifest {input.manifest:q} --shards {params.shards:q} {params.options:q}"
        " --output {output:q} > {log:q} 2>&1 && {params.record}"


rule summary:
    input:
        metrics=input_of(form_jobs.summary, "metrics"),  # evaluation/*/*/*.json
        audit=input_of(form_jobs.summary, "audit"),  # audit.json
        manifest=input_of(form_jobs.summary, "manifest"),  # manifest.csv
        features=input_of(form_jobs.summary, "features"),  # features/*/*.h5, if pretrainings are compared
        base=bind_wildcards(extra_inputs.summary_of_base),
        changed=rerun_marker(form_jobs.summary),
    output:
        json=f"{RESULTS}/{{dataset}}/summary.json",
        table=report(
            f"{RESULTS}/{{dataset}}/summary.csv",
            caption="../report/summary.rst",
            category="Accuracy",
            labels={"dataset": "{dataset}"},
        ),
    log:
        f"{RESULTS}/{{dataset}}/logs/summary.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/summary.tsv"
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.summary_mb), runtime=10),
    params:
        options=options_of(form_jobs.summary),
        record=record_of(form_jobs.summary),
    message:
        "Summarising the results of {wildcards.dataset}"
    shell:
        "cocon summary {params.options:q} --output {output.json:q}"
        " --csv {output.table:q} > {log:q} 2>&1 && {params.record}"


rule paper_cells:
    input:
        metrics=input_of(tables.paper_cells, "metrics"),  # evaluation/*/*/*.json
        changed=rerun_marker(tables.paper_cells),
    output:
        json=f"{RESULTS}/{{dataset}}/paper.json",
        table=f"{RESULTS}/{{dataset}}/paper.csv",
    log:
        f"{RESULTS}/{{dataset}}/logs/paper.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/paper.tsv"
    resources:
        **growing(mem_mb=2000, runtime=10),
    params:
        options=options_of(tables.paper_cells),
        record=record_of(tables.paper_cells),
    message:
        "Collecting the results of {wildcards.dataset} for the paper's table"
    shell:
        "cocon summary {params.options:q} --output {output.json:q}"
        " --csv {output.table:q} > {log:q} 2>&1 && {params.record}"


rule reproduce_paper:
    input:
        *SESSION.downloads.paper_downloads(),
        # paper.json of each data set
        cells=SESSION.downloads.after_paper_downloads(input_of(tables.reproduce_paper, "cells")),
        changed=rerun_marker(tables.reproduce_paper),
    output:
        json=f"{RESULTS}/paper.json",
        table=report(f"{RESULTS}/paper.csv", caption="../report/paper.rst", category="Accuracy"),
    log:
        f"{RESULTS}/paper.log",
    benchmark:
        f"{RESULTS}/paper.tsv"
    resources:
        **growing(mem_mb=2000, runtime=10),
    params:
        record=record_of(tables.reproduce_paper),
    message:
        "Writing the paper's table, with our results beside the published ones"
    shell:
        "cocon summary --paper {input.cells:q} --output {output.json:q} --csv {output.table:q} > {log:q} 2>&1"
        " && cat {log:q} && {params.record}"


rule page:
    input:
        manifest=input_of(form_jobs.page, "manifest"),  # manifest.csv
        summary=input_of(form_jobs.page, "summary"),  # summary.json
        audit=input_of(form_jobs.page, "audit"),  # audit.json
        events=input_of(form_jobs.page, "events"),  # the result of the rule events or motifs
        shards=input_of(form_jobs.page, "shards"),  # shards/*/*.h5
        truth=input_of(form_jobs.page, "truth"),  # scores.json and backends.json, in a demo
        changed=rerun_marker(form_jobs.page),
    output:
        report(
            f"{RESULTS}/{{dataset}}/report.html",
            caption="../report/page.rst",
            category="Report",
            labels={"dataset": "{dataset}"},
        ),
    log:
        f"{RESULTS}/{{dataset}}/logs/report.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/report.tsv"
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.report_mb), runtime=bind_wildcards(NEEDS.classifier_minutes)),
        disk_mb=DISK_MB,
    params:
        options=options_of(form_jobs.page),
        shards=shards_folder,
        results=output_folder,
        record=record_of(form_jobs.page),
    message:
        "Writing the report of {wildcards.dataset}"
    shell:
        "cocon report --results {params.results:q} --manifest {input.manifest:q} --shards {params.shards:q}"
        " --summary {input.summary:q} {params.options:q} --output {output:q} > {log:q} 2>&1"
        " && {params.record}"
