"""The classifier of instants: kernel ridge regression on their context, one class against the rest.

The kernel is a Gaussian, approximated by some training instants (Nyström's method; Williams and Seeger 2001).
So a fit takes a time that is linear in the instants, and each fold of it is one small linear system.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple, Self

import numpy as np

from cocon.classifiers.timelines.decoding import Decoding, TrackScores
from cocon.features.steps.components import Projection
from cocon.features.steps.tracks import BRIEF_PART_WEIGHTS, PART_WEIGHTS, Track

#: of the Gaussian kernel, for rows of variance 1, and of the regression, for weights of mean 1
_GAMMA, _PENALTY = 0.4, 1.0
#: in place of a fold: the instant is in the training of none
NO_FOLD = -1


class Sample(NamedTuple):
    """Labelled instants.

    Attributes:
        contexts: (N, P, K) by view.
        targets_NC: the share of each instant that a class covers.
        weights_N: in the regression.
        folds_N: numbers from 0, or :data:`NO_FOLD`.
    """

    contexts: Mapping[str, np.ndarray]
    targets_NC: np.ndarray
    weights_N: np.ndarray
    folds_N: np.ndarray


@dataclass(frozen=True)
class Kernel:
    """The similarities of instants to M training instants.

    Attributes:
        scales: of the parts of a context, (P,) by view.
        landmarks_MD: the scaled contexts of these instants, all views side by side.
    """

    scales: Mapping[str, np.ndarray]
    landmarks_MD: np.ndarray

    @classmethod
    def fit(cls, sample: Sample, views: Sequence[str], landmarks: int, brief: bool = False) -> Self:
        """Give every view the same variance, and draw landmarks by weight; ``brief``: some events are."""
        parts_P = np.array(BRIEF_PART_WEIGHTS if brief else PART_WEIGHTS)
        weights_P = parts_P / np.linalg.norm(parts_P) / len(views) ** 0.5
        deviations = {view: np.sqrt(sample.contexts[view].var(0).sum(1)) for view in views}
        scales = {
            view: (weights_P / np.maximum(d_P, 0.01)).astype(np.float32) for view, d_P in deviations.items()
        }
        rows = weighted_choice(sample.weights_N, landmarks)
        return cls(scales, _scaled({view: sample.contexts[view][rows] for view in views}, scales))

    def __call__(self, contexts: Mapping[str, np.ndarray]) -> np.ndarray:
        """The similarities, float32 (N, M)."""
        return self.of_rows(_scaled(contexts, self.scales))

    def of_rows(self, x_ND: np.ndarray) -> np.ndarray:
        """The same, from scaled contexts."""
        k_NM = x_ND @ self.landmarks_MD.T
        k_NM -= np.einsum("nd,nd->n", x_ND, x_ND)[:, None] / 2
        k_NM -= np.einsum("md,md->m", self.landmarks_MD, self.landmarks_MD) / 2
        k_NM *= 2 * _GAMMA
        return np.asarray(np.exp(k_NM, out=k_NM))


def _scaled(contexts: Mapping[str, np.ndarray], scales: Mapping[str, np.ndarray]) -> np.ndarray:
    parts = (contexts[view] * scales_P[:, None] for view, scales_P in scales.items())
    return np.hstack([x_NPK.reshape(len(x_NPK), -1) for x_NPK in parts])


def weighted_choice(weights_N: np.ndarray, count: int) -> np.ndarray:
    """At most ``count`` different rows in order, each as likely as its weight; always the same ones."""
    keys_N = np.random.RandomState(0).exponential(size=len(weights_N)) / weights_N
    return np.sort(np.argsort(keys_N)[:count])


class Regression(NamedTuple):
    """A linear layer on the kernel: the scores are ``k_NM @ weight_MC + bias_C``."""

    weight_MC: np.ndarray
    bias_C: np.ndarray

    def __call__(self, k_NM: np.ndarray) -> np.ndarray:
        """The scores, float32 (N, C), between 0 and 1."""
        return np.asarray(k_NM @ self.weight_MC + self.bias_C, np.float32).clip(0, 1)


def fit_regressions(kernel: Kernel, k_NM: np.ndarray, sample: Sample, folds: int) -> list[Regression]:
    """A regression without each of the ``folds``, and last that of all instants; ``k_NM`` is their kernel."""
    from scipy import linalg  # not at the top: a model that predicts needs no scipy

    size = k_NM.shape[1]
    # In these coordinates the penalty is the identity, and float32 is exact enough.
    root_MM = linalg.cholesky(kernel.of_rows(kernel.landmarks_MD) + 1e-3 * np.eye(size), lower=True)
    whiten_MM = linalg.solve_triangular(root_MM, np.eye(size), lower=True).T.astype(np.float32)
    weights_N = sample.weights_N / sample.weights_N.mean()
    sums = []
    for fold in (*range(folds), NO_FOLD):
        rows = sample.folds_N == fold
        roots_N1 = np.sqrt(weights_N[rows, None], dtype=np.float32)
        x_NE = roots_N1 * np.c_[k_NM[rows] @ whiten_MM, np.ones((rows.sum(), 1), np.float32)]
        sums.append(np.hstack([x_NE.T @ x_NE, x_NE.T @ (roots_N1 * sample.targets_NC[rows])]))

    def solved(sums_EF: np.ndarray) -> Regression:
        gram_MM, mean_M, total = sums_EF[:size, :size], sums_EF[:size, size], sums_EF[size, size]
        bias_C = sums_EF[size, size + 1 :] / max(total, 1e-9)
        moments_MC = sums_EF[:size, size + 1 :] - np.outer(mean_M, bias_C)
        factor = linalg.cho_factor(gram_MM + _PENALTY * np.eye(size), check_finite=False)
        weight_MC = whiten_MM @ linalg.cho_solve(factor, moments_MC, check_finite=False)
        return Regression(weight_MC.astype(np.float32), bias_C.astype(np.float32))

    in_folds = sum(part.astype(float) for part in sums[:-1])
    return [*(solved(in_folds - part) for part in sums[:-1]), solved(in_folds + sums[-1])]


@dataclass(frozen=True)
class InstantClassifier:
    """All that turns the features of instants into events.

    Attributes:
        projections: of the views that it needs.
        kernel: on their contexts.
        regression: on that.
        decoding: of its scores.
    """

    projections: Mapping[str, Projection]
    kernel: Kernel
    regression: Regression
    decoding: Decoding

    def scores(self, track: Track, span: tuple[float, float] | None = None) -> TrackScores:
        """The scores of the instants of a track, or of those between two times, s."""
        return scores_of(track, span or (float(track.times_T[0]), track.end), self.kernel, self.regression)

    def arrays(self) -> dict[str, np.ndarray]:
        """All that :meth:`from_arrays` needs, by name."""
        arrays = {
            "decoding": np.array(self.decoding.model_dump_json()),
            "landmarks": self.kernel.landmarks_MD,
        }
        for view, projection in self.projections.items():
            arrays |= {f"{view}.{name}": array for name, array in projection._asdict().items()}
            arrays[f"{view}.parts"] = self.kernel.scales[view]
        return arrays | self.regression._asdict()

    @classmethod
    def from_arrays(cls, arrays: Mapping[str, np.ndarray]) -> Self:
        """The inverse of :meth:`arrays`; raises KeyError if one is missing."""
        views = [name.removesuffix(".parts") for name in arrays if name.endswith(".parts")]
        return cls(
            {view: Projection(*(arrays[f"{view}.{name}"] for name in Projection._fields)) for view in views},
            Kernel({view: arrays[f"{view}.parts"] for view in views}, arrays["landmarks"]),
            Regression(*(arrays[name] for name in Regression._fields)),
            Decoding.model_validate_json(str(arrays["decoding"])),
        )


def scores_of(track: Track, span: tuple[float, float], kernel: Kernel, regression: Regression) -> TrackScores:
    """The scores of a track's instants between two times, s; of at least one."""
    first, stop = np.searchsorted(track.times_T, np.subtract(span, 1e-6)).tolist()
    rows = slice(min(first, max(stop, 1) - 1), max(stop, 1))
    p_TC = np.concatenate([regression(kernel(x)) for _, x in track.contexts(list(kernel.scales), rows)])
    return TrackScores(*span, track.times_T[rows].clip(*span), p_TC)
