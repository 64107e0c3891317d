"""Sees to it that no job stays on a cluster unless a run knows it. The caller must hold the shared lock."""

from collections.abc import Collection, Iterable
from pathlib import Path

from cocon.errors import CoConError
from cocon.machine.slurm import drop_filters
from cocon.machine.slurm_queue import cancel_jobs, default_clusters

#: Exists while jobs may be on a cluster, so that a local run asks SLURM only after one that was killed.
#: It has a line for each of these clusters.
SUBMITTED = Path(".snakemake/cocon.submitted")


def may_be_left() -> bool:
    """Return whether a run has submitted jobs from this folder, and has not seen their end."""
    return SUBMITTED.exists()


def clusters() -> set[str]:
    """Return the clusters of SLURM that may have jobs of this folder."""
    return set(SUBMITTED.read_text("utf-8").splitlines()) if may_be_left() else set()


def note_clusters(names: Iterable[str]) -> None:
    """Note that jobs are submitted, and to which clusters of SLURM. Several threads may do so at once."""
    with SUBMITTED.open("a", encoding="utf-8") as file:
        file.writelines(f"{name}\n" for name in set(names) - clusters())


def cancel_orphans(spared: Collection[str] = ()) -> None:
    """Cancel this folder's jobs but the ``spared``, and wait for their end, or raise ``CoConError``."""
    try:
        cancel_jobs(Path.cwd(), clusters(), spared)
    except CoConError as error:
        raise CoConError(
            f"jobs of this folder may be left on the cluster: {error.message}",
            f"the same command ends or awaits them once SLURM answers; if none is, delete {SUBMITTED}",
        ) from error
    if not spared:
        SUBMITTED.unlink(missing_ok=True)


def begin(spared: Collection[str] = (), *, is_slurm: bool = True) -> None:
    """Note that jobs are going to be submitted."""
    drop_filters()  # the executor calls squeue and scancel itself
    usual = default_clusters() if is_slurm else set()
    cancel_jobs(Path.cwd(), clusters() | usual, spared)  # before the planning, the lock may have been busy
    note_clusters(usual)


def end(spared: Collection[str] = (), *, has_succeeded: bool) -> None:
    """Cancel what a run that has failed or was stopped has left in the queue."""
    if not has_succeeded:
        cancel_orphans(spared)
    elif not spared:
        SUBMITTED.unlink(missing_ok=True)
