"""Tables of the marking page, from several people or sittings."""

from pathlib import Path

import pytest

from cocon.config.schema import FolderDataset
from cocon.errors import DatasetError
from cocon.timelines.annotations import NONE
from cocon.timelines.annotations.read import read_annotations
from cocon.timelines.evaluation.agreement import agreement_of
from cocon.timelines.recordings.listing import list_untrimmed
from tests.inference.project import write_video

HEAD = "video,start,end,label,split,accepted_at\na.mp4,,,,train,\n"


@pytest.fixture(autouse=True)
def recording(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    write_video(Path("rec/a.mp4"), [0] * 300)


def excerpt(start: int, seconds: int, minute: int | None = None, label: str = "groom") -> str:
    """Return the rows of four seconds that begin with an event, and were accepted in some minute."""
    accepted_at = "" if minute is None else f"2026-01-01T10:{minute:02d}:00.000Z"
    parts = (start, start + seconds, label), (start + seconds, start + 4, NONE)
    return "".join(f"a.mp4,{a},{b},{name},train,{accepted_at}\n" for a, b, name in parts)


def saved(reference: str = "", **tables: str) -> FolderDataset:
    Path("tables").mkdir(exist_ok=True)
    for name, rows in tables.items():
        Path("tables", f"{name}.csv").write_text(HEAD + rows)
    keys = {"videos": "rec", "table": "tables", "columns": {"reference": reference}}
    return FolderDataset(kind="folder", recipe="", shards=1, untrimmed=True, **keys)


def learned(settings: FolderDataset) -> list[tuple[float, float]]:
    return [(row.start, row.end) for row in list_untrimmed(settings).events if row.label != NONE]


@pytest.mark.parametrize("minute", [None, 1])
@pytest.mark.parametrize("names", [("ann", "bob"), ("observer_1", "observer_2"), ("pasted",)])
def test_divided_work_is_joined_and_has_no_agreement(names: tuple[str, ...], minute: int | None) -> None:
    first_round = excerpt(0, 1) + excerpt(20, 2)
    one = first_round + excerpt(4, 2, minute) + excerpt(16, 1, minute)
    other = first_round + excerpt(8, 3, minute)
    tables = (one, other) if len(names) == 2 else (one + HEAD + other,)
    settings = saved(**dict(zip(names, tables, strict=True)))
    assert learned(settings) == [(0, 1), (4, 6), (8, 11), (16, 17), (20, 22)]
    assert agreement_of(settings, 0.1) is None


@pytest.mark.parametrize(("reference", "end"), [("", 7), ("observer_2", 5)])
def test_agreement_is_of_the_excerpts_that_both_have_marked_themselves(reference: str, end: int) -> None:
    copies = excerpt(0, 2) + excerpt(24, 2, 0)
    settings = saved(
        reference,
        observer_1=copies + excerpt(4, 3, 1) + excerpt(8, 1, 2) + excerpt(12, 1, 3),
        observer_2=copies + excerpt(4, 1, 4) + excerpt(8, 1, 5) + excerpt(16, 1, 6),
    )
    assert learned(settings) == [(0, 2), (4, end), (8, 9), (12, 13), (16, 17), (24, 26)]
    # Of 8 s they mark 4 and 2, so they differ in a quarter, where chance would in a half.
    assert agreement_of(settings, 0.1).kappa == pytest.approx([0.5], abs=0.01)


def test_of_two_answers_the_later_counts_and_the_other_is_named(caplog: pytest.LogCaptureFixture) -> None:
    assert learned(saved(a=excerpt(4, 3, 1), b=excerpt(4, 1, 2))) == [(4, 5)]
    assert "a.csv, line 3: a.mp4 from 4 to 8 s is marked differently in tables/b.csv, line 3" in caplog.text


def test_people_may_divide_the_behaviours() -> None:
    assert learned(saved(a=excerpt(4, 3, 1), b=excerpt(4, 1, 2, "rear"))) == [(4, 5), (4, 7)]


def test_a_row_that_is_typed_into_an_excerpt_counts() -> None:
    assert learned(saved(a=excerpt(4, 1, 1) + "a.mp4,6,7,groom,train,\n")) == [(4, 5), (6, 7)]


def add_carried(name: str, carried: str, new: str) -> None:
    """Write a table whose page has copied some rows from earlier rounds."""
    head = HEAD.replace("accepted_at", "accepted_at,carried_over").replace("train,", "train,,")
    Path("tables", f"{name}.csv").write_text(
        head + carried.replace("\n", ",yes\n") + new.replace("\n", ",\n")
    )


def test_a_correction_to_another_class_is_no_division_of_the_work() -> None:
    settings = saved(a=excerpt(4, 3, 1))
    add_carried("b", excerpt(4, 1, 2, "rear"), excerpt(8, 1, 3, "rear"))
    assert learned(settings) == [(4, 5), (8, 9)]


def test_a_carried_answer_with_its_time_is_no_second_opinion() -> None:
    settings = saved(observer_1=excerpt(4, 3, 2))
    add_carried("observer_2", excerpt(4, 1, 1), excerpt(8, 1, 3))
    assert learned(settings) == [(4, 7), (8, 9)]
    assert agreement_of(settings, 0.1) is None


def test_a_folder_of_tables_of_clips_is_refused_with_the_way_to_join_them() -> None:
    Path("tables").mkdir()
    Path("tables/ann.csv").write_text("video,label,split,accepted_at\na.mp4,groom,train,\n")
    with pytest.raises(DatasetError, match="a folder of tables is only for events in recordings"):
        read_annotations(Path("tables"), Path("rec"))
