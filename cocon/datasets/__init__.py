"""Data sets. Each kind has a module that lists its videos; see CONTRIBUTING.md, "Add something"."""
