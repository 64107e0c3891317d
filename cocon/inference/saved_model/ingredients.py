"""What a model is made from: encoders, stored views, and the features of videos in them."""

import contextlib
from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import islice
from pathlib import Path

import numpy as np

from cocon.classifiers.clips.scaling import Scaler
from cocon.config.schema import Clip
from cocon.data.signal_clips import open_view
from cocon.errors import CheckpointError, DatasetError
from cocon.export.parameters import settings_of
from cocon.features.clips.reuse import gathered
from cocon.features.clips.selection import stored_views
from cocon.features.clips.table import Features, check_view, read_features, with_needed_views, write_features
from cocon.files import fingerprint, sha256_of
from cocon.inference.views.extraction import Machine
from cocon.inference.views.features import FeatureExtractor
from cocon.inference.views.observed import ObservedModel
from cocon.inference.views.reference import Reference
from cocon.inference.views.signal_windows import windows_of_shard
from cocon.registry.pretrainings import RANDOM
from cocon.registry.published_models import is_of_student
from cocon.registry.views import MOBILENET, by_origin, view_named, views_of_observed
from cocon.shards.compare import common_parameters
from cocon.shards.ranges import range_of
from cocon.shards.signals import SignalShard
from cocon.student.runtime import untaught_file
from cocon.training.network_file import load_layers, load_network
from cocon.versions import STAGES

#: The windows of so many recordings standardise a tracker or a sensor for the search.
_RECORDINGS = 8


class Ingredients:
    """The encoders and the shards of a model; the arguments are those of ``write_model``.

    Attributes:
        infos: the metadata of the encoders.
        checkpoints: the files of the encoders of ``views``, by view.
        student: the network of the view mobilenet, if the model has it.
        observed: the measures and the encoders of the tracks and sensors of recordings, by name.
        pretraining: the name of the pretraining that all encoders share.
        views: all other views: first those with an encoder, then the frozen ones.
        clip: what a window is.
        stored: the shards that these views need.
        extraction: the parameters of these, by view.

    Raises:
        CoConError: an input is missing or does not belong to the others.
    """

    def __init__(
        self,
        encoders: Sequence[Path],
        frozen: Sequence[str],
        shards: Path,
        shard_count: int | None,
        clip: Clip | None,
        mirror: bool,
        machine: Machine | None,
        pretraining: str = RANDOM,
    ) -> None:
        taught = [path for path in encoders if path.suffix == ".onnx"]
        encoders = [path for path in encoders if path not in taught]
        self.infos = [load_network(path)[1] for path in encoders]
        self.checkpoints = {info.view: path for path, info in zip(encoders, self.infos, strict=True)}
        if len(self.checkpoints) < len(encoders) or len({info.pretraining for info in self.infos}) > 1:
            raise CheckpointError("the encoders do not come from one pretraining with one file per view")
        self.pretraining = self.infos[0].pretraining if self.infos else pretraining
        self.clip = clip or (self.infos[0].clip if self.infos else Clip())
        self.observed: dict[str, ObservedModel] = {}
        for name, views in by_origin(self.checkpoints).items():
            if view_named(views[0]).is_signal_of_recording:
                layers = {view: load_layers(self.checkpoints.pop(view), view) for view in views}
                self.observed[name] = ObservedModel(SignalShard(shards, name).measures, layers)
        self.views = [*self.checkpoints, *frozen]
        self.stored = {
            view: open_view(shards, view, shard_count) for view in stored_views(self.views, self.clip)
        }
        self.extraction = {
            view: common_parameters(shard_set.shards) for view, shard_set in self.stored.items()
        }
        for view, parameters in self.extraction.items():
            if not view_named(view).is_observed:
                settings_of(view, parameters)  # refuses what this version cannot extract
        self.student: Path | None = None
        networks = dict(self.checkpoints)
        if any(map(is_of_student, self.extraction.values())):
            self.student = networks[MOBILENET] = taught[0] if taught else untaught_file()
        self._extractor = FeatureExtractor(self.clip, self.extraction, networks, mirror, machine)
        self._shards = shards
        self._shard_count = shard_count
        self._mirror = mirror

    def has(self, video: str) -> bool:
        """Return whether a video has frames in all views that it needs."""
        having = {view: [video] if shard_set.has(video) else [] for view, shard_set in self.stored.items()}
        return bool(with_needed_views(having, [video]))

    def reference(self, ids: Iterable[str]) -> Reference:
        """Describe some videos in the views of all cameras, trackers and sensors."""
        names = [*self.observed, *(view for view in self.stored if view_named(view).is_observed)]
        return Reference.fit(self.stored.values(), [SignalShard(self._shards, name) for name in names], ids)

    def signal_scalers(self, name: str, ids: Iterable[str]) -> dict[str, Scaler]:
        """Fit a scaler for each view of a tracker or a sensor, preferably on the recordings of ``ids``."""
        shard = SignalShard(self._shards, name)
        preferred = {range_of(video)[0] for video in ids}
        recordings = sorted(shard.videos, key=lambda video: (video not in preferred, fingerprint(video)))
        views = views_of_observed(name)
        windows = windows_of_shard(self.observed[name], shard, recordings, views, self.clip)
        sample = list(islice((video.features for video in windows if video.usable), _RECORDINGS))
        return {view: Scaler.fit(np.concatenate([features[view] for features in sample])) for view in views}

    def typical_frames(self, ids: Iterable[str]) -> int:
        """Return the median number of frames of some videos; 1 for recordings of tracks or sensors alone."""
        if not self.stored:
            return 1
        first = next(iter(self.stored.values()))
        return int(np.median([first.videos[video].frames for video in ids if first.has(video)]))

    def features(self, view: str, ids: Sequence[str], file: Path | None = None) -> Features:
        """Return the features of ``ids``: from the file as far as it has them, else from the shards."""
        tables = []
        if file:
            table = read_features(file) if self._mirror else read_features(file).without_mirror()
            check_view(view, table.view)
            if table.pretraining != self.pretraining:
                raise DatasetError(
                    f"{file} has features of '{table.pretraining}', not of '{self.pretraining}'"
                )
            tables.append(table)
        lacking = [video for video in ids if not any(video in table.rows for table in tables)]
        rows: dict[str, np.ndarray] = {}
        for video in self._extractor.of_shards(self._shards, lacking, [view], self._shard_count):
            if video.usable:
                rows[video.id] = video.mean()[view][0]
        if tables and not rows:
            return tables[0]
        x_ND = np.array(list(rows.values()))
        pooling = self.clip.pooling
        inner = sum(info.network.inner_features(pooling) for info in self.infos if info.view == view)
        tables.append(Features.of_vectors(list(rows), x_ND, view, self.pretraining, pooling, inner))
        return gathered(tables, [video for table in tables for video in table.ids])

    def kept_features(self, view: str, ids: Sequence[str], path: Path) -> Features:
        """Return the features of ``ids``, cached in ``path`` until their frames or settings change."""
        frames = [
            [shard_set.videos[video].crc32 for video in ids if shard_set.has(video)]
            for shard_set in self.stored.values()
        ]
        encoder = sha256_of(self.checkpoints[view]) if view in self.checkpoints else None
        key = [
            STAGES["features"],
            ids,
            frames,
            self.extraction,
            encoder,
            self.clip.model_dump(),
            self._mirror,
        ]
        settings = {"key": fingerprint(key)}
        with contextlib.suppress(DatasetError):  # missing or damaged
            if (table := read_features(path)).settings == settings:
                return table
        write_features(path, replace(self.features(view, ids), settings=settings))
        return read_features(path)
