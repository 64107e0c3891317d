"""The logic of the workflow, in plain functions with one module per stage.

The modules ``extraction``, ``encoders``, ``evaluation``, ``events``, ``model``, ``tables`` and ``ablations``
have one function per rule. It has the rule's name, takes its wildcards, and returns a
:class:`~cocon.workflow.jobs.Job`: the files that the rule reads, the settings that its result depends on, and
the options of its command.

The wildcards, and so the arguments of these functions, are:

* ``dataset``: the name of a data set in the configuration.
* ``run``: "", or the subfolder of a further seed or split with its own encoders, such as ``seed1/split2/``.
* ``pretraining``: how the encoders were trained: ``random``, ``stage1``, or a loss such as ``cocon``.
* ``view``: ``rgb``, ``flow``, ``mask``, ``pose``, a pretrained model, or a track or sensor.
* ``shard``: the number of a shard, in five digits.
* ``protocol`` and ``split``: how and on which test videos encoders are evaluated, as ``linear`` and ``1``.
* ``suffix``: the end of the name of a table that holds only one split, such as ``_split2``.

:mod:`cocon.wiring` hands these functions to Snakemake. Importing this package's modules does not import
Snakemake, torch or OpenCV.
"""
