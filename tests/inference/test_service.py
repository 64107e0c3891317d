"""A model in a service: threads, videos in memory, and the example of a web service."""

import io
import mmap
import runpy
import signal
import tarfile
import tempfile
import threading
from collections import deque
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import av
import cv2
import numpy as np
import psutil
import pytest
import requests
from werkzeug.serving import make_server

import cocon
from cocon.errors import ConfigError
from cocon.inference.in_memory import as_files
from tests.inference.project import CLASSES, FPS, write_video
from tests.test_documents import python_of

EXAMPLE = Path(__file__).parents[2] / "examples" / "web_service.py"


@pytest.fixture(scope="module")
def clips(tmp_path_factory: pytest.TempPathFactory) -> list[Path]:
    """A new video of each class."""
    folder = tmp_path_factory.mktemp("clips")
    return [write_video(folder / f"{colour}.mp4", [colour] * 12, seed=99) for colour in range(3)]


@pytest.fixture(scope="module")
def loaded(folder: Path) -> Iterator[cocon.VideoClassifier]:
    with cocon.load(folder, "cpu").set_params(verbose=False) as model:
        yield model


def test_threads_share_a_model_from_the_first_call_and_close_leaves_nothing(
    folder: Path, clips: list[Path], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    processes, threads = set(psutil.Process().children()), set(threading.enumerate())
    descriptors = psutil.Process().num_fds()
    with cocon.load(folder, "cpu") as model, ThreadPoolExecutor(6) as pool:
        labels = list(pool.map(model.predict, [*clips, *(clip.read_bytes() for clip in clips)]))
        assert len(set(psutil.Process().children()) - processes) == 1
    assert np.concatenate(labels).tolist() == [*CLASSES, *CLASSES]
    assert set(psutil.Process().children()) <= processes
    assert set(threading.enumerate()) <= threads
    assert not list(tmp_path.iterdir())
    assert psutil.Process().num_fds() <= descriptors


def test_bytes_files_and_frames_get_the_scores_of_their_video(
    loaded: cocon.VideoClassifier, clips: list[Path]
) -> None:
    content = clips[1].read_bytes()
    written = io.BytesIO()
    written.write(content)  # it stands at its end
    with clips[1].open("rb") as file:
        expected_C, *others = loaded.predict_proba([clips[1], content, bytearray(content), file, written])
    np.testing.assert_array_equal(others, [expected_C] * 4)
    with av.open(str(clips[1])) as container:
        frames = [frame.to_ndarray(format="rgb24") for frame in container.decode(video=0)]
    np.testing.assert_allclose(loaded.predict_proba(frames, rate=FPS), [expected_C], atol=0.05)
    assert loaded.predict(np.array([frames] * 2), rate={"video": FPS}).tolist() == [CLASSES[1]] * 2
    assert loaded.timeline(np.array(frames), rate=FPS / 2)[-1].end == pytest.approx(2.4, abs=0.11)
    np.testing.assert_array_equal(loaded.embed(content), loaded.embed(clips[1]))
    assert loaded.score([written, b"", b"no video"], [CLASSES[1]] * 3) == 1 / 3


@pytest.mark.parametrize(
    ("video", "rate", "message"),
    [
        (np.zeros((4, 8, 8, 3), np.uint8), None, "frames need their rate"),
        (np.zeros((4, 8, 8, 3)), 10, r"as uint8 \(T, H, W, 3\), and these are float64"),
        (np.zeros((8, 8, 3), np.uint8), 10, r"these are uint8 \(8, 8, 3\)"),
        ([np.zeros((8, side, 3), np.uint8) for side in (8, 9)], 10, "must all have one size"),
        ([np.zeros((8, 8, 3), np.uint8), None], 10, "one of the frames is None"),
        (np.zeros((0, 8, 8, 3), np.uint8), 10, "has no frames"),
        (np.zeros((2, 8, 8, 3), np.uint8), "10", "must be a number"),
        (io.StringIO("text"), None, "binary mode"),
        (0, None, "cannot be given as int"),
        (None, None, "not as NoneType"),
    ],
)
def test_what_is_no_video_gets_a_sentence(
    loaded: cocon.VideoClassifier, video: object, rate: float | None, message: str
) -> None:
    with pytest.raises(ConfigError, match=message):
        loaded.predict(video, rate=rate)


def test_the_web_service_answers_parallel_requests(
    folder: Path, clips: list[Path], monkeypatch: pytest.MonkeyPatch
) -> None:
    at_exit = []
    monkeypatch.setattr("atexit.register", at_exit.append)
    handler = signal.signal(signal.SIGTERM, signal.SIG_DFL)
    app = runpy.run_path(str(EXAMPLE))["create_app"](str(folder), max_megabytes=0.03)
    on_sigterm = signal.signal(signal.SIGTERM, handler)
    with pytest.raises(SystemExit):
        on_sigterm(signal.SIGTERM, None)
    server = make_server("127.0.0.1", 0, app, threaded=True)

    def post(content: bytes) -> requests.Response:
        with requests.Session() as session:
            session.trust_env = False  # no proxy
            url = f"http://127.0.0.1:{server.server_port}/predict"
            return session.post(url, files={"video": ("clip.mp4", content)}, timeout=300)

    sound = [clip.read_bytes() for clip in clips]
    with ThreadPoolExecutor(7) as pool:
        pool.submit(server.serve_forever, 0.05)
        try:
            damaged, large, *answers = pool.map(post, [sound[0][:200], bytes(40_000), *sound, sound[0]])
        finally:
            server.shutdown()
            at_exit[-1]()
    assert [answer.json()["label"] for answer in answers] == [*CLASSES, CLASSES[0]]
    assert (damaged.status_code, large.status_code) == (422, 413)
    assert "cannot be read" in damaged.json()["error"]
    assert tempfile.gettempdir() not in damaged.text


def content_of(video: object) -> bytes:
    with as_files(video, rate=FPS) as ([listed], _):
        return listed.path.read_bytes()


def test_streams_maps_and_any_sequence_of_frames(clips: list[Path], tmp_path: Path) -> None:
    with tarfile.open(tmp_path / "a.tar", "w") as archive:
        archive.add(clips[0])
    with tarfile.open(tmp_path / "a.tar", "r|") as archive:
        assert content_of(archive.extractfile(archive.next())) == clips[0].read_bytes()
    with clips[0].open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as mapped:
        assert content_of(mapped) == content_of(mapped) == clips[0].read_bytes()
    frames = np.random.default_rng(0).integers(0, 255, (4, 8, 8, 3), np.uint8)
    assert content_of(deque(frames)) == content_of(iter(frames)) == content_of(frames)


def test_motion_jpeg_is_a_video_and_a_photograph_is_not(loaded: cocon.VideoClassifier) -> None:
    noise = np.random.default_rng(0).integers(0, 255, (96, 96, 3), np.uint8)
    picture = cv2.imencode(".jpg", noise)[1].tobytes()
    video, photograph = loaded.annotate([picture * 30, picture])
    assert video.usable
    assert "still image" in photograph.reason


def test_the_program_of_the_manual(
    repository: Path, folder: Path, clips: list[Path], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    for name, target in {"shipped": folder, "a.mp4": clips[0], "b.mp4": clips[1]}.items():
        Path(name).symlink_to(target)
    names = {}
    exec(python_of(repository / "docs/deploy.md"), names)
    assert names["result"].label == CLASSES[names["probabilities"].argmax()] == CLASSES[0]
