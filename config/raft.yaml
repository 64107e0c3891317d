# yaml-language-server: $schema=../workflow/schemas/config.schema.json
# The paper's recipes for UCF101 and HMDB51, with flow from RAFT in place of TV-L1.
# Command:   snakemake --cores 8 eval_hmdb51 --configfile config/raft.yaml
# Hardware:  a GPU. RAFT gets a conda environment whenever Detectron2 and MMPose do; otherwise install the extra torchvision.
recipes:
  r18_128: &raft
    extraction:
      flow: {backend: raft}
  r34_224: *raft
