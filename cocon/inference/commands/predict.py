"""Label videos with a model, or by the names of classes without any training.

Examples:
    cocon predict new/ --model results/videos/model --output labels.csv
    cocon predict match.mp4 --model results/videos/model --timeline
"""

from __future__ import annotations

import argparse
import contextlib
import logging
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import chain, compress
from pathlib import Path
from typing import TYPE_CHECKING

from cocon.commands.arguments import (
    add_batch_size,
    add_device,
    add_interpreters,
    add_shards,
    add_workers,
    warn_if_given,
)
from cocon.errors import ConfigError
from cocon.files import output_file, write_csv
from cocon.files.videos import is_camera, is_stream
from cocon.inference.commands.arguments import add_jobs, machine_beside_jobs, wants_jobs, without_outputs
from cocon.inference.views.worker import head_start
from cocon.own.commands.arguments import add_columns, add_views, columns_of, videos_of, views_of
from cocon.text.terminal import say

if TYPE_CHECKING:
    from cocon.datasets.manifest import Video
    from cocon.inference.outputs.result import Result
    from cocon.inference.outputs.results import Results
    from cocon.inference.predictor import Predictor
    from cocon.inference.saved_model.load import Model
    from cocon.own.labels.for_model import ModelReader

log = logging.getLogger(__name__)

#: By the id of a video, its true label if it has one. It is empty unless whole videos are evaluated.
TrueLabels = Mapping[str, str | None]

_DEFAULT_PAGE = Path("explanation.html")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add(
        "videos",
        nargs="*",
        metavar="VIDEO",
        help="files, ranges such as a.mp4@12-15.5, folders, tables, .npz files of --output, a stream's"
        " address or a camera's number",
    )
    add("--model", "--in", type=Path, metavar="FOLDER", help="results/<name>/model, or results/<name>")
    add("--labels", nargs="+", metavar="TEXT", help="in place of a model: names of classes (zero-shot)")
    add("--fast", action="store_true", help="use the model's cheaper, less accurate classifier")
    add("--per-person", action="store_true", help="track the persons, and label each")
    add("-k", "--top-k", type=int, metavar="K", help="a row for each of the K likeliest classes")
    add("--threshold", type=float, metavar="P", help="scores below this give 'none of the classes'")
    add(
        "--output",
        type=output_file,
        action="append",
        default=[],
        metavar="FILE",
        help=".csv, .npz, or .mp4 with the labels drawn in; for timelines also .html, .vtt, .eaf and "
        ".json; repeatable",
    )
    add("--evaluate", action="store_true", help="print the accuracy against folders' or a table's labels")
    about = f"write why each clip got its label, to the .html of --output or to {_DEFAULT_PAGE}"
    add("--explain", action="store_true", help=about)
    add = parser.add_argument_group("timelines").add_argument
    add("--timeline", action="store_true", help="rows of start, end, label and score along each video")
    add("--min-duration", type=float, metavar="S", help="the shortest segment, s (default: the model's)")
    add("--table", type=Path, metavar="FILE", help="the true events, for --evaluate")
    about = "the time between events (default: as in training)"
    add("--unmarked", choices=("auto", "background", "unknown"), help=about)
    about = ".csv with counts and durations per video and class"
    add("--summary", type=output_file, metavar="FILE", help=about)
    add("--bin-duration", type=float, metavar="S", help="divide the summary into time bins of S seconds")
    add_jobs(parser)
    add_columns(parser)
    add_views(parser)
    add_interpreters(parser)
    add_batch_size(parser)
    add_device(parser)
    finetuned = parser.add_argument_group("fine-tuned classifiers in place of a model")
    add = finetuned.add_argument
    add("--classifiers", nargs="+", metavar="VIEW=FILE", help="what `cocon finetune` wrote")
    add("--settings", default="{}", help="ensemble, the weights of the views: JSON or a file")
    about = "label extracted views in place of videos"
    add_shards(finetuned, required=False, help=about)
    add_workers(finetuned)


