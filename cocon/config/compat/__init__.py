"""Keeps the settings of projects that were made by an earlier release.

``releases`` finds that release, and ``defaults`` applies its values. ``recipes/`` records how the recipes
changed in each release. ``demo`` keeps the size of an older demo.
"""
