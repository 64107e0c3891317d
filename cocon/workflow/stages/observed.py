"""The job that stores tracks or a sensor in a shard."""

import contextlib
import logging
from dataclasses import replace
from functools import lru_cache
from pathlib import Path

from cocon.config.keys_read import Document
from cocon.errors import ShardError
from cocon.files import fingerprint
from cocon.registry.forms import CLIPS
from cocon.registry.views import SIGNAL
from cocon.shards.signals import SHARD, SignalShard
from cocon.signals.measures import Measures
from cocon.versions import STAGES
from cocon.workflow.jobs import Job, changed_keys
from cocon.workflow.project import Project
from cocon.workflow.records.store import read
from cocon.workflow.stages.scales import TrainedEncoder, given_encoder, kept_encoder
from cocon.workflow.stages.time_step import time_step

log = logging.getLogger(__name__)


def extract_signals(project: Project, dataset: str, view: str) -> Job:
    """Return the job that stores one tracker or sensor, the ``view``, of a data set in a shard."""
    section = project.config.datasets[dataset]
    scale_from, scale_options = _scale(project, dataset, view)
    return project.job(
        project.paths.among_results(dataset, view, SHARD),
        f"{view} of {dataset}",
        {},
        {
            "version": STAGES["signals"],
            "signals": identity(project, dataset, view),
            "training signals": identity(project, dataset, view, section.pretrained_on(section.first_split)),
            "scale from": scale_from,
            "evaluation": {"time_step": time_step(project, dataset)},
        },
        settings=changed_keys(section),
        time_step=time_step(project, dataset),
        **scale_options,
    )


@lru_cache
def _scale(project: Project, dataset: str, view: str) -> tuple[str, Document]:
    """Return whose scale a view is stored on: in words for its record, and as options of the command."""
    source = project.config.trained_on(dataset)
    section = project.config.datasets[source]
    name = view.removesuffix(SIGNAL)
    encoder = given_encoder(project, source, name)
    scale_from = f"the encoder {fingerprint(encoder.extraction)}" if encoder else "its own files"
    options: Document = {}
    is_trained_here = name in section.observed and not section.encoders
    if is_trained_here and source != dataset and not encoder:
        scale_from = f"the files {extract_signals(project, source, view).depends['training signals']}"
        options = {"training_settings": changed_keys(section)}

    def training_files(split: str) -> Document:
        return {"training signals": {view: identity(project, source, view, split)}}

    record = read(project.records.path(f"{dataset}/shards/{view}/{SHARD}.h5")).get("with", {})
    is_unchanged = record.get("scale from", scale_from) == scale_from
    if is_trained_here and is_unchanged:
        encoder = kept_encoder(project, source, name, training_files) or encoder
    if encoder:
        options = {"encoder": encoder.path}
        has_same_files = record.get("signals") == identity(project, dataset, view)
        _check_scale(project, dataset, view, encoder, is_kept=is_unchanged and has_same_files)
    return scale_from, options


def _check_scale(project: Project, dataset: str, view: str, encoder: TrainedEncoder, is_kept: bool) -> None:
    """Warn if the encoder's scale cannot apply, and redo a shard that ``is_kept`` and has another."""
    name = view.removesuffix(SIGNAL)
    trained = Measures.model_validate(encoder.extraction)
    if not trained.layout.holds(project.lists.listing(dataset).observed[name].layout):
        log.warning(f"{name} has different points or channels from {encoder.path}, so it gets its own scale")
        return
    with contextlib.suppress(ShardError):  # it is in a storage, or is reported by the jobs that read it
        shards = Path(project.paths.among_results(dataset, view, SHARD)).parents[1]
        if is_kept and SignalShard(shards, view).measures.subject != trained.subject:
            fault = f"it is stored on a different scale from the one {encoder.path} was trained on"
            project.records.note([f"{dataset}/shards/{view}/{SHARD}.h5"], {"fault": fault})


def observed_settings(project: Project, dataset: str) -> Document:
    """Return what a model or an export is told about the extra modalities; nothing if there are none."""
    section = project.config.datasets[dataset]
    if not section.observed:
        return {}
    observed = changed_keys(section)["observed"]
    for name, keys in observed.items():
        if not section.model_may_use(name):
            keys["training_only"] = True
    settings = {"observed": observed, "untrimmed": section.form != CLIPS}
    if namings := project.lists.listing(dataset).namings:
        settings["namings"] = {view: changed_keys(naming) for view, naming in namings.items()}
    return settings


def identity(project: Project, dataset: str, view: str, split: str = "") -> str:
    """Return a fingerprint of the files of a view and their clocks.

    Their content counts, and not their time: trackers write all files again, and projects are copied.

    With a ``split``, only the recordings that it pretrains on count.
    """
    listed = project.lists.listing(dataset)
    files, layout = listed.observed[view.removesuffix(SIGNAL)]
    # A round of labelling moves clips into the test, and keeps their pretraining.
    listed = replace(listed, pretrained=project.lists.pretrained(dataset))
    names = files.keys() & listed.pretrained_on(split) if split else files
    contents = {name: files[name].identity() for name in names}
    return fingerprint([contents, layout, time_step(project, dataset)])
