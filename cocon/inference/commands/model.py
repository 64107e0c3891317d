"""Copy a model with all networks that it runs, for use offline. The workflow also fits models with it.

A bundle replaces an earlier one of the same dataset with mostly the same classes, and refuses the folder
of any other model. A replaced bundle that was adapted is kept as NAME.old, unless the new one was adapted
to a folder of the same name.

Examples:
    cocon model --bundle results/videos/model --output shipped/
    cocon model --output results/videos/model    # adds missing ONNX files

A model's classifier is fitted on all labelled videos. Without classes it has none: it then embeds and
searches.
"""

import argparse
import logging
from pathlib import Path

from cocon.commands.arguments import add_device, add_shards, parse_inputs, warn_if_given
from cocon.config.load import parse_settings
from cocon.config.schema import AnyDataset
from cocon.errors import ConfigError
from cocon.files import output_folder
from cocon.registry.pretrainings import RANDOM

log = logging.getLogger(__name__)

_INPUTS = ("manifest", "shards", "encoders")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    about = "an existing model, to copy with all its networks and their licences"
    add("--bundle", type=Path, metavar="MODEL", help=about)
    add("--output", type=output_folder, required=True, help="the output folder; an earlier model is replaced")
    add = parser.add_argument_group("to fit a new model, as the workflow does").add_argument
    add("--manifest", type=Path, help="table of the videos")
    add_shards(parser, required=False)
    about = "one file per trained view, and the distilled mobilenet.onnx"
    add("--encoders", type=Path, nargs="*", metavar="FILE", help=about)
    add("--pretraining", default=RANDOM, help="name of the pretraining, if the model has no encoders")
    about = "the fine-tuned classifier of each encoder, which replaces the linear classifier"
    add("--classifiers", nargs="+", default=[], metavar="VIEW=FILE", help=about)
    add("--frozen", nargs="+", default=[], metavar="VIEW", help="further views: skeleton, pretrained models")
    add(
        "--features",
        nargs="+",
        default=[],
        metavar="VIEW=FILE",
        help="feature files; missing features are computed",
    )
    add(
        "--teachers",
        nargs="+",
        default=[],
        metavar="VIEW=FILE",
        help="features of further views, which only help to pseudo-label the unlabelled videos",
    )
    add("--split", help="the split on which search's similarity is fitted; default: the first")
    add("--summary", type=Path, help="summary.json, for the accuracies in the card")
    add("--metrics", type=Path, nargs="+", default=[], metavar="FILE", help="accuracies, without --summary")
    add("--events", type=Path, help="events.json of `cocon events`, for timelines of untrimmed recordings")
    add(
        "--annotated", type=Path, help="the --table of `cocon events`: the time that the model was trained on"
    )
    add("--pretrained-on", type=Path, help="the --manifest of the pretraining: no figure counts its videos")
    add("--dataset", help="its section of config.yaml as JSON, to note the clips' files of other modalities")
    add("--motifs", type=Path, help="motifs.json of `cocon motifs`, instead of --events")
    add("--settings", default="{}", help="JSON or a file: clip, mirror, ensemble_views, linear, ...")
    add_device(parser)
    parser.set_defaults(default_of=parser.get_default)


def run(args: argparse.Namespace) -> None:
    """Write the folder."""
    missing = [f"--{name}" for name in _INPUTS if not getattr(args, name)]
    if args.frozen and missing == ["--encoders"]:  # pretrained models need none
        missing = []
    if len(missing) == len(_INPUTS):
        unread = "--frozen --features --split --summary --metrics --events --annotated --motifs --settings"
        warn_if_given(
            args,
            f"{unread} --teachers --classifiers --pretraining --shard-count --device --threads",
            "without --encoders no model is fitted",
        )
        if args.bundle:
            _bundle(args.bundle, args.output)
        else:
            _add_onnx(args.output)
        return
    if args.bundle:
        raise ConfigError("--bundle copies a finished model", "leave out --manifest, --shards and --encoders")
    if missing:
        raise ConfigError(f"a new model needs {' and '.join(missing)} as well", "see `cocon model --help`")
    if args.events and args.motifs:
        raise ConfigError("a model has either classes or motifs", "leave out --events or --motifs")
    if args.classifiers and (args.events or args.motifs):
        raise ConfigError(
            "fine-tuned classifiers are for a model of clips", "leave out --events and --motifs"
        )
    if not args.events:
        warn_if_given(args, "--annotated", "it applies only to --events")
    if args.summary:
        warn_if_given(args, "--metrics", "the summary has the accuracies")
    from cocon.inference.saved_model.write import ModelSettings, write_model
    from cocon.inference.views.extraction import Machine

    config = write_model(
        args.output,
        args.manifest,
        args.shards,
        args.encoders or [],
        parse_settings(args.settings, ModelSettings),
        frozen=args.frozen,
        pretraining=args.pretraining,
        features=parse_inputs(args.features, "--features"),
        finetuned=parse_inputs(args.classifiers, "--classifiers"),
        teachers=parse_inputs(args.teachers, "--teachers"),
        split=args.split,
        summary=args.summary,
        events=args.events,
        motifs=args.motifs,
        annotated=args.annotated,
        pretrained_on=args.pretrained_on,
        dataset=parse_settings(args.dataset, AnyDataset).root if args.dataset else None,
        metrics=args.metrics,
        shard_count=args.shard_count,
        machine=Machine(args.device, args.threads),
    )
    log.info("%s: %d classes; %s", args.output, len(config.classes), ", ".join(config.views))


def _bundle(model: Path, output: Path) -> None:
    """Copy a model with its networks, and say what the copy holds and needs."""
    from cocon.inference.saved_model.bundle import write_bundle
    from cocon.inference.saved_model.load import model_folder

    networks = write_bundle(model_folder(model), output)
    size = sum(path.stat().st_size for path in output.rglob("*") if path.is_file())
    titles = ", ".join(dict.fromkeys(network.title for network in networks)) or "no further network"
    log.info("%s has the model and %s: %s MB", output, titles, f"{size / 1e6:,.1f}")
    if with_torch := dict.fromkeys(network.title for network in networks if network.needs_torch):
        log.info("it needs torch for %s", " and ".join(with_torch))


def _add_onnx(model: Path) -> None:
    """Add the ONNX files to an existing model."""
    from cocon.files.ownership import written_names
    from cocon.files.written import set_aside
    from cocon.inference.saved_model.config import read_config
    from cocon.inference.saved_model.load import model_folder
    from cocon.inference.saved_model.onnx_export import write_onnx
    from cocon.inference.saved_model.onnx_files import kinds_of

    folder = model_folder(model)
    config = read_config(folder)
    written = written_names(folder)
    for kind in kinds_of(config):
        for path in kind.files(folder, config).values():
            if path.exists() and path.name not in written:  # its owner has converted the encoder
                set_aside(path)
    paths = [path for kind in kinds_of(config) for path in write_onnx(folder, config, folder, kind)]
    log.info("%s has %s", folder, ", ".join(path.name for path in paths) or "no encoder to convert")
