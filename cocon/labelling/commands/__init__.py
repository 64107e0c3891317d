"""The command that suggests what to label."""
