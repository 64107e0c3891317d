"""Computes the videos that have no kept result, where the command line says: here, in jobs, or as a job."""

from __future__ import annotations

import argparse
import logging
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from cocon import system
from cocon.datasets.manifest import Video
from cocon.errors import CoConError
from cocon.inference.archive import part_files
from cocon.inference.archive.computation import Computation
from cocon.inference.archive.kept import Entry, KeptResults
from cocon.inference.archive.parts import Workload
from cocon.inference.commands.arguments import wants_jobs
from cocon.installation import how_to_install, is_installed
from cocon.text.terminal import printable

if TYPE_CHECKING:
    from cocon.inference.archive.jobs import Jobs

log = logging.getLogger(__name__)

#: Yields the result of each video that it is given, in order.
Compute = Callable[[Sequence[Video]], Iterable[Entry]]
#: From so many videos on, it is worth saying that another output has their results.
_MANY_VIDEOS = 20


class Computing:
    """The way in which a command computes its videos. Make it first, since it checks the options.

    Raises:
        CoConError: jobs are asked for, and this installation or the profile cannot run them.
    """

    def __init__(self, args: argparse.Namespace) -> None:
        self._part: Path | None = args.part
        self._jobs: Jobs | None = None
        if wants_jobs(args):
            system.require_posix("running jobs")
            if not is_installed("snakemake"):
                raise CoConError("jobs need the package snakemake", how_to_install("snakemake"))
            from cocon.inference.archive import jobs

            self._jobs = jobs.Jobs(args)

    def kept_results(self, videos: Sequence[Video], root: Path, computation: Computation) -> KeptResults:
        """Return the :class:`KeptResults` of all videos or, in a job, of its part."""
        if self._part:
            videos = part_files.videos_of_part(self._part, videos)
        kept = KeptResults(videos, root, computation)
        if self._part:
            part_files.check_model(self._part, kept)
        kept.find_earlier()
        return kept

    def complete(self, kept: KeptResults, compute: Compute, workload: Workload) -> None:
        """Give each pending video its result."""
        log_finished(kept)
        if self._jobs:
            self._jobs.compute(kept, workload)
        if pending := kept.pending:  # after jobs, those that have vanished from their folder meanwhile
            kept.keep_all(pending, compute(pending))
        if self._part:
            part_files.write_finished(self._part, kept)
        else:
            kept.clear_away()


def log_finished(kept: KeptResults) -> None:
    """Say how many videos need no computing, or how the results of another output could serve."""
    if kept.names:
        done = f"{len(kept.names):,} of {len(kept.videos):,}"
        log.info("%s videos are done; %s keeps their results", done, printable(kept.root))
    elif len(kept.videos) >= _MANY_VIDEOS and not kept.root.exists():
        counts = kept.counts_of_other_outputs()
        other = max(counts, key=counts.__getitem__, default=None)
        if other and counts[other] >= _MANY_VIDEOS:
            log.info(
                "%s has the results of %s of these videos; to use them, stop and replace %s by a copy of it",
                printable(other),
                f"{counts[other]:,}",
                printable(kept.root),
            )
