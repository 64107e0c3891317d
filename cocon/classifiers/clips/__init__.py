"""The classifier that labels whole clips."""
