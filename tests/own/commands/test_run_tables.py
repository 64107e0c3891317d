"""``cocon run FOLDER --table train.txt --table val.txt``, and other lists of other tools."""

import json
from argparse import Namespace
from pathlib import Path

import pytest
from snakemake import cli

from cocon.config import kept
from cocon.config.defaults import defaults_in_use
from cocon.config.load import load_config
from cocon.config.schema import FolderDataset
from cocon.config.schema.made import Made
from cocon.datasets.manifest import write_manifest
from cocon.datasets.registry import list_videos
from cocon.errors import ConfigError, DatasetError
from cocon.own.commands.run_folder import describe_folder
from cocon.own.commands.run_guide import Choices
from cocon.own.commands.run_settings import with_settings_of_targets
from cocon.own.commands.run_tables import name_unused_tables, one_table
from cocon.own.labels.split_lists import splits_of_lists
from tests.commands.test_run import CONFIG, cocon_run
from tests.datasets.cases import put, rows_in
from tests.video_files import moving, write

LISTS = [Path("train.txt"), Path("val.txt")]


@pytest.fixture(autouse=True)
def lists(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("videos").mkdir()
    for number, name in enumerate("abcd"):
        write(Path(f"videos/{name}_0_1.mp4"), moving(10 + number, 32, 32))
    Path("train.txt").write_text("a_0_1.mp4 0\nb_0_1.mp4 1\n")
    Path("val.txt").write_text("c_0_1.mp4 0\nd_0_1.mp4 1\n")


def table_of(tables: list[Path], **choices: object) -> Path:
    return one_table(tables, ["videos"], Choices(**choices), load_config(CONFIG), [CONFIG])


def begin(table: Path, **choices: object) -> None:
    given = Choices(table=table, published_models=[], subjects="other", **choices)
    describe_folder(Path("videos"), given, load_config(CONFIG), [CONFIG])
    Path("results/videos/shards").mkdir(parents=True, exist_ok=True)


def splits() -> list[str]:
    section = load_config(CONFIG, Path("videos.yaml")).datasets["videos"]
    return [video.splits["1"] for video in list_videos(section)]


def test_the_first_list_trains_and_the_second_is_tested() -> None:
    command = "videos --table train.txt --table val.txt -n --subjects other --published-models none"
    assert "is ignored" not in cocon_run(*command.split())
    assert splits() == ["train", "train", "test", "test"]


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        ("k400_val_list.txt k400_train_list.txt", "validation train"),
        ("trainlist01.txt val.txt testlist01.txt", "train validation test"),
        ("train/metadata.csv valid/metadata.csv", "train validation"),
        ("test/train.txt test/val.txt", "train validation"),
        ("train_val.txt test.txt", "train test"),
        ("train.txt val_test.txt", ""),
        ("train.txt interval.txt", ""),
        ("train.txt train.txt", ""),
        ("train.txt train2.txt val.txt", ""),
        ("val.txt test.txt", ""),
    ],
)
def test_names_tell_the_splits(names: str, expected: str) -> None:
    assert list(splits_of_lists(list(map(Path, names.split()))).values()) == expected.split()


def test_tables_of_kinetics_are_joined_with_a_named_column() -> None:
    for path, names in zip(LISTS, ("ab", "cd"), strict=True):
        rows = [f"{label},{name},0,1,{path.stem},0" for label, name in enumerate(names)]
        path.write_text("\n".join(["label,youtube_id,time_start,time_end,split,is_cc", *rows]))
    columns = {"video": "youtube_id"}
    begin(table_of(LISTS, columns=columns), columns=columns)
    assert splits() == ["train", "train", "test", "test"]


def test_tables_of_events_are_joined_by_every_run() -> None:
    for path, names in zip(LISTS, ("ab", "cd"), strict=True):
        rows = [f"{name}_0_1.mp4,0,0.2,{label}" for label, name in zip(("fall", "run"), names, strict=True)]
        path.write_text("\n".join(["video,start,end,label", *rows]))
    begin(table_of(LISTS))
    assert load_config(CONFIG, Path("videos.yaml")).datasets["videos"].untrimmed
    assert table_of(LISTS) == Path("videos.lists.csv")


def test_a_dry_run_takes_a_separator_back() -> None:
    begin(table_of(LISTS), columns={"separator": ";"})
    options = Namespace(config=None, configfile=[], targets=["videos"])
    config = with_settings_of_targets(cli, options, Choices(columns={"separator": ""}, dry_run=True))
    assert not config.datasets["videos"].is_multi_label


