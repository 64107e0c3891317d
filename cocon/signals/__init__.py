"""Reads and measures keypoint tracks and sensors, which the manual calls observed views."""
