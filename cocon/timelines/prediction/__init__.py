"""The scores of new recordings, the doubts about them, and their comparison with annotations."""
