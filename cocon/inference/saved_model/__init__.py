"""The folder of a model: writing it, and opening it."""
