"""Store the files of a tracker or a sensor in a shard, on the clocks of their recordings."""

import argparse
import logging

from cocon.config.load import parse_settings
from cocon.config.schema import AnyDataset
from cocon.datasets.registry import listing_of
from cocon.errors import ConfigError
from cocon.files import fingerprint, output_file
from cocon.registry.protocols import STEP
from cocon.registry.views import SIGNAL
from cocon.shards.signals import write_signals
from cocon.signals.measures import Measures
from cocon.text.words import counted

log = logging.getLogger(__name__)

#: The measures are learned from whole training recordings that have about so many values together.
_SAMPLE = 4_000_000


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--settings", required=True, help="the data set's section of config.yaml, as JSON")
    add("--view", required=True, help="its name under `observed` there")
    add("--time-step", type=float, default=STEP, metavar="S", help="seconds between the steps of a timeline")
    add("--output", type=output_file, required=True, help="the shard, <view>/00000.h5")


def run(args: argparse.Namespace) -> None:
    """Learn the measures from some training recordings, and write the samples of all."""
    settings = parse_settings(args.settings, AnyDataset).root
    name = args.view.removesuffix(SIGNAL)
    if name not in settings.observed or settings.observed[name].is_video or not args.time_step > 0:
        raise ConfigError("--view has to be an observed view of the settings, and --time-step above 0")
    listed = listing_of(settings)
    observed = listed.observed[name]
    training = listed.pretrained_on(settings.pretrained_on(settings.first_split))
    sample = {}
    for recording in sorted(training & observed.files.keys(), key=fingerprint):
        sample[recording] = observed.read(recording)
        if sum(signal.values_NPD.size for signal in sample.values()) > _SAMPLE:
            break
    measures = Measures.fit(list(sample.values()), args.time_step, observed.options)
    paths = {recording: file.path for recording, file in observed.files.items()}
    write_signals(
        args.output,
        settings.stored_view(name),
        measures,
        paths,
        lambda recording: sample.get(recording) or observed.read(recording),
    )
    log.info(
        "%s: %s, %d measures", args.output, counted(len(paths), "recording"), sum(map(len, measures.means))
    )
