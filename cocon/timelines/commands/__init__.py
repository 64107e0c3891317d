"""The commands that the rules of recordings run."""
