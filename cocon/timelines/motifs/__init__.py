"""Clusters the time steps of recordings into motifs: behaviours that recur, found without labels."""
