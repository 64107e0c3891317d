"""What a project remembers about its files, whether its folders or a user's table list them.

Each run notes its ``files``. The next one lists what they have ``kept`` in spite of new names, and ends with
a ``comparison`` of both, from which the ``refusals`` follow.
"""
