"""Timelines by a classifier of time steps. Recordings are extracted and encoded chunk by chunk."""

import logging
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice, pairwise
from typing import ClassVar

import numpy as np

from cocon.data.framing import zoom_of
from cocon.datasets.chunks import chunks_of, extent_of, within
from cocon.datasets.manifest import OK, REPAIRED, SKIPPED, Video
from cocon.errors import DatasetError
from cocon.export.embeddings import video_status
from cocon.inference.views.blank import BLANK, PARTLY_BLANK, extracted_blank_time, visible_steps
from cocon.inference.views.features import FeatureExtractor
from cocon.inference.views.kept_chunks import EncodedChunk, KeptChunks, reasons_of, resumed_chunks
from cocon.inference.views.observed import MeasuredRecording, ObservedModel, about_absence
from cocon.inference.views.second_video import second_features
from cocon.inference.views.windows import Windows
from cocon.registry.views import SECOND_VIDEO, shards_of, view_named
from cocon.shards import ShardSet
from cocon.shards.codecs import without_numba
from cocon.text.terminal import printable
from cocon.text.words import joined_clauses
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.curve import Curve, TrackScores
from cocon.timelines.classifier.intervals import interpolated
from cocon.timelines.features.encode import source_of
from cocon.timelines.features.frames import step_times
from cocon.timelines.features.observed import times_of_steps
from cocon.timelines.features.presence import ABSENT, MOVING, SEEN, in_any_view, presence_of
from cocon.timelines.features.sources import VIDEO, by_source
from cocon.timelines.features.thumbnails import thumbnails_of
from cocon.timelines.features.tracks import Chunk
from cocon.timelines.migrations.event_classifiers import read_decoding
from cocon.timelines.prediction.doubts import about_frames, about_scene, about_subject
from cocon.timelines.prediction.scores import Scores, Segment
from cocon.timelines.prediction.spooled import SpooledRecording
from cocon.timelines.prediction.subject import outlines_of, showing_subject
from cocon.timelines.recordings.recording import length
from cocon.timelines.recordings.unmarked import gaps
from cocon.video import Span
from cocon.video.subject import Subject

log = logging.getLogger(__name__)

#: Keys among the arrays of a chunk. The dot keeps them apart from the names of views.
_PRESENCE = ".presence"
_BLANK_TIME = ".blank"
_THUMBNAILS = ".thumbnails"
_OUTLINES = ".outlines"
_ZOOM = ".zoom"


@dataclass(frozen=True, eq=False)
class StepScores(Scores):
    """The scores of a recording, with a row for each of its T time steps.

    Attributes:
        decoding: how the classifier turns scores into events, as JSON.
        absent: the rows in which nobody is seen, bool (T,).
        still: the rows in which nothing moves, bool (T,).
        boundaries: the scores of each class's onset and offset, float16 (T, 2, C).
    """

    kind: ClassVar[str] = "instants"

    decoding: str
    absent: np.ndarray | None = None
    still: np.ndarray | None = None
    boundaries: np.ndarray | None = None

    def curves(self) -> Iterator[Curve]:
        """Yield the smoothed scores of each uninterrupted part of the video."""
        decoding = read_decoding(self.decoding)
        breaks = np.flatnonzero(self.times[1:, 0] > self.times[:-1, 1] + 1e-6) + 1
        presence_T = np.full(len(self.times), MOVING, np.int8)
        for flags_T, value in ((self.still, SEEN), (self.absent, ABSENT)):
            if flags_T is not None:
                presence_T[flags_T] = value
        for first, stop in pairwise([0, *breaks, len(self.times)]):
            times_T2 = self.times[first:stop]
            p_TC = self.probabilities[first:stop]
            track = TrackScores(times_T2[0, 0], times_T2[-1, 1], times_T2[:, 0], p_TC, presence_T[first:stop])
            if self.boundaries is not None:
                track = track._replace(boundaries_T2C=self.boundaries[first:stop])
            yield Curve.of([track], decoding.smoothing, decoding.delay)

    def at(self, times_N: np.ndarray) -> np.ndarray:
        """Return the smoothed scores at any times, (N, C)."""
        times_M, p_MC, *_ = map(np.concatenate, zip(*self.curves(), strict=True))
        return interpolated(times_N, times_M, p_MC)

    def segments(self, threshold: float | None = None, min_duration: float | None = None) -> list[Segment]:
        """Return the events, which may overlap, and the time without any.

        A given ``threshold`` or ``min_duration`` in seconds replaces the tuned one of every class.
        """
        decoding = read_decoding(self.decoding)
        segments = []
        for curve in self.curves():
            extent = Span(float(curve.times_N[0]), float(curve.times_N[-1]))
            events = [
                Segment(start, end, self.classes[number], float(curve.mean(start, end)[number]))
                for number, events_E2 in enumerate(decoding.events(curve, threshold, min_duration))
                for start, end in events_E2.tolist()
            ]
            background = gaps(
                (Span(*event[:2]) for event in events if event.end > event.start), extent, shortest=1e-3
            )
            segments += events
            segments += [Segment(*span, None, float(1 - curve.mean(*span).max())) for span in background]
        return sorted(segments, key=lambda segment: segment[:2])


