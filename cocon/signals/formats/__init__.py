"""Readers for the file formats of trackers and sensors."""
