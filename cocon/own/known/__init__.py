"""What follows from the files that a project :mod:`remembers <cocon.datasets.known>`.

A run lists the ``pairs`` and the split that the files have ``kept`` in spite of new names, and those that are
``set_aside`` for a later test. It ends with a ``comparison`` of both runs, from which the ``refusals``
follow.
"""
