"""Opens what the options of ``cocon predict`` name: a model, the names of classes or fine-tuned networks."""

import argparse
import contextlib
from collections.abc import Iterator
from pathlib import Path

from cocon.commands.arguments import parse_inputs, warn_if_given
from cocon.errors import ConfigError
from cocon.inference.predictor import Predictor
from cocon.inference.saved_model.load import Model
from cocon.inference.views.extraction import Machine
from cocon.registry.published_models import DEFAULT_TEXT_MODEL


def model_of(args: argparse.Namespace, machine: Machine) -> Model | None:
    """Return the verified ``--model``, if one is given. It says how videos are read, even with ``--labels``.

    Raises:
        CoConError: the options name nothing to predict with, or the model is damaged.
    """
    if not (args.model or args.labels or args.classifiers):
        raise ConfigError(
            "there is nothing to predict with", "give --model results/<name>/model, or classes with --labels"
        )
    if args.fast and args.labels:
        raise ConfigError("--fast chooses among the classifiers of a model", "leave out --fast or --labels")
    return Model(args.model, machine, args.batch_size) if args.model else None


@contextlib.contextmanager
def open_predictor(
    args: argparse.Namespace, model: Model | None, machine: Machine, *, timeline: bool
) -> Iterator[Predictor]:
    """Provide the predictor of the options and of :func:`model_of`, and end its processes after the block."""
    if args.classifiers:
        predictor = Predictor.of_networks(*classifiers_of(args), machine, args.batch_size, timeline=timeline)
    elif model and not args.labels:
        predictor = Predictor.of_model(model, timeline=timeline, fast=args.fast)
    else:
        from cocon.inference.views.published import published_features

        features = model.features if model else published_features([DEFAULT_TEXT_MODEL], machine)
        predictor = Predictor.of_names(args.labels, features, timeline=timeline)
    if predictor.label_thresholds:
        warn_if_given(
            args, "--top-k", "each label of a video gets a row, and with --threshold 0 all labels do"
        )
    with predictor.features:
        yield predictor.for_persons() if args.per_person else predictor


def classifiers_of(args: argparse.Namespace) -> tuple[dict[str, Path], dict[str, float]]:
    """Return the files of the fine-tuned classifiers, and the weights of their views."""
    from cocon.config.load import parse_settings
    from cocon.evaluation.settings import EnsembleSettings

    files = parse_inputs(args.classifiers, "--classifiers")
    return files, parse_settings(args.settings, EnsembleSettings).ensemble
