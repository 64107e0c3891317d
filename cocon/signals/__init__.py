"""Observed views: keypoint tracks and sensors, from their files."""
