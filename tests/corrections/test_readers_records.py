"""The former fingerprints of tracks and sensors become today's, unless the files have changed."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from cocon.config import flat
from cocon.corrections.correction import StoredResult
from cocon.corrections.readers_records import upgraded_record
from cocon.own.partners.placing import ClipFile
from cocon.signals.clock import SignalFile
from cocon.workflow.project import Project
from cocon.workflow.stages.observed import extract_signals, identity
from cocon.workflow.stages.pretrained_clips import threshold_of
from tests.own.known.projects import OWN_TABLE, RECORDINGS, SmallProject


def use_former_identities(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(SignalFile, "identity", lambda file: [file.outline.checksum, *file.extent])
    patch.setattr(ClipFile, "identity", lambda file: [file.outline.checksum, file.rate, str(file.span)])


def record_of_shard(small: SmallProject) -> dict[str, Any]:
    return flat(extract_signals(Project(small.config), "mine", small.section.stored_view("imu")).depends)


def stored(small: SmallProject, made_with: dict[str, Any]) -> StoredResult:
    small.configure()
    return StoredResult(small.config, "mine", "any", made_with, "0.9.0")


@pytest.mark.parametrize("kind", [OWN_TABLE, RECORDINGS])
def test_the_record_of_a_shard_becomes_today_s(kind: str, tmp_path: Path) -> None:
    small = SmallProject(tmp_path, kind)
    with pytest.MonkeyPatch.context() as patch:
        use_former_identities(patch)
        former = record_of_shard(small)
    result = stored(small, former)
    assert former != former | upgraded_record(result) == record_of_shard(small)
    assert upgraded_record(replace(result, release="0.13.0")) == {}

    small.path(small.takes[0], "imu").write_text("acc\n" + "1.5\n2.5\n" * 5)
    assert upgraded_record(stored(small, former)) == {}


@pytest.mark.parametrize(("edited", "is_kept"), [(1, True), (3, False)])
def test_encoders_that_have_outlasted_a_small_change_stay(edited: int, is_kept: bool, tmp_path: Path) -> None:
    small = SmallProject(tmp_path, OWN_TABLE)
    with pytest.MonkeyPatch.context() as patch:
        use_former_identities(patch)
        project = Project(small.config)
        former = {"training signals": {"imu.signal": identity(project, "mine", "imu.signal", "1")}}
        threshold = threshold_of(project, "mine", "1", former)
        assert threshold
        threshold.note({}, will_run=True)
    for number, take in enumerate(small.takes[:edited]):
        small.path(take, "imu").write_text("acc\n" + f"1.5\n{number}.25\n" * 5)
    upgraded = upgraded_record(stored(small, flat(former) | {"split": "1"}))
    today = {"training signals.imu.signal": identity(Project(small.config), "mine", "imu.signal", "1")}
    assert upgraded == (today if is_kept else {})
