"""The size of a user's own data set, and what a run says about it before its first job."""

import contextlib
import math
import shutil
import statistics
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple

from cocon.config.usual_recipes import OF_MANY_CLIPS, RECIPE
from cocon.datasets.findings import named
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import Video
from cocon.files.folders import nearest_existing
from cocon.planning import typical
from cocon.planning.amount import roles_of
from cocon.planning.costs import Measured
from cocon.planning.stages import Plan, PlannedJobs, plan_class, stages_for, total_hours
from cocon.registry.forms import CLIPS
from cocon.shards.format import UNKNOWN
from cocon.text.terminal import roughly, size_in_words
from cocon.text.words import counted
from cocon.video import VideoError, duration, open_video
from cocon.video.decoder import USUAL_FPS, share_kept
from cocon.workflow.project import Project
from cocon.workflow.records.fingerprints import RANGE

#: The lengths of so many of the largest files are read, and of as many others, which stand for the rest.
_MEASURED = 200
#: So many files give the usual frame rate and frame size.
_DECODED = 5
#: A clip is named if it lasts this many times as long as the median one, and at least this many seconds.
_LONG_FACTOR = 20
_LONG_SECONDS = 60
#: From this many clips on, a GPU is better spent on a larger recipe.
_MANY_CLIPS = 2000


class _Sample(NamedTuple):
    """A ``video`` that lasts so many ``seconds``, and stands for ``weight`` videos."""

    video: Video
    seconds: float
    weight: float


