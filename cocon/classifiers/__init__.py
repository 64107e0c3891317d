"""The classifiers of a saved model: one that labels whole clips, and one that labels every time step."""
