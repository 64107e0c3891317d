"""Compute the features of videos with a frozen encoder. The skeleton and pretrained models need none.

Examples:
    cocon features --shards shards --view rgb --checkpoint rgb.safetensors --output rgb.h5
    cocon features --shards shards --view skeleton --output skeleton.h5
"""

from __future__ import annotations

import argparse
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING

from cocon.commands.arguments import add_batch_size, add_device, add_shards, add_workers, parse_inputs
from cocon.config.load import parse_settings
from cocon.config.schema import Clip
from cocon.data.signal_clips import open_view
from cocon.datasets.manifest import read_manifest
from cocon.errors import ConfigError
from cocon.evaluation.settings import ClipFeaturesSettings
from cocon.features.clips.frozen import frozen_features, student_features
from cocon.features.clips.reuse import add_to_cache, with_reused
from cocon.features.clips.selection import labelled_ids, stored_views, videos_to_encode
from cocon.features.clips.table import Features, write_features
from cocon.files import fingerprint, output_file, sha256_of
from cocon.registry.pretrainings import RANDOM
from cocon.registry.published_models import is_of_student
from cocon.registry.views import MOBILENET, SKELETON, TAUGHT_VIEWS, VIEWS, view_named
from cocon.shards import ShardSet
from cocon.student.runtime import Network
from cocon.versions import STAGES

if TYPE_CHECKING:
    from cocon.models.network import ViewNetwork
    from cocon.training.network_file import EncoderInfo


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--manifest", type=Path, help="table whose labelled videos get features; default: all videos")
    add_shards(parser)
    add("--view", required=True, help=f"{', '.join(VIEWS)}, {SKELETON}, or the view of a pretrained model")
    add("--checkpoint", type=Path, help="the encoder of a trained view, or the distilled mobilenet.onnx")
    add(
        "--pretraining",
        default=RANDOM,
        help="without --checkpoint: name of the other encoders",
    )
    add("--output", type=output_file, required=True, help="the .h5 file of features")
    add(
        "--reuse",
        type=output_file,
        metavar="FILE",
        help="feature cache: stores new features and reuses existing ones",
    )
    # For the workflow: VIEW=FILE, the caches of MobileNet's other views, which the same pass fills.
    add("--fill-caches", nargs="+", default=[], help=argparse.SUPPRESS)
    add("--settings", default="{}", help="JSON or a file: clip, mirror, learn_direction")
    add("--amp", choices=("auto", "off"), default="auto", help="auto: half precision on a GPU")
    add("--no-pin-memory", action="store_true", help="use no page-locked memory for copies to a GPU")
    add_batch_size(parser)
    add_workers(parser)
    add_device(parser)


def run(args: argparse.Namespace) -> None:
    """Encode the videos and write the features."""
    settings = parse_settings(args.settings, ClipFeaturesSettings)
    if (view_named(args.view).is_encoded or args.view in TAUGHT_VIEWS) and not args.checkpoint:
        raise ConfigError(f"the view {args.view} needs its encoder", "give it with --checkpoint")
    encoder = cache(partial(_encoder, args))
    has_encoder = bool(args.checkpoint) and args.view not in TAUGHT_VIEWS
    if has_encoder and not args.reuse:  # a wrong file shows first; reused features need no torch
        encoder()
    shards = open_view(args.shards, args.view, args.shard_count)
    ids = sorted(shards.videos)
    if args.manifest:
        videos = read_manifest(args.manifest)
        shards.check_videos(videos)
        ids = labelled_ids(videos)
    if has_encoder:
        compute = partial(_encoded, encoder, args, settings, shards)
    elif is_of_student(shards.shards[0].parameters):
        compute = partial(_of_student, args, settings, shards, ids)
    else:
        compute = partial(_frozen, args, settings, shards)
    if args.reuse:
        keys = _keys(args.view, args, settings, shards, videos_to_encode(shards, ids))
        features = with_reused(args.reuse, keys, compute)
    else:
        features = compute(ids)
    write_features(args.output, features)


