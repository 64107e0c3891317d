from pathlib import Path

import pytest

from cocon.config.schema import Kinetics400Dataset, Ucf101Dataset
from cocon.datasets.findings import check_videos, find
from cocon.datasets.manifest import Facts, Video, videos_of
from cocon.datasets.registry import list_videos
from cocon.datasets.split_checks import check_labels
from cocon.errors import DatasetError
from tests.datasets.cases import KINETICS_HEADER, public, put, refusal, section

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


@pytest.mark.parametrize(
    ("kind", "count", "classes", "splits"),
    [
        ("ucf101", 13_320, 101, [(9537, 3783), (9586, 3734), (9624, 3696)]),
        ("hmdb51", 6_766, 51, [(3570, 1530)] * 3),
    ],
)
def test_official_figures(shared_data: Path, kind: str, count: int, classes: int, splits: list) -> None:
    settings = section(kind, videos="v", lists=shared_data / "splits" / kind, splits=("1", "2", "3"))
    videos = list_videos(settings)
    assert (len(videos), len({video.label for video in videos})) == (count, classes)
    assert [tuple(len(videos_of(videos, n, role)) for role in ("train", "test")) for n in "123"] == splits
    trained, tested = ({video.group for video in videos_of(videos, "1", role)} for role in ("train", "test"))
    assert kind != "ucf101" or not trained & tested, "groups are not torn apart"
    facts = {video.id: Facts(status="missing") for video in videos}
    (only,) = find(settings, videos, facts, 40)
    assert only.serious
    assert "no file" in only.sentence
    sentences = " ".join(finding.sentence for finding in find(settings, videos[1:], facts, 40))
    assert f"the published number is {count:,}" in sentences
    assert "split 1 has" in sentences


def test_a_ucf101_video(ucf: Ucf101Dataset) -> None:
    video = next(v for v in list_videos(ucf) if v.id == "Run/v_Run_g02_c01")
    assert video.path == ucf.videos / "Run/v_Run_g02_c01.avi"
    assert (video.label, video.group) == ("Run", "Run_g02")
    assert video.splits == {"1": "train", "2": "train", "3": "train"}


def test_a_missing_list_is_named(ucf: Ucf101Dataset) -> None:
    (ucf.lists / "testlist01.txt").unlink()
    with refusal("testlist01.txt is missing", hint="TrainTestSplits"):
        list_videos(ucf)


def test_only_the_lists_of_used_splits_must_exist(ucf: Ucf101Dataset) -> None:
    for name in ("trainlist02.txt", "testlist02.txt", "testlist03.txt"):
        (ucf.lists / name).unlink()
    videos = list_videos(ucf)
    assert (len(videos), videos[0].splits) == (6, {"1": "train"})
    with pytest.raises(DatasetError, match="no split '2'"):
        check_labels(ucf.model_copy(update={"splits": ("1", "2")}), videos)
    with refusal("testlist03.txt is missing"):
        list_videos(ucf.model_copy(update={"splits": ("3",)}))
    with refusal("trainlist02.txt is missing"):
        list_videos(ucf.model_copy(update={"pretrain_split": "common"}))


def test_hmdb51_has_a_list_of_each_class_and_clips_of_one_film_are_one_group(tmp_path: Path) -> None:
    """What macOS puts beside a list is no list."""
    with refusal("no split lists in"):
        list_videos(public("hmdb51", tmp_path))
    name = "shake_hands_test_split1.txt"
    put(tmp_path / "lists" / name, "Fellowship_5_shake_hands_u_cm_np2_le_goo_1.avi 1 \n")
    put(tmp_path / "lists" / f"._{name}", b"\0\5\x16\7")
    (video,) = list_videos(public("hmdb51", tmp_path))
    put(tmp_path / "lists" / "wave_test_split2.txt", "A_wave_u_cm_np2_le_goo_1.avi 1 \n")
    with refusal("wave_test_split1.txt is missing"):
        list_videos(public("hmdb51", tmp_path))
    assert (video.label, video.group) == ("shake_hands", "Fellowship_5")


@pytest.fixture
def kinetics(tmp_path: Path) -> Kinetics400Dataset:
    rows = "".join(f"{label},{label[:2]}-_{{0}},1,11,{{0}}\n" for label in ("tai chi", "using segway"))
    for name in ("train", "val"):
        put(tmp_path / "lists" / f"{name}.csv", KINETICS_HEADER + rows.format(name))
    return public("kinetics400", tmp_path)


def test_kinetics_files_are_found_wherever_they_lie(kinetics: Kinetics400Dataset) -> None:
    elsewhere = put(kinetics.videos / "part_7" / "x" / f"{CLIP}.mp4")
    videos = {video.id: video for video in list_videos(kinetics)}
    assert len(videos) == 4
    assert videos[f"train/{CLIP}"].path == elsewhere
    assert videos["val/us-_val_000001_000011"].path.parent == kinetics.videos / "val" / "using_segway"
    assert videos["val/us-_val_000001_000011"].splits == {"1": "test"}
    assert videos["val/us-_val_000001_000011"].label == "using segway"


@pytest.mark.parametrize(
    ("table", "sentence"),
    [
        ("label,id\na,b\n", "no column 'youtube_id'"),
        (KINETICS_HEADER + "a,b\n", "val.csv, line 2: fewer cells than columns"),
        (KINETICS_HEADER + "a,b,,20,val\n", "val.csv, line 2: the time '' is not a whole number of seconds"),
        (KINETICS_HEADER + "a,b,1.5,20,val\n", "the time '1.5' is not"),
        (KINETICS_HEADER + "a,b,x,20,val\n", "the time 'x' is not"),
    ],
)
def test_kinetics_tables_that_are_wrong(kinetics: Kinetics400Dataset, table: str, sentence: str) -> None:
    put(kinetics.lists / "val.csv", table)
    with refusal(sentence):
        list_videos(kinetics)


