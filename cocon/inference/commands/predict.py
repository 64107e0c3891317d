"""Label videos with a model, or by the names of classes without any training.

Every video gets a row: video, label, score, and a reason if it is unlike the training, is damaged, or cannot
be read. Only the last gives the exit status 3. A model of recordings gives its warnings of another subject or
scene in the terminal and in --summary. With --output or --summary, each video's result is kept in the folder
.NAME.kept beside that file, so the same command computes only the videos that are new or changed.
The address of a stream, or the number of a camera, is watched until Ctrl-C; its rows are appended to a .csv.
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
_RULES = """true labels, for --evaluate:
  Folders and labels match a class whatever their capitals, spaces, hyphens and underscores: Sit Down/ is
  sit_down. The class of a video is named by
    test/                            the nearest folder inside test/ that has the name of a class
    ward_b/ acted/fall/              fall/, unless it holds all the videos or the folder of another class
    test/fall/Ann/ test/walk/Bob/    fall/ and walk/, since they lie side by side
  Only if that gives no class at all does any folder of the typed path count, so that test/fall/ can be
  scored alone. A video directly in test/ counts as wrong, and copies of one file count once.
  A table is read as in training, with the training's --column where it has those columns. Rows with the
  split none are left out, and of several splits the first counts. Its videos may lie in a folder beside it;
  those of a published list may lie anywhere below the list's folder, or below the working folder that holds
  it. A second label is refused for a model of one label. A .csv of whole videos gains the column true_label,
  which is empty for the videos that are left out.

what --evaluate counts:
  The interval allows for groups, which are a table's column group or the folders below the classes. Videos
  that the model has learned from, also in an adaptation, are left out; if none is left, that is an error.
  With --timeline, the annotated time that the model has learned is left out. A model of clips that reads rgb
  also recognises a clip that was encoded again, scaled, mirrored, or trimmed by up to a quarter at either
  end. A fine-tuned model has not learned its test clips.

thresholds:
  With two classes, the likelier one always has a score of 0.5 or more, so a lower threshold has no effect.
  With several labels, the value replaces the threshold of each label, so 0 lists every score. The threshold
  of timelines is stored in model.json.

--explain:
  The shares of the views are log-odds. Their sum is the lead of the label over the second likeliest class,
  or with several labels over the label's threshold. Each of six moments is frozen in turn, and each of 5 x 5
  cells is covered in turn; a bar or an orange cell shows how far the log-odds fall. A pale map means that no
  single cell is needed. Second cameras, tracks and sensors get only a share, and a fine-tuned model of
  several views gives no shares.

outputs of timelines:
  The last time bin may be shorter, or up to 0.5 s longer. Several .npz files of one model are joined, if
  their videos have different names. To jump in the video, open the .html as a file or from a server with
  range requests. Labels in an .mp4 use the system's fonts; Arabic, Hebrew, Indic scripts and Thai also need
  FriBiDi (apt install libfribidi0 fonts-noto-core). A label that cannot be drawn appears by its number.

--per-person:
  The columns x, y, width and height are the person's median box in pixels. Timelines and summaries cover
  only the time in which the person is in view, and a latency counts from the start of that time. A video
  without anybody gets one row with the reason 'no person was found', and no row in the summary.

kept results:
  Another threshold, duration, time bin or further output computes nothing. Another model, --labels, --fast,
  --timeline or --per-person computes all videos, and the former results stay. Another --rate, --read-as or
  offset computes the videos that it applies to. Timelines also resume inside a long video. What could not be
  read, and a damaged result, is computed again. A video is recognised by all bytes of its files, so a renamed
  one is read but not computed. Move, copy or rename the folder .NAME.kept together with its output. An
  upgrade that corrects the answers of your model computes all videos again.

jobs, with --workflow-profile or --cores:
  The command downloads the networks that the nodes need, and divides the videos into parts of equal
  duration; it has no dry run. Each job loads the model, so a few clips are faster without jobs. A job
  requests four threads unless you give --threads, and a GPU unless you give --device cpu. It requests four
  hours, or twice its estimated time if that is more; the profile's set-resources changes that for the rules
  predict and embed. A failed job is retried twice, or as the profile's retries says. If it still fails, no
  output is written, and the same command computes what is left. A damaged video fails no job. Outputs other
  than CSV need the memory for all results, so write them from a compute node if the login node is small.

