"""How a model keeps up with a network stream of 720p: its answers, their delay, and its memory.

    python -m benchmarks.stream results/videos/model VIDEO [--per-person]

A server on this machine repeats the video as H.264 with 30 frames/s. ``answers`` are those per second, and
``cpu`` is the CPU time for each, with the decoding. ``delay`` is the time from sending a window's last frame
to its answer. For ``megabytes``, after one minute of frames and after all, the server sends as fast as they
are decoded. With ``--per-person``, the stream shows the middle of the video three times side by side, and an
answer is that for all persons of a window. The last line is one JSON object.
"""

import argparse
import contextlib
import io
import json
import socket
import threading
import time
from collections.abc import Iterator, Sequence
from fractions import Fraction
from functools import partial
from itertools import cycle, islice
from pathlib import Path

import av
import cv2
import numpy as np
import psutil

import cocon
from cocon.inference.live import Answer
from cocon.video import decode

_FPS = 30
_SIZE = (1280, 720)
_BITS_PER_SECOND = 2_000_000
#: So many frames are encoded once, and then repeated.
_FRAMES = 60
#: The first answers include the loading of the networks.
_WARM_UP = 3


def processes() -> list[psutil.Process]:
    return [psutil.Process(), *psutil.Process().children(recursive=True)]


def encoded(video: Path, copies: int) -> bytes:
    """Return the beginning of a video as a camera would encode it, with so many copies of its middle."""
    file = io.BytesIO()
    with av.open(file, "w", "flv") as container:
        stream = container.add_stream("libx264", _FPS, {"preset": "veryfast", "tune": "zerolatency"})
        stream.width, stream.height = _SIZE
        stream.bit_rate = _BITS_PER_SECOND
        for frame in islice(cycle(decode(video)), _FRAMES):
            middle = np.array_split(frame, copies, axis=1)[copies // 2]
            shown = cv2.resize(np.hstack([middle] * copies), _SIZE)
            container.mux(stream.encode(av.VideoFrame.from_ndarray(shown, "rgb24")))
        container.mux(stream.encode())
    return file.getvalue()


class Server:
    """Repeats an :func:`encoded` video to each client. It sends the first frame at the time ``began``."""

    def __init__(self, content: bytes, in_real_time: bool) -> None:
        listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"tcp://127.0.0.1:{listener.getsockname()[1]}"
        self.began = 0.0
        threading.Thread(target=self._serve, args=(listener, content, in_real_time), daemon=True).start()

    def _serve(self, listener: socket.socket, content: bytes, in_real_time: bool) -> None:
        while True:  # a client that falls behind connects again
            self._send(listener.accept()[0], content, in_real_time)

    def _send(self, connection: socket.socket, content: bytes, in_real_time: bool) -> None:
        unsent = _Buffer()
        with (
            contextlib.suppress(OSError),  # the client has left
            connection,
            av.open(io.BytesIO(content), "r") as source,
            av.open(unsent, "w", "flv", container_options={"flush_packets": "1"}) as target,
        ):
            stream = target.add_stream_from_template(source.streams.video[0])
            packets = [packet for packet in source.demux() if packet.size]
            connected = time.monotonic()
            self.began = self.began or connected
            for number, packet in enumerate(cycle(packets)):
                if in_real_time:
                    time.sleep(max(0, connected + number / _FPS - time.monotonic()))
                packet.stream = stream
                packet.time_base = Fraction(1, _FPS)
                packet.pts = packet.dts = number
                packet.duration = 1
                target.mux(packet)
                connection.sendall(unsent)
                unsent.clear()


class _Buffer(bytearray):
    """A file to which PyAV can write, but in which it cannot seek."""

    def write(self, data: bytes) -> None:
        self.extend(data)


def speed(answers: Iterator[Answer], server: Server, seconds: float) -> dict[str, float]:
    """Return the answers per second, the CPU seconds of one, and their median and longer delays in s."""

    def cpu_seconds() -> float:
        return float(sum(sum(process.cpu_times()[:2]) for process in processes()))

    for _ in range(_WARM_UP):
        next(answers)
    cpu_before = cpu_seconds()
    began = time.monotonic()
    delay_by_window = {}
    label_count = 0
    while (elapsed := time.monotonic() - began) < seconds:
        answer = next(answers)
        delay_by_window[answer.end] = time.monotonic() - (server.began + answer.end)
        label_count += bool(answer.scores)
    delays = list(delay_by_window.values())
    return {
        "labels_per_answer": round(label_count / len(delays), 1),
        "answers": round(len(delays) / elapsed, 1),
        "cpu": round((cpu_seconds() - cpu_before) / len(delays), 3),
        "delay": round(float(np.median(delays)), 3),
        "delay_95_percent": round(float(np.percentile(delays, 95)), 3),
    }


def megabytes_at(answers: Iterator[Answer], minutes: float) -> int:
    """Return the memory of all processes, once the stream has reached this time."""
    next(answer for answer in answers if answer.end >= 60 * minutes)
    return round(float(sum(process.memory_info().rss for process in processes())) / 1e6)


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("model", type=Path, help="results/<name>/model")
    parser.add_argument("video", type=Path, help="any clip")
    parser.add_argument("--seconds", type=float, default=20, help="for the speed (default: 20)")
    parser.add_argument("--minutes", type=float, default=60, help="for the memory; 0 skips it (default: 60)")
    parser.add_argument("--per-person", action="store_true", help="label three persons")
    args = parser.parse_args(arguments)
    content = encoded(args.video, 3 if args.per_person else 1)
    figures: dict[str, object] = {}
    with cocon.load(args.model).set_params(verbose=False) as model:
        watch = partial(model.watch, per_person=args.per_person)
        server = Server(content, in_real_time=True)
        with contextlib.closing(watch(server.address)) as answers:
            figures |= speed(answers, server, args.seconds)
        if args.minutes:
            with contextlib.closing(watch(Server(content, in_real_time=False).address)) as answers:
                first = megabytes_at(answers, 1)
                last = megabytes_at(answers, args.minutes)
            figures |= {"megabytes": [first, last], "memory_ratio": round(last / first, 2)}
    print(json.dumps(figures))


if __name__ == "__main__":
    main()
