"""Untrimmed recordings: the recording is the data, and a table of events only labels it."""
