"""The head that labels every time step of a recording, and decodes events."""
