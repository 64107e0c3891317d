"""The settings that a new project gets for a table, without the choices that read videos."""

from pathlib import Path
from typing import Any

from cocon.config.schema import FolderDataset
from cocon.datasets.own.table_survey import sign_of_several_labels
from cocon.datasets.own.unobeyed import refuse_unobeyed
from cocon.timelines.recordings.rows import has_times


def new_project(videos: Path, table: Path, **keys: Any) -> FolderDataset:
    usual = {"kind": "folder", "recipe": "small", "shards": 1, "auto_split": True, "use_unlabelled": True}
    settings = FolderDataset(videos=videos, table=table, **usual | keys)
    assert not has_times(settings)
    refuse_unobeyed(settings)
    return settings.model_copy(update={"multi_label": bool(sign_of_several_labels(settings))})
