"""What the journeys download: miniatures of the data sets and random weights, from a loopback server."""

import hashlib
import itertools
import re
from collections.abc import Iterator
from pathlib import Path
from unittest import mock
from urllib.parse import urlsplit

import av

from cocon.datasets.registry import source
from cocon.files import assets
from cocon.files.weights import WEIGHTS
from cocon.renderer.recording import render_recording
from tests.datasets.cases import zipped
from tests.datasets.rar import hmdb51_archives, rar
from tests.http_server import FileServer
from tests.video_files import write

FRAMES = 4
#: the modules that name hosts, with the sizes and hashes of their files
_PINNING = ("files/assets.py", "files/weights.py", "datasets/public/hmdb51.py", "datasets/public/ucf101.py")


class Hosts:
    """Stands for the publishers of data sets and weights.

    Args:
        server: gets each file under the host and path of its real address.
        weights: the folder of random weights.
        scratch: an empty folder.
    """

    def __init__(self, server: FileServer, weights: Path, scratch: Path) -> None:
        self.server = server
        self._new_pins: dict[str, str] = {}
        clips = _clips(scratch)
        for kind, contents in {"hmdb51": _hmdb51(clips), "ucf101": _ucf101(clips)}.items():
            download = source(kind).download
            archives = (download.parts(None)[0][0], download.lists[0][0])
            for archive, content in zip(archives, contents, strict=True):
                self._publish(archive.urls[0], archive.pin.sha256, content)
                if archive.pin.size:
                    self._new_pins[f"{archive.pin.size:_}"] = str(len(content))
        for entry in WEIGHTS.values():
            if (weights / entry.filename).exists():
                self._publish(entry.url, entry.sha256, (weights / entry.filename).read_bytes())
        movenet = assets.ASSETS["movenet"]
        self._publish(movenet.url, movenet.sha256, assets.fetch("movenet").read_bytes())

    def redirect(self, clone: Path) -> None:
        """Write this server, and the sizes and hashes of its files, into the tables of a clone."""
        for name in _PINNING:
            module = clone / "cocon" / name
            text = re.sub(r'"https?://', f'"http://127.0.0.1:{self.server.server_port}/', module.read_text())
            for real, new in self._new_pins.items():
                text = text.replace(real, new)
            module.write_text(text)

    def _publish(self, url: str, sha256: str, content: bytes) -> None:
        self.server.add(url.removeprefix(f"{urlsplit(url).scheme}:/"), content)
        self._new_pins[f'"{sha256}"'] = f'"{hashlib.sha256(content).hexdigest()}"'


def _clips(folder: Path) -> Iterator[bytes]:
    """Yield short videos of a rendered person, whom MoveNet finds when it checks the backends."""
    with mock.patch("cocon.renderer.recording.SECONDS", 1):
        render_recording(folder, ["wave"])
    with av.open(str(folder / "recording.mp4")) as recording:
        frames = [frame.to_ndarray(format="rgb24") for frame in recording.decode(video=0)]
    for first in itertools.count():
        yield write(folder / "clip.mp4", frames[first : first + FRAMES]).read_bytes()


def _hmdb51(clips: Iterator[bytes]) -> tuple[bytes, bytes]:
    """Return the archives of the videos and the lists; each class has a training and a test video."""
    videos = {}
    lists = {}
    for label in ("cartwheel", "wave"):
        train, test = (f"film_{film}_{label}_u_cm_np1_fr_med_0.avi" for film in "ab")
        videos |= {f"{label}/{name}": next(clips) for name in (train, test)}
        lists |= {f"{label}_test_split{split}.txt": f"{train} 1\n{test} 2\n".encode() for split in "123"}
    return hmdb51_archives(videos, lists)


def _ucf101(clips: Iterator[bytes]) -> tuple[bytes, bytes]:
    """Return the archives of the videos and the lists, with two training videos and a test video."""
    first, second, test = (f"Archery/v_Archery_g0{group}_c01.avi" for group in "123")
    lists = {"ucfTrainTestlist/classInd.txt": b"1 Archery\n"}
    for split in "123":
        lists[f"ucfTrainTestlist/trainlist0{split}.txt"] = f"{first} 1\n{second} 1\n".encode()
        lists[f"ucfTrainTestlist/testlist0{split}.txt"] = f"{test}\n".encode()
    return rar({f"UCF-101/{name}": next(clips) for name in (first, second, test)}), zipped(lists)
