"""A plan as a document, and as tables for a terminal."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain
from typing import Any

from cocon.grouping import grouped
from cocon.machine.gpu.errors import gibibytes
from cocon.planning.stages import Plan, PlannedJobs, hours
from cocon.registry.pretrainings import RANDOM
from cocon.text.terminal import aligned


def document_of(plan: Plan, cores: int) -> dict[str, Any]:
    """Return the output of ``cocon plan`` as JSON-like values; times in hours."""
    stages = replace(plan, cores=cores).stages()
    longest = [max(stage, key=lambda jobs: jobs.seconds) for stage in stages]
    return {
        "dataset": plan.dataset,
        "cores": cores,
        "gpus": plan.gpus,
        "hours": sum(hours(stage, cores, plan.gpus) for stage in stages),
        **_sums([jobs for stage in stages for jobs in stage]),
        "stages": [{"stage": name, **row} for name, row in rows_of(stages).items()],
        "critical_path": [{"step": jobs.name, "hours": jobs.seconds / 3600} for jobs in longest],
        "critical_hours": sum(jobs.seconds for jobs in longest) / 3600,
        "gpu_memory": _gpu_memory(plan),
        "assumed": list(_assumed(plan)),
    }


def rows_of(stages: Sequence[Sequence[PlannedJobs]]) -> dict[str, dict[str, float]]:
    """Return the jobs, hours and bytes in each row of an estimate's table."""
    rows = grouped(chain(*stages), lambda jobs: jobs.row)
    return {
        name: {"longest_job": max(jobs.seconds for jobs in row) / 3600, **_sums(row)}
        for name, row in rows.items()
    }


def _gpu_memory(plan: Plan) -> dict[str, Any] | None:
    """Return the least GPU memory that the largest training needs, and the key that sets it."""
    need = plan.gpu_memory(bf16=True)
    without = plan.gpu_memory(bf16=False)
    if need is None or without is None:
        return None
    key = f"recipes.{plan.config.datasets[plan.dataset].recipe}.{need.key}"
    return {"bytes": need.bytes, "bytes_without_bf16": without.bytes, "key": key}


def _sums(rows: list[PlannedJobs]) -> dict[str, float]:
    return {
        "jobs": sum(jobs.count for jobs in rows),
        "core_hours": sum(jobs.hours(gpu=False) for jobs in rows),
        "gpu_hours": sum(jobs.hours(gpu=True) for jobs in rows),
        "bytes": sum(jobs.bytes for jobs in rows),
    }


def _assumed(plan: Plan) -> Iterator[str]:
    """Yield a line for each assumption of the plan."""
    roles = plan.roles
    yield (
        f"{roles.videos:,} videos, {roles.pretrained:,} to pretrain on; per split {roles.train:,} to train "
        f"and {roles.test:,} to test, {plan.windows} windows each: {roles.source}"
    )
    yield from plan.notes()
    if plan.trainings > 1:
        yield f"{plan.trainings} pretrainings: every split has encoders of its own (pretrain_split)"
    for name in sorted(plan.runs.keys() - {RANDOM}):
        epochs, steps = plan.length(name)
        yield f"{name} trains for {epochs:,} epochs of {steps:,} steps"
    measured = plan.measured
    yield from dict.fromkeys(measured.assumed)
    if measured.job_seconds:
        yield f"a run's smoke test has measured its extraction, and {', '.join(measured.job_seconds)}"
    elif measured.step_seconds:
        yield "training steps measured here, with frames in memory: the disks and the decoder keep up"
    else:
        yield f"NOT MEASURED: a GPU sustains {plan.gpu_tflops:g} x 10^12 operations a second (--gpu-tflops)"
    if plan.gpus and not any(cost.on_gpu for cost in measured.per_frame.values()):
        yield "no view was measured on a GPU: its backends run on CPUs, or this machine has no GPU"
    yield "n processes or threads are n times as fast as one"
    yield "fine-tuning a clip costs what pretraining it alone costs"
    yield "linear probe and retrieval have typical speeds, and the probe needs all of its max_iterations"
    yield "a stage begins when the one before is done; ensembles, audit, report and model take no time"
    if frozen := plan.config.views_of(plan.dataset).frozen:
        yield f"the features of {', '.join(frozen)} are read from the shards, and take no time"
    if plan.encoders_from:
        yield f"the encoders are those of {plan.encoders_from}, which has a plan of its own"


def table_of(rows: Mapping[str, Mapping[str, float]]) -> str:
    """Format the result of :func:`rows_of` for a terminal."""
    lines = [["stage", "jobs", "longest job", "core hours", "GPU hours", "size"]]
    for name, row in rows.items():
        longest = format_hours(row["longest_job"]) if "longest_job" in row else ""
        work = [_amount(row[key]) for key in ("core_hours", "gpu_hours")]
        size = f"{_amount(row['bytes'] / 1e9)} GB" if row["bytes"] else ""
        lines.append([name, f"{row['jobs']:,}", longest, *work, size])
    filled_columns = [column for column in zip(*lines, strict=True) if any(column[1:])]
    return aligned(list(zip(*filled_columns, strict=True)))


def _amount(number: float) -> str:
    """Format hours or GB so that a small amount does not look like none, which is left empty."""
    if number >= 1:
        return f"{number:,.1f}"
    if number >= 0.01:
        return f"{number:.2f}"
    return "<0.01" if number else ""


def tables(document: dict[str, Any]) -> str:
    """Format the result of :func:`document_of` for a terminal."""
    path = [
        f"{part['step']} {format_hours(part['hours'])}" for part in document["critical_path"] if part["hours"]
    ]
    memory = []
    if need := document["gpu_memory"]:
        memory.append(
            f"memory of each GPU: at least {gibibytes(need['bytes'])}, below compute capability 8.0 "
            f"{gibibytes(need['bytes_without_bf16'])}; set by {need['key']}"
        )
    return "\n".join(
        [
            table_of({row["stage"]: row for row in document["stages"]} | {"all": document}),
            f"on {document['cores']} cores and {document['gpus']} GPUs: {format_hours(document['hours'])}",
            f"on any number of machines: {format_hours(document['critical_hours'])}, by {', '.join(path)}",
            *memory,
            "assumed:",
            *(f"  {line}" for line in document["assumed"]),
        ]
    )


def format_hours(time: float) -> str:
    """Format hours as minutes, hours or days, whichever reads best."""
    if time >= 48:
        return f"{time / 24:,.1f} days"
    if time >= 1:
        return f"{time:.1f} h"
    return f"{60 * time:.1f} min" if 60 * time >= 0.1 else "<0.1 min"
