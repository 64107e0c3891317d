from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from cocon.datasets.manifest import Video
from cocon.inference.archive.store import may_pass
from cocon.inference.views.second_video import second_features
from tests.inference.project import write_video


@pytest.mark.parametrize("is_readable", [False, True])
def test_a_camera_that_cannot_be_opened_is_told_from_one_that_begins_later(
    is_readable: bool, tmp_path: Path
) -> None:
    side = write_video(tmp_path / "side.mp4", [0] * 10)
    if not is_readable:
        side.write_text("no video")
    main = write_video(tmp_path / "main.mp4", [0] * 10)
    chunk = Video("day", main, "", "", {}, second_videos={"side": Path(f"{side}#offset=100")})
    extractor: Any = SimpleNamespace(extracted=lambda *_: iter(()))
    classifier: Any = SimpleNamespace(projections={"side.video": None}, step=0.2)
    ((_, remarks),) = second_features("side.video", [chunk], 1, extractor, classifier)
    assert list(map(may_pass, remarks)) == ([] if is_readable else [True])
