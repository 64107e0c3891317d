"""Protocols that evaluate a pretrained encoder with labels, see cocon/registry/protocols.py."""
