"""Progress of a run: a bar on a terminal, plain lines elsewhere, and the summary at its end."""

import contextlib
import logging
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from threading import Lock

from cocon.shards import nobody
from cocon.text.progress import Bar, note_position
from cocon.text.terminal import duration, printable

STAGES = ("decode", "inference", "write")

log = logging.getLogger(__name__)

#: seconds between two lines about one long video
_PATIENCE = 30.0


@dataclass
class Summary:
    """The counts of a run, and the time that each stage was busy.

    Attributes:
        ok: videos without a fault.
        repaired: videos of which something is missing.
        skipped: videos of which no frame can be decoded.
        frames: the number of frames in all videos.
        seconds: from the first video to the last; the networks are loaded before.
        busy: seconds that each stage was busy; stages that run at the same time add up to more than
            ``seconds``. Decode includes reading, write includes scaling and encoding, inference includes
            waiting for a GPU.
        advice: what in the videos makes a view misleading with these settings, and the option for it.
        borders: which borders were cut off the videos of the shards, in words; empty if none.
        nobody: the share of frames without a detected person, by view; None for views that detect none.
        backends: the name of each view's backend.
        blank: by the id of a video, whether each of its frames shows nothing.
    """

    ok: int = 0
    repaired: int = 0
    skipped: int = 0
    frames: int = 0
    seconds: float = 0.0
    busy: dict[str, float] = field(default_factory=lambda: dict.fromkeys(STAGES, 0.0))
    nobody: dict[str, float | None] = field(default_factory=dict)
    backends: dict[str, str] = field(default_factory=dict)
    blank: dict[str, list[bool]] = field(default_factory=dict)
    advice: list[str] = field(default_factory=list)
    borders: str = ""
    _counting: Lock = field(default_factory=Lock, init=False, repr=False, compare=False)

    @property
    def videos(self) -> int:
        """All videos that got a row."""
        return self.ok + self.repaired + self.skipped

    @property
    def bottleneck(self) -> str:
        """The stage that was busy longest."""
        return max(self.busy, key=lambda stage: self.busy[stage])

    @contextlib.contextmanager
    def at_work(self, stage: str) -> Iterator[None]:
        """Add the time that the block takes to a stage's busy time."""
        began = time.perf_counter()
        try:
            yield
        finally:
            took = time.perf_counter() - began
            with self._counting:
                self.busy[stage] += took

    def count(self, frames: int, reason: str) -> None:
        """Count a video by its status."""
        if not frames:
            self.skipped += 1
        elif reason:
            self.repaired += 1
        else:
            self.ok += 1


class Progress:
    """Receives the progress of a run; this base class ignores it.

    Between :meth:`start` and :meth:`finish` calls come from another thread, in the order of the videos,
    except for :meth:`batches_halved`.
    """

    def start(self, videos: int) -> None:
        """Start a run over this number of videos."""

    def frames(self, count: int, expected: int) -> None:
        """Add finished frames, out of the number that the video's file declares (0: none)."""

    def batches_halved(self, size: int) -> None:
        """Report that the GPU's memory was too small, and that batches now have this size."""

    def video(self, video_id: str, frames: int, reason: str) -> None:
        """Report a finished video. Without frames it was skipped; with frames and a reason, repaired."""

    def up_to_date(self, path: Path) -> None:
        """Report that a shard needs no work."""

    def finish(self, summary: Summary) -> None:
        """Report that all shards are written."""


