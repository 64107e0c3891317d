"""Sees to it that no job stays on a cluster after its run. The caller must hold the shared lock."""

from pathlib import Path

from cocon.errors import CoConError
from cocon.machine.slurm_queue import cancel_jobs

#: exists while jobs may be on a cluster, so that a local run asks SLURM only after one that was killed
_SUBMITTED = Path(".snakemake/cocon.submitted")


def may_be_left() -> bool:
    """Return whether a run has submitted jobs from this folder, and has not seen their end."""
    return _SUBMITTED.exists()


def cancel_orphans() -> None:
    """Cancel this folder's jobs, and wait for their end.

    Raises:
        CoConError: that has failed, and some :func:`may_be_left`.
    """
    try:
        cancel_jobs(Path.cwd())
    except CoConError as error:
        if may_be_left():
            raise CoConError(
                f"jobs of this folder may be left on the cluster: {error.message}",
                f"the same command cancels them once SLURM answers; if there are none, delete {_SUBMITTED}",
            ) from error
    _SUBMITTED.unlink(missing_ok=True)


def begin() -> None:
    """Note that jobs are going to be submitted."""
    cancel_jobs(Path.cwd())  # before the planning, the lock or the controller may have been busy
    _SUBMITTED.touch()


def end(*, has_succeeded: bool) -> None:
    """Cancel what a run that has failed or was stopped has left in the queue."""
    if has_succeeded:
        _SUBMITTED.unlink(missing_ok=True)
    else:
        cancel_orphans()
