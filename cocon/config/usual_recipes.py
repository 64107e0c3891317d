"""The names of the recipes that a new project of clips gets."""

RECIPE = "small"
OF_MANY_CLIPS = "large"
OF_OBSERVED_VIEWS = "observed"
