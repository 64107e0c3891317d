"""Lists in the forms that public data sets and other tools publish. The lines are invented."""

import json
import re
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import pytest

from cocon.config.load import load_config
from cocon.datasets.label_sets import NONE, labels_in
from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from cocon.own.commands.run_guide import Choices
from cocon.own.commands.run_tables import one_table
from cocon.own.labels.for_model import ModelReader
from cocon.own.tables.inputs import listed_videos
from cocon.own.tables.table_survey import notes_on_table
from tests.commands.test_run import CONFIG
from tests.own.labels.projects import new_project

FOLDER = Path("videos")
CHARADES = "id,subject,scene,quality,relevance,verified,script,objects,descriptions,actions,length\n"
OBJECTS = "bag;book;box;chair;clip;cup;door;file;lamp;shelf;shoe;table;towel"
KINETICS = "label,youtube_id,time_start,time_end,split\n"


def something(number: int, template: str) -> dict[str, Any]:
    sentence = template.lower().replace("[something]", "a cup")
    return {"id": str(number), "label": sentence, "template": template, "placeholders": ["a cup"]}


def dive(name: str, label: int) -> dict[str, Any]:
    return {"vid_name": name, "label": label, "start_frame": 0, "end_frame": 40}


#: The text of each list, and the label and role of each video.
PUBLISHED: dict[str, tuple[dict[str, str], dict[str, tuple[str, str]]]] = {
    "Charades": (
        {
            "Charades_v1_train.csv": f"{CHARADES}AAAA1,S1,Hall,6,7,Yes,Sits.,{OBJECTS},Sits.;Reads.,"
            "c001 0.00 2.50;c002 1.00 9.00,9.1\nAAAA2,S1,Hall,,,No,Waits.,,Waits.,,8.0\n",
            "Charades_v1_test.csv": f"{CHARADES}BBBB1,S2,Hall,6,7,Yes,Sits.,{OBJECTS},Sits.,c001 0 2,7.0\n",
        },
        {"AAAA1.mp4": ("c001;c002", "train"), "AAAA2.mp4": (NONE, "train"), "BBBB1.mp4": ("c001", "test")},
    ),
    "Something-Something": (
        {
            "train.json": json.dumps([something(1, "[Something] hits [something], and falls")]),
            "validation.json": json.dumps([something(2, "Lifting [something]")]),
            "test.json": '[{"id": "3"}, {"id": "4"}]',
        },
        {
            "1.webm": ("Something hits something, and falls", "train"),
            "2.webm": ("Lifting something", "test"),
            "3.webm": ("", ""),
        },
    ),
    "Something-Something with its answers": (
        {
            "train.json": json.dumps([something(1, "Lifting [something]")]),
            "test-answers.csv": "3;Lifting something\n4;Tilting something, so it falls\n",
        },
        {
            "1.webm": ("Lifting something", "train"),
            "3.webm": ("Lifting something", "test"),
            "4.webm": ("Tilting something, so it falls", "test"),
        },
    ),
    "Jester": (
        {
            "jester-v1-train.csv": "11;Waving Up\n12;No gesture\n",
            "jester-v1-validation.csv": "13;Waving Up\n",
            "jester-v1-test.csv": "14\n15\n",
        },
        {
            "11": ("Waving Up", "train"),
            "12": ("No gesture", "train"),
            "13": ("Waving Up", "test"),
            "14": ("", ""),
        },
    ),
    "Diving48": (
        {
            "Diving48_V2_train.json": json.dumps([dive("-a_B_00001", 0), dive("-a_b_00001", 47)], indent=2),
            "Diving48_V2_test.json": json.dumps([dive("c_00002", 0)], indent=2),
        },
        {"-a_B_00001.mp4": ("0", "train"), "-a_b_00001.mp4": ("47", "train"), "c_00002.mp4": ("0", "test")},
    ),
    "Moments in Time": (
        {
            "trainingSet.csv": "diving/a.mp4,diving,3,0\nchild+singing/b.mp4,child+singing,4,1\n",
            "validationSet.csv": "diving/a.mp4,diving,4,0\n",
        },
        {
            "training/child+singing/b.mp4": ("child+singing", "train"),
            "training/diving/a.mp4": ("diving", "train"),
            "validation/diving/a.mp4": ("diving", "test"),
        },
    ),
    "Multi-Moments in Time": (
        {"trainingSet.txt": "a.mp4,3\nb.mp4,3,7,12\n", "validationSet.txt": "c.mp4,7,3\nd.mp4,7\n"},
        {
            "a.mp4": ("3", "train"),
            "b.mp4": ("12;3;7", "train"),
            "c.mp4": ("3;7", "test"),
            "d.mp4": ("7", "test"),
        },
    ),
    **{
        f"Kinetics, {state} its test videos": (
            {
                "train.csv": f"{KINETICS}diving,-a,10,20,train\n",
                "val.csv": f"{KINETICS}diving,b,0,10,validate\n",
                "test.csv": "youtube_id,time_start,time_end,split\nc,5,15,test\n",
            },
            {"-a_000010_000020.mp4": ("diving", "train"), "b_000000_000010.mp4": ("diving", "test"), **more},
        )
        for state, more in {"with": {"c_000005_000015.mp4": ("", "")}, "without": {}}.items()
    },
    "MMAction2": (
        {"train_list.txt": "a.mp4 3,7\nb.mp4 3\n", "val_list.txt": "a.mp4 7\n"},
        {
            "videos_train/a.mp4": ("3;7", "train"),
            "videos_train/b.mp4": ("3", "train"),
            "videos_val/a.mp4": ("7", "test"),
        },
    ),
}


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write_video(name: str, frames: int = 2) -> None:
    """Write a file that stands for a video or, for a name without a suffix, a folder of frames."""
    path = FOLDER / name
    (path.parent if path.suffix else path).mkdir(parents=True, exist_ok=True)
    if path.suffix:
        path.write_text(name)
    for number in () if path.suffix else range(frames):
        cv2.imwrite(str(path / f"{number + 1:05}.jpg"), np.zeros((8, 8, 3), np.uint8))


