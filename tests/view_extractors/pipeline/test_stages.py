"""Stages that work at the same time: same bytes, bounded, and stopped without a trace."""

import re
import signal
import threading
from unittest.mock import Mock

import numpy as np
import pytest
import torch

from cocon.config.schema import RgbExtraction
from cocon.errors import CoConError
from cocon.machine.gpu.check import Precision
from cocon.shards import Shard
from tests.view_extractors.pipeline.conftest import all_views
from view_extractors.base import NotFiniteError, Output, Resources
from view_extractors.pipeline import stages
from view_extractors.pipeline.progress import ConsoleProgress
from view_extractors.pipeline.run import extract
from view_extractors.rgb.decode import Rgb

pytestmark = pytest.mark.usefixtures("no_thread_is_left")

WAIT = 20


class Watched(Rgb):
    """The rgb view with something to call from each step; the copies of one extractor share it."""

    def __init__(self, on_process=None, on_store=None):
        super().__init__(RgbExtraction(short_side=8))
        self.on_process = on_process or (lambda batch: None)
        self.on_store = on_store or (lambda frame: None)

    def process(self, batch):
        self.on_process(batch)
        return super().process(batch)

    def store(self, result):
        self.on_store(result)
        return super().store(result)


@pytest.fixture
def videos(tmp_path, moving, write_video):
    """Of different lengths and sizes; a number, 10 * its frames, is the height of each."""
    counts = {"a": 5, "b": 1, "c": 21, "d": 4}
    return {
        key: write_video(tmp_path / f"{key}.mp4", moving(n, 10 * n + 10, 64)) for key, n in counts.items()
    }


def watch(videos, folder, on_process=None, on_store=None, threads=1, **options):
    output = Output(Watched(on_process, on_store), folder / "x.h5")
    return extract(videos, [output], resources=Resources(threads), **options)


def test_bytes_do_not_depend_on_threads_and_batches(tmp_path, videos, bad_videos):
    gone = bad_videos.pop("gone")
    videos = {**bad_videos, **videos, "gone": gone}
    written = {}
    for name, threads, batch in (("in_turns", 1, 16), ("small", 1, 3), ("beside", 2, 4), ("pool", 5, 2)):
        outputs = all_views(tmp_path / name, 12)
        summary = extract(
            videos, outputs, resources=Resources(threads), batch_size=batch, max_failed_fraction=0.5
        )
        assert (summary.ok, summary.repaired, summary.skipped) == (4, 1, 2)
        written[name] = {output.path.name: output.path.read_bytes() for output in outputs}
    assert written["in_turns"] == written["small"] == written["beside"] == written["pool"]
    assert list(Shard(tmp_path / "pool" / "rgb.h5").videos) == list(videos)


def test_next_video_is_decoded_and_inferred_while_the_last_is_written(tmp_path, videos, monkeypatch):
    decoded_d, inferred_d = threading.Event(), threading.Event()
    open_video = stages.open_video

    def watched_open(path, *span, **options):
        if path.stem == "d":
            decoded_d.set()
        return open_video(path, *span, **options)

    def on_process(batch):
        if len(batch[0]) == 50:  # d
            inferred_d.set()
        elif len(batch[0]) == 220:  # c
            assert decoded_d.wait(WAIT), "d is opened while c is inferred"

    def on_store(frame):
        if len(frame) == 220:
            assert inferred_d.wait(WAIT), "d is inferred while c is written"

    monkeypatch.setattr(stages, "open_video", watched_open)
    watch({key: videos[key] for key in "cd"}, tmp_path, on_process, on_store, threads=2, batch_size=21)


def test_one_cpu_thread_means_one_thread(tmp_path, videos):
    seen = set()

    def note(_):
        seen.add(threading.get_ident())

    for threads in (1, 2):
        watch(videos, tmp_path / str(threads), note, note, threads)
        assert len(seen | {threading.get_ident()}) == threads


def test_decoding_does_not_run_far_ahead_of_writing(tmp_path, moving, write_video, monkeypatch):
    video = write_video(tmp_path / "long.mkv", moving(120, 16, 16), "ffv1", "bgr0")
    decoded, waits = [0], []
    batch_of = stages.Stages._batch

    def counted(self, *frames):
        batch = batch_of(self, *frames)
        decoded[0] += len(batch)
        return batch

    def on_store(frame):
        if len(waits) < 3:  # long enough for the other stages to fill their queues
            threading.Event().wait(0.1)
            waits.append(decoded[0])

    monkeypatch.setattr(stages.Stages, "_batch", counted)
    watch({"long": video}, tmp_path, on_store=on_store, threads=2, batch_size=4)
    assert decoded[0] == 120
    # being written, waiting to be (2), inferred, waiting to be (2), in the decoder's hand, and one more
    assert max(waits) <= 8 * 4


@pytest.mark.parametrize(
    ("gpu", "given", "room", "largest"),
    [(False, None, 99, 16), (True, None, 99, 64), (True, 3, 99, 3), (False, None, 5, 5)],
)
def test_batches_are_larger_on_a_gpu_and_smaller_for_large_frames(
    tmp_path, moving, write_video, monkeypatch, gpu, given, room, largest
):
    video, sizes = write_video(tmp_path / "long.mkv", moving(70, 16, 16), "ffv1", "bgr0"), []
    monkeypatch.setattr(stages, "on_gpu", lambda extractor, resources: gpu)
    monkeypatch.setattr(stages, "_BATCH_BYTES", room * 16 * 16 * 3)
    watch({"long": video}, tmp_path, lambda batch: sizes.append(len(batch)), batch_size=given)
    assert (max(sizes), sum(sizes)) == (largest, 70)


