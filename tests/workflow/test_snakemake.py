"""What the workflow uses of Snakemake beyond its language is there."""

import functools
import inspect
import re
from pathlib import Path

from snakemake.api import Workflow
from snakemake.dag import DAG
from snakemake.scheduling.job_scheduler import JobScheduler
from snakemake.settings.types import (
    ConfigSettings,
    DAGSettings,
    DeploymentSettings,
    OutputSettings,
    ResourceSettings,
)

PARTS = {
    "scheduler": JobScheduler,
    "dag": DAG,
    "config_settings": ConfigSettings,
    "dag_settings": DAGSettings,
    "deployment_settings": DeploymentSettings,
    "output_settings": OutputSettings,
    "resource_settings": ResourceSettings,
}


source_of = functools.cache(inspect.getsource)


def has(owner: type, name: str) -> bool:
    """Whether its instances have this attribute."""
    return hasattr(owner, name) or bool(re.search(rf"^\s+(self\.)?{name}\b.*[:=]", source_of(owner), re.M))


def test_attributes_of_its_workflow_exist(repository: Path) -> None:
    files = [repository / "Snakefile", *(repository / "workflow" / "rules").glob("*.smk")]
    text = "\n".join(re.sub(r"#.*", "", path.read_text()) for path in files)
    used = set(re.findall(r"(?<![\w./])workflow\.(\w+)(?:\.(\w+))?", text))
    assert ("scheduler", "job_rate_limiter") in used
    for name, part in used:
        assert has(Workflow, name), name
        assert not part or has(PARTS[name], part), f"{name}.{part}"
    assert not has(Workflow, "something_else")
