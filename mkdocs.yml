# The pages of docs/ as a site: make docs
site_name: CoCon
site_description: A Snakemake pipeline from raw videos to multi-view representations, predictions and timelines
docs_dir: docs
site_dir: site
hooks: [docs/site_hooks.py]
exclude_docs: |
  commands.py
  site_hooks.py
  figures/
  __pycache__/
extra_css: [site.css]
use_directory_urls: false # the site also opens from a disk

nav:
  - Overview: index.md
  - Guide:
      - What CoCon does: introduction.md
      - Your own clips: own_videos.md
      - Read the report: report.md
      - Classes, labels and explanations: several_labels.md
      - Improve a result: improve.md
      - Label fewer videos: few_labels.md
      - Use a model on another camera: another_camera.md
      - Your own recordings: own_recordings.md
      - Other modalities: own_signals.md
      - A model of RGB alone: rgb_alone.md
      - Persons, labelled videos and streams: watch.md
      - A model in your own program: serve.md
      - Your own code: plugins.md
      - The paper's pipeline: reproduce_paper.md
      - When something fails: troubleshooting.md
  - Results:
      - Accuracy: results.md
      - Speed: speed.md
  - Limits: limits.md
  - Reference:
      - Installation and commands: commands.md
      - Configuration: configuration.md
      - Python API: api.md
      - Glossary: glossary.md
      - Input and output:
          - Datasets: datasets.md
          - Annotation formats: annotations.md
          - Tracks and sensors: signals.md
          - Predictions and search: predict.md
          - Output files: outputs.md
          - Shards: shard_format.md
      - Methods:
          - Extraction: extraction.md
          - Backends: backends.md
          - Pretrained models: published_models.md
          - The method: method.md
          - Evaluation: evaluation.md
          - Timelines: events.md
      - Running:
          - Reruns: reruns.md
          - Training and GPUs: training.md
          - Clusters and large datasets: cluster.md
  - Project:
      - Contributing: contributing.md
      - The packages: packages.md
      - Benchmarks: benchmarks.md
      - Upgrade: upgrade.md
      - Security: security.md

theme:
  name: material
  font: false # nothing is loaded from elsewhere
  features: [navigation.sections, navigation.footer, content.code.copy, toc.follow]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}

plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          paths: [.]
          options:
            docstring_style: google
            show_root_heading: true
            show_root_full_path: false
            show_source: false
            heading_level: 3
            members_order: source
            separate_signature: true
            show_signature_annotations: true

markdown_extensions:
  - tables
  - admonition
  - pymdownx.superfences
  - pymdownx.highlight
  - pymdownx.snippets: # scripts of examples/
      base_path: [.]
      check_paths: true
  - toc:
      permalink: true

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
