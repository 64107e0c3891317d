from pathlib import Path

import pytest

from cocon.datasets.manifest import Facts, Video, read_manifest, write_manifest
from cocon.errors import DatasetError
from cocon.shards.format import UNKNOWN, FileState
from tests.datasets.cases import put, refusal

VIDEOS = [
    Video("a/x", Path("v/a/x.mp4"), "a", "g1", {"1": "train", "2": "test"}),
    Video("-b;'\"\n,ü", Path("v/odd name.mp4"), "", "g2", {"1": "train", "2": ""}),
    Video("bad\udcff", Path("v/bad\udcff.mp4"), "a", "g2", {"1": "test", "2": "train"}),
]


def test_facts_stand_beside_the_videos_and_are_not_needed(tmp_path: Path) -> None:
    facts = {"a/x": Facts(40, 29.97, 1234, 1_700_000_000_123_456_789, "ab" * 32, "ok")}
    write_manifest(tmp_path / "m.csv", VIDEOS, facts)
    lines = (tmp_path / "m.csv").read_text(errors="surrogateescape").splitlines()
    assert lines[0] == "id,path,label,split_1,split_2,group,frames,fps,size,modified,checksum,status"
    assert lines[1] == f"a/x,v/a/x.mp4,a,train,test,g1,40,29.97,1234,1700000000123456789,{'ab' * 32},ok"
    read = read_manifest(tmp_path / "m.csv")
    assert read == VIDEOS
    assert [video.source for video in read] == [
        FileState(1234, 1_700_000_000_123_456_789, "ab" * 32), UNKNOWN, UNKNOWN,
    ]  # fmt: skip


def test_columns_of_the_same_name_with_something_else(tmp_path: Path) -> None:
    older = "id,path,size\na,a.mp4,12\n"  # than the column modified
    for table in ("id,path,size,modified,checksum\na,a.mp4,12 kB,2020-01-01,md5\n", older):
        assert read_manifest(put(tmp_path / "m.csv", table))[0].source == UNKNOWN


def test_a_table_made_by_hand(tmp_path: Path) -> None:
    """Columns in another order, some missing, a short row, an empty line, a byte order mark."""
    for table, line in (("\ufeffpath,split_1,id\na.mp4,train,a\n\nb.mp4,,b\nc.mp4\n", 5), ("id,path\na,", 2)):
        with pytest.raises(DatasetError, match=f"line {line}"):
            read_manifest(put(tmp_path / "m.csv", table))
    assert read_manifest(put(tmp_path / "m.csv", "id,path,split_1\na,v/a.mp4,train\nb,v/b.mp4\n")) == [
        Video("a", Path("v/a.mp4"), "", "", {"1": "train"}),
        Video("b", Path("v/b.mp4"), "", "", {"1": ""}),
    ]


def test_a_missing_manifest_is_named(tmp_path: Path) -> None:
    with refusal("no manifest"):
        read_manifest(tmp_path / "m.csv")


@pytest.mark.parametrize("text", ["=1+1", "@home", "-20 C", "'=1+1"])
def test_text_is_no_formula_and_is_read_back(tmp_path: Path, text: str) -> None:
    videos = [Video(f"{text}/a", f"{text}/a.mp4", text, text, {"1": "train"}, copy_of=f"{text}/b")]
    write_manifest(tmp_path / "manifest.csv", videos)
    cells = (tmp_path / "manifest.csv").read_text().splitlines()[1].split(",")
    assert cells[:5] == [f"'{text}/a", f"'{text}/a.mp4", f"'{text}", "train", f"'{text}"]
    assert read_manifest(tmp_path / "manifest.csv") == videos
    assert read_manifest(tmp_path / "manifest.csv")[0].copy_of == f"{text}/b"
