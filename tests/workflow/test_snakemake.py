"""Other versions of Snakemake: the oldest, the newest, and one that lacks the internals that we patch."""

import re
from collections.abc import Iterable
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from cocon.wiring.attempts import Attempts
from cocon.wiring.orphans import Orphans
from cocon.wiring.patches import MissingInternalError, cluster, options, planning, scheduler
from tests.conftest import RULE_FILES
from tests.tiny import HMDB51, RECIPE
from tests.workflow.conftest import (
    FEW_VIDEOS,
    OTHER_SNAKEMAKE,
    REPOSITORY,
    Workflow,
    document_with,
    jobs_in,
    with_keys,
)
from tests.workflow.test_hmdb51 import archives

ALWAYS_NEEDED = {"_build_dag", "executor_plugin", "JobScheduler", "schedule"}
#: the options with which a run that begins with a download needs an internal
NEEDED_BY_OPTIONS = {
    "_build_dag": "",
    "update_checkpoint_dependencies": "",
    "forcerules": "--forcerun index",
    "set_until_jobs": "--until index",
}
#: a call of the patch that needs each internal
NEEDED_BY_PATCH = {
    "forcefiles": planning.forced_rules_and_files,
    "untilrules": options.keep_waiting_targets,
    "untilfiles": options.keep_waiting_targets,
    "postprocess_after_update": options.request_last_outputs,
    "targetfiles": options.request_last_outputs,
    "delete_omitfrom_jobs": options.request_last_outputs,
    "cleanup_metadata": lambda other: planning.forget_interruption(other, [Path("put_back")]),
    "expand_resources": lambda other: cluster.require_joined_options([other]),
    "run_job": lambda other: Attempts(SimpleNamespace(workflow=Mock()), bool, Orphans(other), print, 60),
}
OPTIONAL_IN_PATCH = {
    "log_missing_metadata_info": lambda other: planning.set_rerun_triggers(other, []),
    "code": lambda other: planning.command_was_edited(other, None, "result"),
    "targetrules": lambda other: options.redirect_target_files(other, print),
    "run": lambda other: scheduler.skip_jobs(other, bool),
    "priority": lambda other: scheduler.prefer_gpu_jobs(other, str),
    "job_selector": scheduler.reserve_for_gpu_jobs,
    "_open_jobs": scheduler.wait_in_short_steps,
}
#: Snakemake itself still needs its internals, so they are hidden from the patches only.
WITHOUT = """
from operator import attrgetter
from cocon.wiring import patches

patches.attrgetter = lambda name: attrgetter("gone" if name in {names} else name)

include: "{snakefile}"
"""


def all_internals() -> set[str]:
    source = "".join(path.read_text() for path in (REPOSITORY / "cocon" / "wiring").rglob("*.py"))
    return set(re.findall(r'\b(?:internal|replace)\([\w.]+, "([\w.]+)"', source))


def take_away(workflow: Workflow, names: Iterable[str]) -> None:
    workflow.snakefile = workflow.folder / "Snakefile"
    workflow.snakefile.write_text(WITHOUT.format(names=sorted(names), snakefile=REPOSITORY / "Snakefile"))


def stand_in_without(name: str) -> SimpleNamespace:
    """One object that stands for all of Snakemake's, and has every internal but one."""
    other = SimpleNamespace(**{known: set() for known in all_internals() - {name}})
    other.dag = other.dag_settings = other.persistence = other.iocache = other.scheduler = other
    other.forcerun = ["index"]
    other.rules = [None]
    other.resources = {"sbatch_options": ""}
    return other


def configure_hmdb51(workflow: Workflow, regularisation: float = 1) -> None:
    places = {"videos": "data/hmdb51/videos", "lists": "data/hmdb51/lists", "splits": ["1"]}
    keys = {"evaluation.pretrainings": ["cpc"], "evaluation.linear.inverse_regularisation": regularisation}
    recipe = with_keys(RECIPE, FEW_VIDEOS | keys)
    workflow.configure(
        {"views": ["rgb"], "datasets": {"hmdb51": HMDB51 | places}, "recipes": {"tiny": recipe}}
    )


