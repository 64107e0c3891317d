"""The three stages of a run: decode, infer, write; see :func:`view_extractors.pipeline.run.extract`."""

from __future__ import annotations

import contextlib
import copy
import itertools
import logging
import sys
import time
from array import array
from collections import defaultdict
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from cocon.machine.gpu.check import Precision
from cocon.machine.gpu.errors import is_out_of_memory, sized_by
from cocon.shards import ShardWriter
from cocon.shards.assemble import VideoSpool
from cocon.shards.writer import MISSING
from cocon.video import Footage, Instant, Region, Span, VideoError, VideoMissingError, VideoReader, open_video
from cocon.video.blank import is_blank_frame
from cocon.video.decoder import share_kept
from cocon.video.footage import decoding_key
from cocon.video.motion import Repeats
from cocon.video.unchanged import with_repeats
from view_extractors.base import (
    EARLY_SIDE,
    Extractor,
    NotFiniteError,
    Once,
    Resources,
    SharedNetwork,
    finished,
    instants_for,
    network_key,
    require_finite,
    work_of,
)
from view_extractors.pipeline.advice import Advice
from view_extractors.pipeline.borders import without_empty_borders
from view_extractors.pipeline.overlap import prefetched, written_behind
from view_extractors.pipeline.progress import Progress, Summary
from view_extractors.pipeline.sharing import copies, in_turns
from view_extractors.registry import on_gpu

log = logging.getLogger(__name__)

# The default frames per batch. Small batches leave a GPU mostly idle, and a CPU gains nothing by large ones.
CPU_BATCH = 16
GPU_BATCH = 64
#: The number of batches that may wait between two stages.
_DEPTH = 2
#: On a GPU, the queue before the writer is limited by the bytes of its frames, and not by ``_DEPTH``.
_PENDING_BYTES = 256 << 20
#: bytes of decoded frames in a batch: large frames come in smaller batches
_BATCH_BYTES = 64 << 20


class Decoding(NamedTuple):
    """The options of the decoding, as described in :func:`view_extractors.pipeline.run.extract`."""

    fps: float
    brighten: bool
    as_displayed: bool
    skip_unchanged: bool
    scale_early: bool
    fill_gaps: bool
    cut_borders: bool
    zoom: Callable[[Path], float] | None = None


@dataclass
class WorkItem:
    """One video on its way through the stages.

    Attributes:
        id: the video's id.
        path: the video's file.
        writers: the shards that lack the video, each with a copy of its extractor. The copy is needed because
            the next video begins while the last results of this one are written.
        span: the time range of the file to extract; None for all of it.
        spools: one buffer of stored frames per writer.
        files: closes the spools.
        expected_frames: the number of frames that the file declares, or 0.
        size: the height and width of the video's frames, in px.
        borders: the px that are cut off at the left and at the top.
        fps: the stored frames per second.
        networks: the networks that have started this video. Regions take turns, so each has shallow copies.
        times: the time of each stored frame, in seconds. This and the next three are final after decoding.
        end: the time at which the last frame ends, in seconds.
        reason: what was wrong with the file.
        skipped: whether no frame can be decoded, or no view can store one.
        refused: the shards whose view cannot store the video, with the reason. They leave ``writers``.
        once: a cache per network and per writer, which avoids working on a repeated frame.
    """

    id: str
    path: Path
    writers: dict[ShardWriter, Extractor]
    span: Span | None = None
    spools: list[VideoSpool] = field(default_factory=list)
    files: contextlib.ExitStack = field(default_factory=contextlib.ExitStack)
    expected_frames: int = 0
    size: tuple[int, int] = (0, 0)
    borders: tuple[int, int] = (0, 0)
    fps: float = 0.0
    networks: dict[Any, SharedNetwork] = field(default_factory=dict)
    times: array[float] = field(default_factory=lambda: array("d"))
    end: float = 0.0
    reason: str = ""
    skipped: bool = False
    refused: dict[ShardWriter, str] = field(default_factory=dict)
    once: dict[Any, Once] = field(default_factory=lambda: defaultdict(Once))

    @property
    def region(self) -> Region | None:
        """The part of the picture that is the video; None: all."""
        return Footage.of(self.path).region

    @contextlib.contextmanager
    def named_in_errors(self, stage: str) -> Iterator[None]:
        """Add the action and the video's name to any error."""
        try:
            yield
        except Exception as error:
            error.add_note(f"{stage} of video '{self.id}' ({self.path}) failed; finished videos are kept")
            raise

    def start(self, height: int, width: int, fps: float) -> None:
        """Start the extractors for frames of this size and, if the file has one, this rate.

        Raises:
            VideoError: no view can store them.
        """
        for writer, extractor in list(self.writers.items()):
            extractor.fps = fps
            try:
                extractor.start(height, width)
            except VideoError as error:
                self.refused[writer] = error.message
                del self.writers[writer]
        if not self.writers:
            raise VideoError(next(iter(self.refused.values())))

    @property
    def outcome(self) -> tuple[int, str]:
        """How many frames are kept, and what is missing, in any of the views."""
        if self.skipped:
            return 0, self.reason
        faults = [extractor.fault for extractor in self.writers.values()]
        return len(self.times), "; ".join(filter(None, [self.reason, *faults, *self.refused.values()]))

    def commit(self) -> None:
        """Commit the video, or the reason why it has no frames."""
        for writer, reason in self.refused.items():
            writer.skip(self.id, reason)
        if self.skipped:
            for writer in self.writers:
                writer.skip(self.id, self.reason)
            return
        for extractor, spool in zip(self.writers.values(), self.spools, strict=True):
            reason = "; ".join(filter(None, [self.reason, extractor.fault]))
            spool.commit(
                height=extractor.stored_size[0],
                width=extractor.stored_size[1],
                source_height=self.size[0],
                source_width=self.size[1],
                fps=self.fps,
                status="repaired" if reason else "ok",
                reason=reason,
                times=self.times,
                end=self.end,
                borders=self.borders,
            )


