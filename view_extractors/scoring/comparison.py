"""Score every installed backend, with its default settings, against the demo's ground truth.

Examples:
    view-extractors compare --manifest results/demo/manifest.csv --truth data/demo/truth
    view-extractors compare --manifest manifest.csv --truth truth --views flow
"""

import argparse
import tempfile
import time
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import NamedTuple

from cocon.errors import AssetError, CoConError
from cocon.files import output_file, write_json
from cocon.registry.backends import BACKENDS, FROM_FILES, Backend
from cocon.text.terminal import say
from view_extractors.base import Output, Resources
from view_extractors.pipeline.run import extract, from_manifest, from_names
from view_extractors.registry import extractor_of, to_install
from view_extractors.scoring.score import MEASURES, MEASURES_OF_SEVERAL, Figures, of_several, score

HELP = "score every installed backend against the demo's ground truth"


class Known(NamedTuple):
    """Paths of videos by id, and the folder that has the truth of each, ``<id>.npz``."""

    videos: dict[str, Path]
    truth: Path


@dataclass(frozen=True)
class Comparison:
    """The scores and the cost of one backend.

    Attributes:
        view: the view it makes.
        backend: its name.
        ms_per_frame: CPU time, decoding and writing included; on a GPU its time is not in it.
        figures: see :mod:`view_extractors.scoring.score`; empty if it did not run.
        absent: why it did not run; else empty.
        several: the figures of videos with several persons; empty if there are none of the view.
    """

    view: str
    backend: str
    ms_per_frame: float = 0.0
    figures: Figures = field(default_factory=dict)
    absent: str = ""
    several: Figures = field(default_factory=dict)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``view-extractors compare``."""
    parser.add_argument("--manifest", type=Path, required=True, help="CSV table with the columns id and path")
    parser.add_argument("--truth", type=Path, required=True, help="folder with one .npz file per video")
    parser.add_argument(
        "--two-persons",
        type=Path,
        metavar="DIR",
        help="folder of 'cocon render --persons 2': also compare masks and poses on its videos",
    )
    parser.add_argument(
        "--videos",
        type=int,
        default=6,
        metavar="N",
        help="number of videos of each set, evenly spread (default %(default)s)",
    )
    parser.add_argument("--views", nargs="+", choices=sorted(MEASURES), default=sorted(MEASURES))
    parser.add_argument("--output", type=output_file, help="also write the figures to this JSON file")
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> None:
    """Print the table; with ``--output`` write it as JSON."""
    if options.videos < 1:
        raise CoConError("--videos must be at least 1")
    listed = {key: row.path for key, row in from_manifest(options.manifest).items()}
    known = _choose_videos(options.videos, listed, options.truth, options.manifest)
    pairs = None
    if folder := options.two_persons:
        pairs = _choose_videos(options.videos, from_names([folder / "videos"]), folder / "truth", folder)
    rows = [
        _compare(entry, known, pairs, options)
        for view in options.views
        for entry in BACKENDS[view].values()
        if entry.name != FROM_FILES
    ]
    say(_table(rows))
    if options.output:
        document = {"videos": list(known.videos), "backends": [asdict(row) for row in rows]}
        write_json(options.output, document | ({"two_persons": list(pairs.videos)} if pairs else {}))


def _choose_videos(count: int, videos: Mapping[str, Path], truth: Path, source: Path) -> Known:
    """Return up to ``count`` evenly spaced videos among those that have a file in the folder ``truth``."""
    known = [(key, path) for key, path in videos.items() if (truth / f"{key}.npz").is_file()]
    if not known:
        raise CoConError(f"no video of {source} has ground truth in {truth}")
    count = min(count, len(known))
    return Known(dict(known[i * len(known) // count] for i in range(count)), truth)


def _compare(entry: Backend, known: Known, pairs: Known | None, options: argparse.Namespace) -> Comparison:
    """Extract the videos with a backend and score the result; ``pairs`` have several persons in a frame."""
    view = entry.view
    backend = entry.name
    resources = Resources(device=options.device)
    if advice := to_install(entry):
        return Comparison(view, backend, absent=f"not installed: {advice}")

    def scored(videos: Mapping[str, Path], truth: Path) -> tuple[float, dict[str, Figures]]:
        """Return the CPU milliseconds per frame, and the figures by view."""
        with tempfile.TemporaryDirectory() as folder:
            output = Output(extractor_of(view, f"{{backend: {backend}}}"), Path(folder) / view / "00000.h5")
            began = time.process_time()
            frames = extract(videos, [output], resources=resources, batch_size=options.batch_size).frames
            return 1000 * (time.process_time() - began) / frames, score(Path(folder), truth)

    try:
        scored(dict(list(known.videos.items())[:1]), known.truth)  # the first use loads or compiles
        ms_per_frame, figures = scored(*known)
        pair_figures = scored(*pairs)[1] if pairs and view in MEASURES_OF_SEVERAL else {}
    except AssetError as error:
        return Comparison(view, backend, absent=error.message)
    if view not in figures:
        raise CoConError(
            f"the ground truth in {known.truth} has several persons in a frame",
            "pass its folder as --two-persons, and the demo's truth to --truth",
        )
    if pairs and pair_figures and of_several(view) not in pair_figures:
        raise CoConError(
            f"the ground truth in {pairs.truth} has one person in a frame",
            "create others with `cocon render --persons 2`",
        )
    return Comparison(
        view, backend, ms_per_frame, figures[view], several=pair_figures.get(of_several(view), {})
    )


def _table(rows: Iterable[Comparison]) -> str:
    """Format a line per backend, and a second table for the videos with several persons."""
    lines = []
    pair_lines = []
    for row in rows:
        text = row.absent or f"{row.ms_per_frame:8.1f} CPU ms/frame  {_format_figures(row.figures)}"
        lines.append(f"{row.view:<5} {row.backend:<12} {text}")
        if row.several:
            pair_lines.append(f"{row.view:<5} {row.backend:<12} {_format_figures(row.several)}")
    if pair_lines:
        lines += ["", "several persons in a frame:", *pair_lines]
    return "\n".join(lines)


def _format_figures(figures: Figures) -> str:
    return ", ".join(
        f"{name} {value:.3g}"
        for name, value in figures.items()
        if name not in ("videos", "frames", "persons") and not name.endswith("still")
    )
