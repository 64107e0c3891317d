"""When the automatic probe runs, and what it costs."""

import logging
from pathlib import Path
from typing import Any

import pytest
from safetensors.torch import load_file

from cocon.config.schema import Clip, Network, Recipe, Stage
from cocon.data.training_videos import Selection
from cocon.datasets.manifest import Video
from cocon.training.log import Row
from cocon.training.news import news_in
from cocon.training.probe import ProbeVideos
from cocon.training.probe_plan import ProbePlan, plan_probe
from tests.models.agreement import assert_same_weights
from tests.training.small import CLIP, Job, run


def plan(videos: int, epochs: int, length: str = "epochs", label: str = "c", **keys: Any) -> ProbePlan | None:
    table = [Video(f"v{n}", Path("x"), label and f"{label}{n % 5}", f"g{n // 4}", {}) for n in range(videos)]
    selection = Selection([video.id for video in table], [], {})
    return plan_probe(Recipe(pretraining=keys), Stage(**{length: epochs}), epochs, table, selection, 0)


def test_long_trainings_on_labelled_videos_are_probed_unasked() -> None:
    automatic = plan(500, 9)
    assert (len(automatic.videos.labels), automatic.clip.blocks, automatic.every) == (250, 2, None)
    assert len(plan(9000, 100).videos.labels) == 2000
    assert plan(500, 100, label="") is None
    assert plan(150, 100) is None
    assert plan(500, 3) is None
    assert plan(500, 100, length="steps") is None
    assert plan(500, 100, probe_every=0) is None


def test_a_number_of_epochs_probes_whole_clips_of_any_training() -> None:
    asked = plan(500, 3, length="steps", probe_every=2)
    assert (len(asked.videos.labels), asked.clip, asked.every) == (400, Clip(), 2)
    assert [epoch for epoch in (1, 2, 3) if asked.is_due([], epoch, 3, 1.0)] == [2, 3]


def measured_epochs(epochs: int, cost: float) -> tuple[list[int], float]:
    """Return the probed epochs, and the probe's share of the time. A measurement takes ``cost`` epochs."""
    automatic = ProbePlan(ProbeVideos({}, []), Clip(), None, Network())
    rows: list[Row] = []
    for epoch in range(1, epochs + 1):
        seconds = 1.5 if epoch == 1 else 1.0
        row: Row = {"epoch": epoch, "data_seconds": 0.0, "compute_seconds": seconds}
        if automatic.is_due(rows, epoch, epochs, seconds):
            row["probe_seconds"] = 2 * cost if epoch == 1 else cost
        rows.append(row)
    probed = [row for row in rows if "probe_seconds" in row]
    return [row["epoch"] for row in probed], sum(row["probe_seconds"] for row in probed) / epochs


@pytest.mark.parametrize(("epochs", "cost"), [(9, 0.06), (30, 0.11), (100, 0.5), (100, 0.001)])
def test_it_takes_at_most_three_per_cent_and_sees_the_last_epoch(epochs: int, cost: float) -> None:
    probed, share = measured_epochs(epochs, cost)
    assert share <= 0.03
    assert probed[1] <= 0.6 * epochs
    assert probed[-1] == epochs


def test_it_is_evenly_spaced_and_sees_the_last_epoch_at_any_cost() -> None:
    assert measured_epochs(101, 0.49)[0] == [1, 26, 51, 76, 101]
    assert measured_epochs(10, 0.14)[0] == [1, 10]


def test_it_reports_beside_the_untrained_encoders_and_changes_no_weight(
    labelled: Job, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr("cocon.training.probe_plan._FEWEST_AUTOMATIC_VIDEOS", 8)
    monkeypatch.setattr("cocon.training.probe_plan._FEWEST_AUTOMATIC_EPOCHS", 2)
    monkeypatch.setattr("cocon.training.online_probe.perf_counter", lambda: 0.0)  # the probe takes no time
    caplog.set_level(logging.INFO)
    plain = labelled("plain", probe_every=0)
    automatic = labelled()
    run(plain)
    rows = run(automatic)
    assert_same_weights(*(load_file(job.output / "rgb.safetensors") for job in (plain, automatic)))
    assert all("loss" in row for row in rows), "programs read the loss of every row"
    start = run(labelled("start", probe_every=3, probe_videos=8, clip=CLIP | {"blocks": 2}))[0]
    assert [row["untrained/rgb"] for row in rows] == [start["linear/rgb"]] * 3
    said = [text for text, _ in news_in("\n".join(caplog.messages) + "\n")]
    reached = f"rgb {rows[1]['linear/rgb']:.0%} (untrained {start['linear/rgb']:.0%})"
    assert f"after epoch 2 of 3, a linear probe reaches {reached}" in said
