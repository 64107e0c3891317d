"""Finds motifs: a sample of the time steps is clustered, and the classifier of timelines learns the clusters.

That classifier then draws the timelines of all recordings. So a model of motifs is an ordinary model of
recordings, and the report shows what ``cocon predict`` would say.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from pathlib import Path

import numpy as np

from cocon.datasets.manifest import TRAIN
from cocon.errors import DatasetError
from cocon.files import atomic_path, write_json
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.constants import SEED
from cocon.timelines.classifier.files import EVENTS
from cocon.timelines.classifier.fit import Effort
from cocon.timelines.classifier.learner import learn
from cocon.timelines.evaluation.prediction import predict
from cocon.timelines.features.components import StepFeatures, recordings_in
from cocon.timelines.features.tracks import Track
from cocon.timelines.motifs.clustering import cluster_steps
from cocon.timelines.motifs.confounds import confound_warning
from cocon.timelines.motifs.embedding import describe_steps, embed_steps
from cocon.timelines.motifs.numbering import number_motifs, numbered_name
from cocon.timelines.motifs.pieces import Piece, sample_pieces
from cocon.timelines.motifs.result import Bout, Motif, Motifs
from cocon.timelines.recordings.events import NONE, Event

#: Clusters of the features are easier to learn than a person's classes, so a small classifier is enough.
_EFFORT = Effort(steps=6000, landmarks=256, components=24)
#: Two motifs are alike if the cosine similarity of their centres is at least this; unrelated ones have 0.
_ALIKE = 0.2


def find_motifs(
    features: Mapping[str, StepFeatures],
    count: int,
    groups: Mapping[str, str],
    seed: int = SEED,
    *,
    former: Motifs | None = None,
    names: Mapping[int, str] | None = None,
) -> tuple[Motifs, StepClassifier]:
    """Return the motifs of some recordings, and the classifier that finds them in new ones.

    Args:
        features: the features of all time steps, by view.
        count: the number of motifs to look for.
        groups: the individual of each recording, as far as it is known. Only the warnings depend on it.
        seed: the seed of the sample and of the first clusters.
        former: the motifs of the last run, whose numbers are kept.
        names: the user's names, by number. Motifs of one name become one class, or the background.

    Raises:
        DatasetError: no recording has a time step, or all motifs are named as background.
    """
    recordings = {name: tracks for name, tracks in recordings_in(features).items() if tracks}
    if not recordings:
        raise DatasetError("no recording has a time step to find motifs in", "check the files of the folder")
    clusters = _Clusters(features, recordings, count, seed)
    by_size = {cluster: numbered_name(cluster + 1) for cluster in range(clusters.count)}
    motifs, classifier = clusters.learn(by_size, groups)
    found = [motif.bouts for motif in motifs]
    numbering = number_motifs(found, clusters.recorded, former)

    names = names or {}
    cluster_of = dict(sorted((number, cluster) for cluster, number in enumerate(numbering.numbers)))
    labels = {cluster: names.get(number, numbered_name(number)) for number, cluster in cluster_of.items()}
    if labels != by_size:
        motifs, classifier = clusters.learn(labels, groups)
    for place, motif in enumerate(motifs):
        numbers = tuple(number for number in cluster_of if names.get(number) == motif.name)
        motifs[place] = motif.model_copy(update={"numbers": numbers})
    unused_names = [
        f"There is no {numbered_name(number)} to name '{name}'."
        for number, name in names.items()
        if number not in cluster_of
    ]
    result = Motifs(
        motifs=tuple(motifs),
        requested=count,
        recorded=clusters.recorded,
        before_naming={number: found[cluster] for number, cluster in cluster_of.items()} if names else None,
        highest_number=numbering.highest,
        changes=(*numbering.changes, *unused_names),
    )
    return result, classifier


class _Clusters:
    """Clusters a sample of the time steps; the arguments are as in :func:`find_motifs`.

    Attributes:
        count: the number of clusters, of which 0 is the largest.
        recorded: the start and the end of each track, by recording, s.
    """

    def __init__(
        self,
        features: Mapping[str, StepFeatures],
        recordings: Mapping[str, Sequence[Track]],
        count: int,
        seed: int,
    ) -> None:
        self._features = features
        self._recordings = recordings
        self._pieces, self._empty_pieces = sample_pieces(recordings, seed)
        self._lengths = [len(piece.rows) for piece in self._pieces]
        self._views = describe_steps(self._pieces)
        self._clusters_N = cluster_steps(embed_steps(self._views, self._pieces), self._lengths, count, seed)
        self.count = int(self._clusters_N.max()) + 1
        self.recorded = {name: [_span(track) for track in tracks] for name, tracks in recordings.items()}

    def learn(
        self, labels: Mapping[int, str], groups: Mapping[str, str]
    ) -> tuple[list[Motif], StepClassifier]:
        """Fit a classifier of a label for each cluster, and describe what it finds, in the labels' order."""
        names = [name for name in dict.fromkeys(labels.values()) if name != NONE]
        if not names:
            raise DatasetError(f"all motifs are named '{NONE}'", "give one of them another name")
        labels_N = np.take([labels[cluster] for cluster in range(self.count)], self._clusters_N)
        step = next(iter(self._features.values())).step
        data = Annotated.of(self._table(labels_N), self._recordings, names, folds=False, step=step)
        classifier = learn(data, self._features, _EFFORT)

        seconds = {name: float(np.diff(spans).sum()) for name, spans in self.recorded.items()}
        # The embedding is whitened, which makes all motifs look equally far apart.
        x_ND = np.hstack(self._views)
        alike = _alike(names, np.array([x_ND[labels_N == name].mean(0) for name in names]))
        motifs = []
        for name, bouts in _predict_bouts(self._recordings, classifier, names).items():
            durations = [bout.end - bout.start for bout in bouts]
            motif = Motif(
                name=name,
                bouts=tuple(bouts),
                share=sum(durations) / sum(seconds.values()),
                typical_seconds=float(np.median(durations or 0)),
                alike=alike[name],
                warning=confound_warning(name, bouts, seconds, groups),
            )
            motifs.append(motif)
        return motifs, classifier

    def _table(self, labels_N: np.ndarray) -> list[Event]:
        """Return the labels of the sampled time steps as events, and the empty scenes as background."""
        rows: list[Event] = []
        labels_by_piece = np.split(labels_N, np.cumsum(self._lengths)[:-1])
        for piece, labels_T in zip(self._pieces, labels_by_piece, strict=True):
            rows += _as_events(piece, labels_T)
        for piece in self._empty_pieces:
            rows += _as_events(piece, np.full(len(piece.rows), NONE))
        return rows