cameras and streams:
  --per-person, --threshold, --top-k, --fast and --labels apply. The column time is this computer's clock;
  start and end are seconds since the first frame. Answers resume one window after a gap in the frames. A
  stream that breaks off or is silent for 10 s is reconnected. The .csv stays intact after a kill.
  In a password, write / ? # % as the codes %2F %3F %23 %25. An address that ends like a video file, such as
  door.mp4, is refused unless you append a ? to it; live.mp4 and stream.mp4 need none. An address in a table
  is never contacted. A number is a camera unless a file or folder has that name. On macOS, the first start
  waits 20 s for your permission to use the camera.
  A window is as long as a typical training clip, up to 15 s, and a slow model skips windows. A model of
  recordings sees 15 s and labels the last second, so it may miss brief events and a subject that rests
  throughout. A model that also reads a second camera, tracks or a sensor cannot watch a stream."""
_EXAMPLES = """examples:
  cocon predict new/ --model results/videos/model --output labels.csv
  cocon predict new/ --model results/videos/model --threshold 0.7   # or 'none of the classes'
  cocon predict new/a.mp4 --model results/videos/model --explain --output why.html
  cocon predict match.mp4 --model results/videos/model --timeline --output match.html --output match.npz
  cocon predict match.mp4 --model results/videos/model --timeline --per-person --output labelled.mp4
  cocon predict match.npz --timeline --threshold 0.8 --output match.vtt   # from the kept scores
  cocon predict archive/ --model results/videos/model --timeline --summary bouts.csv --workflow-profile slurm
  cocon predict new/ --model results/videos/model --timeline --view tracks=new_dlc/
  cocon predict rtsp://HOST/PATH --model results/videos/model --output seen.csv   # or 0, the first camera
  cocon predict new/ --labels "climbing stairs" pouring"""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    parser.epilog = f"{_RULES}\n\n{_EXAMPLES}"
    add = parser.add_argument
    about = "video files, ranges such as a.mp4@12-15.5, folders, tables; or .npz files of --output"
    add("videos", nargs="*", metavar="VIDEO", help=about)
    add("--model", "--in", type=Path, metavar="FOLDER", help="results/<name>/model, or results/<name>")
    add("--labels", nargs="+", metavar="TEXT", help="zero-shot: names of classes, for a pretrained model")
    add("--fast", action="store_true", help="use the model's second classifier, of cheaper views")
    about = "find and track the persons, and label each; rows gain the person's number and box (px)"
    add("--per-person", action="store_true", help=about)
    add("-k", "--top-k", type=int, metavar="K", help="a row for each of the K likeliest classes (default: 1)")
    about = (
        "score from 0 to 1 below which the label is 'none of the classes'; default: no threshold for whole"
    )
    about += " videos, and the model's own for timelines and for several labels per clip"
    add("--threshold", type=float, help=about)
    about = ".csv; .npz to keep all scores; .mp4 for one video with its labels drawn in; .html for --explain;"
    about += " for timelines also .json (Label Studio), and of one video .eaf (ELAN), .vtt and .html;"
    about += " may be repeated. Default: the terminal"
    add("--output", type=output_file, action="append", default=[], metavar="FILE", help=about)
    about = "also print the accuracy: the true labels are the videos' folders, or a table's column label"
    about += "; videos that the model has learned from are left out"
    add("--evaluate", action="store_true", help=about)
    about = "also write a page on why each clip got its labels, which costs 33 predictions of it: the .html"
    about += f" of --output, or {_DEFAULT_PAGE}"
    add("--explain", action="store_true", help=about)
    add = parser.add_argument_group("timelines").add_argument
    add("--timeline", action="store_true", help="rows of start, end, label and score along each video")
    add("--min-duration", type=float, metavar="S", help="seconds of a segment; default: the model's")
    add("--table", type=Path, metavar="FILE", help="for --evaluate: the folder's events, as for `cocon run`")
    about = "what the unmarked time of --table is; default: as in the model's training"
    add("--unmarked", choices=("auto", "background", "unknown"), help=about)
    about = ".csv with count, durations, latency and share per video and class, and a table's own columns"
    add("--summary", type=output_file, metavar="FILE", help=about)
    add("--bin-duration", type=float, metavar="S", help="divide the summary into time bins of S seconds")
    add_jobs(parser)
    add_columns(parser)
    add_views(parser)
    add_interpreters(parser)
    add_batch_size(parser)
    add_device(parser)
    finetuned = parser.add_argument_group("with fine-tuned classifiers in place of a model")
    add = finetuned.add_argument
    add("--classifiers", nargs="+", metavar="VIEW=FILE", help="classifiers written by `cocon finetune`")
    add("--settings", default="{}", help="ensemble, the weights of the views: JSON or a file")
    about = "in place of videos: a folder with one folder of shards per view"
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
