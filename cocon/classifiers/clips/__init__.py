"""The head that labels whole clips."""
