"""What ``cocon plan`` adds for recordings: their hours, and the jobs of time steps."""

from collections.abc import Iterator
from dataclasses import asdict, dataclass, replace

from cocon.config.keys_read import mirror_settings
from cocon.config.schema.datasets import Dataset
from cocon.data.windows import eval_windows
from cocon.datasets.splits import pretraining_splits
from cocon.planning.amount import Roles, count, count_clips
from cocon.planning.document import format_hours
from cocon.planning.stages import Plan, PlannedJobs
from cocon.timelines.features.components import COMPONENTS
from cocon.timelines.recordings.listing import Untrimmed
from cocon.timelines.workflow.events import views_of_steps

_HALF_BYTES = 2


@dataclass(frozen=True, kw_only=True)
class RecordingsRoles(Roles):
    """Here ``videos`` counts chunks, ``pretrained`` stretches of them, and the labelled ones marked ranges.

    Attributes:
        recorded: the seconds that are stored.
        marked: the mean length of a marked range, in seconds.
    """

    recorded: float
    marked: float


def count_recordings(name: str, settings: Dataset, listing: Untrimmed) -> RecordingsRoles:
    """Count the chunks, stretches and marked ranges of a data set."""
    roles = count_clips(name, settings, listing)
    stretches = count(listing.pretrained, roles.splits, pretraining_splits(settings, listing.videos), "")
    roles = replace(roles, videos=len(listing.stored), pretrained=stretches.pretrained)
    _, recorded = listing.seconds
    spans = [video.span for video in listing.ranges if video.span]
    # A range without an end counts as a whole chunk.
    lengths = [min(end - start, recorded / len(listing.stored)) for start, end in spans]
    return RecordingsRoles(**asdict(roles), recorded=recorded, marked=sum(lengths) / max(1, len(lengths)))


@dataclass(frozen=True)
class RecordingsPlan(Plan):
    """The plan of a data set of recordings."""

    roles: RecordingsRoles

    @property
    def windows(self) -> int:
        """The number of evaluation windows in a marked range of mean length."""
        if not self.roles.recorded:  # no recording can be read
            return super().windows
        mean = round(self.frames * self.roles.marked / self.roles.recorded)
        return len(eval_windows(max(1, mean), self.recipe.clip))

    @property
    def instants(self) -> int:
        """The number of time steps of all untrimmed recordings, at most one per stored frame."""
        return min(self.frames, round(self.roles.recorded / self.recipe.evaluation.time_step))

    def notes(self) -> list[str]:
        """Return what the numbers of videos mean, and which job is not measured."""
        return [
            f"the videos are chunks of recordings, {format_hours(self.roles.recorded / 3600)} with "
            f"{self.instants:,} time steps; clips of them are pretrained on, marked ranges learned from "
            "and tested on",
            "NOT MEASURED: the job events, which learns the timelines on one core",
        ]

    def _features(self) -> Iterator[PlannedJobs]:
        """Add the features of time steps. Each costs one block of a clip, or two with its mirror image."""
        yield from super()._features()
        for name, view in views_of_steps(self.config, self.dataset).items():
            seconds = 0.0
            gpus = 0
            if view in self.config.views_of(self.dataset).encoded:
                mirrored = mirror_settings(self.recipe, [view]).get("mirror", True)
                blocks = self.instants * (1 + mirrored) / self.recipe.clip.blocks
                seconds = blocks * self._inference_seconds(view)
                gpus = self._gpu
            stored = self.instants * COMPONENTS * _HALF_BYTES
            yield PlannedJobs(f"instants {name}", "instants", 1, seconds, 1, gpus, stored)

    def _protocols(self) -> Iterator[PlannedJobs]:
        yield from super()._protocols()
        yield PlannedJobs("events", "events", 1, 0.0, 1, 0)
