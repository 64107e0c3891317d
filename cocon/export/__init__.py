"""Exports encoders as self-contained folders, and writes files of embeddings."""
