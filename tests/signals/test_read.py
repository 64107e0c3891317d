"""Tables of trackers and sensors, as their programs and people save them."""

from pathlib import Path

import numpy as np
import openpyxl
import pytest
from numpy import nan
from numpy.testing import assert_allclose, assert_array_equal

from cocon.errors import DatasetError
from cocon.signals.formats import limits
from cocon.signals.layout import Layout
from cocon.signals.read import read_signal

DEEPLABCUT = """scorer,net,net,net,net,net,net
bodyparts,nose,nose,nose,tail_base,tail_base,tail_base
coords,x,y,likelihood,x,y,likelihood
"""
SLEAP = "track,frame_idx,instance.score,A.x,A.y,A.score\n"


@pytest.fixture
def read(tmp_path: Path):
    def read(text: str, encoding: str = "utf-8"):
        (tmp_path / "a.csv").write_bytes(text.encode(encoding))
        return read_signal(tmp_path / "a.csv")

    return read


def test_placeholders_and_left_out_frames_are_missing_but_unsure_points_are_kept(read) -> None:
    signal = read(DEEPLABCUT + "1,1.5,2,0.01,0,0,0.9\n2,,,1.0,3,4,-1\n4,inf,1,1,0,4,0.5\n")
    assert (signal.names, signal.individuals, signal.times_N) == (("nose", "tail_base"), ("", ""), None)
    expected = np.full((5, 2, 2), nan, np.float32)
    expected[1, 0], expected[4, 1] = (1.5, 2), (0, 4)
    assert_array_equal(signal.values_NPD, expected, strict=True)
    assert_allclose(signal.confidence_NP, [[0, 0], [0.01, 0], [0, 0], [0, 0], [0, 0.5]])


@pytest.mark.parametrize(
    ("header", "points", "dimensions"),
    [
        (
            "scorer,n,n,n,n\nindividuals,a,a,single,single\nbodyparts,nose,nose,cup,cup\ncoords,x,y,x,y",
            "a:nose single:cup",
            2,
        ),
        ("scorer,n,n,n\nbodyparts,axis,axis,axis\ncoords,x,y,z", ":axis", 3),
        ("scorer,n,n,n,n,n\nbodyparts,a,a,a,a,a\ncoords,x,y,likelihood,x_ens_var,y_ens_var", ":a", 2),
        ("n,n,n\nm,m,m\nnose,nose,nose\nx,y,likelihood", "m:nose", 2),
        (",nose,nose,tail,tail\n,x,y,x,y", ":nose :tail", 2),
        (",,hip,,,toe,,\nFrame,Sub Frame,X,Y,Z,X,Y,Z\n,,mm,mm,mm,mm,mm,mm", ":hip :toe", 3),
        ("fnum,paw_x,paw_y,paw_z,paw_error,paw_ncams,paw_score,M_00,M_01,center_0", ":paw", 3),
        (",Ear_1_x,Ear_1_y,Ear_1_p,Ear_2_x,Ear_2_y,Ear_2_p,Attack", "1:Ear 2:Ear", 2),
        (",Tail_1_x,Tail_1_y,Tail_1_p,Nose_x,Nose_y,Nose_p", ":Tail_1 :Nose", 2),
        (
            "frame,rat1_nose_x,rat1_nose_y,rat2_nose_x,rat2_nose_y,cup_x,cup_y",
            "rat1:nose rat2:nose single:cup",
            2,
        ),
        ("frame,left_ear_x,left_ear_y,right_ear_x,right_ear_y", ":left_ear :right_ear", 2),
        ("Trial time,X nose,Y nose,Area\ns,cm,cm,cm²", ":nose", 2),
        ("frame,NoseX,NoseY", ":Nose", 2),
        ("seconds,x1,y1,x2,y2", "1:centroid 2:centroid", 2),
        ("frame,x0,y0,z0,x1,y1,z1", ":0 :1", 3),
    ],
)
def test_keypoints_are_known_by_their_names(read, header: str, points: str, dimensions: int) -> None:
    width = header.splitlines()[-1].count(",")
    signal = read(header + "".join(f"\n{row}" + ",0.5" * width for row in range(3)))
    assert list(map(":".join, zip(signal.individuals, signal.names, strict=True))) == points.split()
    assert signal.values_NPD.shape == (3, len(points.split()), dimensions)


