"""Base class of the flow backends: from pairs of frames to two stored channels."""

import itertools
from abc import abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, ClassVar

import cv2
import numpy as np

from cocon.config.schema import FlowExtraction
from cocon.registry.views import FLOW_ZERO
from cocon.video import Instant
from view_extractors.base import EARLY_SIDE, Extractor, require_finite, resize, scaled_size
from view_extractors.networks.resizing import resized

if TYPE_CHECKING:
    import torch

#: The number of byte values on either side of FLOW_ZERO.
REACH = 127


class FlowExtractor(Extractor):
    """Flow from frame i to frame i + 1, in pixels of the stored size.

    With ``reference_fps`` it is that to a later frame, scaled to ``1 / reference_fps`` s.
    The last frame repeats the flow before it, so that every view has as many frames as the video; the only
    frame of a one-frame video has zero flow. A backend defines :meth:`flows`.

    Attributes:
        colour: whether :meth:`flows` gets RGB pictures; else grey ones.
    """

    view = "flow"
    section = FlowExtraction
    motion = True
    colour: ClassVar[bool] = False

    @property
    def reads_detail(self) -> bool:
        """Whether the flow is computed from large frames."""
        return not 0 < self.settings.compute_short_side <= EARLY_SIDE

    def start(self, height: int, width: int) -> None:
        """Start a new video."""
        super().start(height, width)
        side = round(self.zoom * self.settings.compute_short_side)
        self.compute_size = scaled_size(height, width, side or min(height, width))
        self._previous: np.ndarray | None = None
        self._last: Any = None
        self._zero = flow_to_bytes(np.zeros((*self.stored_size, 2)), self.settings.bound)

    @abstractmethod
    def flows(self, pictures: np.ndarray) -> np.ndarray:
        """Return the optical flow between consecutive pictures.

        Args:
            pictures: ``uint8`` (T, h, w), or (T, h, w, 3) if :attr:`colour`; T is at least 2. Where all
                frames of a video are stored, the first picture is the last one of the call before.

        Returns:
            ``float32`` (T - 1, h, w, 2): u to the right and v downwards, px of these pictures.
        """

    def process(self, batch: Sequence[np.ndarray]) -> list[Any]:
        """Return the flow from each frame to the next, as far as that has arrived; see :meth:`between`."""
        pictures = self.pictures(batch)
        if self._previous is not None:
            pictures.insert(0, self._previous)
        results = self.between(pictures) if len(pictures) > 1 else []
        self._previous = pictures[-1]
        if results:
            self._last = results[-1]
        return results

    def process_pairs(self, pairs: Sequence[Sequence[np.ndarray]]) -> list[Any]:
        """Return the flow of each pair of RGB frames."""
        return self.process_instants([Instant(pair[0], tuple(pair)) for pair in pairs])

    def process_instants(self, instants: Sequence[Instant]) -> list[Any]:
        """Return the flow of each frame's pair, scaled to the reference frame rate."""
        return self._flow_of_instants(instants, map)

    def _flow_of_instants(
        self, instants: Sequence[Instant], apply: Callable[..., Iterable[Any]]
    ) -> list[Any]:
        """Compute the flow of each pair with ``apply``, which is ``map`` or that of a thread pool."""
        # The second frame of a pair is often the first of the next one.
        moving = [instant.pair for instant in instants if instant.pair[0] is not instant.pair[1]]
        frames = {id(frame): frame for pair in moving for frame in pair}
        scaled = dict(zip(frames, self.pictures(list(frames.values())), strict=True))
        return list(apply(lambda instant: self._flow_of_instant(instant, scaled), instants))

    def _flow_of_instant(self, instant: Instant, scaled: Mapping[int, np.ndarray]) -> Any:
        if instant.pair[0] is instant.pair[1]:
            return self._zero
        pictures = [scaled[id(frame)] for frame in instant.pair]
        if instant.scale == 1:
            return self.between(pictures)[0]
        return self.between(pictures, instant.scale)[0]

    def between(self, pictures: list[np.ndarray], scale: float = 1.0) -> list[Any]:
        """Return one result per pair of consecutive pictures, by default the flow (h, w, 2).

        A backend may instead return ``uint8`` flow of the stored size, or a ``Pending`` result of that.

        Args:
            pictures: see :meth:`flows`; a picture that two calls share is the same object.
            scale: the flow is multiplied by this.
        """
        return list(self.flows(np.stack(pictures)) * np.float32(scale))

    def pictures(self, batch: Sequence[np.ndarray]) -> list[np.ndarray]:
        """Scale RGB frames to the size of the computation, and make them grey unless :attr:`colour`."""
        frames = (frame if self.colour else cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in batch)
        return [resize(frame, self.compute_size) for frame in frames]

    def finish(self) -> list[Any]:
        """Return the last frame's flow, unless it came with a pair."""
        if self._previous is None:
            return []
        return [np.zeros((*self.compute_size, 2), np.float32) if self._last is None else self._last]

    def store(self, result: np.ndarray) -> bytes:
        """Encode a flow, after scaling it to the stored size unless it consists of bytes already."""
        if result.dtype != np.uint8:
            result = flow_to_bytes(rescale_flow(result, self.stored_size), self.settings.bound)
        return self.encode(result)


