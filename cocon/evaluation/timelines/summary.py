"""The evaluation of timelines in words and tables, for the terminal, the report and the model's card."""

import textwrap
from collections.abc import Mapping
from itertools import starmap

from cocon.classifiers.timelines.matching import OVERLAPS
from cocon.evaluation.timelines.metrics import Figures
from cocon.evaluation.timelines.result import Evaluation
from cocon.text.terminal import aligned, duration, printable
from cocon.text.words import counted


def held_out_in_words(evaluation: Evaluation) -> str:
    """What the figures are of."""
    figures, recordings = evaluation.delivered.figures, counted(len(evaluation.timelines), "recording")
    amount = f"{counted(sum(row.events for row in figures.classes), 'event')} in {duration(figures.seconds)}"
    if evaluation.held_out == "test":
        return f"{amount} of {recordings} that the table keeps for the test"
    folds = (
        "stretches with gaps between them"
        if evaluation.held_out == "stretches"
        else f"whole {evaluation.held_out}"
    )
    return f"{amount} of {recordings}, cross-validated on {evaluation.folds} folds of {folds}"


def caveat(evaluation: Evaluation) -> str:
    """Why the figures may flatter; empty for test recordings."""
    if evaluation.held_out == "test":
        return ""
    if evaluation.excerpts:
        return (
            "These figures are no estimate for whole recordings: they are of chosen excerpts. Annotate time "
            "that is drawn at random, as `cocon suggest` does for the split 'test'."
        )
    return (
        "The encoders were pretrained on these recordings without their labels, and the views were chosen on "
        "these folds. Rows with the split 'test' keep recordings out of both."
    )


def self_training_in_words(evaluation: Evaluation) -> str:
    """How much time the model has labelled for itself; empty if none."""
    if not (seconds := evaluation.delivered.self_labelled):
        return ""
    folds = "" if evaluation.held_out == "test" else "; the classifiers of the folds have not"
    return (
        f"The model has also learned from {duration(seconds)} of unknown time that it labelled itself{folds}."
    )


def overview(evaluation: Evaluation) -> list[list[str]]:
    """A table with its headings: the classifiers beside "always background"."""
    fast = {"with --fast": evaluation.fast.figures} if evaluation.fast else {}
    return figures_table(
        {"this model": evaluation.delivered.figures, **fast, "always background": evaluation.background}
    )


def figures_table(named: Mapping[str, Figures]) -> list[list[str]]:
    """A table with its headings: a row for each name."""

    def row(name: str, figures: Figures) -> list[str]:
        numbers = [f"{value:.2f}" for value in (*figures.f1, figures.frame_map)]
        return [
            name,
            f"{100 * figures.frame_accuracy:.1f} %",
            *numbers,
            f"{figures.false_alarms_per_hour:.1f}",
        ]

    return [
        ["", "frame accuracy", *(f"F1@{overlap}" for overlap in OVERLAPS), "frame mAP", "false alarms/h"],
        *starmap(row, named.items()),
    ]


def class_table(figures: Figures) -> list[list[str]]:
    """A table with its headings: a row for each class."""

    def cell(value: float | None, unit: str = "") -> str:
        return "-" if value is None else f"{value:.2f}{unit}"

    return [
        [
            "class",
            "events",
            "found",
            "precision",
            "recall",
            f"F1@{OVERLAPS[-1]}",
            "frame AP",
            "boundary error",
            "false alarms/h",
        ],
        *(
            [
                printable(row.label),
                f"{row.events:,}",
                f"{row.found:,}",
                *map(cell, (row.precision, row.recall, row.f1, row.frame_ap)),
                cell(row.boundary_error, " s"),
                f"{row.false_alarms_per_hour:.1f}",
            ]
            for row in figures.classes
        ),
    ]


def format_evaluation(evaluation: Evaluation) -> str:
    """Both tables, and the views."""
    views = f"Views: {', '.join(evaluation.delivered.views)}"
    views += f"; with --fast: {', '.join(evaluation.fast.views)}" if evaluation.fast else ""
    tables = f"{aligned(class_table(evaluation.delivered.figures))}\n\n{aligned(overview(evaluation))}"
    notes = textwrap.fill(f"{self_training_in_words(evaluation)} {caveat(evaluation)}".strip(), 100)
    return f"Timelines: {held_out_in_words(evaluation)}\n{tables}\n{views}\n{notes}".rstrip()
