"""The logic of the workflow, in plain functions.

``setup`` chooses the settings of a new project, ``checks`` come before a run, ``stages`` has the jobs of the
rules, and ``records`` notes what they have made. They share the ``project``.

**A job** is one run of a rule, such as the extraction of one shard. A function, usually of the rule's name,
takes the rule's wildcards and returns a :class:`~cocon.workflow.jobs.Job`. Its core is ``inputs``,
the files that it reads; ``depends``, the settings and fingerprints that decide its result; and ``options``,
the arguments of its command. Options never repeat a job: the device is only an option, while a learning rate
is also in ``depends``. The stages are ``extraction``, ``encoders``, ``export``, ``evaluation``, ``model``,
``tables`` and ``ablations``; ``form_jobs`` has the jobs in which clips and recordings differ.

**A record** is the small file in ``made/`` in which a finished job has noted its ``depends``. Data that no
rule makes, such as a list of videos or the file of a sensor, is noted by its *identity*: a fingerprint of
just those parts that matter to this job, as in :mod:`cocon.datasets.identity`. Users keep their records
across releases, so the way in which an identity is computed must not change.

**A result is kept** while its record agrees with today's ``depends``, none of its inputs is newer or about to
be made again, and the command line does not force it. A new version of a stage is noted, but repeats nothing.
Only other content makes a file newer: see ``records.times`` for results, ``records.fingerprints`` for videos.
Pretraining, which may have taken weeks, is protected further:

* Its table and its shards also hold the test videos, which it never reads. If only those have changed, these
  files are its *ignored inputs*: they are hidden from Snakemake, and the record alone decides. See
  ``stages.training_data``.
* A round of labelling does not change the videos that it has learned from. See ``records.rounds``.
* In a user's folder, it stays until a quarter of its clips is new or gone. The stages need not know of that:
  :mod:`cocon.own.workflow.own_folders` applies this *retraining threshold*.
* When it does run again, the former encoders stay until the new ones are complete. See
  ``records.backups``.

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
