"""Finds the marks that projects of 0.20.0 and earlier have kept, as one table of events for each state."""

from pathlib import Path


def last_state_of_marks(results: Path) -> Path | None:
    """Return the table with all marks that had been saved when a command last looked, if there is one."""
    return max((results / "marks").glob(f"{4 * '[0-9]'}.csv"), default=None)
