"""How a project reads folders of frames and depth, and that it keeps doing so."""

from pathlib import Path

import numpy as np
import pytest

from cocon.config.load import load_settings
from cocon.datasets.registry import list_videos
from cocon.errors import CoConError
from cocon.own.partners.given_views import GivenViews
from cocon.workflow.project import Project
from cocon.workflow.stages import extraction
from cocon.workflow.stages.readings import reading_options
from tests.datasets.cases import put
from tests.releases.archives import begin_with
from tests.video.test_reading import write_series
from tests.workflow.conftest import official_lists


def add_clip(name, distance):
    write_series(Path("clips", name), "rgb_", range(6))
    write_series(Path("clips", name), "depth_", [distance] * 6, np.uint16)


def project_with(**keys):
    section = {"kind": "folder", "recipe": "small", "shards": 1, "videos": "clips", **keys}
    return Project(load_settings(changes={"datasets": {"clips": section}}))


@pytest.fixture(autouse=True)
def clips(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    add_clip("near/a", 1000)
    add_clip("far/b", 2000)


def finish(project, view):
    job = extraction.extract(project, "clips", "00000", view)
    project.records.note(job.results, {"with": job.depends})
    project.records.save()


def reasons(project, view="rgb"):
    return project.records.reasons(extraction.extract(project, "clips", "00000", view))


@pytest.mark.parametrize(
    ("keys", "view", "origin"),
    [({"series": "depth"}, "rgb", ""), ({"observed": {"depth": {"files": "clips"}}}, "depth.video", "depth")],
)
def test_further_clips_keep_the_scale_of_the_first(keys, view, origin):
    finish(project_with(**keys), view)
    add_clip("farther/c", 9000)
    project = project_with(**keys)
    assert reading_options(project, "clips", origin)["grey_levels"] == [900, 2100]
    assert reasons(project, view) == ["2 videos → 3"]


def test_another_rate_extracts_again():
    finish(project_with(frame_rate=30), "rgb")
    assert not reasons(project_with(frame_rate=30))
    assert reasons(project_with()) == ["extraction.reading of video.rate 30.0 → None"]


def test_an_assumed_rate_is_named(caplog):
    options = reading_options(project_with(grey_levels="each"), "clips")
    assert options == {"frame_rate": None, "timestamps": False, "series": None, "grey_levels": []}
    assert "25 frames per second" in caplog.text


def test_events_in_frames_follow_the_rate():
    Path("events.csv").write_text("video,start_frame,end_frame,label\nnear/a,2,4,shake\n")
    listing = project_with(table="events.csv", untrimmed=True, frame_rate=2).lists.listing("clips")
    assert [event.start for event in listing.events if event.label == "shake"] == [1.0]
    assert listing.seconds == (6, 6)


def test_a_plain_rate_is_that_of_the_frames_unless_there_is_a_sensor():
    section = project_with().config.datasets["clips"]
    assert GivenViews.of(None, 30).keys_on_top_of(section) == {"frame_rate": 30}
    Path("imu").mkdir()
    views = {"imu": "imu", "depth": "clips"}
    keys = GivenViews.of(views, {"": 50, "video": 30, "depth": 15}).keys_on_top_of(section)
    assert {name: view["rate"] for name, view in keys["observed"].items()} == {"imu": 50, "depth": 15}
    assert keys["frame_rate"] == 30
    assert "frame_rate" not in GivenViews.of(views, 50).keys_on_top_of(section)


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"series": "thermal"}, "has no series 'thermal'"),
        ({"observed": {"ir": {"files": "clips"}}}, "no file of clips belongs"),
        ({"grey_levels": [9, 1]}, "black level and then a higher white level"),
    ],
)
def test_what_cannot_be_meant_is_refused(keys, message):
    with pytest.raises(CoConError, match=message):
        project_with(**keys).lists.listing("clips")


def test_precomputed_masks_are_a_view_and_their_change_repeats_only_it():
    keys = {"views": ["rgb", "pose"], "precomputed": {"mask": "masks"}}
    write_series(Path("masks/a"), "", [1] * 6)
    project = project_with(**keys)
    config = project.config
    assert extraction.passes(config.recipe_of("clips"), config.views_of("clips").of_video) == [
        ("rgb",),
        ("mask",),
        ("pose",),
    ]
    finish(project, "rgb")
    finish(project, "mask")
    write_series(Path("masks/a"), "", [1] * 7)
    assert reasons(project_with(**keys), "mask") == ["the images of mask have changed"]
    assert not reasons(project_with(**keys), "rgb")


def test_the_second_camera_of_a_recording_has_its_own_rate():
    write_series(Path("side/a"), "", range(2))
    observed = {"side": {"files": "side", "rate": 1}}
    listing = project_with(
        recipe="recordings", untrimmed=True, frame_rate=2, observed=observed
    ).lists.listing("clips")
    assert [chunk.span for chunk in listing.second_videos_of("side", listing.stored)] == [(0, 2)]


@pytest.mark.parametrize(("given", "used"), [("each", []), ([500, 4500], [500, 4500])])
def test_given_levels_replace_the_measured_ones(given, used):
    assert reading_options(project_with(series="depth", grey_levels=given), "clips")["grey_levels"] == used


def test_only_a_new_project_of_own_videos_cuts_borders():
    official_lists(Path(), "data/{}/lists")
    for video in list_videos(project_with().config.datasets["hmdb51_small"]):
        put(video.path)
    assert extraction.extraction_options(project_with(), "clips", "rgb")["cut_borders"]
    assert not extraction.extraction_options(project_with(), "hmdb51_small", "rgb")["cut_borders"]
    assert not extraction.extraction_options(project_with(recipe="r18_128"), "clips", "rgb")["cut_borders"]
    begin_with(Path("results/clips"), "0.16.0")
    assert not extraction.extraction_options(project_with(), "clips", "rgb")["cut_borders"]
