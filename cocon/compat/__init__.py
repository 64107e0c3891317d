"""Keeps the scripts and results of earlier releases working. A new project needs none of it.

``names`` lists the former names of commands, options, classes and modules. ``dct`` decodes a retired codec of
shards. The packages ``config``, ``classifiers`` and ``workflow`` each have a ``compat`` of their own.
"""