@pytest.mark.parametrize("is_named", [True, False])
def test_a_kept_run_reads_its_copy_unless_the_edited_table_is_named(is_named: bool) -> None:
    table = Path("t.csv")
    copy = Path("files/t.csv")
    copy.parent.mkdir()
    copy.write_text("video,label\na_0_1.mp4,x\nb_0_1.mp4,y\n")
    table.write_text("video,label\na_0_1.mp4,x\nb_0_1.mp4,y\nc_0_1.mp4,x\nd_0_1.mp4,y\n")
    begin(table)
    then = load_config(CONFIG, Path("videos.yaml"))
    made = Made(copies={"t.csv": copy}, defaults={"videos": defaults_in_use(then, "videos")})
    Path("kept.yaml").write_text(kept.as_text(kept.settings_of(then, ["videos"], ()), made))
    options = Namespace(config=None, configfile=[Path("kept.yaml")], targets=["eval_videos"])
    config = with_settings_of_targets(cli, options, Choices(table=table if is_named else None))
    assert config.datasets["videos"].model_dump()["table"].samefile(table if is_named else copy)


def test_an_edited_list_counts_but_a_dry_run_changes_nothing() -> None:
    begin(table_of(LISTS))
    Path("val.txt").write_text("c_0_1.mp4 0\n")
    assert "d_0_1" not in table_of(LISTS, dry_run=True).read_text()
    assert splits().count("test") == 2
    table_of(LISTS)
    assert splits().count("test") == 1


def test_a_project_that_was_begun_with_one_list_takes_both() -> None:
    begin(Path("val.txt"))
    assert table_of(LISTS) == Path("videos.lists.csv")


@pytest.mark.parametrize(
    ("test_list", "expected"),
    [
        ("c_0_1.mp4 0\nd_0_1.mp4 1\n", ["test", "test"]),
        ("d_0_1.mp4 1\n", ["validation", "test"]),
        ("video\nc_0_1.mp4\nd_0_1.mp4\n", ["test", "test"]),
    ],
)
def test_a_test_list_may_repeat_the_validation_list(test_list: str, expected: list[str]) -> None:
    Path("test.txt").write_text(test_list)
    begin(table_of([*LISTS, Path("test.txt")]))
    assert splits() == ["train", "train", *expected]


def joined(lists: dict[str, str], *files: str) -> list[tuple[str, ...]]:
    """Return the video, the label and the split of each row that some lists give."""
    for name in files:
        put(Path("videos", name), "")
    for name, text in lists.items():
        put(Path(name), text)
    rows = rows_in(table_of(list(map(Path, lists))))
    return [(row["video"], row["label"], row["split"]) for row in rows]


IN_CLASSES = ("golf/a.avi", "wave/b.avi", "golf/c.avi", "wave/d.avi")
SPLITS = ("train", "train", "test", "test")


@pytest.mark.parametrize(
    ("train", "test", "labels"),
    [
        ("golf/a.avi 1\nwave/b.avi 2\n", "golf/c.avi\r\nwave/d.avi\r\n", "golf wave golf wave"),
        ("golf/a.avi 1\nwave/b.avi 2\n", "golf/c.avi 1\nwave/d.avi 2\n", "golf wave golf wave"),
        ("golf/a.avi\nwave/b.avi\n", "golf/c.avi\nwave/d.avi\n", "golf wave golf wave"),
        ("a.avi putt\nb.avi greet\n", "video,label\nc.avi,\nd.avi,\n", "putt greet putt greet"),
        ("golf/a.avi 1\nwave/b.avi 2\n", "golf/c.avi 2\nwave/d.avi 1\n", "1 2 2 1"),
    ],
)
def test_folders_give_the_labels_and_names_that_lists_leave_out(train: str, test: str, labels: str) -> None:
    rows = joined({"trainlist01.txt": train, "testlist01.txt": test}, *IN_CLASSES)
    assert rows == list(zip(IN_CLASSES, labels.split(), SPLITS, strict=True))


def test_a_begun_project_keeps_its_numbered_classes() -> None:
    begin(table_of(LISTS))
    section = load_config(CONFIG, Path("videos.yaml")).datasets["videos"]
    write_manifest(Path("results/videos/manifest.csv"), list_videos(section))
    lists = {"train.txt": "golf/a.avi 0\nwave/b.avi 1\n", "test.txt": "golf/c.avi\nwave/d.avi\n"}
    assert [label for _, label, _ in joined(lists, *IN_CLASSES)] == list("0101")


