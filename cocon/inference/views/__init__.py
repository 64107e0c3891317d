"""From new videos to the features of their views."""
