"""Keeps the scripts and results of earlier releases working. A new project needs none of it."""
