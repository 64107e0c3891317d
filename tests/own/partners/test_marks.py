"""However files are named, nested, delayed, cut short or left out, a planted mark arrives in every view."""

import itertools
import random
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pytest

from cocon.cli import main
from cocon.config.schema import Clip, FolderDataset
from cocon.data.clips import ClipDataset
from cocon.data.signal_clips import open_view
from cocon.datasets.registry import listing_of
from cocon.own.partners.review import describe_pairing, files_by_video
from cocon.own.partners.search import PartnerSearch, ViewSource
from cocon.registry.encoders import TCN_STEPS
from tests.video_files import write
from view_extractors.cli import main as extract

LAYOUTS = (
    "{person}/day{day}/take{take}{medium}",
    "{day}/{person}/{take}{medium}",
    "{person}_day{day}_{take}{medium}",
    "{person}/{day}/{take}/data{medium}",
)
SECONDS = 6
#: The seconds of its clip that a file may have. All of them include the mark.
EXTENTS = ((0, 6), (0, 3.8), (1.6, 6), (-2, 5), (0, 10), (1, 7))
#: The main camera's grey is its second times this.
GREY_PER_SECOND = 40
VIEWS = {"imu": "imu.signal", "side": "side.video"}


class Take(NamedTuple):
    """The second at which a lamp is switched on, and the files that show it by view."""

    mark: float
    files: dict[str, Path]


def film(path: Path, greys: np.ndarray, fps: int = 10, dropped: range = range(0)) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    numbers = [number for number in range(len(greys)) if number not in dropped]
    frames = [np.full((32, 32, 3), round(greys[number]), np.uint8) for number in numbers]
    write(path, frames, times=[1000 * number // fps for number in numbers])


def log(path: Path, times: np.ndarray, values: np.ndarray) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    np.savetxt(path, np.c_[times, values], "%.3f", ",", header="time,light", comments="")


def dataset(**keys) -> FolderDataset:
    return FolderDataset(kind="folder", recipe="observed", shards=1, videos="clips", **keys)


def plant(seed: int) -> dict[str, Take]:
    """Write eight takes, each of which may lack any file, and return those with a video by its id."""
    chance = random.Random(seed)
    layout = LAYOUTS[seed % len(LAYOUTS)]
    media = chance.choice([("", "", ""), ("_color", "_inertial", "_cam2"), ("_chest", "-Watch", " gopro")])
    lacking = {view: chance.sample(range(8), 2) for view in ("clips", *VIEWS)}
    takes = {}
    offsets = ["video,imu_offset,side_offset"]
    for number, (person, day, take) in enumerate(itertools.product(("anna", "ben"), (1, 2), (1, 2))):
        clip, sensor, camera = (
            layout.format(person=person, day=day, take=take, medium=word) for word in media
        )
        mark = chance.uniform(2.3, 3.1)
        files = {}
        imu_offset = side_offset = ""
        if number not in lacking["imu"]:
            files["imu"] = Path(f"imu/{sensor}.csv")
            times = np.arange(*chance.choice(EXTENTS), 0.02)
            unix_time = chance.choice([0, 1.7e9])
            imu_offset = (times[0] or "") if unix_time else ""
            log(files["imu"], unix_time + times, np.tanh(9 * (times - mark)))
        if number not in lacking["side"]:
            files["side"] = Path(f"side/{camera}.mp4")
            times = np.arange(*chance.choice(EXTENTS), 1 / 8)
            side_offset = times[0] or ""
            film(files["side"], 200 * (times > mark), fps=8)
        if number not in lacking["clips"]:
            dropped = chance.choice([range(0), range(3, 15), range(40, 55)])
            film(Path(f"clips/{clip}.mp4"), GREY_PER_SECOND * np.arange(0, SECONDS, 0.1), dropped=dropped)
            takes[clip] = Take(mark, files)
            offsets.append(f"{clip}.mp4,{imu_offset},{side_offset}")
    Path("clips/layout.csv").write_text("\n".join(offsets))
    Path("table.csv").write_text(
        "\n".join(["video,label,split", *(f"{clip}.mp4,on,train" for clip in takes)])
    )
    return takes


def training_clips(settings: FolderDataset, ids: list[str]) -> ClipDataset:
    """Store all views by the workflow's commands."""
    given = ["--settings", settings.model_dump_json(exclude_defaults=True)]
    assert main(["signals", *given, "--view=imu", "--time-step=0.1", "--output=imu.signal/00000.h5"]) == 0
    for view, options in {"rgb": [], "side.video": ["--second-video=side"]}.items():
        assert main(["index", *given, *options, "--output=list.csv"]) == 0
        files = ["--manifest=list.csv", f"--output={view}/00000.h5"]
        assert extract(["rgb", *files, *options, "--threads=1", '--settings={"short_side": 32}']) == 0
    shards = {view: open_view(Path(), view) for view in ("rgb", *VIEWS.values())}
    clip = Clip(blocks=20, frames_per_block=1, predicted_blocks=1, stride=3, crop={"rgb": 32})
    return ClipDataset(shards, ids, clip, None)


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(8))
def test_a_mark_arrives_in_every_view_or_its_lack_is_told(seed: int, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    takes = plant(seed)
    settings = dataset(table="table.csv", observed={view: {"files": view} for view in VIEWS})
    listing = listing_of(settings)
    clips = training_clips(settings, list(takes))
    for view, stored in VIEWS.items():
        expected = {clip: take.files[view] for clip, take in takes.items() if view in take.files}
        assert files_by_video(view, listing) == expected
        plan = "\n".join(describe_pairing(view, settings, listing))
        for number, (clip, take) in enumerate(takes.items()):
            if clip not in expected:
                assert clip in plan.partition("clips without a file")[2].splitlines()[0]
                assert not clips[0, number].present[stored]
                continue
            shown = {name: tensor.numpy() for name, tensor in clips[0, number].views.items()}
            seconds_T = shown["rgb"].mean((1, 2, 3)) / GREY_PER_SECOND
            light_T = shown[stored][:, TCN_STEPS // 2, 0] if view == "imu" else shown[stored].mean((1, 2, 3))
            first_lit = np.argmax(light_T > (light_T.min() + light_T.max()) / 2)
            assert seconds_T[first_lit - 1 : first_lit + 1].mean() == pytest.approx(take.mark, abs=0.3)

    sources = [
        ViewSource(view, Path(view), view == "side", None, naming=listing.namings[view]) for view in VIEWS
    ]
    for video in listing.videos:  # A prediction of a single clip finds the same files.
        partners = PartnerSearch([video], lambda *_: None).find(sources)
        found = [
            *(file.path for file in partners.signals["imu"].values()),
            *partners.second_videos["side"].values(),
        ]
        assert found == list(takes[video.id].files.values())
