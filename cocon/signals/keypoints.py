"""The measures of keypoint tracks: of each animal, towards its nearest neighbour, and towards objects.

Lengths count in body sizes and times in seconds. Stored models depend on every number here.
"""

from functools import reduce

import numpy as np

from cocon.signals.body import Body, dot, length, sure_points
from cocon.signals.sampling import Parts, change, columns, octaves
from cocon.signals.signal import Signal

#: s across which a speed is taken, and the progress of a point; the longest period of a tremor
_SPEED, _PROGRESS, _TREMOR = 0.12, 1.0, 0.3
#: anchors of a body whose distances to a neighbour and to objects are measured
_OUTERMOST = 5

_Measures = list[np.ndarray]
"""Of G samples and A animals, (G, A, ...) each."""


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
        """Of :meth:`normalised` points without gaps, at ``rate`` Hz; NaN for a point that is never seen."""
        x_GPE = x_GC[:, :-1].reshape(len(x_GC), np.size(self.animals) + len(self.objects), -1)
        p_GAKD, confidence_GAK = x_GPE[:, self.animals, :-1], x_GPE[:, self.animals, -1]
        centre_GA1D = _mean(p_GAKD)[:, :, None]
        front, back = self.axis
        axis_GA1D = p_GAKD[:, :, [front]] - p_GAKD[:, :, [back]]
        heading_GA1D = _unit(axis_GA1D if front != back else change(centre_GA1D, rate, _PROGRESS))
        static, dynamic = self._of_body(p_GAKD, centre_GA1D, heading_GA1D, rate)
        others = [x_GPE[:, None, self.objects, :-1]] if self.objects else []
        outer_GAKD = p_GAKD[:, :, self.anchors[:_OUTERMOST]]
        if len(self.animals) > 1:
            nearest_GA11 = _neighbours(centre_GA1D)[..., None, None]
            others.append(np.asfortranarray(np.take_along_axis(outer_GAKD, nearest_GA11, 1)))
        for q_GAJD in others:
            distances, approaches = _towards(outer_GAKD, q_GAJD, centre_GA1D, heading_GA1D, rate)
            static, dynamic = static + distances, dynamic + approaches
        # Zones and objects keep their size whoever visits them, so here lengths are those of the arena.
        places_GAKD, objects_GJD = outer_GAKD * x_GC[0, -1], x_GPE[:, self.objects, :-1] * x_GC[0, -1]
        sided = [
            places_GAKD,
            _log(length(places_GAKD[:, :, :, None] - objects_GJD[:, None, None])),
            heading_GA1D,
            _cross(heading_GA1D, outer_GAKD - centre_GA1D),
            _soft(_cross(heading_GA1D, change(heading_GA1D, rate, _SPEED))),
        ]
        particular = [_extremes(sided), _soft(length(change(objects_GJD, rate, _SPEED)))]
        if len(self.animals) > 1:
            own_GAC = columns([_mean(columns([x], 2)) for x in static + dynamic if x.size], 2)
            particular.append(own_GAC[:, 1:] - own_GAC[:, :1])
        return Parts(_extremes([*static, confidence_GAK]), _extremes(dynamic), columns(particular))

    def _of_body(
        self, p_GAKD: np.ndarray, centre_GA1D: np.ndarray, heading_GA1D: np.ndarray, rate: float
    ) -> tuple[_Measures, _Measures]:
        pairs_2Q = np.array(np.triu_indices(p_GAKD.shape[2], 1))
        first_Q, second_Q = pairs_2Q[:, np.isin(pairs_2Q, self.anchors).any(0)]
        d_GAQ, v_GAKD = length(p_GAKD[:, :, first_Q] - p_GAKD[:, :, second_Q]), change(p_GAKD, rate, _SPEED)
        along_GAK = dot(v_GAKD, heading_GA1D)
        speeds = [
            length(v_GAKD),
            along_GAK,
            length(v_GAKD - along_GAK[..., None] * heading_GA1D),
            v_GAKD[..., self.upright],
            change(d_GAQ, rate, _SPEED),
            length(change(heading_GA1D, rate, _SPEED)),
            length(change(p_GAKD, rate, _PROGRESS)),
        ]
        tremors = [np.log(length(band) + 0.003) for band in octaves(p_GAKD, rate, _TREMOR)]
        heights = [x_GAKD[..., self.upright] for x_GAKD in (p_GAKD, p_GAKD - centre_GA1D)]
        return [_log(d_GAQ), *heights], [*map(_soft, speeds), *tremors]


def _towards(
    p_GAKD: np.ndarray, q_GAJD: np.ndarray, centre_GA1D: np.ndarray, heading_GA1D: np.ndarray, rate: float
) -> tuple[_Measures, _Measures]:
    """How far a body is from J other points and whether it faces them; and how it approaches them."""
    d_GAKJ, direction_GAJD = length(p_GAKD[:, :, :, None] - q_GAJD[:, :, None]), _unit(q_GAJD - centre_GA1D)
    nearest = [reduce(np.fmin, np.moveaxis(d_GAKJ, axis, 0)) for axis in (3, 2)]
    approaches = [change(d, rate, _SPEED) for d in nearest]
    approaches.append(dot(direction_GAJD, change(centre_GA1D, rate, _SPEED)))
    return [_log(d_GAKJ), _log(nearest[0]), dot(direction_GAJD, heading_GA1D)], [*map(_soft, approaches)]


def _neighbours(centre_GA1D: np.ndarray) -> np.ndarray:
    """The number of each animal's nearest one, (G, A)."""
    d_GAA = np.nan_to_num(length(centre_GA1D - centre_GA1D.swapaxes(1, 2)), nan=1e9)
    return np.asarray(np.where(np.eye(d_GAA.shape[1]), np.inf, d_GAA).argmin(2))


def _extremes(measures: _Measures) -> np.ndarray:
    x_AGC = columns(measures, 2).swapaxes(0, 1)
    return columns([reduce(np.fmin, x_AGC), reduce(np.fmax, x_AGC)][: len(x_AGC)])


def _mean(x: np.ndarray) -> np.ndarray:
    """Over the third axis, of the values that are known."""
    known = np.isfinite(x)
    with np.errstate(invalid="ignore"):
        return np.asarray(np.where(known, x, 0).sum(2) / known.sum(2), np.float32)


def _unit(x: np.ndarray) -> np.ndarray:
    return np.asarray(x / (length(x)[..., None] + 1e-3))


def _cross(x: np.ndarray, y: np.ndarray) -> np.ndarray:
    """How far y points to the side of x, in the plane of the first two coordinates."""
    return np.asarray(x[..., 0] * y[..., 1] - x[..., 1] * y[..., 0])


def _log(distance: np.ndarray) -> np.ndarray:
    """Near things count more; below a twentieth of the body, they touch."""
    return np.asarray(np.log(distance + 0.05))


def _soft(speed: np.ndarray) -> np.ndarray:
    """Linear for slow movements and logarithmic for quick ones, so that a tracker's jump is no outlier."""
    return np.asarray(np.copysign(np.log(1 + 10 * np.abs(speed)), speed))
