"""Turns the plain functions of :mod:`cocon.workflow` into the inputs and parameters of rules."""

import inspect
import os
from collections import defaultdict
from collections.abc import Callable
from functools import cache
from typing import Any

from snakemake.io import ancient

from cocon.planning.sharing import Share
from cocon.wiring import checked
from cocon.wiring.session import Session
from cocon.workflow.jobs import GIVEN_ENCODERS, Job
from cocon.workflow.stages.input_folders import common_folder

RuleFunction = Callable[..., Any]
"""A function that Snakemake calls for each job, with its wildcards and, by name, its input or output."""


class Bindings:
    """Adapts functions to the rules of a session.

    The parameters of an adapted function are filled by name: from the job's wildcards, from the ``fixed``
    keywords of the rule, and with ``project``, ``config``, ``session`` and ``conda`` (whether it is used).
    """

    def __init__(self, session: Session) -> None:
        self._session = session
        self._check_section = cache(checked(session.config.check))
        self._job_function = cache(self._bind_job)
        self._named_inputs: dict[object, set[str]] = defaultdict(set)

    def from_wildcards(self, function: Callable[..., Any], **fixed: Any) -> RuleFunction:
        """Return a function of the wildcards that calls ``function``."""
        session = self._session
        parameters = inspect.signature(function).parameters
        call = checked(function)

        def call_with(wildcards: Any) -> Any:
            values = {
                "project": session.project,
                "config": session.config,
                "session": session,
                "conda": session.machine.uses_conda,
                **dict(wildcards.items()),
                **fixed,
            }
            for kind in ("dataset", "ablation"):
                if kind in values:  # a faulty section of the configuration stops only the jobs that need it
                    self._check_section(f"{kind}s.{values[kind]}")
            return call(**{name: values[name] for name in parameters if name in values})

        return with_signature(call_with)

    def per_view(self, function: Callable[..., Any], **fixed: Any) -> RuleFunction:
        """Like :meth:`from_wildcards`, but call the function only once for all shards of a view."""
        bound = self.from_wildcards(function, **fixed)
        cached = cache(lambda items: bound(dict(items)))

        def call_with(wildcards: Any) -> Any:
            return cached(tuple((name, value) for name, value in wildcards.items() if name != "shard"))

        return with_signature(call_with)

    def share_of(self, function: Callable[..., Share], field: str, **fixed: Any) -> RuleFunction:
        """Return a function of the wildcards that gives one field of a job's share of a GPU."""
        share = self.per_view(function, **fixed)
        return with_signature(lambda wildcards: getattr(share(wildcards), field))

    def gpu_resources(self, function: Callable[..., Share], **fixed: Any) -> dict[str, RuleFunction]:
        """Return the resources ``jobs_per_gpu`` and ``gpu_mb``, which ``cocon lease`` gets as options."""
        return {field: self.share_of(function, field, **fixed) for field in ("jobs_per_gpu", "gpu_mb")}

    def input_of(self, function: Callable[..., Job], kind: str) -> RuleFunction:
        """Return the input function for one kind of files of the job that ``function`` returns."""
        job_function = self._job_function(function)
        workflow = self._session.workflow
        self._named_inputs[function].add(kind)

        def files_of(wildcards: Any) -> Any:
            job = job_function(wildcards)
            files = job.inputs.get(kind, [])
            if kind in ("encoder", "encoders", "start"):
                # Of given encoders the content counts, and not the time of their copy.
                return ancient(files) if GIVEN_ENCODERS in job.depends else files
            may_hide_inputs = workflow.is_main_process and not workflow.touch
            if may_hide_inputs and kind in job.ignored_inputs(self._session.reruns.is_forced):
                return []
            files = self.stored(files) if kind == "shards" else files
            if may_hide_inputs and kind in job.ancient_inputs(self._session.reruns.is_forced):
                return ancient(files)
            return files

        return with_signature(files_of)

    def rerun_marker(self, function: Callable[..., Job], **fixed: Any) -> RuleFunction:
        """Return the input function that repeats a job whose results are out of date or damaged."""
        job_function = self._job_function(function, **fixed)

        def marker(wildcards: Any) -> list[str]:
            job = job_function(wildcards)
            unnamed = {kind for kind, files in job.inputs.items() if files} - self._named_inputs[function]
            assert not unnamed, f"the rule {function.__name__} must name its inputs {unnamed}"
            return self._session.reruns.marker_if_changed(job) or self._session.repairs.marker_of_job(job)

        return with_signature(marker)

    def options_of(self, function: Callable[..., Job], **fixed: Any) -> RuleFunction:
        """Return the parameter with the options of a job's command."""
        job_function = self._job_function(function, **fixed)
        return with_signature(lambda wildcards: job_function(wildcards).options)

    def record_of(self, function: Callable[..., Job], **fixed: Any) -> RuleFunction:
        """Return the parameter ``record``: the shell command that writes a job's record."""
        job_function = self._job_function(function, **fixed)

        def record(wildcards: Any, output: Any) -> str:
            return self._session.project.records.command(job_function(wildcards), output)

        self._session.reruns.register(record, job_function)
        return with_signature(record)

    def stored(self, paths: str | list[str]) -> Any:
        """Return one or several shards as files of a rule; with ``shard_storage``, as objects in it."""
        if not self._session.config.shard_storage:
            return paths
        if isinstance(paths, str):
            return self._session.storage(paths)
        return [self._session.storage(path) for path in paths]

    def files_by_view(self, wildcards: Any, input: Any) -> list[str]:
        """Return the inputs of the kind ``views`` as arguments of the form VIEW=FILE."""
        views = self._session.config.views_of(wildcards.dataset).of_row(wildcards.pretraining)
        return [f"{view}={file}" for view, file in zip(views, input.views, strict=True)]

    def growing(self, **resources: int | RuleFunction) -> dict[str, RuleFunction]:
        """Return ``mem_mb`` or ``runtime``, which ``Attempts`` raises on a cluster. Here, memory grows."""
        return {name: self._grow(name, amount) for name, amount in resources.items()}

    def _grow(self, name: str, amount: int | RuleFunction) -> RuleFunction:
        def amount_at(wildcards: Any, attempt: int, rulename: str) -> int:
            first: int = amount(wildcards) if callable(amount) else amount
            if name == "runtime":  # the limit of `jobs.features` also applies to rules without their own
                job = self._session.config.jobs.features
                return min(first, job.runtime_minutes) if job.has_time_limit else first
            requests = self._session.machine.largest_requests
            requests[rulename] = max(first, requests[rulename])
            return attempt * first

        return with_signature(amount_at)

    def _bind_job(self, function: Callable[..., Job], **fixed: Any) -> RuleFunction:
        """Build each job once, for its inputs, options and record together."""
        return self.from_wildcards(cache(function), **fixed)


def with_signature(function: RuleFunction) -> RuleFunction:
    """Store a function's signature on it; Snakemake asks for that often, which costs more than the calls."""
    function.__signature__ = inspect.signature(function)  # type: ignore[attr-defined]
    return function


@with_signature
def shards_folder(wildcards: Any, input: Any) -> str:
    """Return the folder that has a subfolder of shards per view, or "" if the job reads no shards."""
    return common_folder(map(os.path.dirname, input.shards)) if input.shards else ""


def output_folder(wildcards: Any, output: Any) -> str:
    """Return the folder of a job's first output."""
    return str(os.path.dirname(output[0]))
