"""A user's own folder of videos, with or without a table."""
