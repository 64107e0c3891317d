"""Brings a finished project up to date: it upgrades the records, and marks what a mended fault has touched.

Only the start of a run calls this package, through ``projects``. ``table`` lists the corrections.
"""
