"""Finds motifs, the behaviours that recur in recordings without labels, and describes them."""
