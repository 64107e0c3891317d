"""Timelines of recordings: annotations, the classifier of time steps, motifs, and the marking of events."""
