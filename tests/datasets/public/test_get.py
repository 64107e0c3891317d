"""From archives of the official structure to videos under official names, with a server that fails."""

import hashlib
import os
import shutil
import sys
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path
from types import ModuleType, SimpleNamespace

import pytest

from cocon.cli import main
from cocon.config.schema import Hmdb51Dataset
from cocon.datasets.public import get as module
from cocon.datasets.public import hmdb51, kinetics400, ucf101
from cocon.datasets.public.get import get, has_own_copy, is_lacking, kept_archives, unpacked_among
from cocon.datasets.published import Archive
from cocon.datasets.registry import list_videos
from cocon.files import download, read_json
from cocon.files.download import Pin
from tests.datasets.cases import KINETICS_HEADER, public, put, refusal, section, tarred, zipped
from tests.datasets.rar import hmdb51_archives, rar
from tests.http_server import FileServer, serving

HMDB_NAMES = {
    "wave": [f"A (1) & B's #2;_wave_u_cm_np1_ba_med_{n}.avi" for n in range(3)],
    "shake_hands": [f"Fellowship_{n}_shake_hands_u_cm_np2_le_goo_1.avi" for n in range(3)],
}
UCF_NAMES = [f"HandstandPushups/v_HandStandPushups_g0{n}_c01.avi" for n in (1, 2)]


def content_of(name: str) -> bytes:
    return f"the video {name}".encode()


HMDB_VIDEOS = {f"{c}/{name}": content_of(name) for c, names in HMDB_NAMES.items() for name in names}
#: each has a training, a test and an unused video
HMDB_LISTS = {
    f"{label}_test_split{split}.txt": "{} 1 \n{} 2 \n{} 0 \n".format(*names).encode()
    for label, names in HMDB_NAMES.items()
    for split in "123"
}


def ucf_lists() -> bytes:
    train, test = (f"{name}{number}\r\n".encode() for name, number in zip(UCF_NAMES, (" 1", ""), strict=True))
    files = {f"ucfTrainTestlist/trainlist0{split}.txt": train for split in "123"}
    files |= {f"ucfTrainTestlist/testlist0{split}.txt": test for split in "123"}
    return zipped(files | {"ucfTrainTestlist/classInd.txt": b"1 HandstandPushups\r\n"})


def ucf_zip() -> bytes:
    """The videos in one folder; the mirror's names differ from those of the lists in a capital."""
    names = {name: name.partition("/")[2].replace("HandStand", "Handstand") for name in UCF_NAMES}
    return zipped({f"UCF101/{other}": content_of(name) for name, other in names.items()})


def served(archive: Archive, server: FileServer, content: bytes | None) -> Archive:
    """An archive as it is, but for its address and content; None: no server has it."""
    url = f"http://127.0.0.1:{server.server_port}/{archive.name}"
    if content is None:
        return replace(archive, urls=(url,))
    server.add(f"/{archive.name}", content)
    return replace(archive, urls=(url,), pin=Pin(len(content), hashlib.sha256(content).hexdigest()))


def replace_lists(monkeypatch: pytest.MonkeyPatch, module: ModuleType, *lists: Archive) -> None:
    """The lists of a data set come from elsewhere."""
    download = replace(module.SOURCE.download, lists=tuple((archive,) for archive in lists))
    monkeypatch.setattr(module, "SOURCE", replace(module.SOURCE, download=download))


@pytest.fixture
def server(monkeypatch: pytest.MonkeyPatch) -> Iterator[FileServer]:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    monkeypatch.setattr(download, "PAUSE", 0.001)
    with serving() as running:
        yield running


