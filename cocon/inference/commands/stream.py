"""The part of ``cocon predict`` that watches a camera or a stream, and prints the answers as they come."""

import argparse
import logging
from contextlib import closing
from dataclasses import replace

from cocon.commands.arguments import warn_if_given
from cocon.errors import ConfigError
from cocon.files.growing_table import GrowingTable
from cocon.inference.commands.arguments import machine_of
from cocon.inference.commands.opening import model_of, open_predictor
from cocon.inference.live import WindowLabeller, answers, window_settings
from cocon.inference.outputs.result import NO_PERSON
from cocon.inference.outputs.results import format_cells
from cocon.inference.outputs.summary import Row
from cocon.inference.predictor import Predictor
from cocon.inference.streams.stream import Source
from cocon.text.terminal import printable, say
from cocon.timelines.prediction.scores import check_decoding
from cocon.video import Region

log = logging.getLogger(__name__)

_COLUMNS = ("video", "time", "start", "end", "label", "score", "reason")
_COLUMNS_PER_PERSON = ("video", "time", "start", "end", "person", "label", "score", *Region._fields, "reason")
#: These options ask for a result that a stream cannot give, and the others are only not read.
_REFUSED = ("timeline", "evaluate", "summary", "classifiers", "explain")
_IGNORED = (
    "--min-duration --bin-duration --table --unmarked --column --view --rate --read-as "
    "--workers --settings --shard-count --cores --workflow-profile"
)


def watch(args: argparse.Namespace) -> None:
    """Label the live source in ``args.videos`` until a signal stops the command."""
    _check(args)
    machine = replace(machine_of(args), quiet=True)  # or each window would have a progress bar
    model = model_of(args, machine)
    is_of_recordings = bool(model and model.untrimmed and not args.labels)
    with open_predictor(args, model, machine, timeline=is_of_recordings) as predictor:
        _deliver(args, predictor)


def _check(args: argparse.Namespace) -> None:
    """Refuse the options that a stream cannot follow, and warn of those that nothing will read."""
    if len(args.videos) > 1:
        raise ConfigError("a camera or a stream is watched alone", "start one command for each")
    for option in _REFUSED:
        if getattr(args, option):
            raise ConfigError(
                f"--{option} does not apply to a camera or a stream", "leave it out, or record a video first"
            )
    if args.top_k is not None and args.top_k < 1:
        raise ConfigError("--top-k must be at least 1")
    check_decoding(args.threshold, None)
    for path in args.output:
        if path.suffix.lower() != ".csv":
            raise ConfigError(f"{path} cannot hold the answers of a camera or a stream", "use .csv")
    warn_if_given(args, _IGNORED, "it does not apply to a camera or a stream")


def _deliver(args: argparse.Namespace, predictor: Predictor) -> None:
    """Append each answer to the outputs, and then print it."""
    source = Source.of(args.videos[0])
    settings = window_settings(predictor)
    label_window = WindowLabeller(predictor, args.threshold)
    is_ascii = all(text.isascii() for text in (source.name, *predictor.classes))
    columns = _COLUMNS_PER_PERSON if args.per_person else _COLUMNS
    tables = [GrowingTable(path, columns, is_ascii) for path in dict.fromkeys(args.output)]
    log.info("labelling the last %.1f s of %s; Ctrl-C ends it", settings.seconds, source.name)
    with closing(answers(source, settings, label_window)) as live_answers:
        for answer in live_answers:
            rows = [_cells(row) for row in answer.rows(args.top_k or 1)]
            for table in tables:
                table.append(rows)
            labels = "  ".join(f"{row['label']} {row['score']}" for row in rows).strip() or answer.reason
            if args.per_person:
                labels = f"person {answer.person.number}: {labels}" if answer.person else NO_PERSON
            say(printable(f"{answer.time:%H:%M:%S} {answer.end:8.2f} s: {labels}"))


def _cells(row: Row) -> dict[str, str]:
    """Return a row as text, with the digits of the other tables of predictions."""
    return format_cells(row | {"time": row["time"].isoformat(timespec="milliseconds")})
