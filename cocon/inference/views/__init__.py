"""Extracts the views of new videos, and computes their features."""