@pytest.fixture
def hmdb(server: FileServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Hmdb51Dataset:
    """HMDB51 in miniature on the server."""
    videos, lists = hmdb51_archives(HMDB_VIDEOS, HMDB_LISTS)
    replace_lists(monkeypatch, hmdb51, served(hmdb51.SOURCE.download.lists[0][0], server, lists))
    monkeypatch.setattr(hmdb51, "_VIDEOS", (served(hmdb51._VIDEOS[0], server, videos),))
    return public("hmdb51", tmp_path)


def contents(folder: Path) -> dict[str, bytes]:
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def test_hmdb51_is_a_rar_of_rars(hmdb: Hmdb51Dataset, server: FileServer) -> None:
    server.limit = 500
    receipt = get(hmdb)
    assert (receipt["videos"], receipt["listed"]) == (6, 6)
    assert contents(hmdb.videos) == HMDB_VIDEOS
    left = {path.name for path in (hmdb.videos.parent / "archives").iterdir()} - {".placed"}
    assert left == {"hmdb51_org.rar.json", "test_train_splits.rar.json"}, "inner archives leave nothing"
    assert any(wanted for _, wanted in server.asked), "the connection broke and was resumed"
    asked = len(server.asked)
    assert get(hmdb) == receipt
    assert len(server.asked) == asked, "nothing is downloaded twice"


def test_a_killed_unpacking_goes_on_without_a_download(
    hmdb: Hmdb51Dataset, server: FileServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    def die(path: Path, *rest: object) -> int:
        if "org" in path.name:
            raise KeyboardInterrupt
        return unpack(path, *rest)

    unpack = module.unpack
    monkeypatch.setattr(module, "unpack", die)
    with pytest.raises(KeyboardInterrupt):
        get(hmdb)
    asked = len(server.asked)
    monkeypatch.setattr(module, "unpack", unpack)
    whole, half, *_ = HMDB_VIDEOS
    put(hmdb.videos / whole, HMDB_VIDEOS[whole].upper())
    put(hmdb.videos / half, b"the")
    assert get(hmdb)["videos"] == 6
    assert contents(hmdb.videos) == HMDB_VIDEOS | {whole: HMDB_VIDEOS[whole].upper()}, "of the right size"
    assert len(server.asked) == asked
    assert not (hmdb.videos.parent / "archives" / "hmdb51_org.rar").exists(), "it was ours to remove"


def test_an_archive_put_in_place_is_used_and_kept(hmdb: Hmdb51Dataset, server: FileServer) -> None:
    """That is what the error says to do when no address answers."""
    store, content = hmdb.videos.parent / "archives", server.files.pop("/hmdb51_org.rar")
    with refusal("no address has hmdb51_org", "404", hint=f"put it into {store}"):
        get(hmdb)
    archive, asked = put(store / "hmdb51_org.rar", content), len(server.asked)
    assert get(hmdb)["videos"] == 6
    assert len(server.asked) == asked
    assert archive.is_file()


def test_a_damaged_archive_is_downloaded_once_it_is_removed(hmdb: Hmdb51Dataset) -> None:
    archive = put(hmdb.videos.parent / "archives" / "hmdb51_org.rar", b"half")
    with refusal("not the published archive", hint="remove it"):
        get(hmdb)
    archive.unlink()
    assert get(hmdb)["videos"] == 6


def test_only_what_we_have_downloaded_or_unpacked_is_spare(hmdb: Hmdb51Dataset) -> None:
    get(hmdb, keep=True)
    store = hmdb.videos.parent / "archives"
    ours, theirs = kept_archives(store)
    os.utime(theirs, (1, 1))  # as a copy that was put in the place of the download
    assert list(kept_archives(store)) == [ours]
    replaced, *others = videos = [hmdb.videos / name for name in HMDB_VIDEOS]
    put(replaced, b"encoded again")
    assert unpacked_among(store, videos) == others


def test_a_users_video_and_archive_outlast_the_unpacking(hmdb: Hmdb51Dataset) -> None:
    get(hmdb, keep=True)
    archive = hmdb.videos.parent / "archives" / "hmdb51_org.rar"
    os.utime(archive, (1, 1))  # as a copy that was put in the place of the download
    shutil.rmtree(hmdb.videos)
    get(hmdb)
    assert archive.exists()
    name = next(iter(HMDB_VIDEOS))
    put(hmdb.videos / name, b"encoded again")
    for _ in range(2):
        get(hmdb, own=[archive])
        assert contents(hmdb.videos) == HMDB_VIDEOS | {name.replace(".avi", ".old.avi"): b"encoded again"}


def test_another_archive_of_that_name_is_refused_but_can_be_forced(hmdb: Hmdb51Dataset) -> None:
    other = rar({name: b"another edition" for names in HMDB_NAMES.values() for name in names})
    archive = put(hmdb.videos.parent / "archives" / "hmdb51_org.rar", other)
    with refusal("not the published archive: it has", hint="--from"):
        get(hmdb)
    receipt = get(hmdb, own=[archive])
    assert [row["files"] for row in receipt["archives"]] == [6]
    assert set(contents(hmdb.videos).values()) == {b"another edition"}


@pytest.mark.parametrize("sentence", ["GB are free", "reading rar archives needs"])
def test_what_cannot_be_unpacked_is_not_downloaded(
    hmdb: Hmdb51Dataset, server: FileServer, monkeypatch: pytest.MonkeyPatch, sentence: str
) -> None:
    if "rar" in sentence:
        monkeypatch.setitem(sys.modules, "libarchive", None)
    else:
        monkeypatch.setattr(module.shutil, "disk_usage", lambda path: SimpleNamespace(free=10))
    with refusal(sentence):
        get(hmdb)
    assert server.asked == []


def test_a_folder_of_the_users_own(tmp_path: Path) -> None:
    """Class archives beside unpacked files, lists in folders: whatever is found is put in order."""
    _, lists = hmdb51_archives(HMDB_VIDEOS, HMDB_LISTS)
    own = tmp_path / "own"
    for name in HMDB_NAMES["wave"]:
        put(own / "x" / "wave" / name, content_of(name))
    put(own / "splits.RAR", lists)
    settings = public("hmdb51", tmp_path / "data")
    with refusal("3 of 6 listed videos were in no archive"):
        get(settings, own=[own])
    put(own / "shake_hands.zip", zipped({n: content_of(n) for n in HMDB_NAMES["shake_hands"]}))
    assert get(settings, own=[own])["videos"] == 6
    assert contents(settings.videos) == HMDB_VIDEOS


def test_a_folder_of_the_users_own_is_only_read_and_may_change_meanwhile(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Two data sets may come from one folder at once, and it may be read-only."""
    own, settings = tmp_path / "own", public("hmdb51", tmp_path / "data")
    for name, content in zip(("a.rar", "b.rar"), hmdb51_archives(HMDB_VIDEOS, HMDB_LISTS), strict=True):
        put(own / name, content)
    passing = put(own / "c.crdownload", b"")
    left_by_a_killed_run = put(settings.videos.parent / "archives" / ".inner" / ".1.unpacking", b"")
    write, seen = module.Member.write, set()

    def watched(member: module.Member, target: Path) -> None:
        passing.unlink(missing_ok=True)
        write(member, target)
        seen.update(path.name for path in own.iterdir())

    monkeypatch.setattr(module.Member, "write", watched)
    assert get(settings, own=[own])["videos"] == 6
    assert seen == {"a.rar", "b.rar"}
    assert not left_by_a_killed_run.parent.exists()


@pytest.mark.parametrize("lacking", ["nothing", "first server", "libarchive", "a feature of libarchive"])
def test_ucf101_is_a_rar_or_else_the_flat_zip_of_a_mirror(
    server: FileServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, lacking: str
) -> None:
    """The folder of a class may be written in another way than the class in the file's name."""
    if lacking == "libarchive":
        monkeypatch.setitem(sys.modules, "libarchive", None)
        as_rar = b"a rar"
    else:
        as_rar = rar({f"UCF-101/{name}": content_of(name) for name in UCF_NAMES}, solid="feature" in lacking)
    first = served(ucf101._VIDEOS[0], server, None if lacking == "first server" else as_rar)
    second = served(ucf101._VIDEOS[1], server, ucf_zip())
    replace_lists(monkeypatch, ucf101, served(ucf101.SOURCE.download.lists[0][0], server, ucf_lists()))
    monkeypatch.setattr(ucf101, "_VIDEOS", (first, second))
    settings = public("ucf101", tmp_path)
    receipt = get(settings)
    assert contents(settings.videos) == {name: content_of(name) for name in UCF_NAMES}
    assert sorted(path.name for path in settings.lists.iterdir())[0] == "classInd.txt"
    assert receipt["archives"][1]["archive"] == (first if lacking == "nothing" else second).name
    assert receipt["videos"] == 2
    assert not list(tmp_path.rglob("*.rar"))
    assert get(settings) == receipt
    assert lacking != "libarchive" or "/UCF101.rar" not in dict(server.asked)


def test_kinetics400_is_many_tars_of_which_videos_are_missing(
    server: FileServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    base = f"http://127.0.0.1:{server.server_port}"
    for name in ("train", "val"):
        rows = "".join(f"tai chi,-{name}{n:02d},1,11,{name}\n" for n in range(20))
        server.add(f"/annotations/{name}.csv", (KINETICS_HEADER + rows).encode())
        clips = {f"./-{name}{n:02d}_000001_000011.mp4": f"{name}{n}".encode() for n in range(19)}
        server.add(f"/{name}/part_0.tar.gz", tarred(clips))
        server.add(f"/{name}/k400_{name}_path.txt", f"{base}/{name}/part_0.tar.gz\n".encode())
    replaced = {"replacement_for_corrupted_k400/-train00_000001_000011.mp4": b"whole"}
    server.add("/replacement_for_corrupted_k400.tgz", tarred(replaced))
    monkeypatch.setattr(kinetics400, "_CVDF", base)
    lists = [Archive(f"{n}.csv", (f"{base}/annotations/{n}.csv",)) for n in ("train", "val")]
    replace_lists(monkeypatch, kinetics400, *lists)
    name = "replacement_for_corrupted_k400.tgz"
    monkeypatch.setattr(kinetics400, "_REPLACEMENTS", Archive(name, (f"{base}/{name}",)))
    settings = public("kinetics400", tmp_path)
    with monkeypatch.context() as small_disk, refusal("Kinetics-400 needs", str(settings.videos)):
        small_disk.setattr(module.shutil, "disk_usage", lambda path: SimpleNamespace(free=50_000_000))
        get(settings)
    assert all(path.endswith(".csv") for path, _ in server.asked), "the space is checked before any archive"
    receipt = get(settings)
    assert (receipt["videos"], receipt["listed"]) == (38, 40)
    videos = {video.id: video.path for video in list_videos(settings)}
    assert videos["train/-train00_000001_000011"].read_bytes() == b"whole"
    assert videos["val/-val03_000001_000011"].read_bytes() == b"val3"
    assert not list((tmp_path / "archives").rglob("*.tar.gz")), "one part at a time lies on the disk"
    asked = len(server.asked)
    monkeypatch.setattr(module.shutil, "disk_usage", lambda path: SimpleNamespace(free=0))
    get(settings)
    assert len(server.asked) == asked


KINETICS_CLIP = "-train0_000001_000011.mp4"


@pytest.fixture
def kinetics(tmp_path: Path) -> Path:
    """A folder as the publisher's scripts make it, with a broken clip in ``train`` and no replacement."""
    own = tmp_path / "own"
    for name in ("train", "val"):
        put(own / f"{name}.csv", f"{KINETICS_HEADER}tai chi,-{name}0,1,11,{name}\n")
        put(own / name / f"-{name}0_000001_000011.mp4", b"broken")
    return own


def taken(own: Path, *others: Path) -> bytes:
    settings = public("kinetics400", own.parent)
    get(settings, own=[own, *others])
    return next(settings.videos.rglob(KINETICS_CLIP)).read_bytes()


@pytest.mark.parametrize("form", ["folder", "archive", "archive of folders", "given alone"])
@pytest.mark.parametrize("content", [b"whole", b"whole!"])
def test_replacements_of_kinetics_are_taken(kinetics: Path, form: str, content: bytes) -> None:
    """Whatever their order by name, and also if they are as long as what they replace."""
    others = []
    match form:
        case "folder":
            put(kinetics / "replacement" / "x" / KINETICS_CLIP, content)
        case "archive":
            (kinetics / "replacement_for_corrupted_k400.tgz").write_bytes(tarred({KINETICS_CLIP: content}))
        case "archive of folders":
            members = {f"replacement/{KINETICS_CLIP}": content, f"train/{KINETICS_CLIP}": b"broken"}
            (kinetics / "all.tar.gz").write_bytes(tarred(members))
        case "given alone":
            others = [put(kinetics.parent / "replacement" / KINETICS_CLIP, content).parent]
    assert taken(kinetics, *others) == content
    assert taken(kinetics, *others) == content, "also the second time"


def test_two_files_of_one_name_must_be_the_same(kinetics: Path) -> None:
    """The larger, the later and the one in an archive are no better than the other."""
    (kinetics / "a.tar.gz").write_bytes(tarred({f"x/{KINETICS_CLIP}": b"broken"}))
    assert taken(kinetics) == b"broken"
    (kinetics / "a.tar.gz").write_bytes(tarred({f"x/{KINETICS_CLIP}": b"brokem"}))
    pair = f"{kinetics / 'train' / KINETICS_CLIP} (6 bytes) and x/{KINETICS_CLIP} of {kinetics / 'a.tar.gz'}"
    with refusal("1 name stands for two files that differ", pair):
        taken(kinetics)
    put(kinetics / "replacement" / KINETICS_CLIP, b"whole")
    assert taken(kinetics) == b"whole", "a replacement settles it"


def test_the_wrong_one_of_two_archives_can_be_left_out(kinetics: Path) -> None:
    """Also if both have a video of the same length."""
    (kinetics / "train" / KINETICS_CLIP).unlink()
    for name, content in (("a", b"wrong"), ("b", b"right")):
        (kinetics / f"{name}.tar.gz").write_bytes(tarred({f"x/{KINETICS_CLIP}": content}))
    with refusal("two files that differ"):
        taken(kinetics)
    (kinetics / "a.tar.gz").unlink()
    assert taken(kinetics) == b"right"


def test_two_lists_of_one_name_must_be_the_same(kinetics: Path) -> None:
    put(kinetics / "old" / "train.csv", "label\n")
    with refusal("two files that differ", "train.csv"):
        taken(kinetics)


def test_a_file_in_its_place_is_not_replaced_by_another(kinetics: Path) -> None:
    """The folder that is given may be the one that the videos belong in."""
    put(kinetics / "a.tar.gz", tarred({KINETICS_CLIP: b"less"}))
    with refusal("two files that differ"):
        get(section("kinetics400", videos=kinetics, lists=kinetics), own=[kinetics])
    assert (kinetics / "train" / KINETICS_CLIP).read_bytes() == b"broken"


def test_the_command(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys) -> None:
    videos, lists = hmdb51_archives(HMDB_VIDEOS, HMDB_LISTS)
    (tmp_path / "hmdb51_org.rar").write_bytes(videos)
    (tmp_path / "test_train_splits.rar").write_bytes(lists)
    section = "{kind: hmdb51, recipe: r, shards: 1, videos: v, lists: l}"
    (tmp_path / "config.yaml").write_text(f"datasets: {{mine: {section}}}\nrecipes: {{r: {{}}}}\n")
    monkeypatch.chdir(tmp_path)
    assert main(["data", "get", "mine", "--from", "hmdb51_org.rar", "test_train_splits.rar"]) == 0
    assert "mine: 6 of 6 videos are in v" in capsys.readouterr().err
    assert main(["data", "get", "yours"]) == 2
    assert "no dataset 'yours'" in capsys.readouterr().err
    assert main(["data", "get", "mine", "--from", "nowhere", "--output", "r.json"]) == 2
    assert "there is no nowhere" in capsys.readouterr().err
    assert not Path("r.json").exists()
    assert main(["data", "get", "mine", "--from", ".", "--output", "r.json"]) == 0
    assert read_json(Path("r.json"))["videos"] == 6


def test_deleted_videos_are_downloaded_again(hmdb: Hmdb51Dataset) -> None:
    get(hmdb)
    assert not is_lacking(hmdb)
    shutil.rmtree(hmdb.videos)
    assert is_lacking(hmdb)
    get(hmdb)
    assert contents(hmdb.videos) == HMDB_VIDEOS


def test_beside_own_videos_only_the_lists_are_downloaded(hmdb: Hmdb51Dataset, server: FileServer) -> None:
    for name, content in HMDB_VIDEOS.items():
        put(hmdb.videos / name, content)
    assert get(hmdb)["videos"] == len(HMDB_VIDEOS)
    assert [path for path, _ in server.asked] == ["/test_train_splits.rar"]


@pytest.mark.parametrize("has_failed", [False, True])
def test_the_videos_of_a_cleaned_class_come_back(hmdb: Hmdb51Dataset, has_failed: bool) -> None:
    get(hmdb)
    shutil.rmtree(hmdb.videos / "wave")
    if has_failed:
        put(hmdb.videos.parent / "archives/.unfinished")
    assert is_lacking(hmdb)
    get(hmdb)
    assert contents(hmdb.videos) == HMDB_VIDEOS


def converted_copy(folder: Path, names: Iterable[str]) -> dict[str, bytes]:
    for name in names:
        put((folder / "train" / name).with_suffix(".mp4"), b"converted")
    return contents(folder)


def test_nothing_is_written_beside_a_whole_copy(hmdb: Hmdb51Dataset, server: FileServer) -> None:
    shared = hmdb.videos.parent / "shared"
    converted_copy(shared / "hmdb", HMDB_VIDEOS)
    before = sorted(shared.rglob("*"))
    assert get(hmdb.model_copy(update={"videos": shared / "hmdb"}))["videos"] == len(HMDB_VIDEOS)
    assert [path for path, _ in server.asked] == ["/test_train_splits.rar"]
    assert sorted(shared.rglob("*")) == before


def test_a_copy_ends_an_interrupted_download(hmdb: Hmdb51Dataset, server: FileServer) -> None:
    put(download.partial_path(hmdb.videos.parent / "archives/hmdb51_org.rar"), b"Rar")
    converted_copy(hmdb.videos, HMDB_VIDEOS)
    get(hmdb)
    assert [path for path, _ in server.asked] == ["/test_train_splits.rar"]


def test_a_partial_copy_counts_as_the_users_after_a_failed_download(
    hmdb: Hmdb51Dataset, server: FileServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(hmdb51, "_VIDEOS", (served(Archive("absent.rar", ()), server, None),))
    with refusal("absent.rar"):
        get(hmdb)
    converted_copy(hmdb.videos, list(HMDB_VIDEOS)[1:])
    assert has_own_copy(hmdb)


def test_a_partial_copy_is_completed_only_on_request(hmdb: Hmdb51Dataset, server: FileServer) -> None:
    missing, *others = HMDB_VIDEOS
    copy = converted_copy(hmdb.videos, others)
    assert get(hmdb, only_lists=True)["videos"] == len(others)
    assert [path for path, _ in server.asked] == ["/test_train_splits.rar"]
    assert is_lacking(hmdb)
    get(hmdb)
    assert contents(hmdb.videos) == copy | {missing: HMDB_VIDEOS[missing]}


def test_a_read_only_copy_is_refused_before_the_download(
    hmdb: Hmdb51Dataset, server: FileServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    converted_copy(hmdb.videos, list(HMDB_VIDEOS)[1:])
    monkeypatch.setattr(os, "access", lambda path, mode: path != hmdb.videos)  # root may write anywhere
    with refusal("1 of the videos", "read-only", hint="link"):
        get(hmdb)
    assert [path for path, _ in server.asked] == ["/test_train_splits.rar"]


def test_converted_videos_are_taken_with_their_suffix(hmdb: Hmdb51Dataset, tmp_path: Path) -> None:
    converted_copy(tmp_path / "mine", HMDB_VIDEOS)
    put(tmp_path / "mine/lists.zip", zipped(HMDB_LISTS))
    get(hmdb, own=[tmp_path / "mine"])
    assert set(contents(hmdb.videos)) == {name.replace(".avi", ".mp4") for name in HMDB_VIDEOS}