def test_folders_that_are_no_classes_label_nothing_and_the_split_is_left_open() -> None:
    files = ["day1/a.avi", "day1/b.avi", "day2/c.avi", "day2/d.avi", "day1/e.avi"]
    train = "".join(f"{name} {label}\n" for name, label in zip(files, "0101", strict=False))
    rows = joined({"train.txt": train, "test.txt": "day1/e.avi\n"}, *files)
    assert [row[1:] for row in rows] == [("0", ""), ("1", ""), ("0", ""), ("1", ""), ("", "none")]


def test_kaggles_lists_need_no_option() -> None:
    files = [f"{split}/{name}" for split, name in zip(SPLITS, IN_CLASSES, strict=True)]
    lines = [f"{Path(name).stem},/{name},{Path(name).parent.name}\n" for name in files]
    header = "clip_name,clip_path,label\n"
    rows = joined({"train.csv": header + "".join(lines[:2]), "test.csv": header + "".join(lines[2:])}, *files)
    assert rows == list(zip(files, 2 * ["golf", "wave"], SPLITS, strict=True))


def test_each_splits_folder_may_have_its_table(caplog: pytest.LogCaptureFixture) -> None:
    entries = [{"file_name": "0.mp4", "label": "wave"}, {"file_name": "1.mp4", "label": "golf"}]
    lists = {
        "videos/test/metadata.jsonl": "\n".join(map(json.dumps, entries)),
        "videos/train/metadata.csv": "file_name,label\n0.mp4,golf\n1.mp4,wave\n",
    }
    files = ["test/0.mp4", "test/1.mp4", "train/0.mp4", "train/1.mp4"]
    rows = joined(lists, *files, "0.mp4")
    assert rows == list(zip(files, ["wave", "golf", "golf", "wave"], reversed(SPLITS), strict=True))
    name_unused_tables(Path("videos"), load_config(CONFIG), [CONFIG])
    assert (
        "cocon run videos --table videos/test/metadata.jsonl --table videos/train/metadata.csv" in caplog.text
    )


def test_an_address_in_a_list_is_a_missing_file_without_its_password() -> None:
    with Path("train.txt").open("a") as rows:
        rows.write(
            "rtsp://admin:secret@camera/live?channel=1 0\nrtsp://admin:secret@camera/live?channel=2 0\n"
        )
    joined = table_of(LISTS)
    assert "secret" not in joined.read_text()
    settings = FolderDataset(kind="folder", recipe="small", shards=1, videos="videos", table=Path("own.csv"))
    settings.table.write_text("video,label,split\nrtsp://admin:secret@camera/live,0,train\n")
    assert [video.id for video in list_videos(settings)] == ["rtsp:/***@camera/***2476#2"]


def test_a_clip_in_two_lists_is_named_until_one_row_is_left() -> None:
    begin(table_of(LISTS))
    Path("val.txt").write_text("a_0_1.mp4 0\nc_0_1.mp4 0\nd_0_1.mp4 1\n")
    table_of(LISTS)
    with pytest.raises(DatasetError, match=r"a_0_1\.mp4 is listed 2 times"):
        splits()
    Path("val.txt").write_text("c_0_1.mp4 0\nd_0_1.mp4 1\n")
    table_of(LISTS)
    assert splits() == ["train", "train", "test", "test"]


def test_no_table_is_left_out() -> None:
    with pytest.raises(ConfigError, match=r"old\.csv, new\.csv cannot be joined, because their names"):
        table_of([Path("old.csv"), Path("new.csv")])
    assert table_of([Path("new.csv"), Path("new.csv").absolute()]) == Path("new.csv")


def test_a_faulty_training_list_starts_no_project_of_the_test_list() -> None:
    Path("train.txt").unlink()
    with pytest.raises(ConfigError, match=r"cannot be joined, because .*train\.txt"):
        table_of(LISTS)


def test_events_in_videos_that_do_not_exist_start_no_project_of_motifs() -> None:
    Path("events.csv").write_text("video,start,end,label\na,0,1,fall\nb,0,1,run\n")
    with pytest.raises(DatasetError, match="line 2: videos has no video 'a', nor any other"):
        begin(Path("events.csv"))
    assert not Path("videos.yaml").exists()
