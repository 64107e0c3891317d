"""The files of trackers and sensors."""
