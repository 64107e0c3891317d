"""Extract views of videos: frames, optical flow, person masks and poses, in one HDF5 file per view.

A row per video says whether it is ok, repaired or skipped. The same command resumes after a stop.

Examples:
    view-extractors flow videos/ --output flow.h5
    view-extractors pose videos/ --output pose.h5 --also mask mask.h5

Every video is decoded once, in a stream; decoding, inference and writing run at the same time.
"""

import argparse
import contextlib
import importlib.util
import math
from collections.abc import Callable, Collection, Sequence
from pathlib import Path
from typing import Any

from pydantic import BaseModel

from cocon import system
from cocon.config.schema.extraction import DECODING, MAX_FAILED_FRACTION
from cocon.datasets.known.original_times import use_original_states
from cocon.datasets.manifest import PICTURES_PREFIX, Video
from cocon.errors import CoConError
from cocon.files import output_file, write_json
from cocon.files.written import set_aside
from cocon.machine.exit_status import run
from cocon.machine.host import available_cores
from cocon.registry.backends import BACKENDS, Backend
from cocon.registry.plugins import load_plugins
from cocon.registry.published_models import PUBLISHED
from cocon.registry.views import PHOTOGRAPH, SECOND_VIDEO
from cocon.shards import shard_of
from cocon.shards.format import begins_as_shard
from cocon.text.messages import Parser, of_command
from cocon.text.repeated_options import uses_of_options, warn_of_replaced
from cocon.text.terminal import aligned, say
from cocon.versions import __version__
from cocon.video.reading import Reading
from view_extractors.base import Output, Resources, SharedNetwork
from view_extractors.pipeline import estimate
from view_extractors.pipeline.progress import ConsoleProgress
from view_extractors.pipeline.run import extract, files_there, from_manifest, from_names
from view_extractors.precomputed import Precomputed
from view_extractors.registry import default_backend, extractor_of, section_of, to_install
from view_extractors.scoring import check, comparison
from view_extractors.scoring.score import score