def write_motifs(path: Path, motifs: Motifs, classifier: StepClassifier) -> None:
    """Write the result of :func:`find_motifs`.

    Args:
        path: the JSON file. It is written last, so it shows that the classifier beside it is whole.
        motifs: what the file holds.
        classifier: is written into the same folder.
    """
    with atomic_path(path.with_name(EVENTS)) as temporary, temporary.open("wb") as file:
        np.savez(file, allow_pickle=False, **classifier.arrays())
    write_json(path, motifs.model_dump())


def _span(track: Track) -> tuple[float, float]:
    return float(track.times_T[0]), track.end


def _as_events(piece: Piece, labels_T: np.ndarray) -> Iterator[Event]:
    """Yield a row of a table for each run of one label. Boundaries lie halfway between two time steps."""
    times_L = piece.track.times_T
    borders_M = np.r_[times_L[0], (times_L[:-1] + times_L[1:]) / 2, piece.track.end][piece.rows[0] :]
    changes = np.flatnonzero(labels_T[1:] != labels_T[:-1]) + 1
    for first, stop in pairwise([0, *changes, len(labels_T)]):
        start, end = borders_M[[first, stop]].tolist()
        yield Event(piece.recording, start, end, str(labels_T[first]), TRAIN, piece.recording)


def _predict_bouts(
    recordings: Mapping[str, Sequence[Track]], classifier: StepClassifier, names: Sequence[str]
) -> dict[str, list[Bout]]:
    """Return the bouts of each motif in all recordings. On one clock, these are decoded side by side."""
    everything = []
    for recording, tracks in recordings.items():
        everything += [Event(recording, *_span(track), NONE, TRAIN, recording) for track in tracks]
    data = Annotated.of(everything, recordings, names, folds=False, step=classifier.step)
    prediction = predict(data, classifier)
    bouts: dict[str, list[Bout]] = {name: [] for name in names}
    for number, name in enumerate(names):
        for start, end in prediction.events[number].tolist():
            recording = data.recording_at(start)
            offset = float(data.offsets[recording])
            score = float(prediction.curve.mean(start, end)[number])
            bout = Bout(recording, round(start - offset, 3), round(end - offset, 3), round(score, 3))
            bouts[name].append(bout)
    return bouts


def _alike(names: Sequence[str], centres_KD: np.ndarray) -> dict[str, tuple[str, ...]]:
    """Return for each motif the names of those with a similar centre, the most similar first."""
    directions_KD = centres_KD / np.linalg.norm(centres_KD, axis=1, keepdims=True).clip(1e-6)
    similarity_KK = directions_KD @ directions_KD.T
    np.fill_diagonal(similarity_KK, 0)
    alike = {}
    for name, similarity_K in zip(names, similarity_KK, strict=True):
        nearest_K = np.argsort(-similarity_K)
        alike[name] = tuple(names[other] for other in nearest_K if similarity_K[other] >= _ALIKE)
    return alike
