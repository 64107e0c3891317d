"""Explains the labels of clips, by the classifier's own terms and by predicting changed copies.

Axes: N copies of a clip, C classes.
"""

import logging
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain, islice

import numpy as np

from cocon.datasets.manifest import Video
from cocon.errors import ConfigError
from cocon.inference.explanation.explanation import Explanation, Moment
from cocon.inference.explanation.occlusion import GRID, Occluder
from cocon.inference.in_memory import as_files
from cocon.inference.outputs.result import Result
from cocon.inference.predictor import Predictor
from cocon.inference.views.windows import Windows
from cocon.registry.views import by_origin
from cocon.text.terminal import printable

log = logging.getLogger(__name__)

#: A longer video is not covered, since its frames would have to be too small to fit into memory.
_MAX_SECONDS = 120
#: Copies of a clip are predicted together as long as they have no more bytes.
_BATCH_BYTES = 1 << 28
#: The smallest probability that float32 tells from 1 when it is subtracted, and from 0.
_NEAR_ONE = 6e-8
_NEAR_ZERO = 1e-38


def explain(
    predictor: Predictor, videos: Sequence[Video], threshold: float | None = None
) -> Iterator[tuple[Result, list[Explanation]]]:
    """Yield the result of each video, with an explanation of each of its labels; none if it is unreadable.

    Raises:
        ConfigError: the model was trained on recordings.
    """
    if predictor.is_of_recordings:
        raise ConfigError(
            "only labels of clips are explained, and this model was trained on recordings",
            "a timeline's page shows its scores over time: --timeline --output page.html",
        )
    for number, video in enumerate(videos, 1):
        log.info("explaining %s (%d of %d)", printable(video.id), number, len(videos))
        ((windows, p_C),) = predictor.labeller.predict([video])
        result = predictor.labelled(video, windows, p_C).decoded(threshold)
        if not result.scores:
            yield result, []
            continue
        labels = result.labels or [predictor.classes[p_C.argmax()]]
        explanations = [_by_views(predictor, windows, result, label) for label in labels]
        if obstacle := _why_not_covered(predictor, video, windows):
            remark = f"it has no heat map, since {obstacle}"
            log.warning("%s: %s", printable(video.id), remark)
            yield result, [replace(one, remarks=[*one.remarks, remark]) for one in explanations]
        else:
            yield result, list(_with_occlusion(predictor, video, windows, explanations))


def _by_views(predictor: Predictor, windows: Windows, result: Result, label: str) -> Explanation:
    """Return a label's lead over its rival, and the part of each view in it."""
    classifier = predictor.labeller.classifier
    parts = classifier.contributions(windows.mean()) if classifier else {}
    column = predictor.classes.index(label)
    remarks = result.remarks
    if classifier and predictor.label_thresholds:
        runner_up = None
        threshold = result.threshold_of(label)
        if threshold in (0, 1):
            remarks.append(f"a threshold of {threshold:g} has no log-odds, so the model's own is shown")
            threshold = result.label_thresholds[label]
        # The threshold is divided among the views as the bias is: by their weights.
        needed = _logit(np.array(threshold)) / sum(classifier.weights[view] for view in parts)
        views = {
            view: float(part[0, column] - needed * classifier.weights[view]) for view, part in parts.items()
        }
        lead = sum(views.values())
    else:
        threshold = None
        runner_up = max((name for name in result.scores if name != label), key=result.scores.__getitem__)
        rival = predictor.classes.index(runner_up)
        views = {view: float(part[0, column] - part[0, rival]) for view, part in parts.items()}
        lead = sum(views.values())
        if not classifier:
            lead = float(np.log(result.scores[label] / max(result.scores[runner_up], _NEAR_ZERO)))
        if len(predictor.labeller.views) == 1:
            views = dict.fromkeys(predictor.labeller.views, lead)
    if not result.labels:
        remarks.insert(0, "it got no label, and this one is the likeliest")
    score = result.scores[label]
    why = Explanation(result.video, label, score, runner_up, lead, views, remarks, threshold=threshold)
    averages_probabilities = classifier and runner_up is not None and not classifier.joint
    return replace(why, unit="probability") if averages_probabilities else why