@dataclass(frozen=True)
class Size:
    """How much there is to extract of a ``dataset`` of a ``project``. Damaged files count as empty."""

    project: Project
    dataset: str

    def line(self, verb: str, cores: int | None, gpus: int) -> str:
        """Return a sentence with the length of the videos, and the time and the disk of their first run.

        Args:
            verb: the first word of the target, such as ``eval``.
            cores: those that jobs may use; None if they go to a cluster.
            gpus: those that jobs may use; on a cluster, any number but 0 if they get some.
        """
        stages = stages_for(verb, replace(self.plan(gpus), cores=cores))
        medium = "signals" if self.project.config.datasets[self.dataset].in_place_of_videos else "video"
        length = f"{self.seconds / 3600:,.1f} hours" if self.seconds >= 5400 else roughly(self.seconds)
        return f"{self.dataset}: {length} of {medium}; {expectation(self.project, stages, cores, gpus)}"

    def advice_on_recipe(self, gpus: int) -> str:
        """Return a sentence if many clips and a GPU would allow a larger recipe, and otherwise ""."""
        config = self.project.config
        section = config.datasets[self.dataset]
        clips = len(self._listing.stored)
        trains_usual_recipe = section.recipe == RECIPE and config.trained_on(self.dataset) == self.dataset
        if not gpus or clips < _MANY_CLIPS or section.form != CLIPS or not trains_usual_recipe:
            return ""
        return (
            f"The recipe '{RECIPE}' is made for a few hundred clips on a CPU. For {clips:,} clips and a GPU, "
            f"consider `--recipe {OF_MANY_CLIPS}` in a new working folder."
        )

    def warning_of_long_clips(self) -> str:
        """Return a sentence that names the clips which are far longer than the others, or ""."""
        if self.project.config.datasets[self.dataset].form != CLIPS:
            return ""
        lengths = []
        for sample in self._measured:
            if sample.seconds:
                lengths += [sample.seconds] * round(sample.weight)
        if not lengths:
            return ""
        usual = statistics.median_low(lengths)
        limit = max(_LONG_FACTOR * usual, _LONG_SECONDS)
        long_clips = [sample for sample in self._measured if sample.seconds >= limit]
        if not long_clips:
            return ""
        names = named(f"{clip.video.location} ({roughly(clip.seconds)})" for clip in long_clips)
        share = sum(clip.seconds for clip in long_clips) / self.seconds
        return (
            f"{self.dataset} has {counted(len(long_clips), 'clip')} far longer than the usual {usual:.1f} s, "
            f"with {math.floor(100 * share)} % of all frames: {names}. A clip is one example however long it "
            "is, so cut it into clips or move it out of the folder."
        )

    def plan(self, gpus: int) -> Plan:
        """Return the plan at typical speeds. A public data set has its published length."""
        config = self.project.config
        section = config.datasets[self.dataset]
        roles, _ = roles_of(self.dataset, section, self._listing)
        measured = Measured()
        if not section.published:
            recipe = config.recipe_of(self.dataset)
            rate, pixels = self._usual_rate_and_pixels()
            kept = share_kept(rate, recipe.extraction.fps)
            measured.frames = round(self.seconds * rate * kept)
            for view in config.views_of(self.dataset).of_video[:1]:  # the views share their decoding
                cost = typical.view_cost(recipe, view, config.device if gpus else "cpu")
                decoding = pixels / kept * typical.DECODING_SECONDS
                measured.per_frame[view] = replace(cost, seconds=cost.seconds + decoding)
        return plan_class(section)(config, self.dataset, roles, gpus, measured)

    @cached_property
    def seconds(self) -> float:
        """The length of all that is extracted."""
        return sum(sample.seconds * sample.weight for sample in self._measured)

    @property
    def _listing(self) -> Listing:
        return self.project.lists.listing(self.dataset)

    @cached_property
    def _measured(self) -> list[_Sample]:
        """The lengths of some videos, the largest file first."""
        files = self.project.lists.files(self.dataset) or {}
        videos = sorted(self._listing.stored, key=lambda video: -files.get(video.id, UNKNOWN).size)
        largest = videos[:_MEASURED]
        others = videos[_MEASURED:]
        drawn = _evenly(others, _MEASURED)
        with self._reading():
            measured = [_Sample(video, self._length_of(video), 1.0) for video in largest]
            measured += [_Sample(video, self._length_of(video), len(others) / len(drawn)) for video in drawn]
        return measured

    def _length_of(self, video: Video) -> float:
        start, end = video.span or (0.0, math.inf)
        if end < math.inf:
            return end - start
        if view := self.project.config.datasets[self.dataset].in_place_of_videos:
            files = self._listing.observed[view].files
            file = files.get(video.id) or files.get(RANGE.sub("", video.id))
            return max(0.0, file.extent.end - max(start, file.extent.start)) if file else 0.0
        try:
            return max(0.0, duration(video.path) - start)
        except VideoError:  # the extraction reports it
            return 0.0

    def _usual_rate_and_pixels(self) -> tuple[float, int]:
        """Return the frames per second and the pixels per frame of a median video."""
        rates_and_pixels = []
        has_videos = not self.project.config.datasets[self.dataset].in_place_of_videos
        for video in _evenly(self._listing.stored, _DECODED) if has_videos else ():
            with (
                self._reading(),
                contextlib.suppress(VideoError, StopIteration),
                open_video(video.path) as reader,
            ):
                height, width, _ = next(iter(reader)).shape
                rates_and_pixels.append((reader.rate or USUAL_FPS, height * width))
        if not rates_and_pixels:
            return USUAL_FPS, 0
        rates_and_pixels.sort(key=math.prod)
        return rates_and_pixels[len(rates_and_pixels) // 2]

    def _reading(self) -> contextlib.AbstractContextManager[object]:
        return reading_of(self.project.config.datasets[self.dataset]).applied()


def expectation(project: Project, stages: Sequence[list[PlannedJobs]], cores: int | None, gpus: int) -> str:
    """Return the time and the disk that some stages need, in words; see :meth:`Size.line`."""
    if cores is None:
        where = "if no job waits in the queue"
    else:
        where = f"on {counted(cores, 'core')}" + (f" and {counted(gpus, 'GPU')}" if gpus else "")
    time = roughly(3600 * total_hours(stages, cores, gpus) + typical.SMALL_JOBS_SECONDS)
    disk = size_in_words(sum(jobs.bytes for stage in stages for jobs in stage) + typical.SMALL_FILES_BYTES)
    free = shutil.disk_usage(nearest_existing(project.config.results.absolute())).free
    return f"expect roughly {time} {where}, and {disk} of disk ({size_in_words(free)} are free)"


def _evenly(videos: Sequence[Video], count: int) -> Sequence[Video]:
    """Return at most ``count`` of some videos, evenly spaced."""
    step = max(1, math.ceil(len(videos) / count))
    return videos[step // 2 :: step]
