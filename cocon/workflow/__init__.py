"""The logic of the workflow in plain functions, one module per stage.

``extraction``, ``encoders``, ``evaluation``, ``tables`` and ``ablations`` have a function for each rule, of
its name, that takes its wildcards. It returns a :class:`~cocon.workflow.jobs.Job`: the files that the rule
reads, the settings that its result depends on, and the options of its command.

Nothing in this package imports Snakemake, torch or OpenCV.
"""
