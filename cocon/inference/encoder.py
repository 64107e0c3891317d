"""Loads an exported encoder and computes embeddings of any videos, from one or several views."""

import logging
import os
import tempfile
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, cast

import numpy as np
import torch
from numpy.typing import ArrayLike

from cocon.config.schema import Clip
from cocon.datasets.manifest import Video
from cocon.errors import CheckpointError, ConfigError
from cocon.export.config import FOLDER, NAME, EncoderConfig, read_config
from cocon.export.embedder import Embedder, metadata
from cocon.export.embeddings import Embeddings
from cocon.features.clips.encode import apply_to_windows
from cocon.files.checked import check_finite, parse_object, reading
from cocon.files.folders import unmixed
from cocon.inference.embedding import EmbeddingSpace
from cocon.inference.in_memory import write_losslessly
from cocon.inference.observed import with_files_to_embed
from cocon.inference.saved_model.config import ModelConfig
from cocon.inference.views.extraction import Machine
from cocon.inference.views.features import FeatureExtractor, borrowed_torch
from cocon.inference.views.observed import ObservedModel
from cocon.inference.views.windows import Windows
from cocon.migrations.answers import corrected_answers
from cocon.migrations.signals import has_unjoined_hands
from cocon.models.network import build_network
from cocon.models.tcn import Tcn
from cocon.own.partners.given_views import Folders, GivenViews, Rates
from cocon.own.tables.inputs import videos_from
from cocon.own.tables.typed_ranges import with_typed_range
from cocon.registry.views import by_origin, shards_of, view_named
from cocon.shards import ShardSet
from cocon.signals.measures import Measures
from cocon.training.devices import resolve_device
from cocon.training.network_file import built_with, check_weights, read_tensors

log = logging.getLogger(__name__)

Videos = str | os.PathLike[str] | Sequence[str | os.PathLike[str] | Video] | Mapping[str, Path]


class Encoder:
    """An exported encoder, ready to embed; made by :func:`load_encoder`.

    Attributes:
        config: the content of ``config.json``.
        networks: each view's network, which maps clips (B, N, C, K, H, W) to features (B, D). They are
            ``uint8``, or floats that have the view's normalisation.
        device: the device that the networks are on.
    """

    def __init__(self, config: EncoderConfig, networks: Mapping[str, Embedder], device: torch.device) -> None:
        self.config = config
        self.networks = {view: network.to(device).eval() for view, network in networks.items()}
        self.device = device

    @property
    def views(self) -> list[str]:
        """The views that it has, in the order of a multi-view embedding."""
        return list(self.networks)

    def embed(
        self,
        videos: Videos,
        *,
        views: Sequence[str] | None = None,
        per_window: bool = False,
        batch_size: int = 16,
        videos_at_once: int = 32,
        threads: int | None = None,
        interpreters: Mapping[str, Path] | None = None,
        quiet: bool = True,
        observed: Folders | None = None,
        rate: Rates | None = None,
    ) -> Embeddings:
        """Decode videos, extract their views with the settings of training, and encode them.

        The encoder sees every half-overlapping window of a video. A video's embedding is the mean over its
        windows, L2-normalised.

        Args:
            videos: one or several files, folders or tables, whose paths are the ids; or paths by id.
            views: some of the encoder's views; None: all whose files are given.
            per_window: one row per window instead of one per video.
            batch_size: windows per forward pass.
            videos_at_once: so many are extracted, into a temporary folder, before they are encoded.
            threads: the number of CPU threads for the extraction; None: all.
            interpreters: Python interpreter by name of a backend that is not installed in this one.
            quiet: show no progress.
            observed: the folder of each second camera, tracker or sensor, by name.
            rate: the rows per second of its files without times; by default as in training.

        Returns:
            A row per video or window, and the status of every video. One that cannot be decoded has no row.

        Raises:
            CoConError: there is no video, one is named twice, a view is unknown, or the extraction fails.
        """
        machine = Machine(self.device.type, threads, interpreters or {}, quiet)
        space = space_of_encoder(self, views, machine, batch_size, GivenViews.of(observed, rate))
        listed = space.with_files(_as_video_list(videos, space.reads_signals))
        with space.features:
            return space.embed(listed, per_window, videos_at_once)

    def embed_frames(self, frames: ArrayLike, fps: float, **options: Any) -> Embeddings:
        """Embed a video that is in memory, just as :meth:`embed` would embed a file of these frames.

        Args:
            frames: RGB frames of any size, ``uint8`` (T, H, W, 3).
            fps: their number per second.
            **options: those of :meth:`embed`.

        Raises:
            CoConError: the frames have another type or shape, or the extraction fails.
        """
        with tempfile.TemporaryDirectory(prefix="cocon-frames-") as folder:
            path = Path(folder, "frames.mov")
            write_losslessly(path, np.asarray(frames), fps)
            return self.embed({"frames": path}, **options)

    def encode(
        self,
        shards: Mapping[str, ShardSet],
        video_ids: Sequence[str],
        *,
        per_window: bool = False,
        batch_size: int = 16,
    ) -> Embeddings:
        """Embed videos whose views are already extracted.

        Args:
            shards: the shards of each view to embed.
            video_ids: the videos.
            per_window: one row per window instead of one per video.
            batch_size: windows per forward pass.

        Raises:
            DatasetError: embeddings are not finite numbers.
        """
        space = space_of_encoder(self, list(shards), Machine(self.device.type), batch_size)
        space = replace(space, widths={view: space.widths[view] for view in shards})
        stored = {shards_of(view): shard_set for view, shard_set in shards.items()}
        return space.gather(space.features.of_open_shards(stored, video_ids, shards), per_window)


