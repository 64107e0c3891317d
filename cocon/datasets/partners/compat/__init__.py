"""Pairs files as releases up to 0.12.0 did, and tells their projects where that was wrong."""
