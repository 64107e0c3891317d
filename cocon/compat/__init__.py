"""What keeps the programs and the results of earlier releases working. A new project needs none of it.

``names``, ``rules``
    Former names of commands, options, classes and modules; those of the workflow's rules.
``releases``, ``defaults``
    The release that made some results, and the defaults that they keep. ``recipes/`` has the recipes of each
    release, and ``marks`` reads the comments in old copies of ``config.yaml``.
``records``, ``dct``, ``timelines``
    Results without records, a codec of shards, and classifiers of timelines that nothing writes any more.

``tests/test_architecture.py`` lists who may import each of them.
"""
