r"""Compute the features of every time step of stored recordings, for the classifier of timelines.

Examples:
    cocon instants --manifest manifest.csv --shards shards --view motion --output motion.npz
    cocon instants --manifest manifest.csv --shards shards --view rgb --checkpoint rgb.safetensors \
        --output rgb.npz
"""

import argparse
import contextlib
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from cocon.commands.arguments import add_device, add_shards
from cocon.config.load import parse_settings
from cocon.config.schema import Clip
from cocon.datasets.manifest import TRAIN, Video, read_manifest
from cocon.errors import ConfigError
from cocon.evaluation.settings import StepSettings
from cocon.features.clips.selection import videos_to_encode
from cocon.files import fingerprint, output_file
from cocon.registry.published_models import is_of_student
from cocon.registry.views import DIFFERENCES, VIEWS, shards_of, view_named
from cocon.shards import ShardSet
from cocon.shards.ranges import chunk_of, range_of
from cocon.shards.signals import SignalShard
from cocon.student.runtime import Network
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.features.encode import source_of, step_features
from cocon.timelines.features.frames import step_times
from cocon.timelines.features.observed import stored_features
from cocon.timelines.features.presence import presence_of
from cocon.timelines.features.thumbnails import thumbnails_of


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--manifest", type=Path, required=True, help="the pretraining's recordings, to fit the PCA on")
    add_shards(parser)
    add(
        "--view",
        required=True,
        help="as for `cocon features`; or silhouette, motion, differences, rgb_whole, flow_whole",
    )
    add("--checkpoint", type=Path, help="the encoder of a trained view, <view>.safetensors")
    add("--settings", default="{}", help="JSON or a file: clip, mirror, time_step")
    add("--output", type=output_file, required=True, help="the .npz file of their principal components")
    add_device(parser)


def run(args: argparse.Namespace) -> None:
    """Encode all videos of the shards, and write the components of their time steps."""
    settings = parse_settings(args.settings, StepSettings)
    step = settings.time_step
    view, clip = source_of(args.view, settings.clip or Clip())
    if view_named(view).is_encoded != bool(args.checkpoint):
        raise ConfigError(f"--checkpoint is for the trained views, and each needs it: {', '.join(VIEWS)}")
    if view_named(view).is_observed:
        _signal_features(args, settings).write(args.output)
        return
    shards = ShardSet.of_folder(args.shards / shards_of(view), args.shard_count)
    ids = videos_to_encode(shards, sorted(shards.videos))
    fit_on = _training_chunks(ids, read_manifest(args.manifest))
    with contextlib.ExitStack() as stack:
        network = encoder = None
        if args.checkpoint:
            from cocon.timelines.features.network import StepNetwork
            from cocon.training.devices import world
            from cocon.training.network_file import load_network

            process = stack.enter_context(world(args.device, args.threads))
            network, _ = load_network(args.checkpoint, process.device, view=view)
            encoder = StepNetwork(network, view, clip, settings.mirror).encode
        student = Network(threads=args.threads or 1) if is_of_student(shards.shards[0].parameters) else None
        features = StepFeatures.compute(
            {video: step_times(shards.times(video), step) for video in ids},
            lambda video: step_features(view, shards, video, clip, encoder, settings.mirror, step, student),
            fit_on,
            standardise=view != DIFFERENCES and not (network and network.settings.encoder == "convnet"),
        )
    presence = {}
    thumbnails = {}
    for video in ids:
        if (presence_T := presence_of(shards, video, step)) is not None:
            presence[video] = presence_T
        if (thumbnails_SHW := thumbnails_of(shards, video, step)) is not None:
            thumbnails[video] = thumbnails_SHW
    replace(features, presence=presence, step=step, thumbnails=thumbnails).write(args.output)


def _signal_features(args: argparse.Namespace, settings: StepSettings) -> StepFeatures:
    """Return the features of a view of tracks or of a sensor, by default at the step of its shard."""
    shard = SignalShard(args.shards, shards_of(args.view))
    if "time_step" in settings.model_fields_set:
        shard.measures = shard.measures.at_step(settings.time_step)
    videos = read_manifest(args.manifest)
    chunks = [video.id for video in videos if chunk_of(video.id)[0] in shard.videos]
    layers = []
    if args.checkpoint:
        from cocon.training.network_file import load_layers

        layers = load_layers(args.checkpoint, args.view)
    return stored_features(args.view, shard, chunks, _training_chunks(chunks, videos), layers)


def _training_chunks(chunks: Sequence[str], videos: Sequence[Video]) -> list[str]:
    """Return the chunks of the recordings that are pretrained on, in a fixed random order."""
    trained = {range_of(video.id)[0] for video in videos if TRAIN in video.splits.values()}
    return sorted([chunk for chunk in chunks if chunk_of(chunk)[0] in trained] or chunks, key=fingerprint)
