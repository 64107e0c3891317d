"""Computes the features of videos for inference, per window or per time step, from files or shards."""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Collection, Generator, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Self, cast

import numpy as np

from cocon.config.schema import Clip
from cocon.data.framing import share_shards_of_box
from cocon.data.reader import read_windows
from cocon.data.signal_clips import SignalClips, open_view
from cocon.data.windows import eval_windows
from cocon.datasets.manifest import OK, SKIPPED, Video
from cocon.errors import CheckpointError, ConfigError
from cocon.export.embeddings import video_status
from cocon.features.clips.selection import stored_views
from cocon.inference.saved_model.networks import NETWORKS, check_runnable, fetch_networks, place_of
from cocon.inference.saved_model.onnx_files import Encodes
from cocon.inference.views.blank import BLANK, blank_time, extracted_blank_time
from cocon.inference.views.extraction import Extractor, Machine, Parameters
from cocon.inference.views.given_frames import GivenFrames, stored_pictures
from cocon.inference.views.observed import ObservedModel, about_file
from cocon.inference.views.onnx_encoder import OnnxEncoder
from cocon.inference.views.reference import Reference
from cocon.inference.views.signal_clips import stored_signals
from cocon.inference.views.signal_windows import windows_of_files, windows_of_shard
from cocon.inference.views.times import frame_times, window_times
from cocon.inference.views.traits import clip_traits, picture_traits
from cocon.inference.views.windows import Windows, joined_windows
from cocon.installation import how_to_install, is_installed
from cocon.machine.host import available_cores, is_forked
from cocon.own.partners.cameras import second_clip
from cocon.registry.published_models import is_of_student
from cocon.registry.views import MOBILENET, by_origin, shards_of, view_named
from cocon.shards import ShardSet
from cocon.shards.codecs import without_numba
from cocon.shards.signals import SignalShard
from cocon.signals.measures import Measures
from cocon.student.features import Pictures, VideoFeatures
from cocon.student.runtime import Network
from cocon.text.words import joined_clauses
from cocon.timelines.features.blocks import BlockEncoder
from cocon.timelines.features.encode import step_features
from cocon.video.blank import is_blank_frame
from cocon.video.subject import Subject

if TYPE_CHECKING:
    from cocon.models.network import ViewNetwork

log = logging.getLogger(__name__)

#: This many videos are extracted together. A stopped command loses at most two such batches.
AT_ONCE = 16


