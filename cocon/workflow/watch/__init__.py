"""Tells from files alone how far a run is, for ``cocon status``. Nothing here writes or locks.

A run keeps a ``journal`` of its jobs. ``job_logs`` reads how far each of these is, ``time_left`` adds up
their speeds, and ``results`` reads the accuracies so far. ``status`` joins them.
"""
