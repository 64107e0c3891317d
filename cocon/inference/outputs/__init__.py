"""The predictions of a model, and the files that they are written to."""
