"""Which columns, rows and sheets of a file become which animals, points and channels."""

from pathlib import Path

import numpy as np
import openpyxl
import pytest
from numpy.testing import assert_array_equal

from cocon.errors import DatasetError
from cocon.signals.options import ReadOptions
from cocon.signals.read import read_signal
from cocon.signals.signal import Signal


@pytest.fixture
def read(tmp_path: Path):
    def read(header: str, rows: list[str] | None = None, **roles: str) -> Signal:
        rows = rows or ["0.5" + ",0.5" * header.count(",")] * 3
        (tmp_path / "a.csv").write_text("\n".join([header, *rows]))
        return read_signal(tmp_path / "a.csv", ReadOptions(tuple(roles.items())))

    return read


@pytest.mark.parametrize(
    ("name", "values_N", "is_counter"),
    [
        ("frame_cam1", np.arange(200) // 4, True),
        ("pkt", np.arange(200) % 64, True),
        ("rtc", 5000 + 40 * np.arange(200), True),
        ("host", 1.7e12 + 40 * np.arange(200) + 7 * (np.arange(200) % 3), True),
        ("steps", np.arange(200) // 13, False),
        ("sample_temperature", np.cos(np.arange(200) / 9), False),
    ],
)
def test_a_counter_is_left_out_unless_it_is_declared_a_channel(read, name, values_N, is_counter) -> None:
    table = f"time,{name},a", [f"{row / 25},{value},{np.sin(row)}" for row, value in enumerate(values_N)]
    signal = read(*table)
    assert (signal.names, signal.details.left_out) == ((("a",), [name]) if is_counter else ((name, "a"), []))
    assert read(*table, **{name: "channel", "a": "ignore"}).names == (name,)


@pytest.mark.parametrize("derived", ["velocity_x,velocity_y", "nose_vel_x,nose_vel_y", "speed_x,speed_y"])
def test_velocities_beside_keypoints_are_left_out(read, derived: str) -> None:
    signal = read(f"nose_x,nose_y,tail_x,tail_y,{derived}")
    assert (signal.names, signal.details.left_out) == (("nose", "tail"), derived.split(","))


@pytest.mark.parametrize(
    ("header", "roles", "names"),
    [
        ("nose_x,nose_y,nose_p,gyro_x,gyro_y,gyro_z", {}, "nose"),
        ("nose_x,nose_y,nose_p,tail_x,tail_y,back_x (g),back_y (g)", {}, "nose tail"),
        ("nose_x,nose_y,gyro_x,gyro_y", {"nose_x": "keypoint"}, "nose"),
        ("m1_x,m1_y,m2_x,m2_y,nose_x,nose_y,nose_p", {}, "m1 m2 nose"),
        ("nose_x,nose_y,nose_p,imu_x,imu_y,imu_p", {}, "nose imu"),
        ("nose_x,nose_y,nose_p,imu_x,imu_y", {"imu_x": "keypoint"}, "nose imu"),
        ("imu1_x,imu1_y,imu2_x,imu2_y", {"imu1_x": "keypoint"}, "imu1 imu2"),
    ],
)
def test_a_sensor_beside_keypoints_is_none_of_them(read, header: str, roles, names: str) -> None:
    assert read(header, **roles).names == tuple(names.split())


def test_the_choice_between_keypoints_and_channels_can_be_overruled(read) -> None:
    assert read("wrist_x,wrist_y", wrist_x="channel").names == ("wrist_x", "wrist_y")
    assert read("x,y", x="keypoint").names == ("centroid",)


@pytest.mark.parametrize(
    ("points", "animals"),
    [
        ("Resident_Nose_1 Resident_Tail_base_1 Intruder_Nose_2 Intruder_Tail_base_2", "Resident Intruder"),
        ("Animal_1_Nose_1 Animal_1_Ear_1 Animal_2_Nose_2 Animal_2_Ear_2", "Animal_1 Animal_2"),
        ("Simon_Ear_1 Simon_Hip_1 JJ_Ear_2 JJ_Hip_2", "Simon JJ"),
        ("black_snout black_tail white_snout white_tail food_cup", "black white single"),
        ("nose_dam tail_dam nose_pup tail_pup", "dam pup"),
        ("left_ear left_paw right_ear right_paw", ""),
        ("top_nose top_tail side_nose side_tail", ""),
        ("head_center head_left body_center body_left", ""),
        ("thumb_base thumb_tip index_base index_tip", ""),
    ],
)
def test_animals_may_have_any_names_but_sides_and_cameras_are_none(read, points: str, animals: str) -> None:
    signal = read(",".join(f"{point}_{axis}" for point in points.split() for axis in "xyp"))
    assert " ".join(dict.fromkeys(signal.individuals)) == animals


@pytest.mark.parametrize("clock", ["time", "frame"])
@pytest.mark.parametrize("column", ["Arena", "well_id", "subject"])
def test_a_row_per_arena_gives_an_animal_per_arena(read, clock: str, column: str) -> None:
    rows = [f"{time},{arena},1,{10 * arena + time},5" for time in range(3) for arena in (1, 2)]
    signal = read(f"{clock},{column},track,x,y", rows)
    assert signal.values_NPD[..., 0].tolist() == [[10, 20], [11, 21], [12, 22]]


def test_a_row_of_sums_is_no_animal(read) -> None:
    signal = read("track,frame,x,y", ["a,0,1,2", "b,0,3,4", "a,1,1,2", "b,1,3,4", "Total,2,8,12"])
    assert signal.individuals == ("a", "b")


def test_the_rows_of_two_devices_are_not_mixed(read) -> None:
    table = "time,device,acc", [f"{time},{device},0.5" for time in range(3) for device in ("hip", "arm")]
    with pytest.raises(DatasetError, match="--read-as device=sensor"):
        read(*table)
    assert read(*table, device="sensor").names == ("hip acc", "arm acc")


@pytest.mark.parametrize("every", [1, 20])
@pytest.mark.parametrize("header", ["time,sensor,acc", "frame,Sensor no,acc"])
def test_numbers_name_the_sensors_that_share_their_times(read, header: str, every: int) -> None:
    rows = [f"{time},{n},{n}.5" for time in range(60) for n in (1, 2) if n == 1 or time % every == 0]
    signal = read(header, rows)
    assert signal.names == ("1 acc", "2 acc")
    assert signal.values_NPD[::every, :, 0].tolist() == [[1.5, 2.5]] * (60 // every)


@pytest.mark.parametrize(
    ("rows_per_time", "values_N"),
    [(1, np.arange(60) % 2), (10, np.arange(60) % 2), (2, np.arange(60) * 37 % 101), (10, np.eye(60)[7])],
)
def test_a_sensor_that_measures_whole_numbers_stays_a_channel(read, rows_per_time: int, values_N) -> None:
    rows = [f"{row // rows_per_time},{value:g},{np.sin(row)}" for row, value in enumerate(values_N)]
    assert read("time,sensor,acc", rows).names == ("sensor", "acc")


def test_the_number_of_the_sensor_that_an_animal_wears_leaves_its_track(read) -> None:
    rows = [f"{time},{animal},{time + 1},5" for time in range(3) for animal in ("a,1", "b,2")]
    assert read("time,track,sensor,x,y", rows).individuals == ("a", "b")


@pytest.mark.parametrize("empty", [3, 3000])
def test_the_empty_frames_of_sleap_are_no_animal(read, empty: int) -> None:
    rows = [f",{frame},,,," for frame in range(empty)]
    rows += [f"{name},{empty},0.9,1,2,0.5" for name in ("male", "female")] + [f",{empty + 1},,,,"]
    signal = read("track,frame_idx,instance.score,A.x,A.y,A.score", rows)
    assert signal.individuals == ("male", "female")
    assert np.isfinite(signal.values_NPD[:, 0, 0]).tolist() == [False] * empty + [True, False]


def test_a_cell_may_have_line_breaks_or_a_stray_quotation_mark(read) -> None:
    rows = [f"{row},{row % 7}.5," for row in range(3000)]
    rows[5] += '"strap moved,\n\n2 cm ""up"""'
    rows[7] += '5" away'
    rows[9] += '6" away'
    assert_array_equal(read("time,a,note", rows).values_NPD.ravel(), np.arange(3000) % 7 + 0.5)
    rows[2500] = "2500,x1,"
    with pytest.raises(DatasetError, match="line 2504: 'x1'"):
        read("time,a,note", rows)


@pytest.mark.parametrize("times", ["Start (s),Stop (s)", "Time,Image index"])
def test_an_export_of_boris_is_no_sensor(read, times: str) -> None:
    with pytest.raises(DatasetError, match="is a table of events"):
        read(f"Observation id,FPS,Behavior,{times}", [f"a,25,walk,{row},{row + 1}" for row in range(5)])


@pytest.mark.parametrize(
    ("sheet", "roles", "xs", "doubts"),
    [
        ("Track-Arena 1-Subject", {}, [1, 2], []),
        ("Day", {}, [1], ["of its sheets, 'Day 1' is read, and not 'Day 2'"]),
        ("Day", {"Day 1": "ignore"}, [2], []),
        ("Day", {"Day 1": "individual", "Day 2": "individual"}, [1, 2], []),
    ],
)
def test_sheets_are_animals_or_are_named_as_left_out(tmp_path: Path, sheet, roles, xs, doubts) -> None:
    book = openpyxl.Workbook(write_only=True)
    for number in (1, 2):
        rows = book.create_sheet(f"{sheet} {number}")
        for row in (["time", "X nose", "Y nose"], [0, number, 5], [1, number, 5]):
            rows.append(row)
    book.save(tmp_path / "a.xlsx")
    signal = read_signal(tmp_path / "a.xlsx", ReadOptions(tuple(roles.items())))
    assert (signal.values_NPD[0, :, 0].tolist(), signal.details.doubts) == (xs, doubts)
