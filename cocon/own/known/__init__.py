"""What follows from the files that a project :mod:`remembers <cocon.datasets.known>`.

A run lists the ``pairs`` that the files have kept in spite of new names, and those that are ``set_aside`` for
a later test. It ends with a ``comparison`` of both runs, its ``refusals``, and a new ``file_table``.
"""
