"""The interface of a backend: a network that several views can share, and an extractor per view."""

import math
import weakref
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import Future
from dataclasses import dataclass, is_dataclass
from itertools import compress, pairwise
from pathlib import Path
from typing import Any, ClassVar

import cv2
import numpy as np
from pydantic import BaseModel

from cocon.errors import CoConError
from cocon.shards.codecs import encode_as
from cocon.shards.format import Codec, FileState
from cocon.versions import extraction_version
from cocon.video import Instant, VideoError, VideoReader
from cocon.video.decoder import EARLY_SIDE as EARLY_SIDE
from cocon.video.motion import Repeats

#: The longest side of a stored frame, in px. OpenCV maps pictures of up to 32,766 px, and the two channels of
#: flow form one JPEG of at most 65,500 px.
MAX_SIDE = 32750
#: The cache of :func:`resize_once`, by a frame's id and a size. An entry is removed with its frame.
_RESIZED: dict[tuple[int, tuple[int, int]], np.ndarray] = {}


@dataclass(frozen=True)
class Resources:
    """The threads and the device that a run may use.

    Attributes:
        threads: the number of CPU threads for decoding, OpenCV and networks.
        device: where networks run: ``cpu``, ``cuda``, or ``auto``: on a GPU if there is one.
    """

    threads: int = 1
    device: str = "auto"


@dataclass(frozen=True)
class Pending:
    """A result that a GPU is still computing.

    Attributes:
        batch: a sequence of results that are computed together.
        index: the place of this one among them.
    """

    batch: Future[Any]
    index: int


def finished(results: Iterable[Any]) -> list[Any]:
    """Return the results, after waiting for those that are pending.

    Raises:
        Exception: what their computation raised.
    """
    return [
        result.batch.result()[result.index] if isinstance(result, Pending) else result for result in results
    ]


class Once:
    """Reuses the previous result when an input is the same object as the input before it."""

    def __init__(self) -> None:
        self._input = self._result = object()

    def __call__(self, function: Callable[[Sequence[Any]], Iterable[Any]], batch: Sequence[Any]) -> list[Any]:
        """Apply a function to the new inputs of a batch, and return one result per input.

        If the function raises, the state stays unchanged.
        """
        is_new = [current is not previous for previous, current in pairwise([self._input, *batch])]
        computed = iter(function(list(compress(batch, is_new))) if any(is_new) else ())
        results = [self._result]
        for new in is_new:
            results.append(next(computed) if new else results[-1])
        if batch:
            self._input = batch[-1]
        self._result = results[-1]
        return results[1:]


class SharedNetwork(ABC):
    """A network whose results several views of a frame can share.

    It is created once per run for all extractors with equal :attr:`Extractor.options`, and processes each
    frame once.

    Attributes:
        weights: names the weights; stored among the shard's parameters.
    """

    weights: str

    @abstractmethod
    def __init__(self, options: Any, resources: Resources) -> None: ...

    def start(self) -> None:  # noqa: B027 (most need nothing)
        """Start a new video; for a network whose results depend on earlier frames.

        Each region of a video gets a shallow copy, so attributes must be bound anew, not cleared.
        """

    @abstractmethod
    def infer(self, frames: Sequence[np.ndarray]) -> list[Any]:
        """Return one result per RGB frame; the frames continue those of the previous call."""


