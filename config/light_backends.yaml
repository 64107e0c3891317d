# yaml-language-server: $schema=../workflow/schemas/config.schema.json
# The paper's recipes with the small person networks, even where Detectron2 and MMPose could run.
# Command:   snakemake --cores 8 eval_hmdb51 --configfile config/light_backends.yaml
recipes:
  r18_128: &light
    extraction:
      mask: {backend: selfie}
      pose: {backend: movenet}
  r34_224: *light
