# The pages of docs/ as a site: make docs
site_name: CoCon
site_description: Cooperative-contrastive video representations, from raw videos to an accuracy table
docs_dir: docs
site_dir: site
hooks: [docs/site_hooks.py]
exclude_docs: |
  site_hooks.py
  __pycache__/
use_directory_urls: false # the site also opens from a disk

nav:
  - Overview: index.md
  - Extract views:
      - Extraction: extraction.md
      - Backends: backends.md
      - Optical flow: flow.md
      - Damaged videos: decoding.md
      - Add a backend: add_backend.md
  - Train on my videos:
      - Your own videos: own_videos.md
      - Data sets: datasets.md
      - Training: training.md
      - Evaluation: evaluation.md
      - The report: report.md
      - What runs again: reruns.md
      - Embed any video: export.md
  - Reproduce the paper:
      - Step by step: reproduce_paper.md
      - The method: method.md
      - Results: results.md
  - Run on a cluster:
      - SLURM: cluster.md
      - Large data sets: large_data.md
  - Read a shard in ten lines:
      - In Python: read_shards.md
      - The format: shard_format.md
  - Reference:
      - Commands: commands.md
      - Configuration: configuration.md
      - Glossary: glossary.md
      - Python API: api.md
      - Measurements: benchmarks.md
      - What has not been run: limits.md
  - Project:
      - Contributing: contributing.md
      - Decisions: design.md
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