class Extractor(ABC):
    """Turns the frames of one video into stored frames of one view.

    :meth:`prepare` is called once per run. Each video then gets a shallow copy of the extractor, on which
    :meth:`start` is called, :meth:`process` for every batch, and :meth:`finish`. In another thread,
    :meth:`store` turns their results into stored frames.

    Attributes:
        view: name of the view.
        backend: name of the method, see the registry.
        section: class of the settings.
        network: class of the network whose results :meth:`process` gets; None: it gets RGB frames.
        codec: ``keypoints`` if stored frames are arrays (P, 17, 3), else how pictures are coded.
        motion: whether the view shows what changes between frames, see :meth:`process_pairs`.
        reads_times: whether :meth:`process_instants` always takes the place of :meth:`process`.
        fault: what is wrong with the current video in this view alone.
        settings: the view's section of the configuration.
        fps: the rate of the frames that it gets, set before :meth:`start`; 0 if the file states none.
        zoom: multiplies the sizes in px of its settings; set before :meth:`start` as well.
    """

    view: str
    backend: ClassVar[str]
    section: ClassVar[type[BaseModel]]
    network: ClassVar[type[SharedNetwork] | None] = None
    codec: Codec = "delta"
    motion: ClassVar[bool] = False
    reads_times: ClassVar[bool] = False
    zoom = 1.0
    fault = ""

    def __init__(self, settings: Any) -> None:
        self.settings = settings
        self.resources = Resources()
        self.frame_size = (0, 0)
        self.stored_size = (0, 0)
        self.fps = 0.0

    @property
    def options(self) -> Any:
        """The backend's own part of the settings; None if it has none."""
        return getattr(self.settings, self.backend, None)

    @property
    def reference_fps(self) -> float:
        """The frame rate that sets the time between the frames of a pair; with 0 they are neighbours."""
        return getattr(self.settings, "reference_fps", 0.0)

    @property
    def reads_detail(self) -> bool:
        """Whether the view benefits from frames whose shorter side exceeds :data:`EARLY_SIDE` px."""
        return True

    @property
    def parameters(self) -> dict[str, Any]:
        """Everything that the stored bytes depend on, for the shard's attributes."""
        weights = {"weights": self.network.weights} if self.network else {}
        number = extraction_version(self.view, self.backend)
        version = {"version": number} if number > 1 else {}
        return {
            **self.settings.in_use(),
            **weights,
            **version,
            "backend": self.backend,
            "opencv": cv2.__version__,
        }

    def source_of(self, path: Path, state: FileState) -> FileState:
        """Return the state of all that a video's frames are made from, given that of its file."""
        return state

    def prepare(self, resources: Resources) -> None:
        """Start a run; a backend creates here what is costly and needed for all videos."""
        self.resources = resources

    def start(self, height: int, width: int) -> None:
        """Start a new video, whose frames have this size (px).

        Raises:
            VideoError: this view cannot store frames of such a shape.
        """
        self.frame_size = (height, width)
        self.stored_size = scaled_size(height, width, round(self.zoom * self.settings.short_side))

    def survey(self, path: Path, as_displayed: bool) -> None:  # noqa: B027 (most need nothing)
        """Inspect the whole file after :meth:`start`; the frames to be extracted may be only a range of it.

        Args:
            path: the video file.
            as_displayed: how the frames are decoded, see :func:`cocon.video.open_video`.

        Raises:
            VideoError: the file cannot be read.
        """

    def process(self, batch: Sequence[Any]) -> list[Any]:
        """Take the next frames (or the network's results for them); return the results that are complete.

        The results must not depend on the batch boundaries. They may be :class:`Pending`: then inference
        goes on, and :meth:`store` gets them when they are finished. A call that raises must leave the state
        unchanged: a batch that does not fit the GPU's memory is passed again in halves. By default the
        results are the batch itself, and :meth:`store` does all the work.
        """
        return list(batch)

    def process_pairs(self, pairs: Sequence[Sequence[np.ndarray]]) -> list[Any]:
        """Process pairs of frames; this replaces :meth:`process` for a motion view that skips frames.

        Args:
            pairs: for each stored frame two RGB frames of the video, see :attr:`reference_fps`.

        Returns:
            A result per pair.
        """
        raise NotImplementedError

    def process_instants(self, instants: Sequence[Instant]) -> list[Any]:
        """Call :meth:`process_pairs`; a view that needs the time between the two frames overrides this."""
        return self.process_pairs([instant.pair for instant in instants])

    def encode(self, picture_HWC: np.ndarray) -> bytes:
        """Encode a ``uint8`` picture (H, W, C) with the view's codec."""
        if self.codec == "keypoints" or self.codec == "embedding" or self.codec == "samples":
            raise TypeError("arrays are stored unchanged")
        return encode_as(self.codec, picture_HWC, getattr(self.settings, "jpeg_quality", 0))

    def finish(self) -> list[Any]:
        """Return the remaining results; in total there is one per frame of the video."""
        return []

    def store(self, result: Any) -> Any:
        """Convert one result to a stored frame of the codec's type; by default, return it unchanged.

        It runs during the inference of later frames, perhaps in several threads: it may use what
        :meth:`prepare` and :meth:`start` have set, and nothing that :meth:`process` changes.
        """
        return result


