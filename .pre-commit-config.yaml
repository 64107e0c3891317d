# `pre-commit install` runs the linters before every commit, in the versions of requirements.txt.
repos:
  - repo: local
    hooks:
      - {id: lint, name: make lint, entry: make lint, language: system, pass_filenames: false}
