"""Lets the workflow follow a folder whose files change between runs."""