@dataclass(frozen=True)
class EventSegmenter:
    """Scores recordings with a classifier of time steps.

    Attributes:
        features: computes the features of a video's views.
        classes: the names of the classes.
        classifier: turns projected features into scores.
        kept: holds the finished chunks of long recordings, so that a stopped command resumes.
        subject: the subject of the training, with which each recording's is compared.
        observed: the tracks and sensors of the model, by name.
    """

    features: FeatureExtractor
    classes: tuple[str, ...]
    classifier: StepClassifier
    kept: KeptChunks | None = None
    subject: Subject | None = None
    observed: Mapping[str, ObservedModel] = field(default_factory=dict)

    @property
    def views(self) -> list[str]:
        """The views of the video whose features it needs."""
        return [source_of(name, self.features.clip)[0] for name in self._video_features]

    @property
    def _video_features(self) -> list[str]:
        return by_source(self.classifier.projections).get(VIDEO, [])

    @property
    def _second_videos(self) -> list[str]:
        return [view for view in self.classifier.projections if view.endswith(SECOND_VIDEO)]

    def scores(self, videos: Sequence[Video]) -> Iterator[tuple[StepScores | None, str]]:
        """Yield the scores of each video, or None, and what is wrong with it.

        Time that cannot be read, or whose picture is blank, has no rows.
        """
        if not self.views:
            yield from map(self._without_video, videos)
            return
        chunks = [chunks_of(video, extent_of(video.path)) for video in videos]
        encoded = resumed_chunks(chunks, self._encoded, self.kept)
        for video, video_chunks in zip(videos, chunks, strict=True):
            yield self._score_recording(video, video_chunks, islice(encoded, len(video_chunks)))

    def _without_video(self, video: Video) -> tuple[StepScores | None, str]:
        """Score a file of tracks or channels. An unusable one gets a reason, as a damaged video does."""
        try:
            extent = next(file for file in video.signals.values() if file.path == video.path).extent
            if not length(within(video, extent)):
                return None, f"it lasts only {extent.end:.1f} s"
            chunks = chunks_of(video, extent)
            times = (times_of_steps(within(chunk, extent), self.classifier.step) for chunk in chunks)
            scores, reason = self._score_recording(
                video, chunks, (EncodedChunk({"times": times_T}, "") for times_T in times)
            )
        except DatasetError as error:
            # A reason stands beside the name of its file.
            fault = error.message.replace(f"{video.path} ", "it ", 1)
            fault = fault.removeprefix(str(video.path)).lstrip(":, ")
            return None, "; ".join(filter(None, [fault, error.hint]))
        if not scores:
            reason = "all its values are missing, or have a far lower confidence than in training"
        return scores, reason

    def _score_recording(
        self, video: Video, chunks: Sequence[Video], encoded: Iterable[EncodedChunk]
    ) -> tuple[StepScores | None, str]:
        """Score one recording from its encoded chunks and its tracks and sensors."""
        projections = self.classifier.projections
        reasons = []
        outlines_and_zooms = []
        blank_B2 = np.zeros((0, 2))
        models = {name: self.observed[name] for name in by_source(projections) if name in self.observed}
        observed = MeasuredRecording(models, video.signals, self.features.reference)
        with SpooledRecording(self.classifier) as recording:
            for arrays, reason in encoded:
                reasons.append(reason)
                if arrays:
                    arrays = {**arrays, **observed.components(projections, arrays["times"][:-1])}
                    chunk = self._chunk(arrays, is_whole=len(chunks) == 1)
                    blank_B2 = np.concatenate([blank_B2, arrays.get(_BLANK_TIME, blank_B2[:0])])
                    for rows in visible_steps(blank_B2, chunk.times[:-1], self.classifier.step):
                        recording.append(chunk.part(rows))
                if _OUTLINES in arrays:
                    outlines_and_zooms.append((arrays[_OUTLINES], arrays[_ZOOM]))
            if scores := self._scores(recording, blank_B2):
                warnings = (
                    *self._warnings(scores, recording, outlines_and_zooms),
                    *observed.warnings(self.classifier.consequences),
                    *self._about_second_videos(video, recording),
                )
                scores = replace(scores, warnings=warnings)
        return scores, joined_clauses(reasons_of(chunks, reasons), *observed.differences)

    def predict(self, videos: Sequence[Video]) -> Iterator[tuple[Windows, np.ndarray]]:
        """Yield each video with the highest smoothed score of each class, (C,); (0,) if it is unreadable."""
        for video, (scores, reason) in zip(videos, self.scores(videos), strict=True):
            if scores is None:
                yield Windows(video.id, SKIPPED, reason), np.zeros(0)
            else:
                for warning in scores.warnings:
                    if warning not in reason:
                        log.warning("%s: %s", printable(video.id), warning)
                highest_C = np.max([curve.p_NC.max(0) for curve in scores.curves()], axis=0)
                yield Windows(video.id, REPAIRED if reason else OK, reason), highest_C

    def _chunk(self, arrays: Mapping[str, np.ndarray], is_whole: bool = False) -> Chunk:
        components = {view: arrays[view] for view in self.classifier.projections}
        presence_T = arrays.get(_PRESENCE)
        # A short video has too few thumbnails to tell a still subject from an empty scene. Its masks can.
        if is_whole and _OUTLINES in arrays and self.subject and self.subject.contrast:
            sizes_N = arrays[_OUTLINES][:, 0] * arrays[_ZOOM]
            if sizes_N.min() > self.subject.sizes[1] / 2:
                presence_T = arrays[_PRESENCE].clip(SEEN)
        return Chunk.of_views(arrays["times"], components, [presence_T], [arrays.get(_THUMBNAILS)])

    def _warnings(
        self,
        scores: StepScores,
        recording: SpooledRecording,
        outlines_and_zooms: Sequence[tuple[np.ndarray, ...]],
    ) -> Iterator[str]:
        """Yield the warnings about a video, given the outlines and the zoom of each chunk that has any."""
        if outlines_and_zooms:
            outlines, zooms = zip(*outlines_and_zooms, strict=True)
            yield from about_subject(self.subject, np.concatenate(outlines), float(np.median(zooms)))
        elif scores.absent is not None and scores.absent.all():
            yield "no subject is seen in it: nothing moves"
        yield from about_scene(
            self.classifier, recording, bool(outlines_and_zooms and self.features.clip.follows)
        )
        start, end = scores.span
        yield from about_frames(self.classifier, self.classes, recording.frame_interval(), end - start)

    def _about_second_videos(self, video: Video, recording: SpooledRecording) -> Iterator[str]:
        for view in self._second_videos:
            name = view_named(view).origin
            absent_T = None
            if video.has_file_of(name):
                absent_T = np.concatenate([np.isnan(chunk.components[view][:, 0]) for chunk in recording])
            step = max(self.classifier.step, recording.frame_interval())
            yield from about_absence(name, absent_T, step, self.classifier.consequences.get(name, ""))

    def _scores(self, recording: SpooledRecording, blank_B2: np.ndarray) -> StepScores | None:
        sections: list[TrackScores] = []
        for section in recording.scores():  # a track bridges short gaps
            sections += map(section.part, visible_steps(blank_B2, section.times_T, self.classifier.step))
        if not sections:
            return None
        times = [np.c_[section.times_T, np.append(section.times_T[1:], section.end)] for section in sections]
        boundaries = [section.boundaries_T2C for section in sections if section.boundaries_T2C is not None]
        presence_T = np.concatenate([np.asarray(section.presence_T) for section in sections])
        return StepScores(
            self.classes,
            np.concatenate(times),
            np.concatenate([section.p_TC for section in sections]),
            self.classifier.decoding.model_dump_json(),
            absent=presence_T == ABSENT,
            still=presence_T != MOVING,
            boundaries=np.concatenate(boundaries) if boundaries else None,
        )

    def _encoded(self, chunks: Sequence[Video], at_once: int) -> Iterator[EncodedChunk]:
        """Extract and encode chunks, ``at_once`` at a time, and yield their projected features."""
        cameras = {
            view: second_features(view, chunks, at_once, self.features, self.classifier)
            for view in self._second_videos
        }
        for chunk, (arrays, reason) in zip(chunks, self._encoded_video(chunks, at_once), strict=True):
            for view, camera in cameras.items():
                second, differences = next(camera)
                reason = joined_clauses(reason, *differences)
                if arrays:
                    times_T = arrays["times"][:-1]
                    arrays[view] = second.at(chunk.id, times_T)
                    presences = [arrays[_PRESENCE], second.presence_at(chunk.id, times_T)]
                    arrays[_PRESENCE] = in_any_view(presences, len(times_T))
            yield EncodedChunk(arrays, reason)

    def features_of_subject(self, chunks: Sequence[Video], at_once: int) -> Iterator[EncodedChunk]:
        """Yield each chunk's features before their projection, (N, D), at the N steps that show a subject."""
        for arrays, reason in self._encoded_video(chunks, at_once, project=False):
            if arrays:
                is_seen_T = arrays[_PRESENCE] != ABSENT
                arrays = {name: arrays[name][is_seen_T] for name in self._video_features}
            yield EncodedChunk(arrays, reason)

    def _encoded_video(
        self, chunks: Sequence[Video], at_once: int, *, project: bool = True
    ) -> Iterator[EncodedChunk]:
        """Yield the chunks in the views of the recordings' own videos."""
        projections = self.classifier.projections
        step = self.classifier.step
        sources = {name: source_of(name, self.features.clip) for name in self._video_features}
        # Crops need the view that they follow; the whole picture does not.
        framed = max((clip for _, clip in sources.values()), key=lambda clip: bool(clip.follows))
        for part, shards in self.features.extracted(chunks, self.views, at_once, framed):
            for chunk in part:
                status = video_status(shards, chunk.id)
                if status.status == SKIPPED:
                    yield EncodedChunk({}, status.reason)
                elif np.isnan(times := next(iter(shards.values())).times(chunk.id)).any():
                    yield EncodedChunk({}, "it has neither timestamps nor a frame rate")
                elif np.array_equal(blank_B2 := extracted_blank_time(shards, chunk.id), [times[[0, -1]]]):
                    yield EncodedChunk({}, joined_clauses(status.reason, BLANK))
                else:
                    components = {}
                    for name, (view, clip) in sources.items():
                        x_TD = self.features.of_steps(view, shards, chunk.id, clip, step)
                        components[name] = projections[name](x_TD) if project else x_TD
                    arrays = components | self._scene(shards, chunk.id, step_times(times, step))
                    differences = self.features.reference.about_pictures(shards, chunk.id)
                    if len(blank_B2):
                        arrays[_BLANK_TIME] = blank_B2
                        differences = [PARTLY_BLANK]  # the others may describe the blank frames
                    yield EncodedChunk(arrays, joined_clauses(status.reason, *differences))

    @without_numba()
    def _scene(self, shards: Mapping[str, ShardSet], chunk: str, times: np.ndarray) -> dict[str, np.ndarray]:
        """Return the arrays of a chunk that belong to no single view."""
        presences = [presence_of(shard_set, chunk, self.classifier.step) for shard_set in shards.values()]
        arrays = {"times": times, _PRESENCE: in_any_view(presences, len(times) - 1)}
        if shown := showing_subject(shards):
            arrays |= {_OUTLINES: outlines_of(shown, chunk), _ZOOM: np.array(zoom_of(shown, chunk))}
        for view in self.views:
            thumbnails_SHW = thumbnails_of(shards[shards_of(view)], chunk, self.classifier.step)
            if thumbnails_SHW is not None:
                return arrays | {_THUMBNAILS: thumbnails_SHW}
        return arrays
