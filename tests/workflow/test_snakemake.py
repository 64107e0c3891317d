"""Snakemake's internals are changed in one package, which notices when one of them is gone."""

import re
from pathlib import Path
from types import SimpleNamespace

import pytest

from cocon.errors import ConfigError
from cocon.wiring.patches import cluster, options, planning, scheduler
from tests.conftest import RULE_FILES

PATCHES = {
    "_build_dag": lambda other: planning.around_planning(other, print, print),
    "update_checkpoint_dependencies": lambda other: planning.after_replanning(other, print),
    "rerun_triggers": lambda other: planning.set_rerun_triggers(SimpleNamespace(dag_settings=other), []),
    "get_outputs_with_changes": lambda other: planning.list_changes_by(other, print),
    "iocache.mtime": lambda other: planning.assume_times(other, {}),
    "set_until_jobs": options.keep_waiting_targets,
    "postprocess_after_update": options.request_last_outputs,
    "targetfiles": lambda other: options.redirect_target_files(other, print),
    "clean": options.delete_hidden_shards,
    "job_rate_limiter": lambda other: scheduler.remove_rate_limit(SimpleNamespace(scheduler=other)),
    "run_job": lambda other: cluster.supervise(other, 60, print),
}


@pytest.mark.parametrize("name", PATCHES)
def test_a_snakemake_without_a_patched_name_is_refused(name: str) -> None:
    with pytest.raises(ConfigError, match=rf"does not work with Snakemake \d.*, which has no \w+\.{name}"):
        PATCHES[name](SimpleNamespace())


def test_local_jobs_have_no_rate_limit() -> None:
    workflow = SimpleNamespace(scheduler=SimpleNamespace(job_rate_limiter=object()))
    scheduler.remove_rate_limit(workflow)
    assert workflow.scheduler.job_rate_limiter is None


def test_the_rules_leave_snakemake_s_workflow_alone(repository: Path) -> None:
    files = [repository / "Snakefile", *RULE_FILES]
    text = "\n".join(re.sub(r"#.*", "", path.read_text()) for path in files)
    assert set(re.findall(r"(?<![\w./])workflow\.(\w+)", text)) == {"basedir"}
