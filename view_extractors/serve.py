"""``python -m view_extractors.serve``: extracts one batch of videos after another, and keeps its networks.

:mod:`cocon.inference.views.extraction` starts it. Every line of standard input is a request in JSON. Standard
output has JSON lines as well: any number of log records and reports of progress, then ``{"done": true}`` or
an error. The process ends with its standard input, so it never outlives its parent.
"""

import json
import logging
import os
import signal
import threading
from collections.abc import Callable, Iterable, Mapping
from functools import cache, partial
from pathlib import Path
from queue import SimpleQueue
from typing import Any

import numpy as np
from pydantic import TypeAdapter

from cocon.config.schema.persons import MovenetParameters
from cocon.files import assets, write_text
from cocon.machine.exit_status import explain
from cocon.registry.plugins import load_plugins
from cocon.shards.codecs import pack_lightly
from cocon.text.messages import set_up
from cocon.video import Span
from cocon.video.reading import Reading
from cocon.video.subject import Subject
from view_extractors.base import Output, Resources
from view_extractors.mask.motion import MotionMask
from view_extractors.networks.movenet import MoveNet
from view_extractors.pipeline.progress import Progress, Summary
from view_extractors.pipeline.run import extract
from view_extractors.precomputed import Precomputed
from view_extractors.registry import trained_extractor


class _Forwarder(logging.Handler):
    """Sends log records to the parent, which decides what to show."""

    def __init__(self, send: Callable[..., None]) -> None:
        super().__init__()
        self._send = send

    def emit(self, record: logging.LogRecord) -> None:
        self._send(level=record.levelno, text=record.getMessage(), logger=record.name)


class _Reporter(Progress):
    """Tells the parent how many videos of a request are done, with fractions; regions advance together."""

    def __init__(self, send: Callable[..., None]) -> None:
        self._send = send
        self._videos = 0
        self._done = 0.0

    def frames(self, count: int, expected: int) -> None:
        if expected:
            self._done += min(1, count / expected)
            self._send(videos=self._done)

    def video(self, video_id: str, frames: int, reason: str) -> None:
        self._videos += 1
        self._done = max(self._done, self._videos)
        self._send(videos=self._done)

    def finish(self, summary: Summary) -> None:
        for sentence in summary.advice:
            # The remedy is a setting of the extraction, and a finished model has its own.
            finding = sentence.rpartition("; ")[0]
            self._send(level=logging.WARNING, text=f"{finding}; videos are read as in the model's training")


def main() -> None:
    """Answer requests until standard input is closed."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches the whole process group; the parent decides
    replies = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # what libraries print must not get between the replies
    lines = os.fdopen(os.dup(0))
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)  # on Windows, a library that is loaded waits for its reader
    sending = threading.Lock()

    def send(**message: Any) -> None:
        with sending:
            replies.write(json.dumps(message) + "\n")
            replies.flush()

    set_up(logging.DEBUG, _Forwarder(send))
    load_plugins(lenient=True)
    pack_lightly()
    requests: SimpleQueue[str] = SimpleQueue()
    threading.Thread(target=_read, args=(lines, requests), daemon=True).start()
    networks: dict[Any, Any] = {}
    while True:
        try:
            request = json.loads(requests.get())
            assets.bundles[:] = map(Path, request["bundles"])
            if "frames" in request:
                _detect_persons(request)
            else:
                with Reading.of(request).applied():
                    _extract(request, networks, _Reporter(send))
        except Exception as error:
            if (explained := explain(error)) is None:
                raise
            send(error=explained.message, hint=explained.hint, kind=type(explained).__name__)
        else:
            send(done=True)


def _read(lines: Iterable[str], requests: SimpleQueue[str]) -> None:
    """Queue the lines of standard input, and end the process when it closes."""
    for line in lines:
        requests.put(line)
    os._exit(0)  # also in the middle of a video: nobody waits for it


@cache
def _person_detector(resources: Resources) -> MoveNet:
    return MoveNet(MovenetParameters(), resources)


def _detect_persons(request: Mapping[str, Any]) -> None:
    """Read frames from one ``.npy`` file, and write the candidates for persons in them to another."""
    detector = _person_detector(Resources(request["threads"], request["device"]))
    np.save(request["candidates"], detector.candidates(np.load(request["frames"])))


def _extract(request: Mapping[str, Any], networks: dict[Any, Any], progress: Progress) -> None:
    outputs = [
        Output(trained_extractor(view, settings), Path(path)) for view, settings, path in request["outputs"]
    ]
    for extractor in (output.extractor for output in outputs):
        if isinstance(extractor, Precomputed):
            folders = request["precomputed"][extractor.view]
            extractor.folders = {Path(video): Path(folder) for video, folder in folders.items()}
    zoom = None
    for mask in (output.extractor for output in outputs):
        if isinstance(mask, MotionMask) and request.get("subject"):
            mask.subject = TypeAdapter(Subject).validate_python(request["subject"])
            zoom = partial(mask.zoom_of, as_displayed=request["decoding"].get("as_displayed", False))
    summary = extract(
        {video: Path(path) for video, path in request["videos"].items()},
        outputs,
        spans={video: Span(*span) for video, span in request["spans"].items()},
        max_failed_fraction=1.0,
        resources=Resources(request["threads"], request["device"]),
        progress=progress,
        networks=networks,
        zoom=zoom,
        **request["decoding"],
    )
    for output in outputs:  # not every view shows whether the picture was blank
        write_text(output.path.with_name("blank.json"), json.dumps(summary.blank))


if __name__ == "__main__":
    main()
