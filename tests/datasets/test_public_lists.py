from collections import Counter
from pathlib import Path

import pytest

from cocon.config.schema import Kinetics400Dataset, Ucf101Dataset
from cocon.datasets import hmdb51
from cocon.datasets.findings import check_videos
from cocon.datasets.manifest import Video
from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from tests.datasets.cases import public, put, refusal, section

HEADER = "label,youtube_id,time_start,time_end,split\n"
CLIP = "ta-_train_000001_000011"


@pytest.fixture
def ucf(tmp_path: Path) -> Ucf101Dataset:
    """With lists of the official form: CRLF, a number after training videos only."""
    settings = public("ucf101", tmp_path / "ucf")
    train = "".join(f"{c}/v_{c}_g0{g}_c01.avi {n}\r\n" for n, c in ((1, "Run"), (2, "Walk")) for g in (1, 2))
    test = "Run/v_Run_g03_c01.avi\r\nWalk/v_Walk_g03_c01.avi\r\n\r\n"
    for split in (1, 2, 3):
        put(settings.lists / f"trainlist0{split}.txt", train)
        put(settings.lists / f"testlist0{split}.txt", test)
    return settings


def test_official_figures_of_ucf101(shared_data: Path) -> None:
    videos = list_videos(section("ucf101", videos="v", lists=shared_data / "splits" / "ucf101"))
    assert len(videos) == 13_320
    assert len({video.label for video in videos}) == 101
    for split, train, test in (("1", 9537, 3783), ("2", 9586, 3734), ("3", 9624, 3696)):
        assert Counter(video.splits[split] for video in videos) == {"train": train, "test": test}
    by_role = {role: {v.group for v in videos if v.splits["1"] == role} for role in ("train", "test")}
    assert not by_role["train"] & by_role["test"], "groups are not torn apart"


def test_official_figures_of_hmdb51(shared_data: Path) -> None:
    videos = list_videos(section("hmdb51", videos="v", lists=shared_data / "splits" / "hmdb51"))
    assert len(videos) == 6_766
    assert len({video.label for video in videos}) == 51
    for split in "123":
        assert Counter(video.splits[split] for video in videos) == {"train": 3570, "test": 1530, "": 1666}


def test_a_ucf101_video(ucf: Ucf101Dataset) -> None:
    video = next(v for v in list_videos(ucf) if v.id == "Run/v_Run_g02_c01")
    assert video.path == ucf.videos / "Run/v_Run_g02_c01.avi"
    assert (video.label, video.group) == ("Run", "Run_g02")
    assert video.splits == {"1": "train", "2": "train", "3": "train"}


def test_a_missing_list_is_named(ucf: Ucf101Dataset, tmp_path: Path) -> None:
    (ucf.lists / "testlist02.txt").unlink()
    with refusal("testlist02.txt is missing", hint="TrainTestSplits"):
        list_videos(ucf)
    with pytest.raises(DatasetError, match="no split lists in"):
        list_videos(public("hmdb51", tmp_path / "nowhere"))


def test_hmdb51_lists_of_a_class_must_be_complete(tmp_path: Path) -> None:
    put(tmp_path / "lists" / "wave_test_split1.txt", "a_wave_f_cm_np1_ba_med_0.avi 1 \n")
    with pytest.raises(DatasetError, match=r"wave_test_split2\.txt is missing"):
        list_videos(public("hmdb51", tmp_path))


@pytest.mark.parametrize(
    ("name", "label", "film"),
    [
        ("50_FIRST_DATES_wave_f_cm_np1_fr_med_0.avi", "wave", "50_FIRST_DATES"),
        ("Fellowship_5_shake_hands_u_cm_np2_le_goo_1.avi", "shake_hands", "Fellowship_5"),
    ],
)
def test_clips_of_one_film_are_one_group(name: str, label: str, film: str) -> None:
    assert hmdb51.film_of(name, label) == film


@pytest.fixture
def kinetics(tmp_path: Path) -> Kinetics400Dataset:
    rows = "".join(f"{label},{label[:2]}-_{{0}},1,11,{{0}}\n" for label in ("tai chi", "using segway"))
    for name in ("train", "val"):
        put(tmp_path / "lists" / f"{name}.csv", HEADER + rows.format(name))
    return public("kinetics400", tmp_path)


def test_kinetics_files_are_found_wherever_they_lie(kinetics: Kinetics400Dataset) -> None:
    elsewhere = put(kinetics.videos / "part_7" / "x" / f"{CLIP}.mp4")
    videos = {video.id: video for video in list_videos(kinetics)}
    assert len(videos) == 4
    assert videos[f"train/{CLIP}"].path == elsewhere
    assert videos["val/us-_val_000001_000011"].path.parent == kinetics.videos / "val" / "using_segway"
    assert videos["val/us-_val_000001_000011"].splits == {"1": "test"}
    assert videos["val/us-_val_000001_000011"].label == "using segway"


def test_kinetics_tables_must_have_their_columns(kinetics: Kinetics400Dataset) -> None:
    (kinetics.lists / "val.csv").write_text("label,id\na,b\n")
    with pytest.raises(DatasetError, match="no column 'youtube_id'"):
        list_videos(kinetics)
    (kinetics.lists / "val.csv").write_text(HEADER + "a,b\n")
    with pytest.raises(DatasetError, match=r"val\.csv, line 2: fewer cells than columns"):
        list_videos(kinetics)


