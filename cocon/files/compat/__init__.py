"""Recognises the files that earlier releases have written."""
