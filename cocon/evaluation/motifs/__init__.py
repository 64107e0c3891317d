"""Finds the motifs of unlabelled recordings, and describes them for the report and the model."""
