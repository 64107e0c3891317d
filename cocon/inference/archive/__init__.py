"""Lets ``cocon predict`` and ``cocon embed`` work through an archive of thousands of videos.

``kept`` stores each video's result beside the output, so that a command computes only what is new. A result
is filed in a ``store`` under its ``computation`` and its ``inputs``, as the chunks of long recordings are.
With ``--cores`` or ``--workflow-profile``, ``parts`` divides the new videos among jobs, and ``jobs`` has
Snakemake run them by the rule in ``parts.smk``. The user's command then writes its outputs from the results.
"""
