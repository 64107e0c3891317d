import pytest

from cocon.errors import DatasetError

TWICE = "video,start,end,label,{}\na.mp4,1,2,rear,Ann\na.mp4,1.2,2.1,Rear,Bo\na.mp4,3,3.5,groom,bo\n"
ANN, BO = [("a.mp4", 1, 2, "rear")], [("a.mp4", 1.2, 2.1, "Rear"), ("a.mp4", 3, 3.5, "groom")]


def bouts(observer, numbers, label="rear"):
    return "".join(f"a.mp4,{n / 10},{n / 10 + 0.05},{label},{observer}\n" for n in numbers)


@pytest.mark.parametrize(
    "column",
    [
        "observer",
        "Observer ID",
        "RaterName",
        "coder_no.",
        "Scored by",
        "labeler",
        "Name of annotator",
        "user",
    ],
)
def test_one_of_two_observers_is_read(read, caplog, column):
    assert read("t.csv", TWICE.format(column)) == ANN
    assert "only the rows of 'Ann' are used (--column reference=Bo changes this)" in caplog.text


def test_whose_rows_are_read(read):
    assert read("t.csv", TWICE.format("rater"), reference="BO") == BO
    assert read("t.csv", TWICE.format("rater") + "b.mp4,1,2,rear,Bo")[:-1] == BO, "has the most recordings"
    longer = TWICE.format("rater") + bouts("Bo", range(22, 29))
    assert len(read("t.csv", longer)) == 9, "has scored far more of it"


def test_a_recording_on_which_they_disagree_wholly_is_not_added_up(read):
    table = TWICE.format("rater") + "b.mp4,1,2,rear,Ann\nb.mp4,3,4,groom,Bo"
    assert read("t.csv", table) == [*ANN, ("b.mp4", 1, 2, "rear")]


@pytest.mark.parametrize(
    "second",
    ["a.mp4,1,2,groom,Bo,m1", "a.mp4,2,3,rear,Bo,m1", "a.mp4,1,2,rear,Bo,m2", "b.mp4,1,2,rear,Bo,m1"],
)
def test_observers_may_divide_the_work(read, caplog, second):
    assert len(read("t.csv", f"video,start,end,label,Rater ID,animal\na.mp4,1,2,rear,Ann,m1\n{second}")) == 2
    assert "twice" not in caplog.text


def test_half_of_the_work_is_not_dropped_for_a_small_overlap(read):
    with pytest.raises(DatasetError, match="remove the overlap"):
        read("t.csv", "video,start,end,label,rater\n" + bouts("A", range(20)) + bouts("B", range(19, 39)))


def test_remarks_and_running_numbers_are_no_observers(read, caplog):
    rows = "a.mp4,1,2,rear,1,x\na.mp4,1,2,rear,2,y\na.mp4,3,4,rear,3,z"
    assert len(read("t.csv", f"video,start,end,label,n,Observer comment\n{rows}")) == 3
    assert "twice" not in caplog.text


def test_boris_names_the_observer_in_an_independent_variable(read):
    head = "Observation id,Media file,Observer name,Behavior,Start (s),Stop (s)\n"
    assert read("t.csv", head + "one,a.mp4,Ann,rear,1,2\ntwo,a.mp4,Bo,rear,1.5,3") == ANN


def test_folders_name_the_observers_of_any_format(read, tmp_path):
    (tmp_path / "marks").mkdir()
    for number in (1, 2):
        read(f"marks/observer_{number}/a.srt", f"1\n00:00:01,000 --> 00:00:0{number + 1},000\nrear\n")
    assert read("marks") == ANN


def test_rows_per_frame_are_not_joined(read):
    rows = [
        f"a.mp4,{n},{'rear' * (25 <= n < stop)},{name}"
        for name, stop in (("Ann", 50), ("Bo", 75))
        for n in range(100)
    ]
    assert read("t.csv", "\n".join(["video,frame,label,observer", *rows])) == ANN