@pytest.mark.parametrize(
    ("written", "otherwise"),
    [
        ("label,", "Label,"),
        (",", ", "),
        ("\n", "\n , ,,,\n"),
        (",", ";"),
        (",11,", ",11.0,"),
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


def test_two_clips_of_one_name_must_be_the_same_or_be_replaced(kinetics: Kinetics400Dataset) -> None:
    """The folders are those that the scripts of the publisher make."""
    name = f"{CLIP}.mp4"
    for folder in ("a", "z"):
        put(kinetics.videos / folder / name, b"clip")
    assert list_videos(kinetics)[0].path == kinetics.videos / "a" / name
    (kinetics.videos / "z" / name).write_bytes(b"clap")
    with pytest.raises(DatasetError, match=r"two videos with the same name differ: .*/a/.* and .*/z/"):
        list_videos(kinetics)
    whole = put(kinetics.videos / "replacement" / "x" / name, b"whole")
    assert list_videos(kinetics)[0].path == whole
    whole.unlink()
    (kinetics.videos / "z" / name).unlink()
    (kinetics.videos / "z" / name).symlink_to("gone")
    assert list_videos(kinetics)[0].path == kinetics.videos / "a" / name


def test_a_tenth_of_kinetics_may_be_missing(kinetics: Kinetics400Dataset) -> None:
    for name in ("train", "val"):
        rows = "".join(f"tai chi,{name}{number},1,11,{name}\n" for number in range(25))
        (kinetics.lists / f"{name}.csv").write_text(KINETICS_HEADER + rows)
    videos = list_videos(kinetics)
    for video in videos[5:]:
        put(video.path)
    check_videos("k", kinetics, videos, 0.05)
    videos[-1].path.unlink()
    with pytest.raises(DatasetError, match="6 of 50 videos are missing"):
        check_videos("k", kinetics, videos, 0.05)
    check_videos("k", kinetics, videos, 0.2)


def test_a_kinetics_clip_is_missing_once_it_is_gone_or_a_broken_link(kinetics: Kinetics400Dataset) -> None:
    first, second, *_ = [put(video.path) for video in list_videos(kinetics)]
    target = first.rename(kinetics.lists / "elsewhere.mp4")
    first.symlink_to(target)
    (kinetics.videos / "loop").symlink_to(kinetics.videos)
    check_videos("k", kinetics, list_videos(kinetics), 0)
    for count, gone in enumerate((second, target), start=1):
        gone.unlink()
        with pytest.raises(DatasetError, match=f"{count} of 4 videos are missing"):
            check_videos("k", kinetics, list_videos(kinetics), 0)


def test_a_list_may_be_saved_again(ucf: Ucf101Dataset) -> None:
    expected = list_videos(ucf)
    for path in ucf.lists.glob("*list0?.txt"):
        lines = path.read_text().replace("/", "\\").splitlines()
        path.write_text("\r".join(f'"{line}";' for line in lines) + "\r \r", encoding="utf-16", newline="")
    assert list_videos(ucf) == expected


def test_a_list_that_was_cut_is_named(ucf: Ucf101Dataset, caplog: pytest.LogCaptureFixture) -> None:
    check_videos("ucf", ucf, list_videos(ucf), 1)
    assert caplog.messages[:2] == [
        "dataset 'ucf': the lists have 2 classes, but the published number is 101",
        "dataset 'ucf': the lists have 6 videos, but the published number is 13,320",
    ]
    path = ucf.lists / "trainlist02.txt"
    path.write_text(path.read_text().rstrip()[:-3])
    with pytest.raises(DatasetError, match=r"trainlist02.txt, line \d: '.*' is not of the form"):
        list_videos(ucf)


def test_missing_videos_are_counted_and_named(ucf: Ucf101Dataset) -> None:
    videos = list_videos(ucf)
    with refusal("6 of 6 videos are missing", f"{ucf.videos}/Run/v_Run_g01_c01.avi", hint=str(ucf.videos)):
        check_videos("ucf101", ucf, videos, 0.05)


@pytest.mark.parametrize("kind", ["ucf101", "hmdb51", "kinetics400"])
def test_advice_names_the_target_and_the_folder(kind: str) -> None:
    settings = section(kind, videos="HERE", lists="l")
    for words in ("get_mine", "HERE"):
        with refusal("1 of 1 videos are missing", hint=words):
            check_videos("mine", settings, [Video("a", "HERE/a.avi", "x", "", {})], 0)


def test_files_are_found_in_other_capitals(ucf: Ucf101Dataset, tmp_path: Path) -> None:
    listed = list_videos(ucf)
    files = [ucf.videos / f"{video.id.replace('Walk', 'wALK')}.avi" for video in listed]
    for file in (*files, ucf.videos / "Run/V_RUN_g01_c01.avi"):
        put(file)
    found = list_videos(ucf)
    assert [video.path for video in found] == files
    assert [(video.id, video.label) for video in found] == [(video.id, video.label) for video in listed]


def test_a_class_without_videos_is_named(ucf: Ucf101Dataset, caplog: pytest.LogCaptureFixture) -> None:
    videos = list_videos(ucf)
    put(videos[0].path)
    check_videos("ucf", ucf, videos, 1)
    (said,) = (line for line in caplog.messages if "has no video" in line)
    assert f"the class 'Walk' has no video in {ucf.videos}/Walk (3 listed)" in said
