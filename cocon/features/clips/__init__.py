"""Features for labelling and retrieving clips: one vector per clip, or per window of it."""