@pytest.mark.parametrize(
    ("written", "otherwise"),
    [
        ("label,", "Label,"),
        (",", ", "),
        ("\n", "\n , ,,,\n"),
        (",", ";"),
        ("youtube_id", '"YouTube ID"'),
        ("label,youtube_id", "\N{BYTE ORDER MARK}label,youtube_id"),
    ],
)
def test_kinetics_tables_may_be_saved_again(
    kinetics: Kinetics400Dataset, written: str, otherwise: str
) -> None:
    expected = list_videos(kinetics)
    for table in kinetics.lists.iterdir():
        table.write_text(table.read_text().replace(written, otherwise))
    assert list_videos(kinetics) == expected


@pytest.mark.parametrize(
    ("time", "works"), [("10", True), ("10.0", True), ("", False), ("1.5", False), ("x", False)]
)
def test_times_are_whole_seconds(kinetics: Kinetics400Dataset, time: str, works: bool) -> None:
    put(kinetics.lists / "train.csv", f"{HEADER}tai chi,abc,{time},20,train\n")
    if works:
        assert "train/abc_000010_000020" in [video.id for video in list_videos(kinetics)]
        return
    with refusal(f"train.csv, line 2: the time '{time}' is not a whole number of seconds"):
        list_videos(kinetics)


def test_of_two_clips_of_one_name_the_replacement_is_taken(kinetics: Kinetics400Dataset) -> None:
    """The folders are those that the scripts of the publisher make."""
    name = f"{CLIP}.mp4"
    for folder, content in (("a", b"broken"), ("replacement/x", b"whole"), ("z", b"broken too")):
        put(kinetics.videos / folder / name, content)
    found = {video.id: video.path for video in list_videos(kinetics)}
    assert found[f"train/{CLIP}"].read_bytes() == b"whole"


def test_two_clips_of_one_name_must_be_the_same(kinetics: Kinetics400Dataset) -> None:
    name = f"{CLIP}.mp4"
    for folder in ("a", "z"):
        put(kinetics.videos / folder / name, b"clip")
    found = {video.id: video.path for video in list_videos(kinetics)}
    assert found[f"train/{CLIP}"] == kinetics.videos / "a" / name
    (kinetics.videos / "z" / name).write_bytes(b"clap")
    with pytest.raises(DatasetError, match=r"two files with the same name differ: .*/a/.* and .*/z/"):
        list_videos(kinetics)
    (kinetics.videos / "z" / name).unlink()
    (kinetics.videos / "z" / name).symlink_to("gone")
    assert list_videos(kinetics)[0].path == kinetics.videos / "a" / name


def test_a_tenth_of_kinetics_may_be_missing(kinetics: Kinetics400Dataset) -> None:
    for name in ("train", "val"):
        rows = "".join(f"tai chi,{name}{number},1,11,{name}\n" for number in range(25))
        (kinetics.lists / f"{name}.csv").write_text(HEADER + rows)
    videos = list_videos(kinetics)
    for video in videos[5:]:
        put(video.path)
    check_videos("k", kinetics, videos, 0.05)
    videos[-1].path.unlink()
    with pytest.raises(DatasetError, match="6 of 50 videos are missing"):
        check_videos("k", kinetics, videos, 0.05)
    check_videos("k", kinetics, videos, 0.2)


def test_a_list_may_be_saved_again(ucf: Ucf101Dataset) -> None:
    expected = list_videos(ucf)
    for path in ucf.lists.glob("*list0?.txt"):
        lines = path.read_text().replace("/", "\\").splitlines()
        path.write_text("\r".join(f'"{line}";' for line in lines) + "\r \r", encoding="utf-16", newline="")
    assert list_videos(ucf) == expected


def test_a_list_that_was_cut_is_named(ucf: Ucf101Dataset, caplog: pytest.LogCaptureFixture) -> None:
    check_videos("ucf", ucf, list_videos(ucf), 1)
    assert (
        "data set 'ucf': the lists have 2 classes, published are 101; the lists have 6 videos" in caplog.text
    )
    path = ucf.lists / "trainlist02.txt"
    path.write_text(path.read_text().rstrip()[:-3])
    with pytest.raises(DatasetError, match=r"trainlist02.txt, line \d: '.*' is not of the form"):
        list_videos(ucf)


def test_missing_videos_are_counted_and_named(ucf: Ucf101Dataset) -> None:
    videos = list_videos(ucf)
    with refusal("6 of 6 videos are missing", f"{ucf.videos}/Run/v_Run_g01_c01.avi", hint=str(ucf.videos)):
        check_videos("ucf101", ucf, videos, 0.05)
    for video in videos[:5]:
        put(video.path)
    check_videos("ucf101", ucf, videos, 0.2)
    for fraction in (0.05, 0.1):
        with refusal("1 of 6 videos are missing"):
            check_videos("ucf101", ucf, videos, fraction)


@pytest.mark.parametrize("kind", ["ucf101", "hmdb51", "kinetics400"])
def test_advice_names_the_target_and_the_folder(kind: str) -> None:
    settings = section(kind, videos="HERE", lists="l")
    for words in ("get_mine", "HERE"):
        with refusal("1 of 1 videos are missing", hint=words):
            check_videos("mine", settings, [Video("a", "HERE/a.avi", "x", "", {})], 0)


def test_what_macos_puts_beside_a_list_is_no_list(tmp_path: Path) -> None:
    for split in "123":
        put(tmp_path / "lists" / f"wave_test_split{split}.txt", "a_wave_f_cm_np1_ba_med_0.avi 1\n")
        put(tmp_path / "lists" / f"._wave_test_split{split}.txt", b"\0\5\x16\7")
    assert [video.label for video in list_videos(public("hmdb51", tmp_path))] == ["wave"]