class NotFiniteError(CoConError):
    """A backend has computed NaN or infinity, which would be stored as if it were a result."""


def require_finite(*results: Any) -> None:
    """Raise NotFiniteError unless all arrays and tensors are finite, also within lists and data classes."""
    for result in results:
        if isinstance(result, list | tuple):
            require_finite(*result)
        elif is_dataclass(result):
            require_finite(*vars(result).values())
        elif "float" in str(getattr(result, "dtype", "")) and not (abs(result) < math.inf).all():
            raise NotFiniteError(
                "the backend gives numbers that are not finite",
                "check its weights, and a GPU with `cocon gpu`",
            )


def network_key(extractor: Extractor) -> tuple[type[SharedNetwork], BaseModel | None] | None:
    """Return the class and options of an extractor's network; extractors with equal keys share one."""
    return (extractor.network, extractor.options) if extractor.network else None


def instants_for(
    extractors: Iterable[Extractor],
    video: VideoReader,
    fps: float,
    repeats: Repeats | None = None,
    *,
    always_pairs: bool = False,
    short_side: int = 0,
) -> Iterator[Instant]:
    """Return the frames to be stored, each with a pair of frames if a motion view needs that.

    If all frames are stored, a motion view normally uses neighbouring frames and needs no pairs.

    Args:
        extractors: the extractors that read the frames.
        video: the open video.
        fps: the frames per second to store; 0 stores all.
        repeats: counts the repeated frames, if given.
        always_pairs: give a motion view pairs even if all frames are stored.
        short_side: scale large frames to this shorter side, in px; 0 keeps their size.
    """
    rates = [extractor.reference_fps for extractor in extractors if extractor.motion]
    reference_fps = max(rates, default=0.0)
    pairs = bool(rates and (fps or reference_fps or always_pairs))
    return video.instants(
        fps, pairs=pairs, reference_fps=reference_fps, repeats=repeats, short_side=short_side
    )


def work_of(
    extractor: Extractor, batch: Sequence[Instant], found: Sequence[Any]
) -> tuple[Callable[[Sequence[Any]], list[Any]], Sequence[Any]]:
    """Return the extractor's method for a batch, and the argument to call it with.

    Args:
        extractor: the extractor of one view.
        batch: the decoded frames, which a motion view gets if they have pairs.
        found: the input in all other cases: the network's results, or the RGB frames.
    """
    if extractor.reads_times or (extractor.motion and batch[0].pair):
        return extractor.process_instants, batch
    return extractor.process, found


@dataclass(frozen=True)
class Output:
    """One view that a run writes: its extractor and its file."""

    extractor: Extractor
    path: Path


def scaled_size(height: int, width: int, short_side: int) -> tuple[int, int]:
    """Return the size (h, w) whose shorter side is ``short_side`` px, with the aspect ratio kept.

    Raises:
        VideoError: the longer side would have more than :data:`MAX_SIDE` px.
    """
    scale = short_side / min(height, width)
    size = max(1, round(height * scale)), max(1, round(width * scale))
    if max(size) > MAX_SIDE:
        raise VideoError(
            f"aspect ratio too extreme to store: {width}x{height} px would become {size[1]}x{size[0]} px, "
            f"and a side may have {MAX_SIDE} px"
        )
    return size


def resize(picture: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Scale a picture to ``size`` (h, w): by areas when it shrinks, bilinearly when it grows."""
    if picture.shape[:2] == size:
        return picture
    shrinks = size[0] < picture.shape[0]
    return cv2.resize(picture, size[::-1], interpolation=cv2.INTER_AREA if shrinks else cv2.INTER_LINEAR)


def resize_once(frame: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Resize a decoded frame, sharing the result between views; neither array may be modified."""
    key = id(frame), size
    if key not in _RESIZED and frame.shape[:2] != size:
        _RESIZED[key] = resize(frame, size)
        weakref.finalize(frame, _RESIZED.pop, key, None)
    return _RESIZED.get(key, frame)