class ConsoleProgress(Progress):
    """A bar on standard error, or messages; skipped videos are warnings."""

    def __init__(self) -> None:
        self._bar = Bar(hidden=True)
        self._began = self._last_line_time = time.monotonic()
        self._videos = self._done = 0
        self._frames = self._finished_frames = self._expected = 0

    def start(self, videos: int) -> None:
        """Set the number of videos to extract."""
        self.close()  # an earlier pass may have left a bar
        self._videos = videos
        self._done = self._frames = self._finished_frames = 0
        self._began = self._last_line_time = time.monotonic()
        self._bar = Bar(f"0 of {videos} videos", unit="frames", hidden=not videos)

    def frames(self, count: int, expected: int) -> None:
        """Add a number of finished frames; the video's file declares ``expected`` frames, 0: no number."""
        self._frames += count
        self._expected = expected
        if self._bar.is_shown:
            self._bar.expect(self.total_frames)
            self._bar.note(f"{self._frames_per_second:.1f} frames/s")
            self._bar.show(self._frames)
        elif time.monotonic() - self._last_line_time > _PATIENCE:
            self._line(f"[{self._done + 1}/{self._videos}] in progress")

    def video(self, video_id: str, frames: int, reason: str) -> None:
        """Show a finished video; ``frames`` is 0 if it was skipped."""
        self._done += 1
        note_position("video", self._done, self._videos, (time.monotonic() - self._began) / self._done)
        self._finished_frames = self._frames
        self._expected = 0
        level = logging.WARNING if reason and not frames else logging.INFO
        if not reason:
            status = "ok"
        elif frames:
            status = f"repaired ({reason})"
        else:
            status = f"SKIPPED ({reason})"
        if not self._bar.is_shown:
            self._line(f"[{self._done}/{self._videos}] {video_id}: {frames} frames, {status}", level)
        else:
            if reason:
                self._log(f"{video_id}: {frames} frames, {status}", level)
            self._bar.expect(self.total_frames)
            self._bar.rename(f"{self._done} of {self._videos} videos")

    def batches_halved(self, size: int) -> None:
        """Log the smaller batch size."""
        self._log(f"GPU memory is short: batches of {size} frames from now on")

    def up_to_date(self, path: Path) -> None:
        """Log that a shard needs no work."""
        self._log(f"{path} is up to date")

    def finish(self, summary: Summary) -> None:
        """Log the summary of the run, with its advice and missed detections."""
        self.close()
        if summary.videos:
            seconds = max(summary.seconds, 1e-3)
            shares = ", ".join(f"{name} {100 * busy / seconds:.0f} %" for name, busy in summary.busy.items())
            log.info(
                f"{summary.ok} ok, {summary.repaired} repaired, {summary.skipped} skipped; "
                f"{summary.frames:,} frames in {duration(seconds)}, {summary.frames / seconds:.1f} frames/s\n"
                f"busy: {shares} of the time; bottleneck: {summary.bottleneck}"
            )
        if summary.borders:
            self._log(summary.borders)
        for sentence in summary.advice:
            self._log(sentence, logging.WARNING)
        for view, share in summary.nobody.items():
            if share is not None:
                level = logging.WARNING if share > nobody.MANY else logging.INFO
                log.log(level, nobody.sentence(view, share, summary.backends.get(view)))

    def close(self) -> None:
        """Remove the bar from the terminal."""
        self._bar.close()

    @property
    def total_frames(self) -> int | None:
        """The frames of all videos, extrapolated from those seen so far; None if that is not possible yet."""
        current = max(self._expected, self._frames - self._finished_frames)
        known = self._done + bool(self._expected)
        if not known:
            return None
        mean = (self._finished_frames + self._expected) / known
        left = max(0, self._videos - self._done - (current > 0))
        return round(self._finished_frames + current + left * mean)

    @property
    def _frames_per_second(self) -> float:
        return self._frames / max(time.monotonic() - self._began, 1e-3)

    def _line(self, text: str, level: int = logging.INFO) -> None:
        """Log a line of progress, with the speed and the remaining time."""
        self._last_line_time = time.monotonic()
        speed = self._frames_per_second
        total = self.total_frames
        left = (total - self._frames) / speed if total and speed else 0
        end = f", {duration(left)} left" if left >= 1 else ""
        self._log(f"{text}; {speed:.1f} frames/s{end}", level)

    @staticmethod
    def _log(text: str, level: int = logging.INFO) -> None:
        log.log(level, "%s", printable(text))