@pytest.fixture
def before_download(workflow: Workflow) -> Workflow:
    for name, content in zip(HMDB51["from_archives"], archives(workflow.folder), strict=True):
        (workflow.folder / name).write_bytes(content)
    configure_hmdb51(workflow)
    return workflow


@pytest.mark.skipif(not OTHER_SNAKEMAKE, reason="make test-snakemake installs other versions")
def test_another_version_downloads_trains_and_reruns(before_download: Workflow) -> None:
    workflow = before_download
    results = workflow.folder / "results" / "hmdb51"
    (installed,) = Path(OTHER_SNAKEMAKE).glob("snakemake-*.dist-info")
    assert installed.name == f"snakemake-{workflow.run('--version').strip()}.dist-info"

    workflow.run("eval_hmdb51", "--until", "index")
    assert (results / "manifest.csv").exists()
    assert not list(results.glob("shards/*/*.h5"))

    output = workflow.shown("eval_hmdb51", "--set-threads", "extract=2")
    assert "--threads 2 --speeds" in output, "the trial has the threads of its rule"

    workflow.run("eval_hmdb51")
    assert "cartwheel" in (results / "report.html").read_text()
    assert workflow.plan("eval_hmdb51") == {}

    configure_hmdb51(workflow, regularisation=2)
    output = workflow.run("results/hmdb51/summary.json")
    assert "evaluation.linear.inverse_regularisation 1.0 → 2.0" in output
    assert jobs_in(output) == {"evaluate_features": 1, "audit": 1, "summary": 1}


def test_a_local_run_needs_only_four_internals(two_videos: Workflow) -> None:
    assert len(all_internals()) > 20
    take_away(two_videos, all_internals() - ALWAYS_NEEDED)
    two_videos.configure(document_with(FEW_VIDEOS, views=["rgb"]))
    arguments = ("eval_mine", "--until", "index")
    output = two_videos.run(*arguments)
    assert jobs_in(output) == {"index": 1}
    assert "a copied project may be computed again" in output
    assert two_videos.plan(*arguments) == {}


@pytest.mark.parametrize("name", NEEDED_BY_OPTIONS)
def test_a_command_that_needs_a_missing_internal_stops_at_once(before_download: Workflow, name: str) -> None:
    take_away(before_download, [name])
    output = before_download.fail("eval_hmdb51", *NEEDED_BY_OPTIONS[name].split())
    assert re.search(rf"error: this command does not work with Snakemake \S+, which has no {name}\n", output)
    assert "Traceback" not in output
    assert not (before_download.folder / "data").exists()


@pytest.mark.parametrize("name", NEEDED_BY_PATCH)
def test_a_needed_patch_names_what_it_lacks(name: str) -> None:
    with pytest.raises(MissingInternalError, match=rf"which has no \S*{name}"):
        NEEDED_BY_PATCH[name](stand_in_without(name))


@pytest.mark.parametrize("name", OPTIONAL_IN_PATCH)
def test_an_optional_patch_is_left_out(name: str) -> None:
    other = stand_in_without(name)
    OPTIONAL_IN_PATCH[name](other)
    assert not hasattr(other, name)


def test_local_jobs_have_no_rate_limit(two_videos: Workflow) -> None:
    two_videos.snakefile = two_videos.folder / "Snakefile"
    handler = 'onstart:\n    print("limiter:", workflow.scheduler.job_rate_limiter)\n'
    two_videos.snakefile.write_text(f'include: "{REPOSITORY}/Snakefile"\n{handler}')
    two_videos.configure(document_with(FEW_VIDEOS, views=["rgb"]))
    assert "limiter: None" in two_videos.run("results/mine/manifest.csv")


def test_the_rules_leave_snakemake_s_workflow_alone(repository: Path) -> None:
    files = [repository / "Snakefile", *RULE_FILES]
    text = "\n".join(re.sub(r"#.*", "", path.read_text()) for path in files)
    assert set(re.findall(r"(?<![\w./])workflow\.(\w+)", text)) == {"current_basedir"}