class _ExportedFeatures(FeatureExtractor):
    """The features of an exported encoder, whose networks are loaded and do their own pooling."""

    def __init__(self, encoder: Encoder, machine: Machine, batch_size: int) -> None:
        config = encoder.config
        extraction = {config.clip.follows: config.keypoints} if config.clip.follows else {}
        extraction |= {name: view.extraction for name, view in config.views.items()}
        super().__init__(
            config.clip,
            extraction,
            machine=machine,
            batch_size=batch_size,
            observed=_signals_of_recordings(encoder),
            untrimmed=config.untrimmed,
        )
        self._encoder = encoder

    def load(self, views: Collection[str]) -> None:
        """Do nothing: :func:`load_encoder` has loaded the networks."""

    def _encode(self, view: str, shards: ShardSet, ids: Sequence[str], clip: Clip) -> Iterator[np.ndarray]:
        network = self._encoder.networks[view]
        device = self._encoder.device
        outputs = apply_to_windows(network, shards, ids, clip, device=device, batch_size=self.batch_size)
        for video, x_WD in zip(ids, outputs, strict=True):
            check_finite(f"the embeddings of the view {view}", [video], x_WD[None], "leave this video out")
            yield x_WD


def _signals_of_recordings(encoder: Encoder) -> dict[str, ObservedModel]:
    """Return the measures and the weights of each tracker and sensor that is read by time steps."""
    models = {}
    for name, views in by_origin(encoder.views).items():
        if view_named(views[0]).is_signal_of_recording:
            measures = Measures.model_validate(encoder.config.views[views[0]].extraction)
            layers = {view: cast(Tcn, encoder.networks[view].encoder).arrays() for view in views}
            models[name] = ObservedModel(measures, layers)
    return models


def space_of_encoder(
    encoder: Encoder,
    views: Sequence[str] | None,
    machine: Machine,
    batch_size: int = 16,
    given: GivenViews | None = None,
) -> EmbeddingSpace:
    """Return the embedding space of an exported encoder, with one unit vector per view.

    Args:
        encoder: the loaded encoder.
        views: the views to use; None means all whose files are given.
        machine: the resources of the extraction.
        batch_size: windows per forward pass.
        given: the further views of the videos that will be embedded.

    Raises:
        ConfigError: the encoder lacks one of the views.
    """
    if unknown := [view for view in views or () if view not in encoder.networks]:
        raise ConfigError(f"the encoder has no view '{unknown[0]}'", f"it has {', '.join(encoder.views)}")
    given = given or GivenViews()
    if views is None:
        views = _given_views(encoder.config, given)
    chosen = [view for view in encoder.views if view in views]
    features = _ExportedFeatures(encoder, machine, batch_size)
    model = _AsModel(encoder.config, features.observed)
    features.corrections = corrected_answers(model.config.model_dump(mode="json", by_alias=True))
    has_further_files = given or any(by_origin(chosen))
    return EmbeddingSpace(
        features,
        {view: encoder.config.width_of(view) for view in chosen},
        encoder.config.model_dump(mode="json", by_alias=True),
        span=_span_of_windows,
        with_files=partial(with_files_to_embed, model=model, given=given) if has_further_files else list,
        reads_signals=model.config.reads_signals,
    )


