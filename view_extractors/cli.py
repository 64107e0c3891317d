"""Views of videos: rgb frames, optical flow, person masks and poses, one HDF5 file per view.

Every video is decoded once, in a stream; decoding, inference and writing run at the same time. A row per
video says whether it is ok, repaired (what is missing) or skipped (why).

Rotation, mirroring and the declared colour range are applied. A video with a lower rate than --fps keeps all
its frames. TIFF frames of 32 or 64 bits are read as depth of up to 65 m, in metres or millimetres. A range of
a raw stream without a container may have to be decoded from the file's beginning, which a container avoids:
ffmpeg -i in.hevc -c copy out.mp4
"""

import argparse
import contextlib
import importlib.util
import math
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from pydantic import BaseModel

from cocon import system
from cocon.config.schema import Extraction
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

_EXAMPLES = """examples:
  view-extractors flow my.mp4 --output flow.h5
  view-extractors flow videos/ --output flow.h5 --settings '{backend: dis, short_side: 120}'
  view-extractors pose videos/ --output pose.h5 --also mask mask.h5
  view-extractors published videos/ --output xclip.h5 --also dinov2 dinov2.h5
  view-extractors rgb --manifest manifest.csv --shard 3 --shards 12 --output 00003.h5
  view-extractors estimate --dataset kinetics400 --cores 64
"""
_SETTINGS = "settings (--settings '{key: value, ...}'), with their defaults:"
_EXIT = """exit status:
  0    done
  1    a bug, with a traceback and the video; finished videos are kept
  2    an error that you can fix; the message says how
  130  stopped by Ctrl-C; the same command resumes after the finished videos
  141  the reader of the output has closed the pipe (`| head`)
  143  stopped by SIGTERM; resumes in the same way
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
    raw_formatter = argparse.RawDescriptionHelpFormatter
    epilog = "\n".join([_views_overview(), "", _EXAMPLES, _EXIT])
    parser = Parser("view-extractors", description=__doc__, epilog=epilog, formatter_class=raw_formatter)
    parser.add_argument("--version", action="version", version=f"view-extractors {__version__}")
    commands = parser.add_subparsers(required=True, metavar="COMMAND")
    add = partial(commands.add_parser, formatter_class=raw_formatter)
    for view in (*BACKENDS, PUBLISHED):
        text = _description(view)
        epilog = "\n".join([_SETTINGS, *_settings_help(section_of(view)), "", _EXIT])
        _add_view(add(view, help=text, description=text, epilog=epilog), view)
    estimating = add("estimate", help=estimate.HELP, description=estimate.__doc__)
    estimate.add_arguments(estimating)
    _add_fps(estimating)
    _add_device(estimating.add_argument_group("machine").add_argument)
    add("backends", help="list backends, and how to install the missing ones").set_defaults(run=_backends)
    comparing = add("compare", help=comparison.HELP, description=comparison.__doc__)
    comparison.add_arguments(comparing)
    _add_device(comparing.add_argument_group("machine").add_argument)
    checking = add("check", help=check.HELP, description=check.__doc__)
    check.add_arguments(checking)
    _add_device(checking.add_argument_group("machine").add_argument)
    _add_score(add("score", help="score shards against the demo's ground truth"))
    return parser


def _add_view(parser: argparse.ArgumentParser, view: str) -> None:
    parser.set_defaults(run=_extract_all, view=view)
    videos = parser.add_argument_group("videos").add_argument
    videos(
        "videos",
        nargs="*",
        type=Path,
        metavar="VIDEO",
        help="a video or a folder of numbered images (its id is its name without the suffix), or a folder "
        "of videos (the ids are the paths below it)",
    )
    videos(
        "--manifest",
        type=Path,
        help="CSV table with the columns id and path, and start and end (s) for ranges, instead of VIDEO ...",
    )
    videos("--shard", type=int, default=0, metavar="K", help="extract part K of the videos (from 0)")
    videos("--shards", type=int, default=1, metavar="N", help="of N parts, assigned by id (default 1)")
    videos(
        "--max-failed-fraction",
        type=float,
        default=MAX_FAILED_FRACTION,
        metavar="F",
        help="write the shard if at most this fraction of its videos failed (default %(default)s)",
    )
    views = parser.add_argument_group("views").add_argument
    views("--output", type=Path, required=True, help="the HDF5 file to write")
    if view == PHOTOGRAPH:
        views(
            "--second-video",
            dest="view",
            type=lambda name: name + SECOND_VIDEO,
            default=argparse.SUPPRESS,
            metavar="NAME",
            help="store the frames of another camera, as the view NAME.video",
        )
    views(
        "--remember",
        action="store_true",
        help="keep a hidden link to the output, from which the next run copies unchanged videos; for "
        "workflows that remove outputs before they run a job again",
    )
    views(
        "--ahead",
        action="store_true",
        help="extract the videos that the outputs lack, but leave it to a later command to write each output",
    )
    views(
        "--then",
        nargs=2,
        action="append",
        default=[],
        metavar=("MANIFEST", "NAME"),
        help="then extract another manifest, into a file of this name beside each output; may be repeated",
    )
    views("--settings", default="{}", metavar="JSON", help="JSON or YAML, or a file (see below)")
    views(
        "--also",
        nargs=2,
        action="append",
        default=[],
        metavar=("VIEW", "OUTPUT"),
        help="write another view in the same pass; views that share a network run it once; may be repeated",
    )
    views(
        "--also-settings",
        nargs=2,
        action="append",
        default=[],
        metavar=("VIEW", "JSON"),
        help="settings of a view given with --also",
    )
    _add_fps(parser)
    _add_reading(parser)
    parser.add_argument("--brighten", action="store_true", help="amplify dark frames, for all views")
    parser.add_argument(
        "--as-displayed",
        action="store_true",
        help="tone-map HDR, stretch pixels that are not square, and scale grey of more than 8 bit to the "
        "range that it uses, for all views",
    )
    for key in ("skip_unchanged", "scale_early", "fill_gaps", "cut_borders"):
        about = Extraction.model_fields[key].description
        parser.add_argument(f"--{key.replace('_', '-')}", action="store_true", help=about)
    machine = parser.add_argument_group("machine").add_argument
    machine(
        "--threads",
        type=int,
        default=available_cores(),
        metavar="N",
        help="CPU threads of the network; decoding and writing have their own threads, but with 1 the "
        "stages take turns on one core, unless the network is on a GPU (default: all cores)",
    )
    _add_device(machine)
    machine(
        "--speeds",
        type=output_file,
        metavar="JSON",
        help="afterwards, time the backends as `estimate` does, and write their speeds and the machine here",
    )


def _add_reading(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--frame-rate", type=float, metavar="F", help="frames per second of image folders (default 25)")
    add("--timestamps", action="store_true", help="place images by the Unix timestamps in their names")
    add("--series", metavar="WORD", help="in a folder, read only the images with this word in their names")
    about = "one scale for all videos in grey of more than 8 bit, as 16-bit values"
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

    about = "frames per second that are stored, the same ones in every view (default 0: all)"
    parser.add_argument("--fps", type=rate, default=0.0, metavar="F", help=about)


def _add_device(add: Callable[..., object]) -> None:
    add(
        "--device",
        choices=("auto", "cpu", "cuda"),
        default="auto",
        help="device of the networks; auto (the default): a GPU if there is one",
    )
    add(
        "--batch-size",
        type=int,
        metavar="B",
        help="frames that a network processes at once (default: 64 on a GPU, else 16); fewer if frames are "
        "large, and halved if the GPU's memory is too small",
    )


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


def _views_overview() -> str:
    """Return the part of the help that lists each view with its backends."""
    lines = ["views and their backends (*: default; `view-extractors backends` says which are installed):"]
    for view, backends in BACKENDS.items():
        names = [f"{name}*" if name == default_backend(view) else name for name in backends]
        lines += [f"  {view:<6} {_description(view)}", f"  {'':<6} {', '.join(names)}"]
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


def _settings_help(section: type[BaseModel], indent: str = "  ") -> Iterator[str]:
    """Yield a line of help for each key of a view's settings, with its default and meaning."""
    for name, field in section.model_fields.items():
        default = field.default
        key = field.alias or name
        if isinstance(default, BaseModel):
            yield f"{indent}{key}:"
            yield from _settings_help(type(default), indent + "  ")
        else:
            text = f"{indent}{key}: {default}"
            yield f"{text:<34} {field.description or ''}".rstrip()
