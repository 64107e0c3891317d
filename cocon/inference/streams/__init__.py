"""Reads cameras and network streams, and keeps their last seconds."""