@pytest.mark.parametrize(
    "header",
    [
        "x,y,z",
        "acc_x,acc_y,acc_z,gyro_x",
        "userAcceleration.x,userAcceleration.y",
        "wrist_x (g),wrist_y (g)",
        "x-axis,y-axis",
        "pos_x,pos_y,vel_x,vel_y",
        "thumb,index",
        "AX,AY,SPEED,midline_x,midline_y",
        "T,humidity",
    ],
)
def test_channels_are_no_keypoints(read, header: str) -> None:
    names = tuple(header.split(","))
    signal = read("\n".join([header, *(",".join([cell] * len(names)) for cell in ("0", "2.5", "1"))]))
    assert (signal.names, signal.is_keypoints) == (names, False)
    assert signal.values_NPD[:, 0, 0].tolist() == [0, 2.5, 1]


@pytest.mark.parametrize(
    "text",
    [
        "a;b\r\n1,5;-2\r\n;4\r\n0,25;6\r\n",
        'a,b\n"1,5",-2\nNA,4\n"0,25",6\n',
        "# a b\n  1.5  -2\n  nan   4\n  0.25  6\n",
        "a,b\n-,-\n1.5,(2)\n,4\n0.25,6\n",
        "a, b,\n1.5, -2,\n, 4,\n0.25, 6,\n",
        "Logger 7\nRate,100\n\n-----\na,b\n1.5,-2\n#N/A,4\n0.25,6\nEnd of file\n",
        "Started,Serial\n10:00:00,77\na,b\n1.5,-2\n,4\n0.25,6\n",
        "a\tb\n1.5\t-2\n\t4\n0.25\t6\n0.",
        ",a,b,label\n0,1.5,-2,3\n1,,4,3\n2,0.25,6,1\n",
        '"a" "b"\n"1" 1.5 -2\n"2" NA 4\n"3" 0.25 6\n',
        "Frame,a,b,what\n1,1.5,-2,sits down\n2,,4,\n3,0.25,6,walks\n",
        "id,subject,a,b,activityID\n7,1,1.5,-2,1\n8,1,,4,1\n9,1,0.25,6,2\n",
        "No.,a,b\n7,1.5,-2\n8,,4\n9,0.25,6\n",
        "a,b\n1.5,-2\na,b\n,4\n0.25,6\n",
    ],
)
def test_every_form_of_a_table_gives_the_same_channels(read, text: str) -> None:
    signal = read(text)
    assert (signal.names, signal.times_N) == (("a", "b"), None)
    assert_array_equal(signal.values_NPD[..., 0], [[1.5, -2], [nan, 4], [0.25, 6]])


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])
def test_encodings_and_one_column_with_decimal_commas(read, encoding: str) -> None:
    signal = read("turn (°/s)\n1,5\n2,25\n", encoding)
    assert (signal.names, signal.values_NPD.ravel().tolist()) == (("turn (°/s)",), [1.5, 2.25])


def test_a_workbook(tmp_path: Path) -> None:
    book = openpyxl.Workbook()
    for row in (["Mouse 3"], [], ["time", "nose_x", "nose_y"], [0, 1.5, 2], [0.5], [1, 3, 4]):
        book.active.append(row)
    book.save(tmp_path / "a.xlsx")
    signal = read_signal(tmp_path / "a.xlsx")
    assert_array_equal(signal.values_NPD[:, 0], [[1.5, 2], [nan, nan], [3, 4]])
    assert_array_equal(signal.times_N, [0, 0.5, 1])


def test_empty_rows_are_frames(read) -> None:
    signal = read("nose_x,nose_y\n" + ",\n" * 3 + "1,2\n" + ",\n" * 200)
    assert np.isfinite(signal.values_NPD[:, 0, 0]).tolist() == [False] * 3 + [True] + [False] * 200