def _keys(
    view: str, args: argparse.Namespace, settings: ClipFeaturesSettings, shards: ShardSet, ids: Sequence[str]
) -> dict[str, str]:
    """Return for each video a fingerprint of its frames, the encoder and the settings."""
    names = stored_views([view], settings.clip or Clip())
    stored = [shards if name == view else open_view(args.shards, name, args.shard_count) for name in names]
    # The keypoint head leaves the features of the backbone as they are.
    encoder = sha256_of(args.checkpoint) if args.checkpoint and view != MOBILENET else args.pretraining
    if view in TAUGHT_VIEWS:  # unlike an encoder, the student does not name a pretraining
        encoder += args.pretraining
    # A switch that is off is no part of the key, so stored caches stay valid.
    keys = settings.model_dump(
        mode="json", exclude=set() if settings.learn_direction else {"learn_direction"}
    )
    job = fingerprint([STAGES["features"], view, encoder, args.amp, keys])
    return {video: fingerprint([job, *_frames_of(video, stored)]) for video in ids}


def _frames_of(video: str, stored: Sequence[ShardSet]) -> list[object]:
    """Return what identifies the stored frames of a video. A whole video may have had another id before."""
    rows = [shards.videos[video] for shards in stored]
    if stored[0].is_range(video):
        return [video, *(row.crc32 for row in rows)]
    return [(row.crc32, row.frames, row.height, row.width, row.source_bytes) for row in rows]


def _frozen(
    args: argparse.Namespace, settings: ClipFeaturesSettings, shards: ShardSet, ids: Sequence[str]
) -> Features:
    """Return the features of a view that needs no encoder."""
    clip = settings.clip or Clip()
    describe = partial(frozen_features, args.view, shards, ids, clip, pretraining=args.pretraining)
    features = describe(mirror=settings.mirror)
    if settings.mirror and settings.learn_direction and args.view == SKELETON:
        return replace(features, unmirrored=describe(mirror=False).encoder)
    return features


def _of_student(
    args: argparse.Namespace,
    settings: ClipFeaturesSettings,
    shards: ShardSet,
    all_ids: Sequence[str],
    ids: Sequence[str],
) -> Features:
    """Return the features of ``ids`` in a view of MobileNet, and add those of other views to their caches."""
    caches = parse_inputs(args.fill_caches, "--fill-caches")
    tables = student_features(
        [args.view, *caches],
        Network(args.checkpoint, args.threads or 1),
        shards,
        ids,
        settings.clip or Clip(),
        pretraining=args.pretraining,
        mirror=settings.mirror,
        unmirrored=settings.learn_direction,
    )
    # Mirroring only changes the movement, so the jobs of the other views have its default.
    other_settings = ClipFeaturesSettings(clip=settings.clip)
    for view, file in caches.items():
        keys = _keys(view, args, other_settings, shards, videos_to_encode(shards, all_ids))
        features = replace(tables[view], settings={**tables[view].settings, "mirror": other_settings.mirror})
        add_to_cache(file, keys, features)
    return tables[args.view]


def _encoder(args: argparse.Namespace) -> tuple[ViewNetwork, EncoderInfo]:
    from cocon.training.network_file import load_network

    return load_network(args.checkpoint, view=args.view)


def _encoded(
    encoder: Callable[[], tuple[ViewNetwork, EncoderInfo]],
    args: argparse.Namespace,
    settings: ClipFeaturesSettings,
    shards: ShardSet,
    ids: Sequence[str],
) -> Features:
    """Return the features by a trained network, which ``encoder`` loads at its first call."""
    from cocon.features.clips.encode import encode_videos
    from cocon.machine.host_to_device import Pinning
    from cocon.models.foreign import clip_for
    from cocon.training.devices import world

    network, info = encoder()
    Pinning.is_on = not args.no_pin_memory
    with world(args.device, args.threads) as process:
        return encode_videos(
            network,
            shards,
            ids,
            clip_for(network.encoder, settings.clip or info.clip),
            pretraining=info.pretraining,
            device=process.device,
            batch_size=args.batch_size,
            workers=args.workers,
            half=args.amp == "auto",
            mirror=settings.mirror,
            unmirrored=settings.learn_direction,
        )
