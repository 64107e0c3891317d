"""The commands that write and use a model."""