@pytest.mark.parametrize(("start", "step", "last"), [(0, 1, None), (0, 0.02, 1.98), (1.7e12, 20, 1.98)])
@pytest.mark.parametrize("above", ["", "0,1,2,3\n", "Serial: 5,,,\n---,,,\n"])
def test_without_names_no_index_time_or_label_is_a_channel(read, start, step, last, above) -> None:
    values = np.random.default_rng(0).normal(size=(100, 2))
    signal = read(
        above + "".join(f"{start + n * step},{a},{b},{n // 40}\n" for n, (a, b) in enumerate(values))
    )
    assert signal.names == ("1", "2")
    assert_allclose(signal.values_NPD[..., 0], values, rtol=1e-6)
    assert signal.times_N is None if last is None else signal.times_N[-1] == pytest.approx(last)


@pytest.mark.parametrize(
    ("name", "cells", "seconds"),
    [
        ("time", "2.5|2.6|2.6|2.7", [2.5, 2.6, 2.6, 2.7]),
        ("Time (ms)", "1|2", [0.001, 0.002]),
        ("time_s", "15|30", [15, 30]),
        ("time", "20 ms|40 ms", [0.02, 0.04]),
        ("t", "20|40", [0.02, 0.04]),
        ("timestamp", "0|33333", [0, 0.033333]),
        ("timestamp", "1700000000|1700000015", [0, 15]),
        ("epoch (ms)", "1700000000000|1700000000001", [0, 0.001]),
        ("time", "1700000000000000000|1700000000020000000", [0, 0.02]),
        ("timestamp", "1500000000000|1500020000000", [0, 0.02]),
        ("time", "45000.5|45000.50001", [0, 0.864]),
        ("when", "2024-03-31T01:59:59.5+01:00|2024-03-31T03:00:00+02:00", [0, 0.5]),
        ("time", "31.12.2023 23:59:59.75|01.01.2024 00:00:00.25", [0, 0.5]),
        ("time", "2024-01-01 00:10:00:500|2024-01-01 00:10:00:510", [0, 0.01]),
        ("time", "1/2/2024 12:59:59 PM|1/2/2024 1:00:00 PM", [0, 1]),
        ("time", "00:00:02.5|00:00:03", [2.5, 3]),
        ("time", "59:59.9|00:00.1", [0, 0.2]),
        ("time", "09:00:00|09:00:00|09:00:01|09:00:01", [0, 0.5, 1, 1.5]),
    ],
)
def test_times_become_seconds_since_the_start(read, name: str, cells: str, seconds: list[float]) -> None:
    signal = read(f"{name},a\n" + "".join(f"{cell},0.5\n" for cell in cells.split("|")))
    assert signal.names == ("a",)
    assert_allclose(signal.times_N, seconds, atol=1e-5)


def test_a_row_per_frame_and_animal(read) -> None:
    signal = read(SLEAP + "m,1,0.9,1,2,0.5\nf,1,nan,3,4,\nf,2,0.9,5,6,0.25\n")
    assert (signal.individuals, signal.names) == (("m", "f"), ("A", "A"))
    assert_array_equal(signal.values_NPD[..., 0], [[nan, nan], [1, 3], [nan, 5]])
    assert_array_equal(signal.confidence_NP, [[0, 0], [0.5, 1], [0, 0.25]])


def test_tracks_that_never_meet_are_one_animal(read) -> None:
    signal = read(SLEAP + "track_0,0,1,1,2,1\ntrack_1,1,1,3,4,1\n")
    assert signal.values_NPD.tolist() == [[[1, 2]], [[3, 4]]]


def test_fragments_of_tracks_go_to_the_nearest_animal_that_is_missing(read) -> None:
    fragments = [(0, 100, 10), (0, 90, 50), (110, 150, 51), (110, 140, 11), (5, 6, 99)]  # frames, and x
    rows = [
        f"track_{n},{frame},1,{x},1,1\n" for n, (*span, x) in enumerate(fragments) for frame in range(*span)
    ]
    signal = read(SLEAP + "".join(rows))
    assert_array_equal(signal.values_NPD[[5, 95, 120, 145], :, 0], [[10, 50], [10, nan], [11, 51], [nan, 51]])


def test_a_row_per_time_and_point(read) -> None:
    signal = read("time,keypoint,x,y\n0,nose,1,2\n0.5,nose,3,4\n0,tail,5,6\n0.5,tail,7,8\n")
    assert (signal.names, signal.times_N.tolist()) == (("nose", "tail"), [0, 0.5])
    assert signal.values_NPD[..., 0].tolist() == [[1, 5], [3, 7]]


