"""The classifier that scores every time step of a recording and decodes events from the scores."""
