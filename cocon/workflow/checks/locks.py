"""Locks that keep two runs in one working folder from writing the same files.

Snakemake's own locks outlive a killed process and then require ``--unlock``. These end with their process.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from cocon.errors import ConfigError
from cocon.files.locks import hold

#: in the place of a data set, what all share: downloaded videos, conda environments, and a cluster's jobs
SHARED = ""


class RunLocks:
    """The locks of one run in a working folder. Taking a lock again has no effect."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._locked: set[str] = set()

    def lock(self, dataset: str) -> None:
        """Reserve the results of a data set, or what is :data:`SHARED`, until this process ends.

        Raises:
            ConfigError: another run has reserved them.
        """
        if dataset not in self._locked and hold(self._file(dataset), wait=False) is None:
            what = self._folder if dataset == SHARED else f"the dataset {dataset} in {self._folder}"
            raise ConfigError(f"another run is using {what}", "wait until it is done, or stop it")
        self._locked.add(dataset)

    @contextmanager
    def locked_if_free(self, dataset: str) -> Iterator[bool]:
        """Hold a lock within a block, unless another run has it. Yield whether this run has it."""
        if dataset in self._locked:
            yield True
            return
        lock = hold(self._file(dataset), wait=False)
        try:
            yield lock is not None
        finally:
            if lock is not None:
                lock.release()

    def is_in_use(self, dataset: str) -> bool:
        """Return whether another run has reserved a data set."""
        if not self._file(dataset).exists():
            return False
        with self.locked_if_free(dataset) as is_free:
            return not is_free

    def _file(self, dataset: str) -> Path:
        name = "cocon.lock" if dataset == SHARED else f"cocon.{dataset}.lock"
        return self._folder / ".snakemake" / name
