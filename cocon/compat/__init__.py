"""What keeps the programs and the results of earlier releases working. A new project needs none of it.

Here is the part that needs nothing else: the former ``names`` of commands, options, classes and modules, and
``dct``, a codec of shards that is only read. The rest is in a ``compat`` within the package that it
builds on: ``config``, ``classifiers`` and ``workflow``.
"""
