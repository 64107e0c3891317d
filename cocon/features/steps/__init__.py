"""One vector per time step of a recording."""
