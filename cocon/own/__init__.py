"""A user's own data: folders, tables and the files beside videos. The pipeline runs without this package.

Begin with :mod:`cocon.own.split.steps`, which leads from any of them to a split.
"""
