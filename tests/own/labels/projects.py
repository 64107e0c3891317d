"""What a new project and ``fit`` make of a table, without the choices that read videos."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any, NoReturn
from unittest import mock

import pytest

import cocon.api
from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import Video
from cocon.datasets.registry import list_videos
from cocon.own.setup.new_table import write_table_of_given
from cocon.own.tables.table_survey import sign_of_several_labels
from cocon.own.tables.unobeyed import refuse_unobeyed
from cocon.timelines.recordings.rows import has_times


def new_project(videos: Path, table: Path, **keys: Any) -> FolderDataset:
    usual = {"kind": "folder", "recipe": "small", "shards": 1, "auto_split": True, "use_unlabelled": True}
    settings = FolderDataset(videos=videos, table=table, **usual | keys)
    assert not has_times(settings)
    refuse_unobeyed(settings)
    return settings.model_copy(update={"multi_label": bool(sign_of_several_labels(settings))})


class NotTrainedError(Exception):
    """Carries what ``fit`` would train on."""


def fitted_on(*arguments: Any, **keywords: Any) -> list[Video]:
    """Return the videos that the run of ``fit`` lists."""

    def stop(_: Path, videos: Sequence[Video], *__: Any, columns: Any, **___: Any) -> NoReturn:
        raise NotTrainedError(videos, columns)

    with mock.patch("cocon.api.trained", stop), pytest.raises(NotTrainedError) as raised:
        cocon.api.VideoClassifier().fit(*arguments, **keywords)
    videos, columns = raised.value.args
    keys = {"kind": "folder", "recipe": "small", "shards": 1, "columns": columns or {}}
    settings = FolderDataset(videos=Path(), table=Path("fit.csv"), **keys)
    write_table_of_given(settings, videos)
    return list_videos(settings)
