"""The result of a run on recordings, as the terminal shows it."""

from pathlib import Path

import numpy as np

from cocon.evaluation.ending import Ending, figure_in_words, first_remarks
from cocon.evaluation.intervals import jackknife_interval, too_few_groups
from cocon.evaluation.pretraining_gain import gain_sentence
from cocon.evaluation.summary import read_summary
from cocon.text.terminal import aligned
from cocon.text.words import counted
from cocon.timelines.classifier.files import EVALUATION
from cocon.timelines.classifier.intervals import holding
from cocon.timelines.evaluation import summary as words
from cocon.timelines.evaluation.matching import NEAR_FRAMES
from cocon.timelines.evaluation.metrics import frames_in
from cocon.timelines.evaluation.result import Evaluation, Timeline, Unmeasured, read_evaluation
from cocon.timelines.motifs.result import NO_ACCURACY, current_motifs
from cocon.timelines.recordings.events import read_events


def read_ending(results: Path) -> Ending:
    """Return the ending of the motifs in a data set's folder of results, or else that of its timelines."""
    if motifs := current_motifs(results):
        options = "--motifs K asks for another number, and --motif-names FILE names them"
        figures = [f"The model has {motifs.headline()}; {options}.", NO_ACCURACY]
        return Ending(aligned(motifs.table()), figures, [*motifs.changes, *motifs.warnings])
    evaluation = read_evaluation(results / "events" / EVALUATION)
    tables = words.format_evaluation(evaluation)
    if isinstance(evaluation, Unmeasured):
        return Ending(tables, [evaluation.no_accuracy])
    group_of = {event.recording: event.group for event in read_events(results / "events.csv")}
    groups = [group_of.get(timeline.recording) or timeline.recording for timeline in evaluation.timelines]
    summary = read_summary(results / "summary.json")
    classes = evaluation.delivered.figures.classes
    worst = min(classes, key=lambda row: (not row.events, (row.points or row).f1 or 0))
    f1 = (worst.points or worst).f1 or 0
    subject = "weakest class" if len(classes) > 1 else "only class"
    figures = [
        _main_figure(evaluation, groups),
        gain_sentence(summary.headline(), None, brief=True) if summary.results else "",
        f"The {subject} is '{worst.label}', with an F1 of {f1:.2f} on its {counted(worst.events, 'event')}.",
    ]
    remarks = [words.caveat(evaluation), *first_remarks(summary)]
    remarks.append(too_few_groups(len(set(groups)), "held-out events"))
    remarks += [f"'{failure.label}': {' '.join(failure.causes)}" for failure in evaluation.failures]
    headings, cells = words.figures_table({"": evaluation.delivered.figures})
    headline = f"{headings[1]} {cells[1]} on {words.held_out_in_words(evaluation)}"
    return Ending(tables, figures, remarks, headline=headline)


def _main_figure(evaluation: Evaluation, groups: list[str]) -> str:
    """Return the frame accuracy in words, or the F1 of points. ``groups`` has that of each timeline."""
    figures = evaluation.delivered.figures
    tested = words.held_out_in_words(evaluation)
    if figures.only_points:
        alarms = f"{figures.false_alarms_per_hour:.1f} false alarms an hour"
        title = f"F1 within {NEAR_FRAMES} frames"
        return figure_in_words(title, words.strict_f1(figures), tested, [], alarms)
    lasting = [number for number, row in enumerate(figures.classes) if not row.points]
    hits = [_right_frames(timeline, lasting) for timeline in evaluation.timelines]
    hits_N = np.concatenate(hits)
    groups_N = np.repeat(np.unique(groups, return_inverse=True)[1], list(map(len, hits)))
    ends = []
    if groups_N.any():  # the frames of a single group are far from independent
        interval = jackknife_interval(lambda rows: float(hits_N[rows].mean()), groups_N)
        ends = [interval.low, interval.high]
    name, always = words.baseline(evaluation)
    guess = f"{counted(len(set(groups)), 'group')}; saying {name} gives {100 * always.frame_accuracy:.1f} %"
    return figure_in_words("Frame accuracy", figures.frame_accuracy, tested, ends, guess)


def _right_frames(timeline: Timeline, classes: list[int]) -> np.ndarray:
    """Return whether each annotated frame is right in all these classes, (N,)."""
    frames_N = frames_in(np.array(timeline.known))
    right_N = np.ones(len(frames_N), bool)
    for number in classes:
        true_E2, predicted_P2 = (
            np.reshape([event[:2] for event in events if event[2] == number], (-1, 2))
            for events in (timeline.true, timeline.found)
        )
        right_N &= (holding(true_E2, frames_N) >= 0) == (holding(predicted_P2, frames_N) >= 0)
    return right_N