class FeatureExtractor:
    """Computes features as in training. Networks are loaded at their first use and stay until :meth:`close`.

    Args:
        clip: the blocks, frames and crop of a window.
        extraction: the parameters of the training shards, by view.
        encoders: the checkpoints of the trained views, and under ``mobilenet`` the network of the student.
        mirror: whether the skeleton and temporal pooling ignore mirroring.
        machine: device, threads and interpreters.
        batch_size: windows per forward pass.
        onnx: the ONNX files of the trained views, by what they encode. They are used unless a GPU is.
        subject: the size and contrast of the subject in training, if the model remembers them.
        reference: the training data, with which new videos are compared.
        observed: the tracks and sensors of recordings, by name.
        untrimmed: whether stored videos are recordings, whose views are joined second by second.
        home: the folder of the model, in or near which the networks of its extraction may lie.
        corrections: the mended faults that have changed the answers of that model.
    """

    _of_windows = Encodes.WINDOWS

    def __init__(
        self,
        clip: Clip,
        extraction: Parameters,
        encoders: Mapping[str, Path] | None = None,
        mirror: bool = True,
        machine: Machine | None = None,
        batch_size: int = 16,
        onnx: Mapping[Encodes, Mapping[str, Path]] | None = None,
        subject: Subject | None = None,
        reference: Reference | None = None,
        observed: Mapping[str, ObservedModel] | None = None,
        untrimmed: bool = False,
        home: Path | None = None,
        corrections: Sequence[str] = (),
    ) -> None:
        if batch_size < 1:
            raise ConfigError("the number of windows at a time must be at least 1")
        self.clip = clip
        self.extraction = extraction
        self.mirror = mirror
        self.reference = reference or Reference()
        self.observed = observed or {}
        self.untrimmed = untrimmed
        self.corrections = corrections
        self.batch_size = batch_size
        self.machine = machine or Machine()
        backends = {
            str(parameters["backend"]) for parameters in extraction.values() if parameters.get("backend")
        }
        for name in sorted(self.machine.interpreters.keys() - backends):
            log.warning("the interpreter of %s is ignored: no view is extracted with that backend", name)
        self._encoders = encoders or {}
        self._onnx = onnx or {}
        self._block_encoders: dict[str, BlockEncoder] = {}
        self._window_encoders: dict[str, OnnxEncoder] = {}
        self.networks: dict[str, ViewNetwork] = {}
        self._loaded_student: Network | None = None
        self._home = home
        self._extractor = Extractor(self.machine, subject, home / NETWORKS if home else None)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()

    def close(self) -> None:
        """End the processes of the extraction."""
        self._extractor.close()

    @property
    def published(self) -> dict[str, str]:
        """The sources of the pretrained models on this machine, by view."""
        return {
            view: place_of(view, parameters, self._home, for_texts=True)
            for view, parameters in self.extraction.items()
            if view_named(view).is_pretrained
        }

    def of_videos(
        self,
        videos: Sequence[Video],
        views: Collection[str],
        clip: Clip | None = None,
        at_once: int = AT_ONCE,
        *,
        keep_blank: bool = False,
    ) -> Iterator[Windows]:
        """Yield the windows of every video, in order. Only what ``views`` need is extracted.

        Args:
            videos: the videos, with distinct ids.
            views: the views whose features are wanted.
            clip: overrides the window settings of the training.
            at_once: the number of videos that are extracted together.
            keep_blank: whether time with a blank picture has windows too.

        Raises:
            CoConError: the extraction failed as a whole, or differs from that of training.
        """
        clip = clip or self.clip
        if videos and all(isinstance(video, GivenFrames) for video in videos):
            for video in videos:
                yield self._of_given_frames(cast(GivenFrames, video), views, clip, keep_blank)
            return
        streams = {}
        for origin, origin_views in by_origin(views).items():
            having = [video for video in videos if video.has_file_of(origin)]
            if model := self.observed.get(origin):
                streams[origin] = windows_of_files(model, having, origin_views, clip, self.reference)
            elif view_named(origin_views[0]).is_observed:
                streams[origin] = self._of_signals(having, origin_views, clip, at_once)
            else:
                streams[origin] = self._of_frames(having, origin_views, clip, at_once, keep_blank)
        with contextlib.ExitStack() as running:
            for stream in streams.values():
                running.callback(stream.close)
            for video in videos:
                parts = {
                    origin: next(stream) for origin, stream in streams.items() if video.has_file_of(origin)
                }
                yield joined_windows(video.id, parts, by_time=video.stretch == "never")

    def reads_frames_in_memory(self, views: Collection[str]) -> bool:
        """Return whether :meth:`of_videos` computes these views of :class:`GivenFrames`, without any file."""
        return all(map(self._is_of_student, views))

    def _is_of_student(self, view: str) -> bool:
        return is_of_student(self.extraction.get(shards_of(view), {}))

    @property
    def _student(self) -> Network:
        """The student, which is loaded at its first use."""
        if self._loaded_student is None:
            self._loaded_student = Network(self._encoders.get(MOBILENET), self._threads)
        return self._loaded_student

    def _of_given_frames(
        self, video: GivenFrames, views: Collection[str], clip: Clip, keep_blank: bool
    ) -> Windows:
        """Return the windows of frames in memory, in the views of the student."""
        if self.extraction[MOBILENET].get("cut_borders"):
            video = video.without_borders()
        pictures, times = stored_pictures(video, self.extraction[MOBILENET])
        frames_F2 = frame_times(times)
        features = self._by_student(pictures, views, clip)
        windows = Windows(video.id, OK, "", frames_F2, window_times(frames_F2, clip), features)
        if not keep_blank:
            is_blank_F = [is_blank_frame(video.pictures[round(time * video.fps)]) for time in times[:-1]]
            windows = windows.without_blank(blank_time(is_blank_F, times))
        height, width = video.pictures[0].shape[:2]
        traits = clip_traits(pictures, width / height) if self._is_clip(video) else picture_traits(pictures)
        return _with_doubts(windows, self.reference.about_frames(MOBILENET, traits))

    def _is_clip(self, video: Video) -> bool:
        """Return whether a video is taken as a whole, and not as a recording or a part of a timeline."""
        return not self.untrimmed and video.stretch != "never"

    def with_doubt_about_length(self, clip: Windows, typical_frames: int) -> Windows:
        """Add :meth:`Reference.about_length` to the reason of a video that gets a single label."""
        # The frames of a clip are those of its first view, and a sensor's do not compare with a video's.
        is_video = clip.usable and not view_named(next(iter(clip.features))).origin
        if self.untrimmed or not is_video:
            return clip
        return _with_doubts(clip, [self.reference.about_length(len(clip.frames), typical_frames)])

    def _by_student(self, pictures: Pictures, views: Collection[str], clip: Clip) -> dict[str, np.ndarray]:
        """Return the features (W, D) of some of the student's views, for which its network runs once."""
        video_features = VideoFeatures.of(self._student, pictures, views, clip)
        return {view: video_features.features(view, self.mirror) for view in views}

    def _of_frames(
        self, videos: Sequence[Video], views: Sequence[str], clip: Clip, at_once: int, keep_blank: bool
    ) -> Generator[Windows, None, None]:
        """Yield the windows of the videos themselves, or of one of their second videos."""
        are_clips = all(map(self._is_clip, videos))
        if origin := view_named(views[0]).origin:
            videos = [_second_video(video, origin) for video in videos]
        parameters = self.parameters_of(views, self.clip)
        # The encoders are loaded while the first videos are extracted.
        for part, shards in self._extractor.batches(videos, parameters, at_once, partial(self.load, views)):
            share_shards_of_box(shards, clip.follows)
            for windows in self.windows(shards, [video.id for video in part], views, clip):
                if windows.usable and not keep_blank:
                    windows = windows.without_blank(extracted_blank_time(shards, windows.id))
                doubts = self.reference.about_pictures(shards, windows.id, is_clip=are_clips)
                if not self.untrimmed:
                    doubts.append(self.reference.about_persons(shards, windows.id))
                yield _with_doubts(windows, doubts)

    def _of_signals(
        self, videos: Sequence[Video], views: Sequence[str], clip: Clip, at_once: int
    ) -> Generator[Windows, None, None]:
        """Yield the windows of clips in the views of one tracker or sensor."""
        stored = shards_of(views[0])
        name = view_named(stored).origin
        measures = Measures.model_validate(self.extraction[stored])
        self.load(views)
        for first in range(0, len(videos), at_once):
            part = videos[first : first + at_once]
            with stored_signals(part, stored, measures) as (shards, faults):
                encoded = self.windows({stored: shards}, [video.id for video in part], views, clip)
                for video, windows in zip(part, encoded, strict=True):
                    if video.id in faults:
                        yield replace(windows, reason=faults[video.id])
                        continue
                    signal = shards.signal(video.id)
                    if video.stretch == "never" and video.signals[name].path != video.path and windows.usable:
                        has_values_N = np.isfinite(signal.values_NPD).any((1, 2))
                        windows = windows.without_gaps(np.asarray(signal.times_N)[has_values_N])
                    doubts = self.reference.about_signal(name, signal, measures)
                    doubts += about_file(name, video.signals[name], measures)
                    yield _with_doubts(windows, doubts)

    def detect_persons(self, frames_THWC: np.ndarray) -> np.ndarray:
        """Run :meth:`Extractor.detect_persons` in the process that extracts the views."""
        return self._extractor.detect_persons(frames_THWC)

    def extracted(
        self,
        videos: Sequence[Video],
        views: Collection[str],
        at_once: int = AT_ONCE,
        clip: Clip | None = None,
    ) -> Iterator[tuple[Sequence[Video], dict[str, ShardSet]]]:
        """Yield batches of videos with the temporary shards that :meth:`of_steps` needs.

        The arguments are those of :meth:`of_videos`.
        """
        parameters = self.parameters_of(views, clip or self.clip)
        load = partial(self._load_block_encoders, views)
        return self._extractor.batches(videos, parameters, at_once, load, side_by_side=True)

    def stored_frames(self, videos: Sequence[Video], view: str) -> Iterator[ShardSet]:
        """Yield temporary shards of some videos in one extracted view, without loading any encoder."""
        for _, shards in self._extractor.batches(videos, {view: self.extraction[view]}, AT_ONCE):
            yield shards[view]

    def parameters_of(self, views: Collection[str], clip: Clip) -> Parameters:
        """Return the parameters of the stored views that ``views`` need, with the places of their models."""
        parameters = {view: dict(self.extraction[view]) for view in stored_views(views, clip)}
        for view, view_parameters in parameters.items():
            if view_named(view).is_pretrained:
                view_parameters["model"] = place_of(view, view_parameters, self._home)
        check_runnable(parameters, self.machine.interpreters)
        return parameters

    def fetch_networks(self, parameters: Parameters, *, detector: bool) -> None:
        """Download the networks of some :meth:`parameters_of`, and perhaps the ``detector`` of persons."""
        fetch_networks(parameters, self._home, detector=detector)

    def of_shards(
        self, folder: Path, ids: Sequence[str], views: Collection[str], shard_count: int | None = None
    ) -> Iterator[Windows]:
        """Yield the windows of videos that are already extracted.

        Args:
            folder: holds a folder of shards per view.
            ids: the videos.
            views: the views whose features are wanted.
            shard_count: the number of shards per view; None means all that are there.
        """
        shards = self.open_shards(folder, views, shard_count)
        self.load(views)
        return self.of_open_shards(shards, ids, views)

    def open_shards(
        self, folder: Path, views: Collection[str], shard_count: int | None
    ) -> dict[str, ShardSet]:
        """Open the stored views that some views need. The arguments are those of :meth:`of_shards`."""
        return {
            view: SignalClips(folder, view) if view in self.observed else open_view(folder, view, shard_count)
            for view in stored_views(views, self.clip)
        }

    def of_open_shards(
        self, shards: Mapping[str, ShardSet], ids: Sequence[str], views: Collection[str]
    ) -> Iterator[Windows]:
        """Yield the :meth:`windows` of videos in views that may come from several of their files."""
        streams = {}
        for origin, origin_views in by_origin(views).items():
            if model := self.observed.get(origin):
                folder = shards[origin].shards[0].path.parents[1]
                streams[origin] = windows_of_shard(
                    model, SignalShard(folder, origin), ids, origin_views, self.clip
                )
            else:
                streams[origin] = self.windows(shards, ids, origin_views, self.clip)
        for video in ids:
            parts = {origin: next(stream) for origin, stream in streams.items()}
            yield joined_windows(video, parts, by_time=self.untrimmed)

    def load(self, views: Collection[str]) -> None:
        """Load the encoders of those views that have one, unless they are loaded."""
        for view in views:
            has_network = view_named(view).is_encoded and not view_named(view).is_signal_of_recording
            if not has_network or view in self._window_encoders:
                continue
            if onnx := self._onnx_of(view, self._of_windows):
                self._window_encoders[view] = OnnxEncoder(onnx, self._threads, part=1)
            else:
                self._load_in_torch(view)

    @property
    def _threads(self) -> int:
        return self.machine.threads or available_cores()

    def _onnx_of(self, view: str, kind: Encodes) -> bytes | None:
        """Return a view's ONNX file, or None if torch encodes. On a CPU, ONNX Runtime starts much sooner."""
        has_torch = is_installed("torch")
        path = self._onnx.get(kind, {}).get(view)
        if path and not self.machine.on_gpu and (is_installed("onnxruntime") or not has_torch):
            return path.read_bytes()
        if not has_torch:
            raise CheckpointError(
                "this model has no ONNX files for this, so it needs torch, which is not installed",
                f"`cocon model --output FOLDER` adds them where torch is; or {how_to_install('torch')}",
            )
        return None

    def _load_in_torch(self, view: str) -> None:
        from cocon.training.devices import resolve_device
        from cocon.training.network_file import load_network

        if view not in self.networks:
            with borrowed_torch(self.machine.threads):
                device = resolve_device(self.machine.device)
                self.networks[view], _ = load_network(self._encoders[view], device, view=view)

    def windows(
        self, shards: Mapping[str, ShardSet], ids: Sequence[str], views: Collection[str], clip: Clip
    ) -> Iterator[Windows]:
        """Yield the windows of videos from open shards. Call :meth:`load` first.

        Args:
            shards: the shards of each stored view.
            ids: the videos.
            views: the views whose features are wanted.
            clip: the blocks, frames and crop of a window.
        """
        needed = {shards_of(view): shards[shards_of(view)] for view in views}
        statuses = {video: video_status(needed, video) for video in ids}
        usable = [video for video in ids if statuses[video].status != SKIPPED]
        of_student = list(filter(self._is_of_student, views))
        streams = {
            view: self._features(view, needed[shards_of(view)], usable, clip)
            for view in views
            if view not in of_student
        }
        for video, status in statuses.items():
            if status.status == SKIPPED:
                yield Windows(video, *status)
                continue
            features = {view: next(stream) for view, stream in streams.items()}
            if of_student:
                features |= self._by_student(Pictures.of(needed[MOBILENET], video), of_student, clip)
            if not all(np.isfinite(x_WD).all() for x_WD in features.values()):
                yield Windows(video, SKIPPED, "its features are not finite numbers")
                continue
            frames_F2 = frame_times(next(iter(needed.values())).times(video))
            yield Windows(video, *status, frames_F2, window_times(frames_F2, clip), features)

    def of_steps(
        self, view: str, shards: Mapping[str, ShardSet], video_id: str, clip: Clip, step: float
    ) -> np.ndarray:
        """Return the features of every time step of a video, (T, D).

        Args:
            view: the view whose features are wanted.
            shards: the shards of a batch from :meth:`extracted`.
            video_id: a video of that batch.
            clip: the settings of blocks, framing and crops.
            step: seconds between the time steps.
        """
        network = self._block_encoders[view] if view_named(view).is_encoded else None
        student = self._student if self._is_of_student(view) else None
        stored = shards[shards_of(view)]
        with without_numba():
            return step_features(view, stored, video_id, clip, network, self.mirror, step, student)

    def _load_block_encoders(self, views: Collection[str]) -> None:
        for view in views:
            if view_named(view).is_encoded and view not in self._block_encoders:
                self._block_encoders[view] = self._block_encoder(view)

    def _block_encoder(self, view: str) -> BlockEncoder:
        if onnx := self._onnx_of(view, Encodes.STEPS):
            return OnnxEncoder(onnx, self._threads)
        self._load_in_torch(view)
        return partial(self._encode_blocks, view)

    def _encode_blocks(self, view: str, x_BKHWC: np.ndarray) -> np.ndarray:
        from cocon.timelines.features.network import StepNetwork

        with borrowed_torch(self.machine.threads):
            return StepNetwork(self.networks[view], view, self.clip, self.mirror).encode(x_BKHWC)

    def _features(self, view: str, shards: ShardSet, ids: Sequence[str], clip: Clip) -> Iterator[np.ndarray]:
        """Yield the features (W, D) of each video in one view, frozen or trained."""
        if view_named(view).is_frozen:
            from cocon.features.clips.frozen import frozen_windows

            yield from (frozen_windows(view, shards, video, clip, self.mirror) for video in ids)
            return
        if view in self._window_encoders:
            yield from (self._encode_by_onnx(view, shards, video, clip) for video in ids)
            return
        outputs = self._encode(view, shards, ids, clip)
        for _ in ids:
            with borrowed_torch(self.machine.threads):
                x_WD = next(outputs)
            yield x_WD

    @without_numba()
    def _encode_by_onnx(self, view: str, shards: ShardSet, video_id: str, clip: Clip) -> np.ndarray:
        """Return the features (W, D) of one video. Memory holds the frames of one batch of windows."""
        count = len(eval_windows(shards.videos[video_id].frames, clip))
        parts = [slice(first, first + self.batch_size) for first in range(0, count, self.batch_size)]
        batches = (self._read_windows(view, shards, video_id, clip, part) for part in parts)
        return np.concatenate(list(map(self._window_encoders[view], batches)))

    def _read_windows(
        self, view: str, shards: ShardSet, video_id: str, clip: Clip, part: slice
    ) -> np.ndarray:
        return read_windows(shards, video_id, clip, view, part=part)

    def _encode(self, view: str, shards: ShardSet, ids: Sequence[str], clip: Clip) -> Iterator[np.ndarray]:
        """Yield the features (W, D) of each video from the network of a trained view."""
        from cocon.features.clips.encode import window_features

        network = self.networks[view]
        device = next(network.parameters()).device
        return window_features(
            view,
            shards,
            ids,
            clip,
            network=network,
            mirror=self.mirror,
            device=device,
            batch_size=self.batch_size,
        )


def _second_video(video: Video, origin: str) -> Video:
    with video.readings[""].applied():
        return second_clip(video, video.second_videos[origin], video.readings[origin].rate)


def _with_doubts(windows: Windows, doubts: Sequence[str]) -> Windows:
    if BLANK in windows.reason:  # they may describe the frames that are left out
        return windows
    return replace(windows, reason=joined_clauses(windows.reason, *doubts))


@contextlib.contextmanager
def borrowed_torch(threads: int | None = None) -> Iterator[None]:
    """Compute with torch, and leave the caller's number of threads and random numbers as they were.

    A forked process computes with one thread: with more, OpenMP waits for ever for those of its parent.

    Args:
        threads: the number of threads within the block; None keeps the caller's.
    """
    import torch

    before = torch.get_num_threads()
    torch.set_num_threads(1 if is_forked() else threads or before)
    try:
        with torch.random.fork_rng(devices=[]):  # new networks and data loaders draw numbers
            yield
    finally:
        torch.set_num_threads(before)
