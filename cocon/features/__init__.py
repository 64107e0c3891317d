"""Features of frozen encoders: one vector per clip, or per text."""
