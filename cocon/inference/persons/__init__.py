"""Finds and tracks the persons of a video, and labels a crop around each."""
