"""Keeps the settings of projects that were made by an earlier release.

``releases`` finds that release, and ``defaults`` applies its values. ``recipes/`` records how the recipes
changed in each release, and ``marks`` reads the comments in old copies of ``config.yaml``. ``demo`` keeps the
size of an older demo.
"""
