"""The measures of keypoint tracks: of each animal, towards its nearest neighbour, and towards objects.

Lengths count in body sizes and times in seconds. Stored models depend on every number here.

The axes are G samples on a regular grid, A animals, K body parts, J other points and D coordinates.
"""

from functools import reduce

import numpy as np

from cocon.signals.body import Body, dot, length, sure_points
from cocon.signals.sampling import Parts, change, columns, octaves
from cocon.signals.signal import Signal

#: The seconds across which a speed is taken.
_SPEED_SECONDS = 0.12
#: The seconds across which the slower progress of a point is taken.
_PROGRESS_SECONDS = 1.0
#: The longest period of a tremor, in seconds.
_TREMOR_SECONDS = 0.3
#: The distances to a neighbour and to objects are measured from so many body parts.
_OUTERMOST = 5

_Measures = list[np.ndarray]
"""Arrays of the shape (G, A, ...)."""


class Keypoints(Body, frozen=True):
    """Measures the bodies. Of several animals, the least and the largest value count, whoever has them."""

    def normalised(self, signal: Signal) -> tuple[np.ndarray, np.ndarray]:
        """Return the samples as columns, (N, C), and which of them show an animal, (N,).

        Each point has its coordinates in body sizes and its confidence. The last column is that size, as a
        multiple of the training's.
        """
        p_NPD = sure_points(signal, self.least_confidence)
        N, P, D = p_NPD.shape
        seen_NP = np.asarray(np.isfinite(p_NPD).all(2))
        size = self.size_in(p_NPD, float(np.ptp(np.asarray(signal.times_N))))
        del p_NPD  # A day of tracks has hundreds of megabytes.
        x_NC = np.empty((N, P * (D + 1) + 1), np.float32, order="F")
        for point, seen_N in enumerate(seen_NP.T):
            first = point * (D + 1)
            x_NC[:, first : first + D] = np.where(seen_N[:, None], signal.values_NPD[:, point] / size, np.nan)
            x_NC[:, first + D] = seen_N * np.asarray(signal.confidence_NP)[:, point]
        x_NC[:, -1] = size / self.size
        return x_NC, np.asarray(seen_NP[:, np.ravel(self.animals)].any(1))

    def measures(self, x_GC: np.ndarray, rate: float) -> Parts:
        """Return the measures of :meth:`normalised` points on a grid of ``rate`` Hz without gaps.

        Those of a point that is never seen are NaN.
        """
        x_GPE = x_GC[:, :-1].reshape(len(x_GC), np.size(self.animals) + len(self.objects), -1)
        p_GAKD = x_GPE[:, self.animals, :-1]
        confidence_GAK = x_GPE[:, self.animals, -1]
        centre_GA1D = _mean(p_GAKD)[:, :, None]
        front, back = self.axis
        axis_GA1D = p_GAKD[:, :, [front]] - p_GAKD[:, :, [back]]
        # A single point heads where it goes.
        heading_GA1D = _unit(axis_GA1D if front != back else change(centre_GA1D, rate, _PROGRESS_SECONDS))
        static, dynamic = self._posture_and_movement(p_GAKD, centre_GA1D, heading_GA1D, rate)

        targets = [x_GPE[:, None, self.objects, :-1]] if self.objects else []
        outer_GAKD = p_GAKD[:, :, self.anchors[:_OUTERMOST]]
        if len(self.animals) > 1:
            nearest_GA11 = _neighbours(centre_GA1D)[..., None, None]
            targets.append(np.asfortranarray(np.take_along_axis(outer_GAKD, nearest_GA11, 1)))
        for target_GAJD in targets:
            distances, approaches = _towards(outer_GAKD, target_GAJD, centre_GA1D, heading_GA1D, rate)
            static += distances
            dynamic += approaches

        # Zones and objects keep their size whoever visits them, so here lengths are those of the arena.
        relative_size = x_GC[0, -1]
        places_GAKD = outer_GAKD * relative_size
        objects_GJD = x_GPE[:, self.objects, :-1] * relative_size
        places_and_sides = [
            places_GAKD,
            _log(length(places_GAKD[:, :, :, None] - objects_GJD[:, None, None])),
            heading_GA1D,
            _cross(heading_GA1D, outer_GAKD - centre_GA1D),
            _soft(_cross(heading_GA1D, change(heading_GA1D, rate, _SPEED_SECONDS))),
        ]
        particular = [_extremes(places_and_sides), _soft(length(change(objects_GJD, rate, _SPEED_SECONDS)))]
        if len(self.animals) > 1:
            per_animal_GAC = columns([_mean(columns([x], 2)) for x in static + dynamic if x.size], 2)
            particular.append(per_animal_GAC[:, 1:] - per_animal_GAC[:, :1])
        return Parts(_extremes([*static, confidence_GAK]), _extremes(dynamic), columns(particular))

    def _posture_and_movement(
        self, p_GAKD: np.ndarray, centre_GA1D: np.ndarray, heading_GA1D: np.ndarray, rate: float
    ) -> tuple[_Measures, _Measures]:
        """Return the static and the dynamic measures of each animal by itself."""
        pairs_2Q = np.array(np.triu_indices(p_GAKD.shape[2], 1))
        first_Q, second_Q = pairs_2Q[:, np.isin(pairs_2Q, self.anchors).any(0)]
        distances_GAQ = length(p_GAKD[:, :, first_Q] - p_GAKD[:, :, second_Q])
        velocity_GAKD = change(p_GAKD, rate, _SPEED_SECONDS)
        along_GAK = dot(velocity_GAKD, heading_GA1D)
        speeds = [
            length(velocity_GAKD),
            along_GAK,
            length(velocity_GAKD - along_GAK[..., None] * heading_GA1D),
            velocity_GAKD[..., self.upright],
            change(distances_GAQ, rate, _SPEED_SECONDS),
            length(change(heading_GA1D, rate, _SPEED_SECONDS)),
            length(change(p_GAKD, rate, _PROGRESS_SECONDS)),
        ]
        tremors = [np.log(length(band) + 0.003) for band in octaves(p_GAKD, rate, _TREMOR_SECONDS)]
        heights = [x_GAKD[..., self.upright] for x_GAKD in (p_GAKD, p_GAKD - centre_GA1D)]
        return [_log(distances_GAQ), *heights], [*map(_soft, speeds), *tremors]


