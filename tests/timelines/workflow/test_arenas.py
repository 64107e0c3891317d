"""Two arenas under one camera, which divides its recording into files: from the layout to the summary."""

import csv
from pathlib import Path

import numpy as np
import pytest

from cocon.cli import main
from cocon.video import decode
from tests.commands.test_run import cocon_run
from tests.timelines.workflow.test_events import RUN, SETTINGS, film
from tests.video_files import write

pytestmark = [pytest.mark.e2e, pytest.mark.usefixtures("warm_python")]

JUMPS = {"left": (8, 28.5, 55), "right": (3, 18, 46.5, 58)}
LAYOUT = (
    "video,id,x,y,width,height,animal\n"
    "a.mp4,left,0,0,32,32,m1\nb.mp4,left\na.mp4,right,32,0,32,32,m2\nb.mp4,right\n"
)


@pytest.mark.thorough
def test_arenas_of_divided_files_are_learned_and_predicted(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("rec").mkdir()
    for seed, (name, starts) in enumerate(JUMPS.items()):
        film(f"{name}.mp4", 64, dict.fromkeys(starts, "jump"), seed)
    frames = list(np.concatenate([list(decode(Path(f"{name}.mp4"))) for name in JUMPS], axis=2))
    for name, own in (("a", frames[:300]), ("b", frames[300:])):
        write(Path(f"rec/{name}.mp4"), own, times=range(0, 100 * len(own), 100), options={"bf": "0"})
    rows = [f"{name},{start},{start + 3},jump" for name, starts in JUMPS.items() for start in starts]
    Path("events.csv").write_text("\n".join(["video,start,end,label", *rows]))
    Path("rec/layout.csv").write_text(LAYOUT)
    Path("short.yaml").write_text(SETTINGS)
    output = cocon_run(*RUN, "--table", "events.csv")
    assert "7 events of 1 behaviour in 2 recordings" in output
    assert "rec.regions.jpg shows the regions in 1 video" in output

    assert (
        main(["predict", "rec", "--model", "results/rec/model", "--timeline", "--summary", "bouts.csv"]) == 0
    )
    bouts = list(csv.DictReader(Path("bouts.csv").read_text(encoding="utf-8-sig").splitlines()))
    assert [(row["video"], row["animal"], row["count"]) for row in bouts] == [
        ("rec/left", "m1", "3"),
        ("rec/right", "m2", "4"),
    ]
    assert Path("bouts.regions.jpg").is_file()