#: By view, the settings in the second example of its help.
_EXAMPLE_SETTINGS = {
    "flow": "{backend: dis}",
    "mask": "{backend: motion}",
    "pose": "{backend: blazepose}",
    PUBLISHED: "{model: dinov2}",
}
_BACKENDS = """List the backends of each view, and how to install the missing ones.

Examples:
    view-extractors backends
    COCON_PLUGINS=mine.py view-extractors backends
"""
_SCORE = """Score shards against the demo's ground truth.

Examples:
    view-extractors score --shards results/demo/shards --truth data/demo/truth
    view-extractors score --shards shards --truth truth --output scores.json
"""


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the command line, and return the exit status."""

    def command() -> None:
        load_plugins(lenient=True)
        parser = build_parser()
        words = system.typed_arguments() if arguments is None else arguments
        options = parser.parse_args(words)
        with of_command(options, f"view-extractors {__version__}", arguments):
            warn_of_replaced(uses_of_options(parser, words))
            for name in ("threads", "batch_size"):
                if (number := getattr(options, name, None)) is not None and number < 1:
                    raise CoConError(f"--{name.replace('_', '-')} must be at least 1")
            options.run(options)

    return run(command, "error", goes_on="the same command resumes after the finished videos")


def build_parser() -> argparse.ArgumentParser:
    """Build the argument parser. Its help is the same on every machine, since the manual shows it."""
    parser = Parser("view-extractors", description=__doc__, epilog=_views_overview())
    release = f"view-extractors {__version__}"
    parser.add_argument("--version", action="version", version=release, help="print the release")
    add = parser.add_subparsers(prog=parser.prog, required=True, metavar="COMMAND").add_parser
    for view in (*BACKENDS, PUBLISHED):
        about = _description(view)
        _add_view(add(view, help=about, description=about + _examples(view), epilog=_settings(view)), view)
    estimating = add("estimate", help=estimate.HELP, description=estimate.__doc__)
    estimate.add_arguments(estimating)
    _add_fps(estimating)
    _add_device(estimating.add_argument_group("machine").add_argument)
    about = "list backends, and how to install the missing ones"
    add("backends", help=about, description=_BACKENDS).set_defaults(run=_backends)
    comparing = add("compare", help=comparison.HELP, description=comparison.__doc__)
    comparison.add_arguments(comparing)
    _add_device(comparing.add_argument_group("machine").add_argument)
    checking = add("check", help=check.HELP, description=check.__doc__)
    check.add_arguments(checking)
    _add_device(checking.add_argument_group("machine").add_argument)
    _add_score(add("score", help="score shards against the demo's ground truth", description=_SCORE))
    return parser


def _add_view(parser: argparse.ArgumentParser, view: str) -> None:
    parser.set_defaults(run=_extract_all, view=view)
    add = parser.add_argument
    add(
        "videos",
        nargs="*",
        type=Path,
        metavar="VIDEO",
        help="videos, or folders of videos or of numbered images; ids are the paths below a folder, "
        "without suffixes",
    )
    add("--manifest", type=Path, help="in their place, a CSV of id, path and perhaps start, end")
    add("--shard", type=int, default=0, metavar="K", help="extract part K of the videos (from 0)")
    add("--shards", type=int, default=1, metavar="N", help="of N parts, assigned by id (default 1)")
    about = "share of videos that may fail (default %(default)s)"
    add("--max-failed-fraction", type=float, default=MAX_FAILED_FRACTION, metavar="F", help=about)
    add("--output", type=Path, required=True, help="the HDF5 file to write")
    if view == PHOTOGRAPH:
        about = "store another camera's frames, as the view NAME.video"
        add(
            "--second-video",
            dest="view",
            type=lambda name: name + SECOND_VIDEO,
            default=argparse.SUPPRESS,
            metavar="NAME",
            help=about,
        )
    add("--remember", action="store_true", help="let the next run copy unchanged videos from a hidden link")
    add("--ahead", action="store_true", help="extract, but leave the writing to a later command")
    about = "next, extract MANIFEST into a file NAME; repeatable"
    add("--then", nargs=2, action="append", default=[], metavar=("MANIFEST", "NAME"), help=about)
    add("--settings", default="{}", metavar="JSON", help="JSON or YAML, or a file (see below)")
    about = "write another view in the same pass; repeatable"
    add("--also", nargs=2, action="append", default=[], metavar=("VIEW", "OUTPUT"), help=about)
    add(
        "--also-settings",
        nargs=2,
        action="append",
        default=[],
        metavar=("VIEW", "JSON"),
        help="settings of a view given with --also",
    )
    _add_fps(parser)
    _add_reading(parser)
    parser.add_argument("--brighten", action="store_true", help="amplify dark frames")
    parser.add_argument(
        "--as-displayed",
        action="store_true",
        help="tone-map HDR, stretch pixels that are not square, and scale grey of more than 8 bit to "
        "the range that it uses",
    )
    for option, about in (
        ("--skip-unchanged", "give a frame that shows nothing new the previous results"),
        ("--scale-early", "scale large frames to 240 px while they are decoded"),
        ("--fill-gaps", "repeat a frame where the camera has dropped the next"),
        ("--cut-borders", "cut off borders that are always empty, such as black bars"),
    ):
        parser.add_argument(option, action="store_true", help=about)
    about = "CPU threads of the network (default: all cores)"
    add("--threads", type=int, default=available_cores(), metavar="N", help=about)
    _add_device(add)
    about = "afterwards, time the backends, and write their speeds"
    add("--speeds", type=output_file, metavar="JSON", help=about)


def _add_reading(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--frame-rate", type=float, metavar="F", help="frames per second of image folders (default 25)")
    add("--timestamps", action="store_true", help="place images by the Unix timestamps in their names")
    add("--series", metavar="WORD", help="read only a folder's images with this word in their names")
    about = "one scale for all grey of more than 8 bit"
    add("--grey-levels", type=int, nargs=2, metavar=("BLACK", "WHITE"), help=about)


def _reading(options: argparse.Namespace) -> Reading:
    if options.frame_rate is not None and not 0 < options.frame_rate < math.inf:
        raise CoConError("--frame-rate must be above 0")
    levels = tuple(options.grey_levels or ()) or None
    if levels and levels[0] >= levels[1]:
        raise CoConError("--grey-levels needs a lower value for black than for white")
    return Reading(options.frame_rate, options.series, levels, options.timestamps)


def _add_fps(parser: argparse.ArgumentParser) -> None:
    def rate(text: str) -> float:
        if not 0 <= float(text) < math.inf:
            raise ValueError(text)
        return float(text)

    about = "frames per second that are stored (default 0: all)"
    parser.add_argument("--fps", type=rate, default=0.0, metavar="F", help=about)


def _add_device(add: Callable[..., object]) -> None:
    about = "where networks run (auto: a GPU if possible)"
    add("--device", choices=("auto", "cpu", "cuda"), default="auto", help=about)
    add("--batch-size", type=int, metavar="B", help="frames at once, at most (default: 64 on a GPU, else 16)")


def _extract_all(options: argparse.Namespace) -> None:
    """Extract the command's own shard and those of ``--then``, and load each network once for all."""
    networks: dict[Any, SharedNetwork] = {}
    _extract(options, networks)
    for manifest, name in options.then:
        options.videos = []
        options.manifest = Path(manifest)
        options.output = options.output.parent / name
        options.also = [(view, Path(path).parent / name) for view, path in options.also]
        _extract(options, networks)


