"""Features for timelines: one vector per time step of a recording."""
