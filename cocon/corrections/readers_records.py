"""Converts the fingerprints of tracks and sensors in the records of data sets that were begun before 0.13.0.

These covered less than today's: those of recordings up to 0.9.0, and those of clips up to 0.12.0. One is
converted only if today's reading of the files gives it again, so a changed file still repeats its jobs.
"""

from dataclasses import replace
from typing import Any

from cocon.corrections.correction import StoredResult
from cocon.corrections.readers_listing import project_of
from cocon.datasets.known.files import whole_id
from cocon.files import fingerprint
from cocon.registry.views import SIGNAL
from cocon.signals.clock import SignalFile
from cocon.workflow.project import Project
from cocon.workflow.records.retraining import LIMIT
from cocon.workflow.records.store import read
from cocon.workflow.stages.observed import identity
from cocon.workflow.stages.time_step import time_step

_TRAINING = "training signals"
#: In the record of a pretraining, the name of a view follows.
_OF_VIEW = f"{_TRAINING}."


def upgraded_record(result: StoredResult) -> dict[str, Any]:
    """Return the entries of a result's record that have another value today, by dotted key.

    Raises:
        CoConError: the data set cannot be listed.
    """
    entries = {key: str(value) for key, value in result.made_with.items() if _names_signals(key)}
    if not entries or not result.began_before("0.13.0"):
        return {}
    project = project_of(result.config)
    split = result.made_with.get("split", "")
    successors: dict[str, str] = {}
    for dataset in {result.dataset, result.config.trained_on(result.dataset)}:
        successors |= _successors(project, dataset, split)

    upgraded = {}
    for key, value in entries.items():
        former = value.rpartition(" ")[2]  # a scale may be from "the files FINGERPRINT"
        if former in successors:
            upgraded[key] = value.removesuffix(former) + successors[former]
    views = {key.removeprefix(_OF_VIEW): value for key, value in entries.items() if key.startswith(_OF_VIEW)}
    if _keeps_encoders(project, result.dataset, views):
        upgraded |= {_OF_VIEW + view: identity(project, result.dataset, view, split) for view in views}
    return upgraded


def _names_signals(key: str) -> bool:
    return key.startswith(_OF_VIEW) or key.endswith(("signals", "scale from"))


def _successors(project: Project, dataset: str, split: str) -> dict[str, str]:
    """Return today's fingerprint by the former one, for each view and each choice of its files."""
    section = project.config.datasets[dataset]
    listing = replace(project.lists.listing(dataset), pretrained=project.lists.pretrained(dataset))
    successors: dict[str, str] = {}
    for view in project.config.stored_signals_of(dataset):
        files, layout = listing.observed[view.removesuffix(SIGNAL)]
        for chosen in {"", split, section.pretrained_on(section.first_split)}:
            names = files.keys() & listing.pretrained_on(chosen) if chosen else files
            contents = {name: _former_identity(files[name]) for name in names}
            former = fingerprint([contents, layout, time_step(project, dataset)])
            successors[former] = identity(project, dataset, view, chosen)
    return successors


def _former_identity(file: SignalFile) -> list[object]:
    """Return what identified a file. Later releases have only appended to it."""
    return file.identity()[:3]


def _keeps_encoders(project: Project, dataset: str, recorded: dict[str, str]) -> bool:
    """Return whether a pretraining with these fingerprints by view has lost too few files to be repeated.

    The entry on its videos goes on counting the clips that are new.
    """
    folder = project.config.results / project.config.original_of(dataset) / "pretrained_on"
    noted = read(folder / f"{fingerprint([_TRAINING, recorded])}.json")
    if not noted or recorded.keys() - set(project.config.stored_signals_of(dataset)):
        return False
    observed = sorted(project.lists.listing(dataset).observed.items())
    layouts = [(view, layout) for view, (_, layout) in observed]
    if noted["form"] != fingerprint([layouts, time_step(project, dataset)]):
        return False
    contents = set()
    for video in project.lists.pretrained(dataset):
        name = video.id if any(video.id in view.files for _, view in observed) else whole_id(video)
        identities = [_former_identity(view.files[name]) for _, view in observed if name in view.files]
        contents.add(fingerprint(identities) + (video.id.removeprefix(name) if identities else ""))
    gone = set(noted["trained"]) - contents
    return len(gone) < LIMIT * len(noted["trained"])