def _towards(
    p_GAKD: np.ndarray,
    target_GAJD: np.ndarray,
    centre_GA1D: np.ndarray,
    heading_GA1D: np.ndarray,
    rate: float,
) -> tuple[_Measures, _Measures]:
    """Return how far a body is from J other points and whether it faces them, and how it approaches them."""
    distances_GAKJ = length(p_GAKD[:, :, :, None] - target_GAJD[:, :, None])
    direction_GAJD = _unit(target_GAJD - centre_GA1D)
    # The nearest target of each body part, and the nearest body part of each target.
    nearest = [reduce(np.fmin, np.moveaxis(distances_GAKJ, axis, 0)) for axis in (3, 2)]
    approaches = [change(distances, rate, _SPEED_SECONDS) for distances in nearest]
    approaches.append(dot(direction_GAJD, change(centre_GA1D, rate, _SPEED_SECONDS)))
    return [_log(distances_GAKJ), _log(nearest[0]), dot(direction_GAJD, heading_GA1D)], [
        *map(_soft, approaches)
    ]


def _neighbours(centre_GA1D: np.ndarray) -> np.ndarray:
    """Return the index of each animal's nearest neighbour, (G, A)."""
    distances_GAA = np.nan_to_num(length(centre_GA1D - centre_GA1D.swapaxes(1, 2)), nan=1e9)
    return np.asarray(np.where(np.eye(distances_GAA.shape[1]), np.inf, distances_GAA).argmin(2))


def _extremes(measures: _Measures) -> np.ndarray:
    """Return the least and the largest value of each measure among the animals; for one animal, its value."""
    x_AGC = columns(measures, 2).swapaxes(0, 1)
    return columns([reduce(np.fmin, x_AGC), reduce(np.fmax, x_AGC)][: len(x_AGC)])


def _mean(x: np.ndarray) -> np.ndarray:
    """Return the mean over the third axis, ignoring missing values."""
    known = np.isfinite(x)
    with np.errstate(invalid="ignore"):
        return np.asarray(np.where(known, x, 0).sum(2) / known.sum(2), np.float32)


def _unit(x: np.ndarray) -> np.ndarray:
    return np.asarray(x / (length(x)[..., None] + 1e-3))


def _cross(x: np.ndarray, y: np.ndarray) -> np.ndarray:
    """Return how far y points to the side of x, in the plane of the first two coordinates."""
    return np.asarray(x[..., 0] * y[..., 1] - x[..., 1] * y[..., 0])


def _log(distance: np.ndarray) -> np.ndarray:
    """Compress distances so that near things count more. Below a twentieth of the body, they touch."""
    return np.asarray(np.log(distance + 0.05))


def _soft(speed: np.ndarray) -> np.ndarray:
    """Compress high speeds logarithmically, so that a tracker's jump is no outlier."""
    return np.asarray(np.copysign(np.log(1 + 10 * np.abs(speed)), speed))