def run(args: argparse.Namespace) -> None:
    """Label the videos, and print or write the rows."""
    if args.shards:
        _from_shards(args)
        return
    if len(args.labels or ()) == 1:
        args.labels = [label.strip() for label in args.labels[0].split(",")]
    if any(is_stream(name) or is_camera(name) for name in args.videos):
        with head_start(args.threads):
            from cocon.inference.commands.stream import watch

            watch(args)
        return
    if any(Path(name).suffix.lower() == ".npz" for name in args.videos):
        _check(args)
        _from_kept_scores(args)
        return
    with contextlib.nullcontext() if wants_jobs(args) else head_start(args.threads):
        _check(args)
        _from_videos(args)


def _check(args: argparse.Namespace) -> None:
    """Refuse options that contradict each other, and warn of those that nothing will read."""
    from cocon.inference.outputs.summary import check_bins
    from cocon.timelines.prediction.scores import check_decoding

    if not args.videos:
        raise ConfigError(
            "no videos are named", "name files, folders or tables first: cocon predict new/ ..."
        )
    if args.top_k is not None and (args.top_k < 1 or args.timeline):
        raise ConfigError("--top-k must be at least 1, and does not apply to a timeline")
    if not args.timeline and {args.min_duration, args.summary, args.bin_duration} != {None}:
        raise ConfigError(
            "--min-duration, --summary and --bin-duration are options of a timeline", "add --timeline"
        )
    if args.per_person and args.evaluate:
        raise ConfigError("--evaluate has true labels of videos, and none of persons", "leave out one option")
    if args.explain and (args.timeline or args.per_person):
        raise ConfigError(
            "--explain is for the labels of whole clips",
            "leave out --timeline and --per-person; a range such as a.mp4@12-15 is a clip too",
        )
    if wants_jobs(args) and args.explain:
        raise ConfigError("--explain is not divided among jobs", "leave out --cores and --workflow-profile")
    if wants_jobs(args) and not (args.output or args.summary):
        raise ConfigError("jobs keep their results beside a file", "add --output FILE, or --summary FILE")
    check_decoding(args.threshold, args.min_duration)
    check_bins(args.bin_duration)
    columns_of(args)  # a mistake must show before a pretrained model is loaded
    scores_timelines = args.evaluate and args.timeline
    if bool(args.table) != scores_timelines or (scores_timelines and len(args.videos) > 1):
        raise ConfigError(
            "timelines are scored on one folder and its table of events",
            "cocon predict FOLDER --model MODEL --timeline --evaluate --table FILE",
        )
    if args.output and all(path.suffix.lower() != ".csv" for path in args.output):
        warn_if_given(args, "--top-k", "it applies only to the terminal and to a .csv")
    if not args.table:
        warn_if_given(args, "--unmarked", "it applies only to --table")
    if not args.classifiers:
        warn_if_given(args, "--workers --settings --shard-count", "it is an option of --classifiers")
    elif args.model or args.labels:
        raise ConfigError("--classifiers takes the place of --model and --labels", "give one of them")
    else:
        warn_if_given(args, "--workers --shard-count", "it applies only to --shards")
        warn_if_given(args, "--fast --view --rate --read-as", "it does not apply to --classifiers")
    if args.summary and args.summary.suffix.lower() != ".csv":
        raise ConfigError(f"--summary {args.summary}: unknown format", "use .csv")
    if args.summary and args.summary.resolve() in {path.resolve() for path in args.output}:
        raise ConfigError(f"--summary {args.summary} is also an --output", "give it another name")
    for path in filter(None, [*args.output, args.summary]):
        if path.resolve() in {Path(given).resolve() for given in filter(None, [*args.videos, args.table])}:
            raise ConfigError(f"{path} is one of the inputs", "give the output another name")


