"""Sets up a new project: looks at its data and the machine, and chooses its settings."""
