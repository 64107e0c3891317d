"""Gives a simulated GPU to every Python that has this folder on its ``PYTHONPATH``."""

import os

import simulated_cuda

os.environ.setdefault("CUDA_VISIBLE_DEVICES", "0")
simulated_cuda.install()