def test_a_row_per_time_and_sensor(read) -> None:
    signal = read("time,sensor,x,y\n0,acc,1,2\n0,gyro,5,6\n0.5,acc,3,4\n0.5,gyro,7,8\n")
    assert signal.names == ("acc x", "acc y", "gyro x", "gyro y")
    assert signal.values_NPD[..., 0].tolist() == [[1, 2, 5, 6], [3, 4, 7, 8]]


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("", "is empty"),
        ("Dear all,\nthe mice are well.\n", "has no table of numbers"),
        (DEEPLABCUT, "has no table of numbers"),
        ("time,label\n0,1\n1,1\n", "has no column of measurements"),
        ("video,start,end,label\na,1,2,groom\n", "is a table of events"),
        ("time_ms,a\n0,1\n\n3300,1\n50,1\n", "line 5: the times jump back by 3.25 s"),
        ("frame,a\n0,1\n5,1\n2,1\n", "line 4: the frames jump back by 3"),
        ("frame,a\n0,1\n0.5,1\n", "line 3: 0.5 is not a valid frame number"),
        ("frame,a\n0,1\n9000000000,1\n", "at most 200,000,000 are read"),
        ("a,b\n1,2\n1,2o\n1,2\n1,2\n1,2\n", "line 3: '2o' in column 2 is not a number"),
        ("a,b\n1,2\n1,2o\n1,\n1,\n1,\n1,\n", "line 3: '2o' in column 2 is not a number"),
        ("a,b\n1,2o\n1,2\n1,2\n1,2\n1,2\n", "line 2: '2o' in column 2 is not a number"),
        ("a,b\n1,2\n1,2,5\n1,2\n1,2\n1,2\n", "line 3: 3 cells, but the table has 2 columns"),
        ("nose_x,nose_y,nose_x,nose_y\n1,2,3,4\n", "has two columns 'nose_x'"),
        (SLEAP + ",0,1,1,2,1\n,0,1,3,4,1\n", "line 3: a second row of the same frame"),
        (DEEPLABCUT + "labeled-data/a/img1.png,1,2,1,3,4,1\n", "single images"),
    ],
)
def test_a_wrong_table_gets_a_sentence(read, text: str, sentence: str) -> None:
    with pytest.raises(DatasetError, match=rf"a\.csv.*{sentence}"):
        read(text)


def test_a_file_that_is_too_large_absent_or_of_another_format(tmp_path: Path) -> None:
    with (tmp_path / "a.csv").open("wb") as file:
        file.truncate(limits.MOST_BYTES + 1)
    (tmp_path / "a.slp").touch()
    for name, sentence in {
        "a.csv": "at most 1,000 MB",
        "b.csv": "No such",
        "a.slp": "Export Analysis",
    }.items():
        with pytest.raises(DatasetError, match=sentence):
            read_signal(tmp_path / name)


@pytest.mark.parametrize(
    ("text", "doubt"),
    [
        ('a,b,c\n570,-998,-470\n568,"-1,000",-474\n', "'-1,000' in line 3 is read as -1: if it means -1000"),
        ("a;b\n0,5;998,5\n0,6;1.002\n0,7;1.003,5\n", "'1.002' in line 3 is read as 1.002"),
        ("a;b\n0,5;2\n0,6;1,002\n", ""),
        ("a,b\n5,9.812\n7,9.790\n", ""),
    ],
)
def test_a_mark_that_may_separate_thousands_is_named(read, text: str, doubt: str) -> None:
    said = "".join(read(text).details.doubts)
    assert said.startswith(doubt) if doubt else not said


def test_the_case_of_a_name_does_not_matter_but_its_unit_does(read) -> None:
    layout = Layout.of(read("acc_x,acc_y\n1.5,2.5\n3.5,4.5\n"))
    signal = layout.arranged(read("Acc Y,ACC_X\n2.5,1.5\n4.5,3.5\n"), Path("new"), "the model")
    assert signal.values_NPD[0, :, 0].tolist() == [1.5, 2.5]
    with pytest.raises(DatasetError, match="different channels"):
        layout.arranged(read("acc_x (g),acc_y\n1.5,2.5\n3.5,4.5\n"), Path("new"), "the model")