def _why_not_covered(predictor: Predictor, video: Video, windows: Windows) -> str:
    """Return why changed copies of a video cannot stand for it, or ""."""
    if "" not in by_origin(windows.features):
        return "the model does not read its pictures"
    if video.precomputed:
        return "precomputed views cannot be covered"
    if video.span and predictor.other_inputs:
        return "it is a range of a video with other modalities"
    if np.ptp(windows.span) > _MAX_SECONDS:
        return f"it lasts more than {_MAX_SECONDS} s; name a range of it, as in a.mp4@12-15"
    return ""


def _with_occlusion(
    predictor: Predictor, video: Video, windows: Windows, explanations: Sequence[Explanation]
) -> Iterator[Explanation]:
    """Add the moments and the heat map to the explanations of one video, which share its copies."""
    extractions = predictor.features.extraction.values()
    clip = Occluder.of(
        video,
        seconds=float(np.ptp(windows.span)),
        stored_fps=max(parameters.get("fps", 0) for parameters in extractions),
        fill_gaps=any(parameters.get("fill_gaps") for parameters in extractions),
    )
    covered = (clip.without_cells([cell]) for cell in range(GRID**2))
    frozen = map(clip.without_moment, clip.moments)
    # The whole clip is predicted again, since its copies may be smaller than its file.
    p_NC = predict_copies(predictor, video, clip, chain([clip.frames_THWC], covered, frozen))
    pictures = list(map(clip.picture_of, clip.moments))
    for explanation in explanations:
        column = predictor.classes.index(explanation.label)
        others_N = None if predictor.label_thresholds else np.delete(p_NC, column, axis=1).sum(1)
        log_odds_N = _logit(p_NC[:, column], others_N)
        of_cells, of_moments = np.split(np.nan_to_num(log_odds_N[0] - log_odds_N[1:]), [GRID**2])
        moments = [
            Moment(*clip.span_of(moment), float(drop))
            for moment, drop in zip(clip.moments, of_moments, strict=True)
        ]
        yield replace(explanation, moments=moments, heat_map=of_cells.reshape(GRID, GRID), pictures=pictures)


def predict_copies(
    predictor: Predictor, video: Video, clip: Occluder, copies: Iterable[np.ndarray]
) -> np.ndarray:
    """Return the probabilities (N, C) of a video whose frames are replaced by each of N copies of ``clip``.

    Its other modalities stay as they are. A copy that cannot be predicted has NaN.
    """
    batch_size = max(1, _BATCH_BYTES // clip.frames_THWC.nbytes)
    waiting = iter(copies)
    rows = []
    while batch := list(islice(waiting, batch_size)):
        with as_files(batch, clip.fps, keep_frames=predictor.takes_frames) as (given, _):
            if predictor.other_inputs:
                given = [replace(video, id=copy.id, location=copy.location) for copy in given]
            # A cover may hide all that there is to see.
            for windows in predictor.features.of_videos(given, predictor.labeller.views, keep_blank=True):
                p_1C = predictor.labeller.probabilities(windows.mean()) if windows.usable else None
                rows.append(np.full(len(predictor.classes), np.nan) if p_1C is None else p_1C[0])
    return np.array(rows, float)


def _logit(p: np.ndarray, others: np.ndarray | None = None) -> np.ndarray:
    """Return log-odds. The probability of the ``others`` is 1 - p, but stays exact where p rounds to 1."""
    if others is None:
        others = np.maximum(1 - p, _NEAR_ONE)
    return np.asarray(np.log(np.maximum(p, _NEAR_ZERO) / np.maximum(others, _NEAR_ZERO)))
