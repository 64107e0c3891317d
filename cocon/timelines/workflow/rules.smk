# Untrimmed recordings: features of every time step, which no label changes, and their classifier.
# The Snakefile includes this file after workflow/rules/common.smk, whose names it uses.

from cocon.registry.protocols import STEPS
from cocon.timelines.motifs.result import MOTIFS
from cocon.timelines.workflow import events as event_jobs
from cocon.timelines.workflow import motifs as motif_jobs
from cocon.timelines.workflow.extra_inputs import model_first


rule instants:
    input:
        manifest=input_of(event_jobs.instants, "manifest"),  # pretraining.csv
        shards=input_of(event_jobs.instants, "shards"),  # shards/{view}/*.h5
        encoder=input_of(event_jobs.instants, "encoder"),  # pretrain/*/{view}.safetensors
        changed=rerun_marker(event_jobs.instants),
    output:
        event_jobs.instants_file(PATHS, encoders="{encoders}"),
    log:
        f"{RESULTS}/{{dataset}}/logs/instants/{{encoders}}{{view}}.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/instants/{{encoders}}{{view}}.tsv"
    wildcard_constraints:
        encoders=r"(\w+/)*",
        view=values.any_of(
            [
                *CONFIG.views,
                *values.observed_views(CONFIG),
                *values.derived_views(),
                *values.published_views(CONFIG),
            ]
        ),
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.features_mb), runtime=JOBS.features.runtime_minutes),
        gpu=bind_wildcards(GPUS.of_features),
        disk_mb=DISK_MB,
    params:
        options=options_of(event_jobs.instants),
        shards=shards_folder,
        record=record_of(event_jobs.instants),
    message:
        "Encoding the time steps of {wildcards.dataset}: {wildcards.encoders}{wildcards.view}"
    shell:
        "cocon lease --gpus {resources.gpu} -- cocon instants --manifest {input.manifest:q}"
        " --shards {params.shards:q} --view {wildcards.view} {params.options:q}"
        " --threads {threads} --output {output:q} > {log:q} 2>&1 && {params.record}"


rule index_events:
    input:
        changed=rerun_marker(event_jobs.index_events),
    output:
        event_jobs.event_table(PATHS),
    log:
        f"{RESULTS}/{{dataset}}/logs/index_events.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/index_events.tsv"
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.tables_mb), runtime=10),
    params:
        options=options_of(event_jobs.index_events),
        record=record_of(event_jobs.index_events),
    message:
        "Listing the events of {wildcards.dataset}"
    shell:
        "cocon index --events {params.options:q} --output {output:q} > {log:q} 2>&1 && {params.record}"


rule segmentation:
    input:
        table=input_of(form_jobs.segmentation, "table"),  # events.csv
        instants=input_of(form_jobs.segmentation, "instants"),  # instants/*.npz
        changed=rerun_marker(form_jobs.segmentation),
        after=bind_wildcards(model_first),
    output:
        metrics=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.json",
        scores=f"{EVALUATION}/{{view}}/{{protocol}}_split{{split}}.npz",
    log:
        f"{RUN}logs/evaluation/{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.log",
    benchmark:
        f"{RUN}benchmarks/evaluation/{{protocol}}_{{pretraining}}_{{view}}_split{{split}}.tsv"
    wildcard_constraints:
        protocol=values.any_of(values.protocols_with_input(CONFIG, STEPS)),
        view=values.any_of(
            [
                *CONFIG.views,
                *values.observed_views(CONFIG),
                SKELETON,
                *values.published_views(CONFIG),
                *ENSEMBLES,
            ]
        ),
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.classifier_mb), runtime=60),
    params:
        options=options_of(form_jobs.segmentation),
        record=record_of(form_jobs.segmentation),
    message:
        "Evaluating {wildcards.pretraining}/{wildcards.view} on {wildcards.dataset}: {wildcards.protocol}"
    shell:
        "cocon segmentation --table {input.table:q} {params.options:q} --output {output.metrics:q} > {log:q} 2>&1"
        " && {params.record}"


rule events:
    input:
        table=input_of(event_jobs.events, "table"),  # events.csv
        instants=input_of(event_jobs.events, "instants"),  # instants/*.npz
        changed=rerun_marker(event_jobs.events),
    output:
        event_jobs.evaluation_file(PATHS),
    log:
        f"{RESULTS}/{{dataset}}/logs/events.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/events.tsv"
    priority: 1  # the longest job after a change of the table
    threads: event_jobs.THREADS
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.classifier_mb), runtime=60),
        disk_mb=DISK_MB,
    params:
        options=options_of(event_jobs.events),
        folder=output_folder,
        record=record_of(event_jobs.events),
    message:
        "Learning the timelines of {wildcards.dataset}"
    shell:
        "cocon events --table {input.table:q} {params.options:q} --threads {threads} --output {params.folder:q}"
        " > {log:q} 2>&1 && {params.record}"


rule motifs:
    input:
        instants=input_of(motif_jobs.motifs, "instants"),  # instants/*.npz
        changed=rerun_marker(motif_jobs.motifs),
    output:
        update(f"{RESULTS}/{{dataset}}/{MOTIFS}"),  # the former motifs pass on their numbers
    log:
        f"{RESULTS}/{{dataset}}/logs/motifs.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/motifs.tsv"
    resources:
        **growing(mem_mb=bind_wildcards(NEEDS.classifier_mb), runtime=60),
        disk_mb=DISK_MB,
    params:
        options=options_of(motif_jobs.motifs),
        record=record_of(motif_jobs.motifs),
    message:
        "Finding the motifs of {wildcards.dataset}"
    shell:
        "cocon motifs {params.options:q} --output {output:q} > {log:q} 2>&1 && {params.record}"
