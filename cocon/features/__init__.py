"""Features of frozen encoders: one vector per clip, or one per time step of a recording."""
