# yaml-language-server: $schema=../workflow/schemas/config.schema.json
# The paper's recipe with masks from Detectron2 and poses from MMPose, for a project that did not get them by default.
# Command:   snakemake --cores 8 eval_hmdb51 --sdm conda --configfile config/detectron2_mmpose.yaml
# Hardware:  a GPU; on a CPU these networks take seconds a frame
# Masks and poses that exist are extracted again, and what depends on them is rerun; rgb and flow are kept.
recipes:
  r18_128:
    extraction:
      mask: {backend: detectron2}   # panoptic FPN, ResNet-101
      pose: {backend: mmpose}       # RTMPose-m on the persons that RTMDet-m finds
