"""Store the files of a tracker or a sensor in a shard, on the clocks of their recordings.

Examples:
    cocon signals --settings dataset.json --view imu --output shards/imu/00000.h5
    cocon signals --settings dataset.json --view tracks --time-step 0.2 --output shards/tracks/00000.h5
"""

import argparse
import logging
from pathlib import Path

from cocon.config.load import parse_settings
from cocon.config.schema import AnyDataset, Dataset
from cocon.datasets.listing import Listing
from cocon.datasets.registry import listing_of
from cocon.errors import CheckpointError, ConfigError
from cocon.files import fingerprint, output_file
from cocon.registry.protocols import STEP
from cocon.registry.views import SIGNAL, view_named
from cocon.shards.signals import write_signals
from cocon.signals.measures import Measures
from cocon.signals.signal import Signal
from cocon.text.words import counted
from cocon.workflow.stages.given_encoders import read_metadata

log = logging.getLogger(__name__)

#: The measures are learned from whole training recordings that have about so many values together.
_SAMPLE = 4_000_000


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--settings", required=True, help="the dataset's section of config.yaml, as JSON")
    add("--view", required=True, help="the modality's name under the dataset's key `observed`")
    add("--time-step", type=float, default=STEP, metavar="S", help="seconds between the steps of a timeline")
    scale = parser.add_mutually_exclusive_group().add_argument
    scale("--encoder", type=Path, metavar="FILE", help="a trained encoder of the view, whose scale is used")
    scale("--training-settings", metavar="JSON", help="another dataset, on which the scale is learned")
    add("--output", type=output_file, required=True, help="the shard, <view>/00000.h5")


def run(args: argparse.Namespace) -> None:
    """Write the samples of all recordings, with the measures of their encoder or of its training."""
    settings = parse_settings(args.settings, AnyDataset).root
    name = args.view.removesuffix(SIGNAL)
    if name not in settings.observed or settings.observed[name].is_video or not args.time_step > 0:
        raise ConfigError(
            "--view has to be a modality under `observed` in the settings, and --time-step above 0"
        )
    listed = listing_of(settings)
    observed = listed.observed[name]
    measures = None
    if args.encoder:
        measures = _of_encoder(args.encoder).at_step(args.time_step)
    elif args.training_settings:
        training = parse_settings(args.training_settings, AnyDataset).root
        if name not in training.observed:
            raise ConfigError(f"--training-settings has no view '{name}'")
        measures, _ = _learned(training, listing_of(training), name, args.time_step)
    sample: dict[str, Signal] = {}
    if measures and measures.layout.holds(observed.layout):
        measures = measures.model_copy(update={"options": observed.options})
        observed = observed._replace(layout=measures.layout)
    else:
        measures, sample = _learned(settings, listed, name, args.time_step)
    paths = {recording: file.path for recording, file in observed.files.items()}
    write_signals(
        args.output,
        settings.stored_view(name),
        measures,
        paths,
        lambda recording: sample.get(recording) or observed.read(recording),
    )
    log.info(
        "%s: %s, %d handcrafted features",
        args.output,
        counted(len(paths), "recording"),
        sum(map(len, measures.means)),
    )


def _of_encoder(path: Path) -> Measures:
    hint = "give a file of results/<name>/pretrain/<pretraining>"
    metadata = read_metadata(path, hint)
    if not view_named(metadata.get("view", "")).is_observed or "extraction" not in metadata:
        raise CheckpointError(f"{path} is not a trained encoder of tracks or a sensor", hint)
    return Measures.model_validate(metadata["extraction"])


def _learned(
    settings: Dataset, listed: Listing, name: str, step: float
) -> tuple[Measures, dict[str, Signal]]:
    """Return the measures of some training recordings, and their samples, so that no file is read twice."""
    observed = listed.observed[name]
    training = listed.pretrained_on(settings.pretrained_on(settings.first_split))
    sample = {}
    for recording in sorted(training & observed.files.keys(), key=fingerprint):
        sample[recording] = observed.read(recording)
        if sum(signal.values_NPD.size for signal in sample.values()) > _SAMPLE:
            break
    return Measures.fit(list(sample.values()), step, observed.options), sample
