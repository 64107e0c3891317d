"""What pages of 0.19.0 have left in a browser reaches the next page."""

from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np
import pytest

from cocon.files import fingerprint
from cocon.labelling.events.excerpts import Excerpt
from cocon.labelling.events.marking_page import write_marking_page
from cocon.labelling.suggestions import suggest
from cocon.timelines.marking.recordings import Recordings
from cocon.timelines.recordings.events import Event
from cocon.timelines.recordings.listing import annotated_time
from cocon.video import Span
from tests.browsers import reload, save, visit
from tests.labelling.conftest import Results, listed
from tests.labelling.conftest import results as results
from tests.video_files import write

if TYPE_CHECKING:
    from playwright.sync_api import Page

pytestmark = pytest.mark.browser


def open_with(tab: "Page", page: Path, project: str, answers: list[Any]) -> None:
    visit(tab, page)
    store = "([key, answers]) => localStorage.setItem(key, JSON.stringify(answers))"
    tab.evaluate(store, [f"cocon project {project}", answers])
    reload(tab)
    reload(tab)  # the first one has migrated them


def test_unsaved_labels_are_saved_and_removed_ones_only_offered(
    tab: "Page", results: Results, tmp_path: Path
) -> None:
    results.label(["0_5", "1_5"])
    suggest(results.folder, 4, tmp_path / "label.html")
    given = {"2_5": "removed", "1_5": "changed", "0_5": "0", "3_1": "unsaved"}
    answers = [
        [f"{clip}\n", {"video": f"{clip}.mp4", "label": name, "split": "test"}]
        for clip, name in given.items()
    ]
    open_with(tab, tmp_path / "label.html", fingerprint(["videos", str(tmp_path.resolve())]), answers)
    assert tab.locator("#offered li").all_inner_texts() == ["2_5.mp4: removed", "1_5.mp4: changed"]
    saved = {v.id: (v.label, v.splits["1"]) for v in listed(save(tab, tmp_path / "labels.csv")) if v.label}
    assert saved == {"0_5": ("0", "train"), "1_5": ("1", "train"), "3_1": ("unsaved", "test")}


def excerpt(start: int, labels: list[str], **more: float) -> list[Any]:
    """An excerpt of 2 s that was accepted with each of these classes in turn, on 2 January 1970."""
    versions = [
        {
            "events": [{"start": start, "end": start + 2, "label": label}],
            "acceptedAt": "1970-01-02T00:00:00.000Z",
        }
        for label in labels
    ]
    marks = [{"name": labels[-1], "from": 0, "to": 20}]
    answer = {"marks": marks, "accepted": True, "edited": True, "versions": versions}
    entry = {"video": "a.mp4", "start": start, "end": start + 2, "split": "train", "answer": answer}
    return [f"a.mp4@{start}-{start + 2}", entry | more]


def test_unsaved_marks_and_corrections_are_saved_and_deleted_ones_are_not(
    tab: "Page", tmp_path: Path
) -> None:
    frames = [np.zeros((32, 48, 3), np.uint8)] * 100
    video = write(tmp_path / "a.mp4", frames, times=list(range(0, 10_000, 100)))
    recordings = Recordings(
        {"a": video}, {"a": "a"}, frozenset(), [Event("a", 4, 6, "walk", "train", "a")], {}
    )
    shards = tmp_path / "shards"
    write_marking_page(
        tmp_path / "label.html", "a", recordings, [Excerpt("a", Span(0, 2), "typical")], shards
    )
    answers = [
        excerpt(0, ["shown"]),
        excerpt(2, ["deleted"], deliveredAt=1e9),
        excerpt(4, ["walk", "corrected"], deliveredAt=1),
        excerpt(6, ["unsaved"]),
    ]
    open_with(tab, tmp_path / "label.html", fingerprint(str(shards.resolve())), answers)
    (events,) = annotated_time(tmp_path, save(tab, tmp_path / "labels.csv")).values()
    assert [event[1:4] for event in events] == [(0, 2, "shown"), (4, 6, "corrected"), (6, 8, "unsaved")]
