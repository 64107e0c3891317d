"""Creates the conda environments of backends ahead of their tests, each with a link of its name.

Snakemake finds an environment by the content of its file, so the tests' projects use the same ones.
"""


rule environment:
    output:
        "{name}.txt",
    conda:
        lambda wildcards: f"../../workflow/envs/{wildcards.name}.yml"
    shell:
        'ln -sfn "$CONDA_PREFIX" {wildcards.name} && conda list --prefix "$CONDA_PREFIX" > {output}'
