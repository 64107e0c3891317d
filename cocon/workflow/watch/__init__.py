"""Tells how far a run is, for ``cocon status``.

A run keeps a ``journal`` of its jobs and ``submissions``. ``job_logs`` reads how far each is, ``time_left``
adds up their speeds, and ``results`` reads the accuracies so far. ``status`` joins them.
"""
