"""A timeline of ours says the same as ELAN's tab-delimited text as it does as ``.eaf``."""

import pytest

from cocon.timelines.annotations.read import read_annotations

EVENTS = [(0.5, 1.5, "groom", "0.91"), (2, 2.001, "peck", "1.00"), (3, 3.5, "groom", "")]


def by_rows(events):
    return "".join(
        f"{tier}\t\t{start:.3f}\t{end:.3f}\t{end - start:.3f}\t{value}\n"
        for start, end, label, score in events
        for tier, value in ((label, label), (f"{label} (score)", score))
    )


def by_columns(events):
    labels = sorted({event[2] for event in events})
    lines = [["Begin Time - msec", "End Time - msec", *(f"{name}\t{name} (score)" for name in labels)]]
    for start, end, label, score in events:
        cells = (f"{label}\t{score}" if name == label else "\t" for name in labels)
        lines.append([f"{1000 * start:.0f}", f"{1000 * end:.0f}", *cells])
    return "\n".join(map("\t".join, lines))


@pytest.mark.parametrize("text_of", [by_rows, by_columns])
@pytest.mark.parametrize("name", ["rear", "score", "notes", "walk;sniff", "1", "x", "a (score)"])
def test_scores_are_no_classes_and_points_stay_points(tmp_path, videos, text_of, name):
    (tmp_path / "a.txt").write_text(text_of([*EVENTS, (3.6, 3.9, name, "0.50")]))
    reading = read_annotations(tmp_path / "a.txt", videos)
    expected = [(0.5, 1.5, "groom"), (2, 2, "peck"), (3, 3.5, "groom"), (3.6, 3.9, name)]
    assert sorted(each[1:4] for each in reading.annotations) == expected
    assert (reading.timelines, reading.classes) == ({"a.mp4"}, {"groom", "peck", name})


def test_a_score_that_a_person_gave_is_a_label(read):
    assert read("a.txt", "pain (score)\t\t1.000\t2.000\t1.000\tsevere") == [("a.mp4", 1, 2, "severe")]
