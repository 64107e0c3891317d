"""Working folders of users of earlier releases: rendered clips of two classes, and small networks.

0.1.0, 0.2.0
    ``snakemake eval_mine`` had finished. That of 0.1.0 has an unfinished training and exported encoders.
0.4.0
    Of ``cocon run clips/`` and ``cocon run export_clips``, with fine-tuned classifiers. Its table has columns
    of times, which this release ignored. ``embedded.npz`` and ``labels.csv`` are what its commands gave.
0.5.0
    Of ``cocon run clips/`` and of ``cocon run rec/ --table events.csv``, ranges of four recordings with the
    pretrained model dinov2; both with ``--configfile short.yaml``. It lacks Snakemake's folder.
    ``labels.csv``, ``timeline.csv`` and ``found.csv`` are what its commands gave, and ``used.json`` is what
    ``use.py`` printed.
0.6.0
    Of ``cocon run rec/ --table events.csv``, four whole recordings, and of ``cocon run flat/ --table
    labels.csv``, labelled after ``cocon suggest``; both with ``--configfile short.yaml --published-models
    none``. ``timeline.csv``, ``bouts.csv``, ``scores.npz`` and ``predicted.csv`` are what ``cocon predict``
    gave, and ``used.json`` is what ``use.py`` printed.
0.7.0
    Of ``cocon run rec/ --table events.csv --recipe recordings``, a rendered animal with a temporal network,
    and of ``cocon run clips/ --published-models none``; both with ``--configfile short.yaml``.
    ``timeline.csv`` and ``scores.npz`` are what ``cocon predict`` gave; ``use.py`` printed ``used.json``.
0.8.0
    The same two projects. The recordings have a time step of one frame, point events and overlaps, and their
    model has ONNX files. ``bouts.csv`` is what ``--summary`` gave.
0.9.0
    The same two projects, shorter and at a time step of 0.2 s, and a project of signals made by ``cocon run
    tracks/ --table events.csv --rate 10``. The models of recordings and of signals have format 4.
0.10.0
    The same three projects with models of format 5, and one of motifs made by ``cocon run unmarked/ --rate 10
    --motifs 4``. ``motifs.csv`` is what its model predicted, and ``next.csv`` what ``cocon suggest`` gave.
0.12.0
    The same four projects with smaller pictures and models of format 6, and one of paired clips made by
    ``cocon run paired/ --view side=side/ --view imu=imu/ --configfile paired_short.yaml``. Its encoder of rgb
    comes from the plugin ``mine.py``, and ``predicted.csv`` is what its model gave.
0.13.0
    The project of clips alone, with a model of format 7 and the fingerprints of its videos. ``labels.csv`` is
    what its model gave.
0.14.0
    The same clips, with ``--model-views rgb`` and a fine-tuned model of format 8. Its table follows the
    folders and has a column of notes; ``wave/4.mp4`` has left for ``aside/``.
0.15.0
    Eight clips of a moving pattern, 32 px wide, in rgb and flow. It has the known files and the balanced
    classifier, and each shard has its hidden link. ``labels.csv`` is what its model gave.
0.16.0
    The same clips and settings. It has the hashes of its videos and results, but none of folders.
0.17.0
    The same again, with a model of format 10. ``cocon adapt there/`` made ``adapted/`` of it, for the clips'
    negatives. ``adapted.csv`` is what that model gave for them.
0.18.0
    The same clips, and a project of several labels with a model of format 11, made by ``cocon run several/
    --table several_labels.csv --configfile several_short.yaml``. ``several_predicted.csv`` and
    ``several_scores.npz`` are what that model gave.
0.19.0
    The five kinds of project of 0.12.0, and ``cocon run tagged/ --table tags.csv`` with several labels. Each
    has one ledger of its files.
0.20.0
    The two projects of 0.18.0, with their stored defaults, kept runs and models of format 12.
0.21.0
    The same clips with ``labels.csv``, and two more projects with their settings. ``takes/`` has names such
    as ``walk_subject03_take1.mp4``, and both of its tested persons are also trained on; its report is left
    out to save space. ``flat/`` ran without labels, and then with ``--table saved.csv``, which its labelling
    page had saved in Chromium.

The landmarks of a classifier of recordings would be most of an archive. So their number was lowered in the
code of 0.7.0, 0.8.0 and 0.12.0 before it made these projects, as were the steps of the temporal network's
training. That changes no format.
"""

import atexit
import functools
import shutil
import tarfile
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TypeVar

import pytest

RELEASES = (
    *("0.1.0", "0.2.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0"),
    *("0.10.0", "0.12.0", "0.13.0", "0.14.0", "0.15.0", "0.16.0", "0.17.0", "0.18.0", "0.19.0"),
    *("0.20.0", "0.21.0"),
)
#: the arguments that name the paired clips of 0.12.0
PAIRED = "paired/ --view side=side/ --view imu=imu/"

Case = TypeVar("Case", str, tuple[str, ...])


def oldest_and_newest(cases: Sequence[Case]) -> list[object]:
    """Return the parameters of a test, with all but the first and the last release marked as thorough.

    A case is a release, or a tuple of a release, a command and anything else. Commands count apart if their
    first folders differ, so that each kind of project is still tested.
    """
    by_kind: dict[str, list[Case]] = {}
    for case in cases:
        kind = "" if isinstance(case, str) else case[1].partition("/")[0]
        by_kind.setdefault(kind, []).append(case)
    ends = {case for of_kind in by_kind.values() for case in (of_kind[0], of_kind[-1])}
    parameters: list[object] = []
    for case in cases:
        values = [case] if isinstance(case, str) else case
        parameters.append(pytest.param(*values, marks=() if case in ends else pytest.mark.thorough))
    return parameters


def begin_with(results: Path, release: str = "0.19.0") -> None:
    """Make a folder that of a data set which a release up to 0.19.0 has begun."""
    results.mkdir(parents=True, exist_ok=True)
    (results / "defaults.yaml").write_text(f"release: {release}\n")


def unpacked(release: str, folder: Path) -> Path:
    """The working folder of a release, below a new or empty folder."""
    shutil.copytree(_extracted(release).name, folder, symlinks=True, dirs_exist_ok=True)
    return next(folder.iterdir())


@functools.cache
def _extracted(release: str) -> TemporaryDirectory[str]:
    """Copying is several times faster than extracting."""
    folder = TemporaryDirectory()
    atexit.register(folder.cleanup)
    with tarfile.open(next(Path(__file__).parent.glob(f"{release}.tar.*"))) as archive:
        archive.extractall(folder.name, filter="data")
    return folder
