"""Moved to :mod:`cocon.datasets.progress`."""  # SHIM

from functools import partial

from cocon.datasets import progress

in_processes = progress.in_processes
progress_of = partial(progress.progress_of, words=progress.RENDERING)
