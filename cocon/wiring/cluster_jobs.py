"""Sees to it that no job stays on a cluster after its run. The caller must hold the shared lock."""

from collections.abc import Iterable
from pathlib import Path

from cocon.errors import CoConError
from cocon.machine.slurm import drop_filters
from cocon.machine.slurm_queue import cancel_jobs, default_clusters

#: Exists while jobs may be on a cluster, so that a local run asks SLURM only after one that was killed.
#: It has a line for each of these clusters.
_SUBMITTED = Path(".snakemake/cocon.submitted")


def may_be_left() -> bool:
    """Return whether a run has submitted jobs from this folder, and has not seen their end."""
    return _SUBMITTED.exists()


def clusters() -> set[str]:
    """Return the clusters that may have jobs of this folder."""
    return _noted_clusters() or default_clusters()


def note_clusters(names: Iterable[str]) -> None:
    """Note that these clusters may have jobs of this folder. Several threads may do so at once."""
    for name in set(names) - _noted_clusters():
        with _SUBMITTED.open("a", encoding="utf-8") as file:
            file.write(f"{name}\n")


def _noted_clusters() -> set[str]:
    return set(_SUBMITTED.read_text("utf-8").splitlines()) if may_be_left() else set()


def cancel_orphans() -> None:
    """Cancel this folder's jobs, and wait for their end.

    Raises:
        CoConError: that has failed, and some :func:`may_be_left`.
    """
    try:
        cancel_jobs(Path.cwd(), clusters())
    except CoConError as error:
        if may_be_left():
            raise CoConError(
                f"jobs of this folder may be left on the cluster: {error.message}",
                f"the same command cancels them once SLURM answers; if there are none, delete {_SUBMITTED}",
            ) from error
    _SUBMITTED.unlink(missing_ok=True)


def begin() -> None:
    """Note that jobs are going to be submitted."""
    drop_filters()  # the executor calls squeue and scancel itself
    cancel_jobs(Path.cwd(), clusters())  # before the planning, the lock or the controller may have been busy
    note_clusters(default_clusters())


def end(*, has_succeeded: bool) -> None:
    """Cancel what a run that has failed or was stopped has left in the queue."""
    if has_succeeded:
        _SUBMITTED.unlink(missing_ok=True)
    else:
        cancel_orphans()
