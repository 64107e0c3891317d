"""What jobs ask of a cluster, with a site's options beside ours; tests/slurm submits them."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest
from snakemake.rules import ResourceList
from snakemake_interface_common.exceptions import WorkflowError

from cocon.machine.slurm_queue import DEFAULT_PARTITION, partitions
from cocon.machine.slurm_reasons import Obstacle
from cocon.wiring.cluster_requests import cure
from cocon.wiring.patches.cluster import join_options
from tests.machine.test_slurm import pretend

OURS = "--signal=USR1@300"


def job_of(rule: str, **resources: Any) -> Any:
    """A stand-in for one of Snakemake's jobs."""
    job = Mock(is_group=lambda: False, threads=1, attempt=1, restart_times=2, benchmark=None)
    job.input, job.output, job.params, job.log = [], [f"{rule}.out"], [], [f"{rule}.log"]
    job.name = job.rule.name = rule
    job.resources = {"mem_mb": 4000, "runtime": 240} | resources
    job.rule.workflow.resource_settings = SimpleNamespace(overwrite_threads={}, overwrite_resources={})
    return job


def joined_resources(values: dict[str, Any], *, is_cluster: bool = True) -> dict[str, Any]:
    workflow = SimpleNamespace(dryrun=False, non_local_exec=is_cluster, remote_exec=False)
    rule = SimpleNamespace(
        name="rule", workflow=workflow, expand_resources=lambda: ResourceList(fromdict=values)
    )
    join_options([rule])
    return dict(rule.expand_resources().items())


@pytest.mark.parametrize(
    ("site", "joined"),
    [
        ("", OURS),
        ("--exclude=node7", f"--exclude=node7 {OURS}"),
        ("--signal=B:TERM@10", f"--signal=B:TERM@10 {OURS}"),
        ("--signal=USR1@900", f"{OURS} --signal=USR1@900"),
    ],
)
def test_the_last_signal_is_one_on_which_a_training_saves(site: str, joined: str) -> None:
    values = {"sbatch_options": OURS} | ({"slurm_extra": site} if site else {})
    assert joined_resources(values) == {"slurm_extra": joined}


@pytest.mark.parametrize(
    ("gres", "gpus", "expected"),
    [
        ("gpu:1", 1, {"gres": "gpu:1", "gpu": 0}),
        ("gpu:a100:2", 0, {"gres": "gpu:a100:2", "gpu": 0}),
        ("gpu", 4, {"gres": "gpu:4", "gpu": 0}),
        ("gpu:2080ti", 1, {"gres": "gpu:2080ti:1", "gpu": 0}),
        ("gpu", 0, {"gpu": 0}),
        ("scratch:10G", 1, {"gres": "scratch:10G", "gpu": 1}),
    ],
)
def test_a_gres_for_gpus_replaces_ours(gres: str, gpus: int, expected: dict[str, Any]) -> None:
    values = {"gres": gres, "gpu": gpus}
    assert joined_resources(values) == expected
    assert joined_resources(values, is_cluster=False) == values


def test_a_gres_counts_the_gpus_of_one_node() -> None:
    values = {"gpu": 4, "gpu_model": "a100", "nodes": 2, "sbatch_options": f"{OURS} --gpus-per-node=2"}
    expected = {"gres": "gpu:2", "gpu": 0, "nodes": 2, "slurm_extra": OURS}
    assert joined_resources(values | {"gres": "gpu"}) == expected
    with pytest.raises(WorkflowError, match="needs 2 GPUs on a node, but the profile's gres is gpu:1"):
        joined_resources(values | {"gres": "gpu:1"})


@pytest.mark.parametrize(
    ("rule", "obstacle", "setting"),
    [
        ("pretrain_stage2", Obstacle.TIME, "jobs.pretrain_stage2.runtime_minutes"),
        ("render_pairs_other", Obstacle.TIME, "jobs.render.runtime_minutes"),
        ("try_finetune", Obstacle.TIME, "jobs.features.runtime_minutes"),
        ("try_pretrain_stage1", Obstacle.GPUS, "jobs.pretrain_stage1.gpus"),
        ("audit", Obstacle.MEMORY, "mem_mb of audit under set-resources"),
        ("embed", Obstacle.TIME, "runtime of embed under set-resources"),
        ("embed", Obstacle.CORES, "embed under set-threads"),
    ],
)
def test_the_hint_names_the_setting_of_the_rule(rule: str, obstacle: Obstacle, setting: str) -> None:
    assert cure(job_of(rule), obstacle).startswith(f"lower {setting} in ")


def test_the_time_limits_of_partitions(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    pretend(tmp_path, monkeypatch, sinfo="printf '%s\\n' 'a*|30:00' 'b|4:00:00' 'c|2-01:00:00' 'd|infinite'")
    minutes = {name: partition.minutes for name, partition in partitions().items()}
    assert minutes == {"a": 30, DEFAULT_PARTITION: 30, "b": 240, "c": 2940, "d": float("inf")}
    pretend(tmp_path, monkeypatch, sinfo="printf '%s\\n' 'a*|30:00|8000' 'a*|30:00|64000'")
    assert partitions()["a"].memory_mb == 64000
    pretend(tmp_path, monkeypatch, sinfo="exit 1")
    assert partitions() == {}
