"""What a user has answered about clips and excerpts, on pages and by hand. The last answer wins, by its time.

``order.py`` lays answers over each other, ``kept.py`` holds all that a project has seen, and ``project.py``
gives the last ones to ``cocon suggest`` and ``cocon run``. No table of the user's is ever changed.
"""
