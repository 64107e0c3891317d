"""The moments of a run at which it can follow files that change between runs."""

from cocon.wiring.reruns import Reruns
from cocon.wiring.run import PartOfRun, Run
from cocon.workflow.checks.locks import RunLocks


class Follower(PartOfRun):
    """Follows the files of a project in a run.

    Those of a public data set never change, so these methods do nothing. They stand in the order of calls.
    """

    def __init__(self, run: Run, reruns: Reruns, locks: RunLocks) -> None:
        super().__init__(run)
        self._reruns = reruns
        self._locks = locks

    def check(self) -> None:
        """Stop at changes of the files that are seldom meant."""

    def after_planning(self, *, is_real_run: bool) -> None:
        """Say what follows from the changes."""

    def before_jobs(self) -> None:
        """Prepare the jobs that are about to run."""

    def save(self) -> None:
        """Store what the next run needs to tell the changes."""
