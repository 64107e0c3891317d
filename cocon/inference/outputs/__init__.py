"""What a model says about videos, and the files that hold it."""