@pytest.mark.usefixtures("as_program")
@pytest.mark.parametrize(
    "lack", [torch.OutOfMemoryError(), RuntimeError("cuDNN error: CUDNN_STATUS_ALLOC_FAILED")]
)
def test_batches_are_halved_until_they_fit_a_gpu_and_stay_so(tmp_path, videos, capsys, lack):
    video, sizes, room = {"c": videos["c"]}, [], 3

    def infer(batch):
        sizes.append(len(batch))
        if len(batch) > room:
            raise lack

    watch(video, tmp_path / "halved", infer, batch_size=10, progress=ConsoleProgress())
    assert sizes == [10, 5, *[2] * 10, 1]
    assert re.findall(r"GPU memory is short: batches of (\d+) frames", capsys.readouterr().err) == ["5", "2"]
    watch(video, tmp_path / "whole")
    assert (tmp_path / "halved" / "x.h5").read_bytes() == (tmp_path / "whole" / "x.h5").read_bytes()
    room = 0
    with pytest.raises(CoConError, match="is out of memory"):
        watch(video, tmp_path, infer)


def test_a_frame_of_flow_that_does_not_fit_names_the_setting_of_its_size(tmp_path, videos, monkeypatch):
    _, flow, *_ = all_views(tmp_path)
    monkeypatch.setattr(type(flow.extractor), "between", Mock(side_effect=torch.OutOfMemoryError))
    with pytest.raises(CoConError) as error:
        extract(videos, [flow], resources=Resources(1))
    assert "lower extraction.flow.compute_short_side" in error.value.hint


@pytest.mark.parametrize("number", [np.nan, np.inf])
def test_no_backend_stores_a_number_that_is_not_finite(tmp_path, videos, monkeypatch, number):
    *_, pose = all_views(tmp_path)
    keypoints = np.full((1, 17, 3), number, np.float32)
    monkeypatch.setattr(type(pose.extractor), "process", lambda _, batch: [keypoints] * len(batch))
    with pytest.raises(NotFiniteError):
        extract(videos, [pose], resources=Resources(1))
    assert not pose.path.exists()


def test_a_gpu_repeats_in_float32_what_overflows_in_half_precision(tmp_path, videos, monkeypatch):
    def infer(batch):
        if Precision.half or overflows_always:
            raise NotFiniteError("not finite")

    monkeypatch.setattr(Precision, "half", True)
    monkeypatch.setattr(stages, "on_gpu", lambda *_: True)
    overflows_always = False
    watch(videos, tmp_path / "repeated", infer)
    watch(videos, tmp_path / "whole")
    assert (tmp_path / "repeated" / "x.h5").read_bytes() == (tmp_path / "whole" / "x.h5").read_bytes()
    overflows_always = True
    with pytest.raises(NotFiniteError):
        watch(videos, tmp_path, infer)


@pytest.mark.parametrize("threads", [1, 2])
@pytest.mark.parametrize("stage", ["decoding", "inference", "writing"])
def test_bug_names_its_video_and_keeps_what_is_finished(tmp_path, videos, monkeypatch, stage, threads):
    def bug(frame):
        if len(frame) == 220:
            raise ZeroDivisionError("a bug")

    def open_with_bug(path, *span, **options):
        if path.stem == "c":
            raise ZeroDivisionError("a bug")
        return open_video(path, *span, **options)

    open_video = stages.open_video
    on_process = (lambda batch: bug(batch[0])) if stage == "inference" else None
    with monkeypatch.context() as patch:
        if stage == "decoding":
            patch.setattr(stages, "open_video", open_with_bug)
        with pytest.raises(ZeroDivisionError) as raised:
            watch(videos, tmp_path, on_process, bug if stage == "writing" else None, threads)
    assert raised.value.__notes__ == [
        f"{stage} of video 'c' ({videos['c']}) failed; finished videos are kept"
    ]
    assert not (tmp_path / "x.h5").exists()
    done = []
    summary = watch(videos, tmp_path, lambda batch: done.append(len(batch[0])))
    assert summary.videos == len(set(done)) == 2, "c and d were left to do"


@pytest.mark.parametrize("threads", [1, 2])
def test_interruption_keeps_finished_videos_and_nothing_of_the_begun_one(tmp_path, videos, threads):
    batches = []

    def interrupt(batch):
        batches.append(batch)
        if len(batches) == 9:  # the fifth of c
            signal.raise_signal(signal.SIGINT)

    with pytest.raises(KeyboardInterrupt):
        watch(videos, tmp_path, interrupt, threads=threads, batch_size=2)
    assert watch(videos, tmp_path).videos == 2
    watch(videos, tmp_path / "whole")
    assert (tmp_path / "x.h5").read_bytes() == (tmp_path / "whole" / "x.h5").read_bytes()


def test_summary_tells_how_the_time_was_divided(tmp_path, videos, takes):
    takes(0.5, Rgb, "survey")  # of four videos
    takes(10, Rgb, "process")  # of five batches
    takes(1, Rgb, "store")
    summary = watch(videos, tmp_path, batch_size=16)
    assert (summary.frames, summary.seconds) == (31, 83)
    assert summary.busy == {"decode": 2, "inference": 50, "write": 31}
    assert summary.bottleneck == "inference"


def test_extractors_know_the_frame_rate_when_a_video_begins(tmp_path, moving, write_video, monkeypatch):
    videos = {str(rate): write_video(tmp_path / f"{rate}.mp4", moving(3), rate=rate) for rate in (10, 50)}
    start, rates = Rgb.start, []
    monkeypatch.setattr(Rgb, "start", lambda self, *size: (rates.append(self.fps), start(self, *size)))
    watch(videos, tmp_path)
    assert rates == [10, 50]
