import shutil

import pytest

from cocon.config.schema import Columns
from cocon.timelines.annotations.read import read_annotations
from tests.video_files import moving, write


@pytest.fixture(scope="session")
def four_seconds(tmp_path_factory):
    """100 frames."""
    return write(tmp_path_factory.mktemp("recording") / "a.mp4", moving(100, 32, 32), "libx264")


@pytest.fixture
def videos(tmp_path, four_seconds):
    """A folder with a.mp4, b.mp4 and day 2/c.mp4, of four seconds each."""
    (tmp_path / "videos" / "day 2").mkdir(parents=True)
    for name in ("a.mp4", "b.mp4", "day 2/c.mp4"):
        shutil.copy(four_seconds, tmp_path / "videos" / name)
    return tmp_path / "videos"


@pytest.fixture
def read(tmp_path, videos):
    """Writes a file, if a text is given, and reads video, start, end and label of its annotations."""

    def events(name, text=None, **columns):
        if text is not None:
            (tmp_path / name).parent.mkdir(exist_ok=True)
            (tmp_path / name).write_text(text)
        found = read_annotations(tmp_path / name, videos, Columns(**columns))
        return found and sorted(annotation[:4] for annotation in found.annotations)

    return events