def _from_videos(args: argparse.Namespace) -> None:
    """Score the videos that have no kept result, and deliver all."""
    from cocon.inference.archive.computing import Computing
    from cocon.inference.commands.delivery import Delivery, Layout
    from cocon.inference.commands.kept_prediction import kept_results
    from cocon.inference.commands.opening import model_of, open_predictor
    from cocon.inference.explanation.resumed_pages import explained
    from cocon.inference.observed import own_files
    from cocon.inference.outputs.results import Results, check_format
    from cocon.inference.readings import reading_for
    from cocon.own.partners.given_views import GivenViews
    from cocon.video.reading import Reading

    pages = _take_pages(args) if args.explain else []
    for path in args.output:  # the videos are known only once the model is open
        check_format(path, args.timeline, per_person=args.per_person)
    computing = Computing(args)
    machine = machine_beside_jobs(args)
    if args.explain:  # it predicts many copies, each batch of which would have a progress bar
        machine = replace(machine, quiet=True)
    model = model_of(args, machine)
    reading = Reading()
    if model:
        reading = reading_for(model.config, GivenViews() if args.labels else views_of(args))
    with reading.applied():
        videos = _listed_videos(args, model)
    if not args.part:
        _preview(args, videos)
    with reading.applied(), open_predictor(args, model, machine, timeline=args.timeline) as predictor:
        if args.part:
            kept_results(args, computing, predictor, model, videos)
            return
        with own_files(videos):
            evaluate, true = _evaluation(args, videos, predictor, model) if args.evaluate else (None, {})
        scored: Iterable[Result]
        if args.explain:
            scored = explained(predictor, videos, args.threshold, pages)
        elif args.output or args.summary:
            scored = kept_results(args, computing, predictor, model, videos)
        else:
            scored = chain.from_iterable(predictor.results_by_video(videos))
        results = _decoded(args, scored)
        if evaluate:
            results = Results(results, args.timeline)
        user_columns = list(dict.fromkeys(column for video in videos for column in video.cells))
        delivery = Delivery(args, Layout(args.per_person, user_columns, true))
        delivery.deliver(results)
    with own_files(videos):
        predictor.warn_of_pseudo_labelled(videos)
        if evaluate and isinstance(results, Results) and any(result.usable for result in results):
            say(evaluate(results) if args.output and not args.timeline else f"\n{evaluate(results)}")
    delivery.raise_if_incomplete()


def _listed_videos(args: argparse.Namespace, model: Model | None) -> list[Video]:
    """Return the videos of the command line, with the files of their further views."""
    from cocon.inference.observed import with_signals
    from cocon.own.tables.inputs import videos_from

    reads_signals = bool(model and model.config.reads_signals and not args.labels)
    if args.table:
        videos = videos_from(args.videos, signals=reads_signals)
    else:
        labels = _label_reader(args, model) if args.evaluate and not args.timeline else None
        videos = videos_of(args, reads_signals, labels)
    if reads_signals:
        videos = without_outputs(videos, args.output) or videos
    if args.labels:
        unread = "--batch-size --view --rate --read-as"
        warn_if_given(args, unread, "it does not apply to the pretrained model of --labels")
    elif model:
        videos = with_signals(videos, model, views_of(args), args.table)
    return videos


def _preview(args: argparse.Namespace, videos: Sequence[Video]) -> None:
    """Show the regions of the videos, and refuse an output that cannot hold them."""
    from cocon.datasets.preview import preview
    from cocon.inference.outputs.results import check_format

    output = args.output[0] if args.output else args.summary
    beside = output or Path(Path(args.videos[0]).resolve().name or "videos")
    for line in preview(videos, beside.with_suffix(".regions.jpg")):
        log.info("%s", line)
    for path in args.output:
        check_format(path, args.timeline, videos)


def _take_pages(args: argparse.Namespace) -> list[Path]:
    """Remove the pages of ``--explain`` from the outputs, and return them."""
    from cocon.inference.outputs.results import WHOLE_VIDEO_SUFFIXES

    pages = [path for path in args.output if path.suffix.lower() == _DEFAULT_PAGE.suffix]
    args.output = [path for path in args.output if path not in pages]
    for path in args.output:
        if path.suffix.lower() not in WHOLE_VIDEO_SUFFIXES:
            hint = f"use .html for the explanations; for the labels {', '.join(WHOLE_VIDEO_SUFFIXES)}"
            raise ConfigError(f"{path}: unknown format", hint)
    return pages or [output_file(str(_DEFAULT_PAGE))]


def _decoded(args: argparse.Namespace, results: Iterable[Result]) -> Iterable[Result]:
    """Yield the results with the labels or segments that the options give."""
    return (result.decoded(args.threshold, args.min_duration) for result in results)


