"""Finds the files that CoCon has made, and that no result depends on. A run does nothing for their lack."""

import filecmp
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from cocon.datasets.manifest import read_manifest
from cocon.datasets.public.get import kept_archives, unpacked_among
from cocon.errors import CoConError
from cocon.registry.pretrainings import STAGE2_FOLDER
from cocon.registry.rules import RunStage, rule_named
from cocon.workflow.watch.journal import read_runs

#: The folders of a data set with encoders of their own: itself, and those of further seeds and splits.
_RUNS = ("", "seed*/", "split*/", "seed*/split*/")
_CHECKPOINTS = ("step_*.pt", "step_*.pt.damaged", "best.pt")
_READING_VIDEOS = (RunStage.VIDEOS, RunStage.SMOKE_TEST, RunStage.VIEWS)


class Kind(NamedTuple):
    """A kind of spare files.

    Attributes:
        what: they are.
        cost: what their deletion means.
        find: yields them, given the folders of data sets that no run is using.
        is_cheap: whether they are deleted unless the user names kinds.
        is_shared: whether they lie outside the results, so that any run may use them.
    """

    what: str
    cost: str
    find: Callable[[Sequence[Path]], Iterator[Path]]
    is_cheap: bool = True
    is_shared: bool = False


def _matching(datasets: Sequence[Path], pattern: str) -> Iterator[Path]:
    for dataset in datasets:
        for run in _RUNS:
            yield from sorted(dataset.glob(run + pattern))


def _finished_states(datasets: Sequence[Path]) -> Iterator[Path]:
    for name in _CHECKPOINTS:
        yield from _matching(datasets, f"*/.state/finished/*/{name}")


def _unfinished_states(datasets: Sequence[Path]) -> Iterator[Path]:
    for name in _CHECKPOINTS:
        yield from _matching(datasets, f"*/.state/*/{name}")


def _second_copies(datasets: Sequence[Path]) -> Iterator[Path]:
    """Yield what stage 2 has written, where the rule ``encoder`` has an equal copy of all of it."""
    for folder in _matching(datasets, f"pretrain/*/{STAGE2_FOLDER}"):
        encoders = sorted(folder.glob("*.safetensors"))
        marks = list(folder.glob(".snakemake_timestamp"))
        names = [encoder.name for encoder in encoders]
        equal, _, _ = filecmp.cmpfiles(folder, folder.parent, names, shallow=False)
        # A folder that stayed for a user's file would look like a training without encoders.
        if equal == names and {*folder.iterdir()} == {*encoders, *marks}:
            yield from [*encoders, *marks]


def _videos_by_store(datasets: Sequence[Path]) -> dict[Path, set[Path]]:
    """Return the videos that some data sets list, by the folder of archives beside them."""
    by_store: dict[Path, set[Path]] = {}
    for dataset in datasets:
        with suppress(CoConError):
            for video in read_manifest(dataset / "manifest.csv"):
                # data/<name>/videos/<class>/<file>
                store = video.path.parent.parent.parent / "archives"
                by_store.setdefault(store, set()).add(video.path)
    return by_store


def _archives(datasets: Sequence[Path]) -> Iterator[Path]:
    for store in sorted(Path("data").glob("*/archives")):
        yield from kept_archives(store)


def _extracted_videos(datasets: Sequence[Path]) -> Iterator[Path]:
    """Yield the unpacked videos of data sets with a result, unless another has yet to extract them."""
    newest = {name: run for run in reversed(read_runs()) for name in run.datasets}
    unfinished = {
        job.dataset
        for name, run in newest.items()
        for job in run.jobs.values()
        if job.dataset == name and not job.is_done and rule_named(job.rule).stage in _READING_VIDEOS
    }
    extracted = [folder for folder in datasets if folder.name not in unfinished and _has_results(folder)]
    awaited = _videos_by_store([folder for folder in datasets if folder not in extracted])
    for store, videos in _videos_by_store(extracted).items():
        yield from unpacked_among(store, sorted(videos - awaited.get(store, set())))


def _has_results(dataset: Path) -> bool:
    """Return whether a data set has got past its extraction."""
    return any(dataset.glob("evaluation/*/*/*.json")) or any(dataset.glob("pretrain/*/log.jsonl"))


KINDS = {
    "states": Kind(
        "the last checkpoints of finished trainings",
        "if you raise their epochs, they begin again at the first",
        _finished_states,
    ),
    "copies": Kind(
        "second copies of the encoders of stage 2",
        "an encoder that you lose or damage has to be trained again",
        _second_copies,
    ),
    "archives": Kind(
        "downloaded archives that are unpacked",
        "videos that you delete have to be downloaded again",
        _archives,
        is_shared=True,
    ),
    "unfinished": Kind(
        "the checkpoints of stopped trainings",
        "these begin again at their first epoch",
        _unfinished_states,
        is_cheap=False,
    ),
    "videos": Kind(
        "unpacked videos of public datasets, whose views are stored",
        "another view or setting of the extraction needs their download again",
        _extracted_videos,
        is_cheap=False,
        is_shared=True,
    ),
}


def delete(files: Sequence[Path]) -> None:
    """Delete some files, and the folders that are empty then."""
    for file in files:
        file.unlink(missing_ok=True)
    for folder in {file.parent for file in files}:
        with suppress(OSError):
            folder.rmdir()