@dataclass
class Stages:
    """The stages of one run, with its networks.

    Attributes:
        writers: the shards to write, with their extractors.
        resources: threads and device.
        batch_size: largest number of frames in a batch; None: more on a GPU.
        progress: its methods are called at every step.
        was_there: whether a video's file was there when the videos were listed, where that is known.
        decoding: which pictures the views get.
        networks: the loaded networks by :func:`~view_extractors.base.network_key`; missing ones are added.
    """

    writers: Mapping[ShardWriter, Extractor]
    resources: Resources
    batch_size: int | None
    progress: Progress
    was_there: Mapping[str, bool]
    decoding: Decoding
    networks: dict[Any, SharedNetwork]

    def __post_init__(self) -> None:
        for extractor in self.writers.values():
            extractor.prepare(self.resources)
        keys = {key for key in map(network_key, self.writers.values()) if key}
        for key in keys - self.networks.keys():
            network_class, options = key
            self.networks[key] = network_class(options, self.resources)
        self._on_gpu = any(on_gpu(extractor, self.resources) for extractor in self.writers.values())
        self._batch_size = self.batch_size or (GPU_BATCH if self._on_gpu else CPU_BATCH)
        self._fitting_batch_size = self._batch_size
        self._map: Callable[..., Iterable[Any]] = map
        self._open = contextlib.ExitStack()
        backends = {extractor.view: extractor.backend for extractor in self.writers.values()}
        self._summary = Summary(backends=backends)
        self._advice = Advice()

    def run(self, videos: Mapping[str, Path], spans: Mapping[str, Span]) -> Summary:
        """Send the videos that a writer lacks through the stages."""
        began = time.perf_counter()
        threads = self.resources.threads
        depth = _DEPTH if threads > 1 or self._on_gpu else 0
        order = "at the same time" if depth else "in turn"
        log.debug("%d threads, device %s; the stages run %s", threads, self.resources.device, order)
        pending = {writer: set(writer.pending) for writer in self.writers}
        self.progress.start(len(set().union(*pending.values())))
        with contextlib.ExitStack() as stack:
            if threads > 2:  # all but the core that inference keeps busy
                self._map = stack.enter_context(ThreadPoolExecutor(threads - 1)).map
            stack.enter_context(sized_by(" or ".join(filter(None, map(_key_of_size, self.writers.values())))))
            stack.enter_context(self._open)
            put = stack.enter_context(written_behind(self._write, _PENDING_BYTES if self._on_gpu else depth))
            for item, batch in stack.enter_context(prefetched(self._decode(videos, spans, pending), depth)):
                with self._summary.at_work("inference"), item.named_in_errors("inference"):
                    results = self._infer(item, batch)
                weight = max([_bytes(batch), *map(_size, results)]) if self._on_gpu else 1
                put((item, len(batch), results), weight)
        self._summary.seconds = time.perf_counter() - began
        self._summary.advice = self._advice.sentences()
        return self._summary

    def _decode(
        self, videos: Mapping[str, Path], spans: Mapping[str, Span], pending: Mapping[ShardWriter, set[str]]
    ) -> Generator[tuple[WorkItem, list[Instant]], None, None]:
        """Yield batches of frames with their video; an empty batch ends it. Regions of a file take turns."""
        ids_by_decoding: dict[Any, list[str]] = defaultdict(list)
        for video_id, path in videos.items():
            if lacking := tuple(writer for writer, ids in pending.items() if video_id in ids):
                ids_by_decoding[lacking, decoding_key(video_id, path, spans.get(video_id))].append(video_id)
        for (lacking, _), ids in ids_by_decoding.items():
            items = [
                WorkItem(key, videos[key], {w: copy.copy(self.writers[w]) for w in lacking}, spans.get(key))
                for key in ids
            ]
            with self._skipping_on_error(items):
                yield from self._one_decoding(items)
            yield from ((item, []) for item in items)

    @contextlib.contextmanager
    def _skipping_on_error(self, items: Sequence[WorkItem]) -> Iterator[None]:
        """Catch a VideoError, and mark the videos as skipped with its reason."""
        try:
            yield
        except VideoError as error:
            for item in items:
                vanished = f"{MISSING}, but was there when the videos were listed"
                missing = vanished if self.was_there.get(item.id) else MISSING
                item.skipped = True
                item.reason = missing if isinstance(error, VideoMissingError) else error.message

    def _one_decoding(self, items: Sequence[WorkItem]) -> Iterator[tuple[WorkItem, list[Instant]]]:
        """Decode a file once, and yield the batches of its video or of several regions of it."""
        decoding = self.decoding
        first = items[0]
        if decoding.cut_borders:
            with first.named_in_errors("decoding"), self._summary.at_work("decode"):
                self._cut_borders(first)
        path = Footage.of(first.path).uncropped
        displayed = decoding.as_displayed or bool(first.region)
        with first.named_in_errors("decoding"), contextlib.ExitStack() as stack:
            with self._summary.at_work("decode"):
                video = stack.enter_context(
                    open_video(path, first.span, as_displayed=displayed, fill_gaps=decoding.fill_gaps)
                )
            extractors = list(first.writers.values())
            uses_next_frame = any(
                extractor.motion and not extractor.reference_fps for extractor in extractors
            )
            repeats = Repeats() if uses_next_frame else None
            side = 0 if first.region else self._zoomed(first)[1]
            decoded = instants_for(
                extractors,
                video,
                decoding.fps,
                repeats,
                always_pairs=decoding.skip_unchanged,
                short_side=side,
            )
            yield from in_turns(
                self._batches(item, video, frames)
                for item, frames in zip(items, copies(decoded, len(items)), strict=True)
            )
            if not first.skipped:
                self._advice.add(first.id, video, displayed, repeats)

    def _cut_borders(self, item: WorkItem) -> None:
        """Make the region between the borders the video, so that every view treats it as any other region."""
        if item.region:
            return
        item.path = without_empty_borders(item.path)
        if picture := Footage.of(item.path).region:
            item.borders = (picture.x, picture.y)

    def _batches(
        self, item: WorkItem, video: VideoReader, decoded: Iterator[Instant]
    ) -> Iterator[tuple[WorkItem, list[Instant]]]:
        """Yield the batches of one video, and start its extractors once the frame size is known."""
        with self._skipping_on_error([item]):
            instants = self._instants(item, decoded)
            region = item.region
            share = share_kept(video.rate, self.decoding.fps)
            while batch := self._batch(instants, video if region else None):
                if not any(item.size):
                    item.size = (region.height, region.width) if region else (video.height, video.width)
                    height, width = batch[0].frame.shape[:2]
                    item.start(height, width, video.rate * share)
                    with self._summary.at_work("decode"):
                        for extractor in item.writers.values():
                            extractor.survey(item.path, self.decoding.as_displayed)
                item.expected_frames = round(video.expected_frames * share)
                item.times.extend(instant.time for instant in batch)
                yield item, batch
            item.fps = video.fps * (len(item.times) / video.frames)
            item.reason = video.reason
            item.end = video.end

    def _zoomed(self, item: WorkItem) -> tuple[float, int]:
        """Return a video's zoom, and the shorter side (px) that its frames are scaled to, or 0 for none."""
        zoom = self.decoding.zoom(item.path) if self.decoding.zoom else 1.0
        return zoom, round(max(zoom, 1) * EARLY_SIDE) if self.decoding.scale_early else 0

    def _instants(self, item: WorkItem, instants: Iterator[Instant]) -> Iterator[Instant]:
        """Crop and brighten the decoded frames and replace unchanged ones, as far as the options ask."""
        decoding = self.decoding
        zoom, side = self._zoomed(item)
        for extractor in item.writers.values():
            extractor.zoom = zoom
        if region := item.region:
            instants = (instant.cropped(region, side) for instant in instants)
        instants = map(partial(self._noting_blank, item), instants)
        prepared: Callable[[Instant], Instant] = (
            Instant.brightened if decoding.brighten else lambda instant: instant
        )
        return with_repeats(instants, prepared, zoom) if decoding.skip_unchanged else map(prepared, instants)

    def _noting_blank(self, item: WorkItem, instant: Instant) -> Instant:
        self._summary.blank.setdefault(item.id, []).append(is_blank_frame(instant.frame))
        return instant

    def _batch(self, instants: Iterator[Instant], shared: VideoReader | None) -> list[Instant]:
        """Take the next batch of frames, limited in number and in bytes.

        If regions share a video, its uncropped frames count, because they stay in memory for the other
        regions.
        """
        with self._summary.at_work("decode"):
            batch = list(itertools.islice(instants, 1))
            if batch:
                size = 2 * 3 * shared.height * shared.width if shared else _bytes(batch)
                batch += itertools.islice(instants, min(self._batch_size, max(1, _BATCH_BYTES // size)) - 1)
            return batch

    def _infer(self, item: WorkItem, batch: Sequence[Instant]) -> list[list[Any]]:
        """Return the results of a batch, per writer of the item."""
        frames = [instant.frame for instant in batch]
        extractors = list(item.writers.values())
        if item.skipped:
            return [[] for _ in extractors]
        if not frames:
            return [extractor.finish() for extractor in extractors]
        keys = [network_key(extractor) for extractor in extractors]
        for key in set(filter(None, keys)) - item.networks.keys():
            item.networks[key] = copy.copy(self.networks[key]) if item.region else self.networks[key]
            item.networks[key].start()
        network_results = {
            key: item.once[key](partial(self._in_parts, network.infer), frames)
            for key, network in item.networks.items()
        }
        return [
            self._in_parts(*work_of(extractor, batch, network_results[key] if key else frames))
            for extractor, key in zip(extractors, keys, strict=True)
        ]

    def _in_parts(self, function: Callable[[Sequence[Any]], list[Any]], batch: Sequence[Any]) -> list[Any]:
        """Apply a function to a batch, in parts that fit the GPU's memory; remember the size that fitted.

        The results do not change: no backend's result depends on how frames are cut into batches, and one
        that raises keeps its state (see :meth:`view_extractors.base.Extractor.process`). So a part that
        overflows in half precision can be repeated in float32.
        """
        results: list[Any] = []
        while part := batch[: self._fitting_batch_size]:
            try:
                results += function(part)
                batch = batch[len(part) :]
                continue
            except NotFiniteError:
                if not (self._on_gpu and Precision.half):
                    raise
                log.warning("half precision gives numbers that are not finite; from here on, float32 is used")
                Precision.half = False
                continue
            except RuntimeError as error:
                if len(part) == 1 or not is_out_of_memory(error):
                    raise
            # The exception has been released by now, and with it the memory of the failed call.
            self._fitting_batch_size = len(part) // 2
            sys.modules["torch"].cuda.empty_cache()
            self.progress.batches_halved(self._fitting_batch_size)
        return results

    def _write(self, inferred: tuple[WorkItem, int, list[list[Any]]]) -> None:
        """Encode and write the results of so many frames; with 0 frames the video ends and is committed."""
        item, frames, results = inferred
        with self._summary.at_work("inference"), item.named_in_errors("inference"):
            results_by_writer = [finished(writer_results) for writer_results in results]
            require_finite(results_by_writer)
        with self._summary.at_work("write"), item.named_in_errors("writing"):
            if not item.spools:
                self._open.push(item.files)
                item.spools = [item.files.enter_context(writer.video(item.id)) for writer in item.writers]
            for (writer, extractor), spool, writer_results in zip(
                item.writers.items(), item.spools, results_by_writer, strict=True
            ):
                for frame in item.once[writer](partial(self._map, extractor.store), writer_results):
                    spool.append(frame)
            if not frames:
                item.commit()
                item.files.close()
        if frames:
            self.progress.frames(frames, item.expected_frames)
            self._summary.frames += frames
        else:
            self._summary.count(*item.outcome)
            self.progress.video(item.id, *item.outcome)


def _key_of_size(extractor: Extractor) -> str:
    """Return the setting that decides how much of a GPU's memory one frame takes; "" if there is none."""
    if extractor.view == "flow":
        return "extraction.flow.compute_short_side, where 0 is the full size"
    if hasattr(extractor.options, "frame_short_side"):
        return f"extraction.{extractor.view}.{extractor.backend}.frame_short_side"
    return ""


def _bytes(batch: Sequence[Instant]) -> int:
    return sum(_size(instant.pair or [instant.frame]) for instant in batch)


def _size(arrays: Sequence[Any]) -> int:
    """Return the bytes of arrays. Other results are small, or counted as their frames while pending."""
    return sum(getattr(array, "nbytes", 0) for array in arrays)
