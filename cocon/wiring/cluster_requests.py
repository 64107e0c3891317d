"""What a job or a group of jobs asks of a cluster, and the settings that change it.

In this module, a ``job`` is one of Snakemake's, or a group that it submits as one.
"""

import re
from typing import Any, NamedTuple, Self

from cocon.errors import ConfigError
from cocon.machine.slurm_reasons import Obstacle
from cocon.registry.rules import RULES, rule_named
from cocon.text.words import counted

#: a value of the resource ``gres`` that names GPUs, such as gpu, gpu:2 or gpu:a100:2
GPU_GRES = re.compile(r"(?P<kind>gpu(?::(?!\d+$)[\w.]+)?)(?::(?P<count>\d+))?")

#: the section of ``jobs`` from which a rule takes its resources
_SECTIONS = {
    "render": "render",
    "try_extract": "extract",
    "extract_in_one_pass": "extract",
    "extract": "extract",
    "extract_persons": "extract",
    "pretrain_stage1": "pretrain_stage1",
    "pretrain_stage2": "pretrain_stage2",
    "features": "features",
    "instants": "features",
    "finetune": "finetune",
    "evaluate_finetuned": "finetune",
}
#: for each amount that can be too large: its resource, and its key in a section of ``jobs``
_AMOUNTS = {
    Obstacle.TIME: ("runtime", "runtime_minutes"),
    Obstacle.MEMORY: ("mem_mb", "memory_mb"),
    Obstacle.CORES: ("_cores", "threads"),
    Obstacle.NODES: ("nodes", "nodes"),
    Obstacle.GPUS: ("gpu", "gpus"),
}
_SITE_HINTS = {
    Obstacle.OPTION_FOR_GPUS: "set `gres: gpu` under default-resources in the profile",
    Obstacle.PARTITION: "ask for less under jobs in your settings, or correct the profile's slurm_partition, "
    "constraint, gpu_model or gres; `sinfo -o '%P %l %c %m %G %f'` shows what there is",
    Obstacle.ACCESS: "correct slurm_account, slurm_partition or qos in the profile",
}


class Request(NamedTuple):
    """What a job asks for; GPUs, cores and memory on each of its nodes. What is not known is 0."""

    nodes: int
    gpus: int
    cores: int
    memory_mb: int
    minutes: int

    @classmethod
    def of(cls, job: Any) -> Self:
        """Return the request that the executor makes of a job's resources."""
        nodes = _amount(job, "nodes") or 1
        gres = GPU_GRES.fullmatch(str(job.resources.get("gres", "")))
        gpus = int(gres["count"] or 1) if gres else _amount(job, "gpu") // nodes
        cores = _amount(job, "cpus_per_task") or gpus * _amount(job, "cpus_per_gpu") or job.threads
        memory_mb = cores * _amount(job, "mem_mb_per_cpu") or _amount(job, "mem_mb")
        return cls(nodes, gpus, cores, memory_mb, _amount(job, "runtime"))

    def __str__(self) -> str:
        parts = [counted(self.gpus, "GPU")] if self.gpus else []
        parts += [counted(self.cores, "core"), f"{self.memory_mb} MB"]
        where = f" on each of {self.nodes} nodes" if self.nodes > 1 else ""
        return f"{', '.join(parts)}{where} for {counted(self.minutes, 'minute')}"


def _amount(job: Any, resource: str) -> int:
    """Return a resource that is a number. One that depends on a missing input is a text until it is known."""
    value = job.resources.get(resource)
    return max(0, value) if isinstance(value, int) else 0


def members_of(job: Any) -> list[Any]:
    """Return the jobs of a group, or the job itself."""
    return list(job) if job.is_group() else [job]


def cannot_start(job: Any, obstacle: Obstacle, words: str) -> ConfigError:
    """Return the error for a job of which SLURM has said in these ``words`` that it can never start."""
    return ConfigError(f"SLURM cannot start {job.name} with {Request.of(job)}: {words}", cure(job, obstacle))


def cure(job: Any, obstacle: Obstacle) -> str:
    """Return the setting to change so that a job can start."""
    if obstacle in _SITE_HINTS:
        return _SITE_HINTS[obstacle]
    resource, key = _AMOUNTS[obstacle]
    largest = max(members_of(job), key=lambda member: _amount(member, resource))
    rule = largest.rule.name
    section = _section_of(rule, obstacle)
    overwritten = largest.rule.workflow.resource_settings
    if obstacle is Obstacle.CORES and (not section or rule in overwritten.overwrite_threads):
        setting = f"{rule} under set-threads in the profile"
    elif not section or resource in overwritten.overwrite_resources.get(rule, {}):
        setting = f"{resource} of {rule} under set-resources in the profile"
    else:
        setting = f"jobs.{section}.{key} in your settings"
    limits = "; `sinfo -o '%P %l'` shows the limits" if obstacle is Obstacle.TIME else ""
    return f"lower {setting}, or choose another slurm_partition{limits}"


def _section_of(rule: str, obstacle: Obstacle) -> str:
    """Return the section of ``jobs`` that sets an amount of a rule, or "" if only a profile can."""
    entry = rule_named(rule)
    if entry is RULES["render"]:  # each demo has rules of its own
        rule = "render"
    if obstacle is Obstacle.TIME:  # that of the features bounds all our rules that have none
        return _SECTIONS.get(rule, "features" if entry.stage else "")
    section = _SECTIONS.get(entry.stands_for or rule, "")
    if obstacle in (Obstacle.NODES, Obstacle.GPUS) and not rule_named(section).pretrains:
        return ""
    return section
