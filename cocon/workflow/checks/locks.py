"""Locks that keep two runs in one working folder from writing the same files.

Snakemake's own locks outlive a killed process and then require ``--unlock``. These end with their process.
"""

from pathlib import Path

from cocon.errors import ConfigError
from cocon.files.locks import hold
from cocon.machine.host import keep_to_ourselves


class RunLocks:
    """The locks of one run in a working folder. Taking a lock again has no effect."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._locked_datasets: set[str] = set()
        self._has_shared_files = False

    def lock_dataset(self, dataset: str) -> None:
        """Reserve the results of a data set until this process ends.

        Raises:
            ConfigError: another run has reserved them.
        """
        if dataset not in self._locked_datasets and hold(self._file(dataset), wait=False) is None:
            raise ConfigError(
                f"another run is using the dataset {dataset} in {self._folder}",
                "wait until it is done, or stop it",
            )
        self._locked_datasets.add(dataset)

    def lock_shared_files(self) -> None:
        """Reserve what data sets share: downloaded videos, conda environments, and the jobs on a cluster.

        Raises:
            ConfigError: another run has reserved them.
        """
        if not self._has_shared_files:
            keep_to_ourselves(self._folder)
        self._has_shared_files = True

    def is_in_use(self, dataset: str) -> bool:
        """Return whether another run has reserved a data set."""
        if dataset in self._locked_datasets or not self._file(dataset).exists():
            return False
        lock = hold(self._file(dataset), wait=False)
        if lock is not None:
            lock.release()
        return lock is None

    def _file(self, dataset: str) -> Path:
        return self._folder / ".snakemake" / f"cocon.{dataset}.lock"
