"""How fast is our decoder, and what do others make of odd and of damaged files?

    python -m benchmarks.decode [--quick]

Speed: CPU time in one thread, H.264 in MP4 and MPEG-4 in AVI, 340 x 256 px, RGB frames as arrays; decord and
torchcodec take part where they are installed. Odd files: the table of ``tests/video/odd_videos.py`` given to
``cv2.VideoCapture``, which reports no damage. Damage: bytes of whole files are overwritten at random, and
every frame that comes out is compared with those of the whole file. The last line is one JSON object;
``ratio`` is our speed over that of ``cv2``, the lower of the two formats.
"""

import argparse
import collections
import contextlib
import importlib.util
import json
import random
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import av
import cv2
import numpy as np
from av.video.reformatter import VideoReformatter

from cocon.video import VideoError, decode, open_video
from tests.video.odd_videos import CASES, Case
from tests.video_files import moving, twin, write

#: A mean difference between two frames below this many grey levels counts as compression loss.
CODING = 6
_WITH_CV2 = """
import sys, cv2, numpy as np
capture, frames = cv2.VideoCapture(sys.argv[1], cv2.CAP_FFMPEG), []
while len(frames) < 500 and (read := capture.read())[0]:
    frames.append(read[1][..., ::-1])
np.savez(sys.argv[2], *frames)
"""

Frames = list[np.ndarray]


def with_cv2(path: Path) -> Iterator[np.ndarray]:
    capture = cv2.VideoCapture(str(path), cv2.CAP_FFMPEG, [cv2.CAP_PROP_N_THREADS, 1])
    while (read := capture.read())[0]:
        yield cv2.cvtColor(read[1], cv2.COLOR_BGR2RGB)


def with_pyav(path: Path) -> Iterator[np.ndarray]:
    """Yield frames from PyAV without checks or timestamps, which bounds the speed of our decoder."""
    reformatter = VideoReformatter()
    with av.open(str(path)) as container:
        container.streams.video[0].thread_count = 1
        for frame in container.decode(video=0):
            picture = reformatter.reformat(frame, format="rgb24", threads=1)
            yield np.ascontiguousarray(picture.to_ndarray())


def with_decord(path: Path) -> Iterator[np.ndarray]:
    import decord

    for frame in decord.VideoReader(str(path), num_threads=1):
        yield frame.asnumpy()


def with_torchcodec(path: Path) -> Iterator[np.ndarray]:
    from torchcodec.decoders import VideoDecoder

    for frame in VideoDecoder(str(path), dimension_order="NHWC", num_ffmpeg_threads=1):
        yield frame.numpy()


def decoders() -> dict[str, Callable[[Path], Iterator[np.ndarray]]]:
    """Return the installed decoders by name."""
    optional = {"decord": with_decord, "torchcodec": with_torchcodec}
    return {"ours": decode, "cv2": with_cv2, "pyav": with_pyav} | {
        name: read for name, read in optional.items() if importlib.util.find_spec(name)
    }


def speed(folder: Path, frames: int, repetitions: int) -> dict[str, dict[str, float]]:
    """Measure each decoder's best frames per CPU second, and the mean difference of its frames from ours."""
    pictures = moving(frames, 256, 340)
    paths = {
        "h264": write(folder / "speed.mp4", pictures),
        "mpeg4": write(folder / "speed.avi", pictures, "mpeg4"),
    }
    figures: dict[str, dict[str, float]] = {}
    for form, path in paths.items():
        seconds = collections.defaultdict(lambda: float("inf"))
        for _ in range(repetitions):
            for name, read in decoders().items():
                began = time.process_time()
                assert sum(1 for _ in read(path)) == frames, name
                seconds[name] = min(seconds[name], time.process_time() - began)
        ours = list(decode(path))
        figures[form] = {name: round(frames / value) for name, value in seconds.items()}
        for name, read in decoders().items():
            if name != "ours":
                others = zip(ours, read(path), strict=True)
                difference = np.mean([np.abs(a.astype(int) - b).mean() for a, b in others])
                figures[form][f"{name}_difference"] = round(float(difference), 4)
    return figures


def frames_of_cv2(path: Path, folder: Path) -> Frames | None:
    """Return the frames that cv2 reads in a separate process, or None if it hangs."""
    output = folder / "frames.npz"
    command = [sys.executable, "-c", _WITH_CV2, path, output]
    try:
        subprocess.run(command, timeout=15, check=True, capture_output=True)
    except subprocess.TimeoutExpired:
        return None
    except subprocess.CalledProcessError:
        return []
    with np.load(output) as arrays:
        return [arrays[name] for name in arrays.files]


