"""The classifier of clips, and the folds, costs and choice of views that any classifier needs."""
