"""The upgrade of a project: once, in memory for a dry run, and safe from a kill at any point."""

import itertools
import json
import os
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from cocon.config.defaults import history_of
from cocon.config.load import load_settings
from cocon.corrections import projects
from cocon.corrections.correction import Correction
from cocon.corrections.table import OF_0_20, all_corrections
from cocon.wiring.metadata import Metadata
from cocon.wiring.run import Run
from cocon.workflow.jobs import Job
from cocon.workflow.project import Project
from cocon.workflow.records.store import read
from tests.releases.archives import unpacked

FLOW = "shards/flow/00000.h5"
FAULT = Correction("upside_down", "its flow was upside down", lambda result: result.name == FLOW)


class Killed(BaseException):
    pass


@pytest.fixture(autouse=True)
def with_one_fault(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(projects, "all_corrections", lambda: [FAULT])


def planned(dataset: str) -> Project:
    """Return the project of the working folder, with the records as a plan sees them."""
    files = [file for file in (Path(f"{dataset}.yaml"), Path("short.yaml")) if file.exists()]
    project = Project(load_settings(files=files))
    project.records.upgrade = lambda name: projects.upgrade(project.config, project.records, name)
    project.records.settings(job_of(dataset, FLOW))
    return project


def job_of(dataset: str, name: str) -> Job:
    return Job((f"{dataset}/{name}",), {}, {})


def save(project: Project, dataset: str) -> None:
    """Do what a run does under its lock."""
    workflow = SimpleNamespace(dag=SimpleNamespace(jobs=[]))
    reruns: Any = SimpleNamespace(datasets={dataset}, with_jobs=lambda nodes: [])
    Metadata(Run(workflow, project, str), reruns).save_records()


def stored(dataset: str) -> dict[str, Any]:
    results = Path("results", dataset)
    records = {str(path): read(path) for path in results.glob("made/**/*.json")}
    return records | {"defaults": (results / "defaults.yaml").read_text()}


def test_a_fault_marks_its_result_and_what_has_learned_from_it(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(unpacked("0.18.0", tmp_path))
    before = stored("clips")
    project = planned("clips")
    assert project.records.reasons(job_of("clips", FLOW)) == ["its flow was upside down"]
    assert stored("clips") == before, "planning writes nothing"
    save(project, "clips")
    marked = {name for name, record in stored("clips").items() if "fault" in record and name != "defaults"}
    made = "results/clips/made"
    assert marked == {f"{made}/{FLOW}.json", f"{made}/pretrain/cmc_sync/log.jsonl.json"}


def test_a_project_is_examined_once_for_each_correction_whatever_the_release(
    tmp_path: Path, monkeypatch
) -> None:
    monkeypatch.chdir(unpacked("0.18.0", tmp_path))
    save(planned("clips"), "clips")
    record = Path(f"results/clips/made/{FLOW}.json")
    record.write_text(json.dumps(read(record) | {"fault": ""}))  # as after its job
    assert not planned("clips").records.fault(job_of("clips", FLOW))
    later = Correction("mirrored", "its flow was mirrored", FAULT.touches)
    monkeypatch.setattr(projects, "all_corrections", lambda: [FAULT, later])
    assert planned("clips").records.fault(job_of("clips", FLOW)) == "its flow was mirrored"
    save(planned("clips"), "clips")
    monkeypatch.setattr(projects, "all_corrections", lambda: [FAULT])  # an older clone forgets none
    save(planned("clips"), "clips")
    assert history_of(Path("results/clips")) == ("0.18.0", ["mirrored", "upside_down"])


def test_a_project_of_0_20_gets_only_the_later_corrections(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(unpacked("0.20.0", tmp_path))
    former = Correction("former_audit", "it has had this one", FAULT.touches)
    monkeypatch.setattr(projects, "all_corrections", lambda: [former, FAULT])
    assert planned("clips").records.fault(job_of("clips", FLOW)) == "its flow was upside down"


def test_each_correction_has_a_name_of_its_own_and_keeps_it() -> None:
    names = [correction.name for correction in all_corrections()]
    assert all(name.isidentifier() for name in names)
    assert len(set(names)) == len(names)
    assert set(OF_0_20.split()) <= set(names)


@pytest.mark.thorough
@pytest.mark.parametrize(("release", "dataset"), [("0.2.0", "mine"), ("0.14.0", "clips")])
def test_a_kill_before_any_write_leads_to_the_same_project(
    release: str, dataset: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each run is killed one write later than the one before it."""
    monkeypatch.chdir(unpacked(release, tmp_path / "undisturbed"))
    save(planned(dataset), dataset)
    expected = stored(dataset)
    monkeypatch.chdir(unpacked(release, tmp_path / "killed"))
    replace = os.replace
    writes = 0

    def replace_once(source: Any, target: Any) -> None:
        nonlocal writes
        writes += 1
        if writes > 1:
            raise Killed
        replace(source, target)

    monkeypatch.setattr(os, "replace", replace_once)
    for kills in itertools.count():
        assert kills < 200
        project = planned(dataset)
        assert project.records.fault(job_of(dataset, FLOW))
        writes = 0
        try:
            save(project, dataset)
        except Killed:
            continue
        break
    assert kills > 1
    assert stored(dataset) == expected
    assert history_of(Path("results", dataset)) == (release, ["upside_down"])


def test_records_that_cannot_be_written_leave_the_project_to_be_upgraded(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(unpacked("0.18.0", tmp_path))
    before = stored("clips")

    def refuse(*_: Any) -> None:
        raise PermissionError

    monkeypatch.setattr("cocon.workflow.records.store.write_record", refuse)
    save(planned("clips"), "clips")
    assert stored("clips") == before
    assert planned("clips").records.fault(job_of("clips", FLOW))
