# The pages of docs/ as a site: make docs
site_name: CoCon
site_description: A Snakemake pipeline from raw videos to multi-view representations, predictions and timelines
docs_dir: docs
site_dir: site
hooks: [docs/site_hooks.py]
exclude_docs: |
  site_hooks.py
  __pycache__/
use_directory_urls: false # the site also opens from a disk

nav:
  - Overview: index.md
  - Results: results.md
  - The paper's pipeline:
      - Reproduce the paper: reproduce_paper.md
      - Run a stage again: reruns.md
      - Clusters and large data sets: cluster.md
      - GPUs: gpu.md
      - The method: method.md
  - Your own videos:
      - Tutorial: own_videos.md
      - Data sets: datasets.md
      - Events in recordings: events.md
      - Annotation formats: annotations.md
      - Active learning: few_labels.md
      - Use a model: predict.md
  - The stages:
      - Extraction: extraction.md
      - Backends: backends.md
      - Add a backend: add_backend.md
      - Pretrained models: published_models.md
      - Shards: shard_format.md
      - Training: training.md
      - Evaluation: evaluation.md
      - The report: report.md
  - Reference:
      - Commands: commands.md
      - Configuration: configuration.md
      - Glossary: glossary.md
      - Python API: api.md
      - Limits: limits.md
  - Project:
      - Contributing: contributing.md
      - Design decisions: design.md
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
