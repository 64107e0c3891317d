"""The settings of projects that an earlier release has made.

``releases`` names that release, and ``defaults`` the values that they keep. ``recipes/`` has the recipes
of each release, and ``marks`` reads the comments in old copies of ``config.yaml``.
"""
