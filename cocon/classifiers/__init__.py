"""The classifiers that a model delivers: a head for clips, and one for timelines."""
