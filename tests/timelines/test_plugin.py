"""Timelines reach the pipeline through its tables."""

import inspect
from pathlib import Path
from pkgutil import resolve_name

import pytest

from cocon.config.schema import Config
from cocon.config.sweeps import add_variants, variant_name
from cocon.datasets.registry import list_clips
from cocon.evaluation.ending import read_ending
from cocon.own.commands.run_guide import Guide
from cocon.own.setup.chooser import Chooser
from cocon.planning.amount import count_clips
from cocon.planning.stages import Plan
from cocon.registry.forms import RECORDINGS, form_named
from cocon.timelines.recordings import recording
from cocon.timelines.workflow.events import event_table, instants_file
from cocon.video import Span
from cocon.workflow.project import Project
from cocon.workflow.stages.form_jobs import FormJobs
from cocon.workflow.stages.shared_paths import SharedPaths
from tests.workflow.conftest import FEW_VIDEOS, document_with


def test_the_code_for_recordings_fits_in_the_place_of_that_for_clips() -> None:
    """It is named in strings, which mypy cannot follow."""
    form = form_named(RECORDINGS)
    assert isinstance(resolve_name(form.jobs), FormJobs)
    for name, base in {form.chooser: Chooser, form.guide: Guide, form.plan: Plan}.items():
        assert base in resolve_name(name).__bases__
    functions = {form.listing: list_clips, form.roles: count_clips, form.results: read_ending}
    for name, function in functions.items():
        of_recordings = inspect.signature(resolve_name(name), eval_str=True)
        of_clips = inspect.signature(function, eval_str=True)
        assert list(of_recordings.parameters) == list(of_clips.parameters)
        assert issubclass(of_recordings.return_annotation, of_clips.return_annotation)


def test_a_sweep_shares_the_files_of_recordings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(recording, "extent_of", lambda _: Span(0.0, 60.0))
    Path("videos").mkdir()
    Path("videos/a.mp4").touch()
    Path("table.csv").write_text("video,start,end,label,split\na.mp4,1,4,rear,train\n")
    key = "extraction.flow.bound"
    ablation = {"dataset": "mine", "seeds": 1, "protocols": ["segmentation"], "sweep": {key: [5]}}
    document = document_with(
        FEW_VIDEOS, {"untrimmed": True}, views=["rgb", "flow"], ablations={"a": ablation}
    )
    project = Project(Config.model_validate(document), look=False)
    add_variants(project.config)
    paths = project.paths = SharedPaths(project)
    variant = variant_name("mine", {key: 5})
    assert event_table(paths, variant) == "results/mine/events.csv"
    assert instants_file(paths, variant, "rgb", "stage1/") == "results/mine/instants/stage1/rgb.npz"
    assert instants_file(paths, variant, "flow", "stage1/") == f"results/{variant}/instants/stage1/flow.npz"
    assert paths.metrics(variant, "", "stage1", "rgb", "segmentation", "1").startswith("results/mine/")