def close(frame: np.ndarray, other: np.ndarray) -> bool:
    """Return whether two frames are equal apart from compression loss."""
    return frame.shape == other.shape and float(np.abs(frame.astype(int) - other).mean()) < CODING


def verdict(case: Case, path: Path, theirs: Frames | None) -> str:
    """Describe how another decoder's frames compare with what the case expects."""
    if theirs is None:
        return "hangs"
    if case.outcome == "skipped":
        return "gives frames" if theirs else "right"
    if not theirs:
        return "gives nothing"
    expected = case.truth() if case.outcome == "ok" and not twin(path).exists() else list(decode(path))
    same = len(expected) == len(theirs) and all(map(close, expected, theirs))
    if case.outcome == "ok":
        return "right" if same else "other frames, no error"
    return "same frames, damage not reported" if same else "damaged frames, no error"


def odd_files(folder: Path, cases: Sequence[Case]) -> dict[str, list[str]]:
    """Return the names of the cases, grouped by what cv2 makes of them."""
    result: dict[str, list[str]] = {}
    for number, case in enumerate(cases):
        case_folder = folder / str(number)
        case_folder.mkdir()
        path = case.make(case_folder)
        result.setdefault(verdict(case, path, frames_of_cv2(path, case_folder)), []).append(case.name)
    return result


def ours_or_nothing(path: Path) -> tuple[Frames, bool]:
    """Return the frames that our decoder reads, and whether it reported damage."""
    with contextlib.suppress(VideoError), open_video(path) as video:
        return list(video), bool(video.reason)
    return [], True


def damage(folder: Path, files: int) -> dict[str, dict[str, float]]:
    """Damage files at random, and count for each decoder the wrong frames and the unreported files."""
    rng = random.Random(0)
    names = {"h264.mp4": "libx264", "h264.ts": "libx264", "mpeg4.avi": "mpeg4", "mpeg2.ts": "mpeg2video"}
    total: dict[str, collections.Counter[str]] = {"ours": collections.Counter(), "cv2": collections.Counter()}
    for name, codec in names.items():
        whole = write(folder / name, codec=codec)
        data = whole.read_bytes()
        intact_frames = {
            "ours": {f.tobytes() for f in decode(whole)},
            "cv2": {f.tobytes() for f in with_cv2(whole)},
        }
        broken = twin(whole)
        for _ in range(files):
            offset = rng.randrange(2000, len(data) - 6000)
            length = rng.choice([1, 64, 4096])
            broken.write_bytes(data[:offset] + rng.randbytes(length) + data[offset + length :])
            frames, reported = ours_or_nothing(broken)
            read = {"ours": (frames, reported), "cv2": (list(with_cv2(broken)), False)}
            for decoder, (frames, reported) in read.items():
                wrong = sum(frame.tobytes() not in intact_frames[decoder] for frame in frames)
                kept = len(frames) - wrong
                total[decoder].update(wrong=wrong, kept=kept, silent=bool(wrong and not reported), files=1)
    return {
        decoder: {
            "files": count["files"],
            "wrong_frames_per_file": round(count["wrong"] / count["files"], 2),
            "whole_frames_per_file": round(count["kept"] / count["files"], 2),
            "files_with_wrong_frames_unreported": count["silent"],
        }
        for decoder, count in total.items()
    }


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--quick", action="store_true", help="fewer frames and files, under 50 s")
    parser.add_argument("--smoke", action="store_true", help="the smallest size, to see that it runs")
    options = parser.parse_args()
    if options.smoke:
        frames = 8
        repetitions = 1
        files = 1
    elif options.quick:
        frames = 300
        repetitions = 3
        files = 15
    else:
        frames = 600
        repetitions = 7
        files = 100
    table = CASES[:2] if options.smoke else CASES
    cv2.setNumThreads(1)
    with tempfile.TemporaryDirectory() as name:
        figures = speed(Path(name), frames, repetitions)
        for form, values in figures.items():
            print(form, values)
        damaged = damage(Path(name), files)
        for decoder, values in damaged.items():
            print(decoder, values)
        cases = odd_files(Path(name), table)
        for outcome, case_names in sorted(cases.items()):
            print(
                f"cv2: {outcome}: {len(case_names)} of {len(table)}"
                + "".join(f"\n    {case}" for case in case_names)
            )
    ratio = min(values["ours"] / values["cv2"] for values in figures.values())
    counts = {outcome: len(case_names) for outcome, case_names in cases.items()}
    print(
        json.dumps(
            {"ratio": round(ratio, 3), "frames_per_s": figures, "damage": damaged, "odd_files_cv2": counts}
        )
    )


if __name__ == "__main__":
    main()
