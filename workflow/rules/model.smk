# The model: one folder that labels new videos and embeds them for search.

from cocon.config.schema.jobs import GpuJob
from cocon.workflow.model import model as model_job


rule model:
    input:
        unpack(inputs(model_job)),
    output:
        directory(f"{RESULTS}/{{dataset}}/model"),
    log:
        f"{RESULTS}/{{dataset}}/logs/model.log",
    benchmark:
        f"{RESULTS}/{{dataset}}/benchmarks/model.tsv"
    priority: 1  # it can be used while the report is computed
    resources:
        **growing(mem_mb=bind_wildcards(GPUS.memory_mb, job=GpuJob()), runtime=60),
        gpu=bind_wildcards(GPUS.of_job),
        disk_mb=DISK_MB,
    params:
        **parameters(model_job),
    message:
        "Fitting the model of {wildcards.dataset}"
    shell:
        "cocon lease --gpus {resources.gpu} --"
        " cocon model --manifest {input.manifest:q} --shards {params.shards:q} --encoders {input.encoders:q}"
        " {params.options:q} --threads {threads} --output {output:q} > {log:q} 2>&1 && {params.record}"
