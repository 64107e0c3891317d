import shutil
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import pytest

from cocon.datasets.manifest import Video
from cocon.inference.saved_model.load import Model
from cocon.inference.views.extraction import Extractor
from cocon.inference.views.features import FeatureExtractor
from tests.inference.project import write_video


@pytest.fixture
def lab(folder: Path, model: Model, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The working folder, with ``model`` and four videos in ``archive``; all commands share one worker."""
    lab = tmp_path / "lab"
    shutil.copytree(folder, lab / "model")
    monkeypatch.chdir(lab)
    for day in range(4):
        write_video(Path(f"archive/day{day}.mp4"), [day % 3] * (10 + day), seed=day)
    monkeypatch.setattr("cocon.inference.views.features.Extractor", lambda *_: model.features._extractor)
    monkeypatch.setattr(Extractor, "close", lambda self: None)
    return lab


@pytest.fixture
def computed(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The file names of the videos whose features this process has computed."""
    names: list[str] = []
    of_videos = FeatureExtractor.of_videos

    def noting(self: FeatureExtractor, videos: Sequence[Video], *rest: Any, **named: Any) -> Iterator[Any]:
        names.extend(video.path.name for video in videos)
        return of_videos(self, videos, *rest, **named)

    monkeypatch.setattr(FeatureExtractor, "of_videos", noting)
    return names
