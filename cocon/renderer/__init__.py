"""The renderer of the embedded demo: people in scenes, with their true joints, masks and flow."""

FRAMES_PER_SECOND = 16
