"""Divides videos into the parts that jobs compute, by their duration and by what the model costs."""

import heapq
import math
from collections.abc import Collection, Mapping, Sequence
from typing import Any, NamedTuple

from cocon.datasets.chunks import extent_of, within
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.grouping import grouped
from cocon.inference.views.extraction import Parameters
from cocon.inference.views.features import FeatureExtractor
from cocon.registry.backends import BACKENDS, Backend
from cocon.registry.costs import GPU_GAIN, LARGE_NETWORK, Cost
from cocon.registry.published_models import may_use_gpu, published_model
from cocon.registry.views import view_named
from cocon.video.footage import decoding_key
from cocon.video.whole import USUAL_FPS

#: The most estimated CPU seconds of a part. On four cores, that leaves a factor of eight to the time limit.
_LONGEST_PART = 7200
#: The CPU seconds in which a job on a cluster starts, and loads its networks.
_START_OF_JOB = 10
#: Opening a video costs as much as so many of its seconds.
_START_OF_VIDEO = 1.0
#: The MB of the command's own process with its encoders, and of its extraction without any network.
_PROCESSES_MB = 1500
#: What a second of tracks or channels costs, in CPU seconds.
_SIGNALS_PER_SECOND = 0.002
#: A prediction per person is assumed to label so many persons.
_USUAL_PERSONS = 3


class Workload(NamedTuple):
    """What a command computes of each video.

    Attributes:
        features: what computes it.
        views: the views whose features it needs.
        per_person: whether it does so for each person, whom a detector has to find.
    """

    features: FeatureExtractor
    views: Collection[str]
    per_person: bool = False

    @property
    def extraction(self) -> Parameters:
        """The parameters of the views that are extracted from frames; none for tracks and sensors."""
        views = [view for view in self.views if not view_named(view).is_observed]
        return self.features.parameters_of(views, self.features.clip)

    @property
    def per_second(self) -> float:
        """The estimated CPU seconds for a second of video."""
        return self.per_second_with(threads=1, device="cpu")

    def per_second_with(self, threads: int, device: str) -> float:
        """Return the estimated seconds that a job takes for a second of video; ``auto`` stands for a GPU."""
        seconds = _SIGNALS_PER_SECOND / threads
        for view, parameters in self.extraction.items():
            cost = _cost_of(view, parameters)
            speed = GPU_GAIN if _uses_gpu(view, parameters, device) else threads
            seconds += (cost.per_second or cost.per_frame * (parameters.get("fps") or USUAL_FPS)) / speed
        return seconds * (_USUAL_PERSONS if self.per_person else 1)

    @property
    def memory_mb(self) -> int:
        """The estimated memory of a job on a CPU, which does not grow with its videos."""
        return _PROCESSES_MB + sum(_cost_of(*view).memory_mb for view in self.extraction.items())


def _cost_of(view: str, parameters: Mapping[str, Any]) -> Cost:
    if view_named(view).is_pretrained:
        return published_model(view).cost
    backend = _backend_of(view, parameters)
    return backend.cost if backend else LARGE_NETWORK


def _uses_gpu(view: str, parameters: Mapping[str, Any], device: str) -> bool:
    if view_named(view).is_pretrained:
        return device != "cpu" and may_use_gpu(view, parameters.get("precision", "auto"))
    backend = _backend_of(view, parameters)
    return backend.may_use_gpu(device) if backend else device != "cpu"


def _backend_of(view: str, parameters: Mapping[str, Any]) -> Backend | None:
    return BACKENDS.get(view_named(view).like, {}).get(parameters.get("backend", ""))


class Part(NamedTuple):
    """The videos of one job, in the order in which they were given, and their total seconds."""

    videos: list[Video]
    seconds: float


def seconds_of(video: Video) -> float:
    """Return the duration of a video or of a range; 0 if it cannot be read."""
    try:
        extent = extent_of(video.path)
    except DatasetError:  # its job says why
        return 0.0
    if extent is None:
        return 0.0
    start, end = within(video, extent)
    return end - start if math.isfinite(end) else 0.0


def count_of_parts(cpu_seconds: float, at_once: int, *, is_cluster: bool) -> int:
    """Return the number of parts for so much estimated work, of which ``at_once`` can run together.

    A machine gets the same number for each of its places. A cluster gets so many that starting them all
    takes as long as one of them: more would use much of it, and finish little sooner.
    """
    fewest = max(1, math.ceil(cpu_seconds / _LONGEST_PART))
    if not is_cluster:
        return at_once * math.ceil(fewest / at_once)
    return max(fewest, min(at_once, round(math.sqrt(cpu_seconds / _START_OF_JOB))))


def divide(videos: Sequence[Video], seconds: Sequence[float], count: int) -> list[Part]:
    """Divide videos of these durations into at most ``count`` parts of about equal duration.

    The longest video that is left goes to the shortest part. The regions of one file stay together, since
    they are decoded once.
    """
    keys = [decoding_key(video.id, video.path, video.span) for video in videos]
    by_decoding = grouped(range(len(videos)), lambda index: keys[index])

    def load_of(indices: Sequence[int]) -> float:
        return sum(seconds[index] + _START_OF_VIDEO for index in indices)

    members: list[list[int]] = [[] for _ in range(min(count, len(by_decoding)))]
    loads = [(0.0, number) for number in range(len(members))]
    for indices in sorted(by_decoding.values(), key=load_of, reverse=True):
        load, number = heapq.heappop(loads)
        members[number] += indices
        heapq.heappush(loads, (load + load_of(indices), number))
    parts = []
    for indices in map(sorted, members):
        parts.append(Part([videos[index] for index in indices], sum(seconds[index] for index in indices)))
    return parts
