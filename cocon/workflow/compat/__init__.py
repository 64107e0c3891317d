"""The workflows of earlier releases: former names of ``rules``, and results without ``records``."""
