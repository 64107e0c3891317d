"""One vector per clip, or per window of it."""
