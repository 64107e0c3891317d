"""Supports the models of earlier releases, and the predictions that these have left unfinished."""
