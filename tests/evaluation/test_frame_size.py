"""What follows from the size of the frames alone."""

from pathlib import Path

import pytest

from cocon.cli import main
from cocon.errors import DatasetError
from cocon.evaluation.frame_size import FrameSize, classes_by_size, read_frame_size
from cocon.evaluation.splits import Split
from cocon.files import write_json

TRAIN = {f"{label}{n}": "abc".index(label) for label in "abc" for n in range(6)}
TEST = {f"{label}t{n}": "abc".index(label) for label in "abc" for n in range(2)}
SPLIT = Split("2", ("a", "b", "c"), TRAIN, TEST)


@pytest.mark.parametrize(
    ("of_classes", "different", "top1"),
    [
        pytest.param([(320, 240), (240, 320), (1280, 960)], 3, 1.0, id="each class has its own"),
        pytest.param([(240, 320), (320, 240), (320, 240)], 2, 4 / 6, id="two classes are taken for one"),
        pytest.param([(160, 160)] * 3, 1, 1 / 3, id="one for all is chance"),
    ],
)
def test_what_sizes_tell(of_classes: list[tuple[int, int]], different: int, top1: float) -> None:
    sizes = {video: of_classes[label] for video, label in (TRAIN | TEST).items()}
    assert classes_by_size(SPLIT, sizes) == FrameSize("2", different, top1, 6)


def test_videos_without_frames_are_left_out(striped: Path, capsys: pytest.CaptureFixture[str]) -> None:
    output = striped / "sizes.json"
    given = ["--manifest", str(striped / "manifest.csv"), "--shards", str(striped / "shards")]
    assert main(["sizes", *given, "--view", "mask", "--split", "1", "--output", str(output)]) == 0
    found = read_frame_size(output)
    assert (found.sizes, found.n) == (1, 5), "run/test1 was skipped"
    assert "1 sizes; " in capsys.readouterr().out
    write_json(output, {"split": "1", "sizes": 1, "top1": "all", "n": 5})
    with pytest.raises(DatasetError, match="is not a file of `cocon sizes`"):
        read_frame_size(output)
