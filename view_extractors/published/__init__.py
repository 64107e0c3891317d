"""Pretrained models as views: their embeddings of frames, and of texts."""