def _extract(options: argparse.Namespace, networks: dict[Any, SharedNetwork]) -> None:
    """Extract the videos of one shard, as the command of a view asks."""
    if bool(options.videos) == bool(options.manifest):
        raise CoConError(
            "no videos" if not options.videos else "both videos and --manifest are given",
            "name video files or folders, or give --manifest TABLE.csv",
        )
    if not 0 <= options.shard < options.shards:
        raise CoConError(f"--shard {options.shard} is not one of {options.shards} (they count from 0)")
    rows = from_manifest(options.manifest) if options.manifest else {}
    use_original_states(options.manifest)
    videos = from_names(options.videos) | {key: row.path for key, row in rows.items()}
    outputs = _outputs(options)
    _keep_foreign_files([output.path for output in outputs], videos.values())
    for output in outputs:
        if isinstance(output.extractor, Precomputed) and videos:
            output.extractor.folders = _folders_of_pictures(output.extractor.view, rows.values())
    with _reading(options).applied(), contextlib.closing(ConsoleProgress()) as progress:
        extract(
            {key: path for key, path in videos.items() if shard_of(key, options.shards) == options.shard},
            outputs,
            max_failed_fraction=options.max_failed_fraction,
            resources=Resources(options.threads, options.device),
            batch_size=options.batch_size,
            progress=progress,
            was_there=files_there(rows),
            checksums={key: row.source.sha256 for key, row in rows.items() if row.source.sha256},
            remember=options.remember,
            ahead=options.ahead,
            networks=networks,
            spans={key: row.span for key, row in rows.items() if row.span},
            **{key: getattr(options, key) for key in DECODING},
        )
    if options.speeds:
        extractors = [output.extractor for output in outputs]
        resources = Resources(options.threads, options.device)
        speeds = estimate.speeds_on(
            list(videos.values()), extractors, resources, options.batch_size, options.fps
        )
        write_json(options.speeds, speeds)


def _keep_foreign_files(outputs: Sequence[Path], videos: Collection[Path]) -> None:
    """Set aside what is no shard and has the name of an output. Raise a CoConError if it is an input."""
    for path in outputs:
        is_numbered = path.suffix == ".h5" and path.stem.isdecimal()  # a project's shard, however damaged
        if is_numbered or not path.is_file() or not path.stat().st_size or begins_as_shard(path):
            continue
        if any(video.exists() and path.samefile(video) for video in videos):
            raise CoConError(f"{path} is one of the inputs", "give the output another name")
        set_aside(path)


