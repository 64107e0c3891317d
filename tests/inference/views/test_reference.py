"""New clips and recordings are compared with the training data."""

from pathlib import Path
from types import SimpleNamespace

import cv2
import numpy as np
import pytest

from cocon.inference.views.reference import Reference, ViewReference
from cocon.inference.views.traits import clip_traits
from cocon.shards.signals import SignalShard, write_signals
from cocon.signals.measures import Measures
from cocon.signals.signal import Signal
from cocon.student.features import Pictures
from tests.video.test_borders import PICTURE, barred

IDS = list("abcdef")
DEPTH = np.tile(np.linspace(40, 200, 16).astype(np.uint8), (16, 1))


def gait(swing, seconds, factors=1.0, gravity=(0, 0, 9.8)):
    times_N = np.arange(50 * seconds) / 50
    x_N3 = factors * (swing * np.sin(12 * times_N[:, None] + [0, 1, 2]) + gravity)
    return Signal(np.float32(x_N3[..., None]), ("acc_x", "acc_y", "acc_z"), ("",) * 3, times_N)


@pytest.fixture(scope="module", params=[(".signal", 1), ("", 30)], ids=["clips", "recordings"])
def about_wrist(request, tmp_path_factory):
    ending, seconds = request.param
    folder = tmp_path_factory.mktemp("shards")
    shards = []
    for name, gravity in {"wrist": (0, 0, 9.8), "ankle": (9.8, 0, 0)}.items():
        view = name + ending
        signals = {clip: gait(swing, seconds, gravity=gravity) for swing, clip in enumerate(IDS, 2)}
        measures = Measures.fit(list(signals.values()), 0.1)
        write_signals(folder / view / "00000.h5", view, measures, dict.fromkeys(IDS, Path()), signals.get)
        shards.append(SignalShard(folder, view))
    reference = Reference.model_validate_json(Reference.fit([], shards, IDS).model_dump_json())
    return lambda **keys: reference.about_signal("wrist", gait(8, seconds, **keys), shards[0].measures)


def test_a_livelier_person_is_no_alarm(about_wrist):
    assert about_wrist() == []


@pytest.mark.parametrize(
    ("fault", "clause"),
    [
        ({"factors": 1 / 9.81}, "check the unit"),
        ({"factors": 100}, "check the unit"),
        ({"factors": [0, 1, 1]}, "'acc_x' never changes"),
        ({"factors": [1, np.nan, 1]}, "'acc_y' is empty"),
        ({"gravity": (9.8, 0, 0)}, "looks like the training's view ankle"),
    ],
)
def test_a_fault_of_a_sensor_is_named(about_wrist, fault, clause):
    said = about_wrist(**fault)
    assert all(sentence.startswith("in its view wrist, ") for sentence in said)
    assert clause in " ".join(said)


class Stills:
    """The shards of a view in which each video shows one picture."""

    def __init__(self, view, pictures):
        self.view = view
        self.videos = {
            video: SimpleNamespace(frames=9, picture=picture, fps=10, source_width=16, source_height=16)
            for video, picture in pictures.items()
        }
        self.has = self.videos.__contains__

    def read(self, video, frames):
        return np.broadcast_to(np.atleast_3d(self.videos[video].picture), (len(frames), 16, 16, 3))


def about_top(picture, side):
    cameras = {"top.video": DEPTH, "side.video": side}
    shards = [
        Stills(view, {video: scene + 3 * number for number, video in enumerate(IDS)})
        for view, scene in cameras.items()
    ]
    new = {"top.video": Stills("top.video", {"new": picture})}
    return " ".join(Reference.fit(shards, [], IDS).about_pictures(new, "new"))


@pytest.mark.parametrize(
    ("picture", "clause"),
    [
        (np.full_like(DEPTH, 255), "far less contrast"),
        (DEPTH // 2, "far darker"),
        (cv2.applyColorMap(DEPTH, cv2.COLORMAP_JET), "are in colour"),
        (DEPTH.T, "looks like the training's view side"),
    ],
)
def test_a_fault_of_a_camera_is_named(picture, clause):
    assert clause in about_top(picture, side=DEPTH.T)


def test_neither_another_scene_nor_a_camera_that_looks_alike_is_an_alarm():
    assert not about_top(DEPTH[:, ::-1] + 20, side=DEPTH.T)
    assert not about_top(DEPTH + 1, side=DEPTH + 1)


GREY = PICTURE[..., :1].repeat(3, axis=3)
PHONE = barred(PICTURE, (40, 40))


def traits_of(frames):
    return clip_traits(Pictures(frames.__getitem__, len(frames), 10), frames.shape[2] / frames.shape[1])


def about_clip(frames, training):
    views = {"rgb": ViewReference.of("pictures", list(map(traits_of, training)))}
    return " ".join(Reference(views=views).about_frames("rgb", traits_of(frames)))


@pytest.mark.parametrize(
    ("frames", "clause"),
    [
        (GREY, "are grey"),
        (GREY + np.uint8([6, 12, 0]), "are grey"),
        (0 * PICTURE, "far less contrast"),
        (PICTURE[[0, 0, 0, 0]], "nothing moves"),
        (PICTURE.swapaxes(1, 2), "lies on its side"),
        (PHONE, "bars surround"),
    ],
)
def test_one_such_training_clip_does_not_silence_a_remark_but_many_do(frames, clause):
    assert about_clip(frames, [PICTURE] * 11 + [frames]).count(clause) == 1
    assert not about_clip(frames, [PICTURE] * 8 + [frames] * 4)


def test_a_wide_picture_in_a_phone_does_not_lie_on_its_side():
    assert "side" not in about_clip(PHONE, [PICTURE] * 8)


def test_an_earlier_model_names_the_bars_of_a_phone_but_not_those_of_a_film():
    assert Reference().about_frames("rgb", traits_of(PHONE))
    assert Reference().about_frames("rgb", traits_of(barred(PICTURE, columns=(11, 11))))
    assert not Reference().about_frames("rgb", traits_of(barred(PICTURE, (8, 8))))


@pytest.mark.parametrize("reference", [Reference(frames=(10, 40)), Reference()], ids=["new", "earlier"])
def test_a_clip_of_another_length(reference):
    assert "far shorter" in reference.about_length(3, typical_frames=20)
    assert "far longer" in reference.about_length(1200, typical_frames=20)
    assert not reference.about_length(8, typical_frames=20)
    assert not reference.about_length(60, typical_frames=20)


def test_a_further_main_person_is_named_unless_the_training_often_had_one():
    person_J3 = np.column_stack([np.linspace(0, 0.2, 17), np.linspace(0, 0.8, 17), np.ones(17)])
    bystander_J3 = person_J3 * [0.2, 0.2, 1]
    persons = {"one": [person_J3], "watched": [person_J3, bystander_J3], "two": [person_J3, person_J3]}
    poses = SimpleNamespace(
        view="pose",
        shards=[SimpleNamespace(codec="keypoints")],
        videos=dict.fromkeys(persons, SimpleNamespace(width=40, height=30, frames=3)),
        has=persons.__contains__,
        keypoints=lambda video: [np.array(persons[video])] * 3,
    )

    def named_by(reference):
        return [
            video for video in persons if "--per-person" in reference.about_persons({"pose": poses}, video)
        ]

    assert named_by(Reference.fit([poses], [], ["one"] * 19 + ["two"])) == ["two"]
    assert named_by(Reference.fit([poses], [], ["one"] * 15 + ["two"] * 5)) == []
    assert named_by(Reference()) == []
