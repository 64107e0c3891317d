"""Adapts a saved model to another camera or place. Begin with :mod:`cocon.inference.adaptation.adapt`."""