def pair_by_pair(
    calculate: Callable[..., np.ndarray], pictures_THW: np.ndarray, least_side: int = 1
) -> np.ndarray:
    """Return the flow (T - 1, H, W, 2) between consecutive pictures, computed by a method of OpenCV.

    Pictures that are too small for the method are padded by repeating their last row and column.

    Args:
        calculate: takes two grey pictures and an initial flow.
        pictures_THW: the grey ``uint8`` pictures.
        least_side: the smallest side that the method accepts, in px.
    """
    height, width = pictures_THW.shape[1:]
    below = max(0, least_side - height)
    right = max(0, least_side - width)
    padded = (
        cv2.copyMakeBorder(picture, 0, below, 0, right, cv2.BORDER_REPLICATE) for picture in pictures_THW
    )
    flows = [calculate(first, second, None) for first, second in itertools.pairwise(padded)]
    return np.stack(flows)[:, :height, :width]


def rescale_flow(flow_HW2: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Scale a flow field to ``size`` (h, w), and its vectors with it."""
    height, width = flow_HW2.shape[:2]
    factors = np.array([size[1] / width, size[0] / height], np.float32)
    return resize(flow_HW2, size) * factors


def flow_to_bytes(flow_HW2: np.ndarray, bound: float) -> np.ndarray:
    """Quantise flow to ``uint8`` as ``round(128 + 127 u / bound)``, with u clipped to +-bound px."""
    return np.rint(FLOW_ZERO + REACH * np.clip(flow_HW2 / bound, -1, 1)).astype(np.uint8)


def bytes_to_flow(stored_HW2: np.ndarray, bound: float) -> np.ndarray:
    """Undo :func:`flow_to_bytes`, and return float32 flow in px of the stored size."""
    return (stored_HW2.astype(np.float32) - FLOW_ZERO) * np.float32(bound / REACH)


def stored_bytes(
    flow_B2HW: "torch.Tensor", size: tuple[int, int], bound: float | np.ndarray
) -> "torch.Tensor":
    """Scale and quantise flow in torch, so that only bytes leave a GPU.

    This is :func:`rescale_flow` followed by :func:`flow_to_bytes`.

    Args:
        flow_B2HW: the flow, in px.
        size: the stored height and width.
        bound: the largest stored motion in px, as one number or (B,).

    Returns:
        ``uint8`` (B, h, w, 2); the same as theirs, except for values that rounding has moved across a half.

    Raises:
        NotFiniteError: some of the flow is no number, and so has no byte.
    """
    require_finite(flow_B2HW)
    height, width = flow_B2HW.shape[2:]
    factors = flow_B2HW.new_tensor([size[1] / width, size[0] / height])
    flow_BHW2 = resized(flow_B2HW, size, by_area=size[0] < height).permute(0, 2, 3, 1) * factors
    fraction = (flow_BHW2 / flow_B2HW.new_tensor(bound).reshape(-1, 1, 1, 1)).clamp(-1, 1)
    return (FLOW_ZERO + REACH * fraction).round().byte()
