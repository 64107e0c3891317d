"""What a project remembers about its files.

The ``ledger`` holds the ``notes``, which tell whether a video still has its content, and the ``files`` of the
last run with what each was used for. ``recognition`` finds these again after a move. Jobs take the
``original_times`` from the ledger, and a machine without the videos can ``recall`` them from it.
"""
