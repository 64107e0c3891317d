"""Reads timeline classifiers and scores that earlier releases stored, so that they keep their answers."""