def _label_reader(args: argparse.Namespace, model: Model | None) -> ModelReader:
    """Return the reader of the true labels of whole videos."""
    from cocon.config.schema import Columns
    from cocon.own.labels.for_model import ModelReader

    if model and not args.labels:
        return model.config.label_reader(columns_of(args))
    return ModelReader(Columns().changed_by(columns_of(args)), several=False, classes=args.labels or ())


def _evaluation(
    args: argparse.Namespace, videos: Sequence[Video], predictor: Predictor, model: Model | None
) -> tuple[Callable[[Results], str], TrueLabels]:
    """Return a function that scores results, and the true labels that count.

    The labels are read now, so a fault shows early.
    """
    from cocon.inference.metrics import (
        classification_metrics,
        describe,
        describe_refusals,
        true_groups,
        unseen_labels,
        warn_if_unknown,
    )
    from cocon.inference.multi_label_metrics import ScoredLabelSets
    from cocon.inference.timeline_metrics import scored_timelines
    from cocon.timelines.prediction.true_events import true_events

    classes = predictor.classes
    learned = predictor.model.learned if predictor.model else None
    if not args.labels:  # those are fitted on nothing
        warn_if_unknown(learned)
    if args.timeline:
        training = model.config.table if model else {}
        annotated = true_events(Path(args.videos[0]), args.table, training, columns_of(args), args.unmarked)
        return lambda results: scored_timelines(annotated, results, classes, learned).describe(), {}
    true = replace(_label_reader(args, model), classes=classes).of_videos(videos)
    is_learned = predictor.model.learned_among(videos) if predictor.model else None
    true_by_id = {video.id: label for video, label in zip(videos, true, strict=True)}
    true_by_id |= dict.fromkeys(video.id for video in compress(videos, is_learned or ()))
    if predictor.label_thresholds:

        def figures(results: Results) -> str:
            return ScoredLabelSets.of(videos, true, results, classes, is_learned).describe()

        return figures, true_by_id

    def accuracies(results: Results) -> str:
        predicted = [result.label for result in results]
        groups = true_groups(videos, true)
        text = describe(classification_metrics(true, predicted, classes, is_learned, groups))
        if args.threshold:
            unseen, _ = unseen_labels(true, is_learned)
            text += f"\n{describe_refusals(unseen, results, classes)}"
        return text

    return accuracies, true_by_id


def _from_kept_scores(args: argparse.Namespace) -> None:
    """Deliver the results in files of scores, decoded with the present options."""
    from cocon.inference.commands.delivery import Delivery
    from cocon.inference.commands.joined_scores import joined_scores

    results, layout = joined_scores(args)
    delivery = Delivery(args, layout)
    delivery.deliver(_decoded(args, results))
    delivery.raise_if_incomplete()


def _from_shards(args: argparse.Namespace) -> None:
    """Classify the videos of shards with fine-tuned classifiers. Those that a view lacks have no row."""
    others = args.videos or args.model or args.labels or args.timeline or args.top_k
    if others or not (args.classifiers and args.shards and args.output):
        raise ConfigError(
            "--shards needs --classifiers and --output, and takes no videos, model, labels or timeline",
            "to label video files, leave out --shards",
        )
    unread = (
        "--threshold --min-duration --summary --fast --per-person --evaluate --table --column --interpreter"
    )
    warn_if_given(
        args,
        f"{unread} --explain --unmarked --bin-duration --view --rate --read-as --cores --workflow-profile",
        "it does not apply to --classifiers with --shards",
    )
    from cocon.evaluation.classifier import predict
    from cocon.files.written import replacing
    from cocon.inference.commands.opening import classifiers_of
    from cocon.training.devices import world

    files, weights = classifiers_of(args)
    with world(args.device, args.threads) as process:
        rows = predict(
            files,
            args.shards,
            weights,
            device=process.device,
            batch_size=args.batch_size,
            workers=args.workers,
            shard_count=args.shard_count,
        )
    for path in args.output:
        with replacing(path):
            write_csv(path, rows, list(rows[0]))
