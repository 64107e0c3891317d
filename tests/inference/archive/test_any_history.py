"""Whatever has happened to an archive and its command before, an output has the bytes of a first run."""

import argparse
import random
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from types import ModuleType
from typing import Any

import cv2
import numpy as np
import pytest
import yaml

from cocon.inference.archive.store import Store
from cocon.inference.commands import embed, predict
from cocon.inference.views.extraction import Extractor, Machine
from tests.inference.archive.edits import damage, overwrite
from tests.inference.project import cocon

TWO_STEPS = {"steps": 2, "min_epochs": 0}
TINY_RECIPE = {
    "clip": {"framing": "whole"},
    "network": {"width": 4, "features": 16},
    "pretraining": {"warmup_steps": 1, "stage1": TWO_STEPS, "stage2": TWO_STEPS},
    "evaluation": {"pretrainings": ["cpc"], "protocols": ["linear"]},
}
FPS = 10
#: With the chunks of these tests, a recording has three, and a clip is not cut.
RECORDING_SECONDS = 12
CLIP_SECONDS = 2
#: The alternatives of each part of a command. Each may change what is computed.
CHOICES = {
    "task": ["predict", "predict --timeline", "predict --timeline", "embed", "embed --per-window"],
    "inputs": ["archive", "archive", "ranges.csv"],
    "sensor": ["--view imu=imu", "--view imu=imu --rate imu=40", "--view imu=imu --read-as ax=ignore", ""],
    "frames": ["", "--rate video=10"],
}


def pictures(kind: int, seed: int, seconds: int) -> list[np.ndarray]:
    """A reddish pattern that moves down, or a bluish one that moves right."""
    pattern = cv2.resize(np.random.default_rng(seed).integers(0, 255, (6, 6, 3), np.uint8), (32, 32))
    pattern[..., 2 * kind] //= 4
    return [np.roll(pattern, 2 * number, kind) for number in range(FPS * seconds)]


def write_footage(path: Path, kind: int, seed: int, seconds: int) -> None:
    """Write an uncompressed video or folder of frames, whose size depends only on its length."""
    frames = pictures(kind, seed, seconds)
    (path.parent if path.suffix else path).mkdir(parents=True, exist_ok=True)
    if not path.suffix:
        for number, frame in enumerate(frames):
            cv2.imwrite(str(path / f"{number:03}.bmp"), frame)
        return
    writer = cv2.VideoWriter(str(path), cv2.VideoWriter.fourcc(*"I420"), FPS, (32, 32))
    for frame in frames:
        writer.write(frame)
    writer.release()


def write_sensor(path: Path, kind: int, seed: int, seconds: int) -> None:
    """Write 20 rows of equal length a second, which swing slowly or four times as fast."""
    angles = 2 * np.pi * (1 + 3 * kind) * np.arange(20 * seconds) / 20
    values = np.c_[(1 + kind) * np.sin(angles), np.cos(angles), np.full(len(angles), kind)]
    values += np.random.default_rng(seed).normal(0, 0.05, values.shape)
    path.parent.mkdir(parents=True, exist_ok=True)
    np.savetxt(path, values, "%+.3f", ",", header="ax,ay,az", comments="")