def joined(lists: dict[str, str], **columns: Any) -> Path:
    for name, text in lists.items():
        Path(name).write_text(text)
    return one_table(
        list(map(Path, lists)), ["videos"], Choices(columns=columns), load_config(CONFIG), [CONFIG]
    )


@pytest.mark.parametrize("name", PUBLISHED)
def test_published_lists_are_trained_on_and_evaluated(name: str, caplog: pytest.LogCaptureFixture) -> None:
    lists, expected = PUBLISHED[name]
    for file in expected:
        write_video(file)
    settings = new_project(FOLDER, joined(lists))
    videos = list_videos(settings)
    found = {video.path.relative_to(FOLDER).as_posix(): (video.label, video.splits["1"]) for video in videos}
    assert found == expected
    assert not [note for note in notes_on_table(settings, videos) if "too few to learn" not in note]

    tested = {video.path: video.label for video in videos if video.splits["1"] == "test"}
    classes = labels_in(*(video.label for video in videos))
    reader = ModelReader(several=settings.is_multi_label, classes=classes)
    new = listed_videos(list(lists)[1], labels=reader)
    assert dict(zip((video.path for video in new), reader.of_videos(new), strict=True)) == tested
    assert "WARNING" not in caplog.text


def test_charades_has_groups_and_further_labels() -> None:
    lists, expected = PUBLISHED["Charades"]
    for file in expected:
        write_video(file)
    videos = list_videos(new_project(FOLDER, joined(lists, label=["scene"]), columns={"label": ["scene"]}))
    assert [(video.label, video.group) for video in videos] == [
        ("Hall", "S1"),
        ("Hall", "S1"),
        ("Hall", "S2"),
    ]


