"""The accuracy of timelines on held-out recordings."""
