"""Reads what the predictions of earlier releases have left unfinished."""
