"""Decides which clips belong together, and which of them are tested."""
