"""What a project remembers about its files, whether its folders or a user's table list them.

A data set has one ``ledger``. It holds the ``notes``, which tell whether a video still has its content, and
the ``files`` of the last run with what each was used for. ``recognition`` finds these again after a move.

A run lists the ``pairs`` and the split that the files have ``kept`` in spite of new names, and those that are
``set_aside`` for a later test. It ends with a ``comparison`` of both runs, from which the ``refusals``
follow. Its jobs take the ``original_times`` from the ledger.
"""