@pytest.mark.parametrize(
    ("header", "rows", "columns"),
    [
        ("video,label,note", ("a.mp4,walk,dark", "b.mp4,talk,"), {}),
        ("id,label,template", ("a,walks fast,walk", "b,talks on,talk"), {"label": ["template"]}),
        (
            "id,label,template",
            ("a,walks fast,walk", "b,talks on,talk"),
            {"video": "id", "label": ["template"]},
        ),
        ("video,walk,talk", ("a.mp4,1,0", "b.mp4,0,1"), {}),
        ("video,label,rater", ("a.mp4,walk,A\na.mp4,talk,B", "b.mp4,talk,A"), {"reference": "A"}),
    ],
)
def test_tables_with_further_columns_are_joined(
    header: str, rows: list[str], columns: dict[str, Any]
) -> None:
    write_video("a.mp4")
    write_video("b.mp4")
    table = joined({"train.csv": f"{header}\n{rows[0]}", "val.csv": f"{header}\n{rows[1]}"}, **columns)
    videos = list_videos(new_project(FOLDER, table, columns=columns))
    assert [(video.label, video.splits["1"]) for video in videos] == [("walk", "train"), ("talk", "test")]


@pytest.mark.parametrize(
    ("text", "files", "keys", "expected"),
    [
        ("a 3 12\nb 3", ["a.mp4", "b.mp4"], {}, {"a": "3 12", "b": "3"}),
        ("a 3 12\nb 3 5", ["a.mp4", "b.mp4"], {"columns": {"separator": "space"}}, {"a": "12;3", "b": "3;5"}),
        ("a 3\nb 9 3,7,9", ["a.mp4", "b.mp4"], {}, {"a": "3", "b": "3;7;9"}),
        ("a 3,7\nb 3,9", ["a 3.mp4", "b 3.mp4"], {}, {"a 3": "7", "b 3": "9"}),
        ("a;walk\nb;talk", ["a.mp4", "b.mp4"], {}, {"a": "walk", "b": "talk"}),
        ("a 9 3 12\nb 9 3 5", ["a", "b"], {}, {"a": "3 12", "b": "3 5"}),
        ("a 1 4 3\na 5 3 7", ["a"], {}, {"a@f1-f5": "3", "a@f5-f8": "7"}),
    ],
)
def test_lists_whose_names_have_no_suffix(
    text: str, files: list[str], keys: dict[str, Any], expected: dict[str, str]
) -> None:
    for file in files:
        write_video(file, frames=9)
    Path("list.txt").write_text(text)
    videos = list_videos(new_project(FOLDER, Path("list.txt"), **keys))
    assert {video.id: video.label for video in videos} == expected


@pytest.mark.parametrize(
    ("name", "text", "message"),
    [
        (
            "list.jsonl",
            '{"video": "a.mp4", "label": "walk"}\n{"video": "b.mp4", "split": "tset"}',
            "entry 2: 'tset'",
        ),
        ("list.json", '[{"film": "a.mp4", "label": "walk"}]', "has no column 'video'; it has: film,label"),
        ("list.json", '{"a.mp4": "walk"}', "neither an export of Label Studio nor a list of videos"),
    ],
)
def test_faults_in_json_are_placed(name: str, text: str, message: str) -> None:
    write_video("a.mp4")
    write_video("b.mp4")
    Path(name).write_text(text)
    with pytest.raises(DatasetError, match=message):
        list_videos(new_project(FOLDER, Path(name)))


def test_numbers_are_titles_if_the_user_says_so() -> None:
    write_video("a.mp4")
    Path("list.csv").write_text("0,1\na.mp4,walk")
    (video,) = list_videos(new_project(FOLDER, Path("list.csv"), columns={"video": "0", "label": ["1"]}))
    assert (video.id, video.label) == ("a", "walk")


def test_the_manual_gives_the_lists_that_are_tested_here(repository: Path) -> None:
    commands = re.findall(r"\| `cocon run (.*)` \|", (repository / "docs" / "inputs.md").read_text())
    documented = {tuple(re.findall(r"--table (\S+)", command)) for command in commands}
    of_test_lists = {
        ("trainlist01.txt", "testlist01.txt"),
        ("clips/train/metadata.csv", "clips/test/metadata.csv"),
    }
    assert len(documented) == 9
    assert documented - of_test_lists <= {tuple(lists) for lists, _ in PUBLISHED.values()}