@pytest.fixture(scope="module")
def paired_model(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A model of clips with a sensor of 20 Hz."""
    folder = tmp_path_factory.mktemp("paired")
    for number in range(12):
        name = f"{('slow', 'fast')[number % 2]}/{number}"
        write_footage(folder / f"videos/{name}.avi", number % 2, number, CLIP_SECONDS)
        write_sensor(folder / f"imu/{name}.csv", number % 2, number, CLIP_SECONDS)
    settings = {
        "device": "cpu",
        "views": ["rgb"],
        "jobs": {"extract": {"trial": False}},
        "recipes": {"observed": TINY_RECIPE},
    }
    (folder / "tiny.yaml").write_text(yaml.safe_dump(settings))
    views = "--view imu=imu/ --rate imu=20 --subjects other --published-models none"
    words = f"-m cocon run videos/ {views} --configfile tiny.yaml --cores 1".split()
    subprocess.run([sys.executable, *words], cwd=folder, check=True)
    return folder / "results/videos/model"


class Archive:
    """A recording, a folder of frames and some clips in the working folder, with random changes of them."""

    def __init__(self, model: Path, seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
        self.random = random.Random(seed)
        self.parts = {part: choices[0] for part, choices in CHOICES.items()}
        self._model = model
        self._monkeypatch = monkeypatch
        self._seconds = {"day.avi": RECORDING_SECONDS, "frames": CLIP_SECONDS, "clip.avi": CLIP_SECONDS}
        for name, seconds in self._seconds.items():
            write_footage(Path("archive", name), *self._look(), seconds)
            write_sensor(self._sensor_of(name), *self._look(), seconds)
        self.change_ranges()

    def _look(self) -> tuple[int, int]:
        return self.random.randrange(2), self.random.randrange(1000)

    def _sensor_of(self, name: str) -> Path:
        return Path("imu", name).with_suffix(".csv")

    def _any_name(self) -> str:
        return self.random.choice(["day.avi", *self._seconds])

    def replace_footage(self) -> None:
        name = self._any_name()
        write_footage(Path("new", name), *self._look(), self._seconds[name])
        for new in [Path("new", name)] if name.endswith(".avi") else Path("new", name).iterdir():
            overwrite("archive" / new.relative_to("new"), new.read_bytes())

    def replace_sensor(self) -> None:
        name = self._any_name()
        write_sensor(Path("new/sensor.csv"), *self._look(), self._seconds[name])
        overwrite(self._sensor_of(name), Path("new/sensor.csv").read_bytes())

    def copy_video(self) -> None:
        name = self.random.choice(["day.avi", "clip.avi"])
        self._seconds["copy.avi"] = self._seconds[name]
        shutil.copy2(Path("archive", name), "archive/copy.avi")
        shutil.copy2(self._sensor_of(name), self._sensor_of("copy.avi"))

    def change_ranges(self) -> None:
        start = self.random.randrange(3)
        rows = [f"archive/day.avi,{start},11", "archive/day.avi,4,6", "archive/frames,,"]
        Path("ranges.csv").write_text("\n".join(["video,start,end", *rows]))

    def damage_kept_file(self) -> None:
        if files := sorted(filter(Path.is_file, Path(".out.csv.kept").rglob("*"))):
            damage(self.random.choice(files))

    def change_option(self) -> None:
        part = self.random.choice(list(CHOICES))
        self.parts[part] = self.random.choice(CHOICES[part])

    def change(self) -> None:
        of_files = self.replace_footage, self.replace_sensor, self.copy_video, self.change_ranges
        self.random.choice([*of_files, self.damage_kept_file, self.change_option, self.change_option])()

    @property
    def statuses(self) -> set[int]:
        """Those of a whole run. Without a channel of the sensor, the other views may weigh too little."""
        return {0, 2} if self.parts["task"].startswith("embed") and "=ignore" in self.parts["sensor"] else {0}

    def run(self, output: str) -> int:
        words = " ".join(self.parts.values()).split()
        return cocon(*words, "--model", self._model, "--threads", 1, "--device", "cpu", "--output", output)

    def run_and_stop(self, writes: int) -> int:
        """Press Ctrl-C once so many results and chunks are written."""
        write = Store.write
        names = []

        def stopping(*arguments: Any, **named: Any) -> str:
            names.append(write(*arguments, **named))
            if len(names) == writes:
                raise KeyboardInterrupt
            return names[-1]

        with self._monkeypatch.context() as patch:
            patch.setattr(Store, "write", stopping)
            return self.run("out.csv")

    def check(self) -> None:
        shutil.rmtree("first", ignore_errors=True)
        status = self.run("first/out.csv")
        assert self.run("out.csv") == status, self.parts
        assert status in self.statuses, self.parts
        if not status:
            assert Path("out.csv").read_bytes() == Path("first/out.csv").read_bytes(), self.parts


@pytest.fixture
def working_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Chunks last four seconds, and all commands share one worker."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("cocon.datasets.chunks.CHUNK", 4)
    monkeypatch.setattr("cocon.inference.views.chunked_windows._MOST_WHOLE", 1)
    extractor = Extractor(Machine("cpu", 1))
    with monkeypatch.context() as patch:
        patch.setattr("cocon.inference.views.features.Extractor", lambda *_: extractor)
        patch.setattr(Extractor, "close", lambda self: None)
        yield
    extractor.close()


@pytest.mark.usefixtures("working_folder")
@pytest.mark.parametrize("seed", range(30))
@pytest.mark.thorough
def test_random_changes_and_stops(seed: int, paired_model: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    archive = Archive(paired_model, seed, monkeypatch)
    archive.parts = {part: archive.random.choice(choices) for part, choices in CHOICES.items()}
    for _ in range(6):
        archive.change()
        assert archive.run_and_stop(writes=archive.random.randint(1, 4)) in {*archive.statuses, 130}
        archive.change()
        archive.check()


@pytest.mark.usefixtures("working_folder")
@pytest.mark.thorough
def test_a_rate_that_is_corrected_after_a_stop(paired_model: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    archive = Archive(paired_model, 0, monkeypatch)
    archive.parts |= {"task": "predict --timeline", "inputs": "archive/day.avi"}
    assert archive.run_and_stop(writes=2) == 130
    archive.parts["sensor"] += " --rate imu=40"
    archive.check()


#: These are part of a predictor's fingerprint, or of the task of embeddings.
OF_THE_COMPUTATION = (
    "model labels fast per_person timeline explain classifiers settings "
    "encoder published_models views per_window"
)
#: These become fields of the videos.
OF_THE_VIDEOS = "videos manifest table column view rate read_as"
#: These act on finished results, or say where and how fast these are computed.
OF_NO_KEPT_RESULT = (
    "help output top_k threshold min_duration summary bin_duration evaluate unmarked "
    "shards shard_count workers cores workflow_profile part interpreter batch_size at_once device threads"
)


@pytest.mark.parametrize("command", [predict, embed])
def test_a_new_option_is_not_forgotten(command: ModuleType) -> None:
    parser = argparse.ArgumentParser()
    command.add_arguments(parser)
    known = f"{OF_THE_COMPUTATION} {OF_THE_VIDEOS} {OF_NO_KEPT_RESULT}".split()
    new = [action.dest for action in parser._actions if action.dest not in known]
    assert not new, "if it changes a result, put it into the Computation or into a field of the Video"