def _given_views(config: EncoderConfig, given: GivenViews) -> list[str]:
    """Return the views whose files are at hand, and warn of the others."""
    beside = {name for name, view in config.observed.items() if view.role == "view"}
    lacking = beside - given.views.keys()
    for name in sorted(lacking):
        log.warning("the embeddings leave out the view %s, which is not given: --view %s=FOLDER", name, name)
    return [view for view in config.views if view_named(view).origin not in lacking]


class _AsModel:
    """An exported encoder as a model without classes, so that both find their files in one way."""

    def __init__(self, config: EncoderConfig, observed: Mapping[str, ObservedModel]) -> None:
        self.observed = observed
        self.untrimmed = config.untrimmed
        self.config = ModelConfig(
            dataset=config.dataset,
            pretraining=config.pretraining,
            classes=(),
            views=tuple(config.views),
            extraction={name: view.extraction for name, view in config.views.items()},
            misread=tuple(name for name, view in config.views.items() if has_unjoined_hands(view.extraction)),
            observed=config.observed,
            clip=config.clip,
            mirror=False,
            typical_frames=1,
            threshold=0,
            labelled_videos=0,
            accuracy=config.accuracy,
            files={},
            made_with=config.exported_with,
        )


def _span_of_windows(video: Windows) -> np.ndarray:
    return np.array([video.times[0, 0], video.times[-1, 1]])


def load_encoder(folder: str | os.PathLike[str], device: str = "auto") -> Encoder:
    """Load a folder of ``cocon export`` and verify its files.

    Args:
        folder: the exported encoder.
        device: ``auto`` (on a GPU if there is one), ``cpu`` or ``cuda``.

    Raises:
        CheckpointError: the folder is no exported encoder, or a file is missing or changed.
        ConfigError: there is no such device.

    Examples:
        >>> encoder = cocon.load_encoder("results/mine/export/cmc_sync")
        >>> encoder.embed(["a.mp4", "b.mp4"]).ids
        ['a.mp4', 'b.mp4']
    """
    config, networks = _read_export(Path(folder))
    return Encoder(config, networks, resolve_device(device))


@unmixed
def _read_export(folder: Path) -> tuple[EncoderConfig, dict[str, Embedder]]:
    config = read_config(folder)
    with borrowed_torch():
        return config, {view: _load_embedder(folder, view, config) for view in config.views}


def _load_embedder(folder: Path, view: str, config: EncoderConfig) -> Embedder:
    """Load the network of a view, and check that its weights and ``config.json`` belong together.

    Raises:
        CheckpointError: they do not, or the file is missing, changed or damaged.
    """
    hint = FOLDER.again
    exported = config.views[view]
    path = folder / exported.file
    network = exported.network
    FOLDER.verify(path, exported.sha256)
    text, tensors = read_tensors(path, hint)
    check_weights(str(path), tensors)
    with reading(path, "readable encoder", CheckpointError, missing=hint, damaged=hint):
        expected = metadata(view, network, config.clip, config.embedding, exported.extraction)
        document = parse_object(text)
        keys = ", ".join(sorted(_differing_keys(document, expected)))
    if keys:
        mismatch = f"{path} does not match the network of {view} in {NAME}"
        raise CheckpointError(f"{mismatch}: different {keys}", hint)
    return built_with(
        path,
        tensors,
        network.of(view),
        lambda: Embedder(build_network(view, network), config.embedding, view, config.clip),
        document,
    )


def _differing_keys(stored: Mapping[str, Any], expected: Mapping[str, Any]) -> list[str]:
    """Return the dotted keys that both nested mappings have, but with different values."""
    keys = []
    for key in stored.keys() & expected.keys():
        if isinstance(stored[key], dict) and isinstance(expected[key], dict):
            keys += [f"{key}.{inner}" for inner in _differing_keys(stored[key], expected[key])]
        elif stored[key] != expected[key]:
            keys.append(key)
    return keys


def _as_video_list(videos: Videos, signals: bool) -> list[Video]:
    """Convert any accepted way of naming videos into a list. A bare path is its own id.

    Raises:
        CoConError: there is none, or one is named twice.
    """
    if isinstance(videos, str | os.PathLike):
        return videos_from([videos], signals=signals)
    if isinstance(videos, Mapping):
        listed = [with_typed_range(Video(video_id, path, "", "", {})) for video_id, path in videos.items()]
    else:
        listed = []
        for video in videos:
            listed += [video] if isinstance(video, Video) else videos_from([video], signals=signals)
    if duplicates := [
        video_id for video_id, count in Counter(video.id for video in listed).items() if count > 1
    ]:
        raise ConfigError(f"the video '{duplicates[0]}' is given twice")
    if not listed:
        raise ConfigError("there is no video to embed")
    return listed