def _folders_of_pictures(view: str, rows: Collection[Video]) -> dict[Path, Path]:
    if not any(view in row.precomputed for row in rows):
        raise CoConError(
            f"the backend files needs a folder of images for each video's {view}",
            f"set `precomputed` in the dataset, or give a --manifest with a column {PICTURES_PREFIX}{view}",
        )
    return {row.path: folder for row in rows if (folder := row.precomputed[view])}


def _outputs(options: argparse.Namespace) -> list[Output]:
    """Return the extractor and file of the command's view, and of each view given with ``--also``."""
    paths = {options.view: options.output}
    for view, path in options.also:
        if view in paths or Path(path) in paths.values():
            raise CoConError(f"--also {view} {path}: that view or that file is given twice")
        paths[view] = Path(path)
    settings = {options.view: options.settings}
    for view, text in options.also_settings:
        if view in settings or view not in paths:
            raise CoConError(f"--also-settings {view}: that view has no --also, or has two settings")
        settings[view] = text
    return [Output(extractor_of(view, settings.get(view, "{}")), path) for view, path in paths.items()]


def _add_score(parser: argparse.ArgumentParser) -> None:
    parser.set_defaults(run=_score)
    add = parser.add_argument
    add("--shards", type=Path, required=True, help="folder with one folder per view")
    about = "number of shards per view: 00000.h5 and so on; default: all"
    add("--shard-count", type=int, metavar="N", help=about)
    add("--truth", type=Path, required=True, help="folder with one .npz file per video")
    add("--output", type=output_file, help="also write the figures to this JSON file")


def _score(options: argparse.Namespace) -> None:
    """Print the figures, one line each; with ``--output`` write them as JSON."""
    figures = score(options.shards, options.truth, options.shard_count)
    rows = [(view, name, f"{value:.4g}") for view, entry in figures.items() for name, value in entry.items()]
    say(aligned(rows, left=2))
    if options.output:
        write_json(options.output, figures)


def _description(view: str) -> str:
    """Return a view's description: the first line of its settings' docstring in the schema."""
    return (section_of(view).__doc__ or "").partition("\n")[0]


def _examples(view: str) -> str:
    """Return the two examples in the help of a view."""
    settings = _EXAMPLE_SETTINGS.get(view, "{short_side: 96}")
    return f"""

Examples:
    view-extractors {view} my.mp4 --output {view}.h5
    view-extractors {view} videos/ --output {view}.h5 --settings '{settings}'"""


def _views_overview() -> str:
    """Return the part of the help that lists each view with its backends."""
    lines = ["Backends (*: default):"]
    for view, backends in BACKENDS.items():
        names = [f"{name}*" if name == default_backend(view) else name for name in backends]
        lines.append(f"  {view:<6} {', '.join(names)}")
    return "\n".join(lines)


def _backends(options: argparse.Namespace) -> None:
    """Print a line per backend: view, method, where it runs, whether it is installed or how to get it."""
    rows = [("view", "backend", "method", "runs on", "installed")]
    for view, backends in BACKENDS.items():
        for name, entry in backends.items():
            default = " (default)" if name == default_backend(view) else ""
            advice = to_install(entry)
            installed = f"no: {advice}" if advice else "yes"
            rows.append((view, name + default, entry.title, _runs_on(entry, bool(advice)), installed))
    say(aligned(rows, left=5))


def _runs_on(entry: Backend, missing: bool) -> str:
    if entry.gpu == "never":
        return "CPU"
    if entry.gpu == "cuda":
        return "CPU; GPU with --device cuda"
    return "GPU or CPU" if missing or importlib.util.find_spec("torch") else "CPU; GPU with torch"


def _settings(view: str) -> str:
    """Return the paragraph that names the keys of a view's settings, with their defaults."""
    keys = [
        f"{field.alias or name}: {'{...}' if isinstance(field.default, BaseModel) else field.default}"
        for name, field in section_of(view).model_fields.items()
    ]
    return f"Settings, which the manual explains under extraction.{view}: {', '.join(keys)}."
