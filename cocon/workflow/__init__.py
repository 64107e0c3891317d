"""The logic of the workflow, in plain functions with one module per stage.

The modules ``extraction``, ``encoders``, ``evaluation``, ``events``, ``model``, ``tables`` and ``ablations``
have one function per rule. It has the rule's name, takes its wildcards, and returns a
:class:`~cocon.workflow.jobs.Job`: the files that the rule reads, the settings that its result depends on, and
the options of its command.

:mod:`cocon.wiring` hands these functions to Snakemake. Importing this package's modules does not import
Snakemake, torch or OpenCV.
"""
