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
  - Start: introduction.md
  - Your data:
      - Train on clips: own_videos.md
      - Train on recordings: own_recordings.md
      - Sensors and tracks: own_signals.md
      - Label your videos: labelling.md
      - Read and improve a result: improve.md
  - Your model:
      - Label new clips: predict.md
      - Draw a timeline: timelines.md
      - Cameras: cameras.md
      - Search and embed: search.md
      - Deploy a model: deploy.md
  - Research:
      - Reproduce the paper: reproduce_paper.md
      - Run a study: study.md
      - Your own code: plugins.md
  - Running:
      - Clusters: cluster.md
      - Watch a run: watch.md
      - Reruns: reruns.md
      - Training and GPUs: training.md
      - Troubleshooting: troubleshooting.md
  - How it works:
      - The method: method.md
      - Views: views.md
      - Evaluation: evaluation.md
      - Recordings: segmentation.md
      - Results: results.md
      - Limits: limits.md
  - Reference:
      - Input formats: inputs.md
      - Output formats: outputs.md
      - Commands: commands.md
      - Settings: configuration.md
      - Python API: api.md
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
