"""Reads tracks and sensors as earlier releases did, for the projects and models that they have made."""
