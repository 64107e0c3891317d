"""The evaluation of timelines in words and tables, for the terminal, the report and the model's card."""

import re
from collections.abc import Mapping
from itertools import starmap

from cocon.evaluation.accuracy_table import in_blocks, terminal_width, wrapped
from cocon.registry.views import view_named
from cocon.text.terminal import aligned, duration, printable
from cocon.text.words import counted, listed
from cocon.timelines.classifier.peaks import NEAR_SECONDS
from cocon.timelines.evaluation.matching import NEAR_FRAMES, OVERLAPS
from cocon.timelines.evaluation.metrics import Figures
from cocon.timelines.evaluation.result import Agreement, Evaluation, Source, Unmeasured

_SECOND = "second observer"


def held_out_in_words(evaluation: Evaluation) -> str:
    """Return a phrase that says on which time the metrics were measured."""
    figures = evaluation.delivered.figures
    recordings = counted(len(evaluation.timelines), "recording")
    amount = f"{counted(sum(row.events for row in figures.classes), 'event')} in {duration(figures.seconds)}"
    if evaluation.excerpts:
        kind = "excerpts" if evaluation.held_out == "test" else "training excerpts"
        recordings = f"{kind} of {recordings}"
    if evaluation.held_out == "test":
        return f"{amount} of {recordings}, kept for the test"
    folds = (
        "stretches with gaps between them"
        if evaluation.held_out == "stretches"
        else f"whole {evaluation.held_out}"
    )
    return f"{amount} of {recordings}, cross-validated on {evaluation.folds} folds of {folds}"


def caveat(evaluation: Evaluation) -> str:
    """Return why the metrics may flatter; empty for whole test recordings that training has not seen."""
    reasons = []
    has_only_pretrained = all(view_named(view).is_pretrained for view in evaluation.delivered.views)
    if evaluation.held_out != "test" and evaluation.excerpts:
        reasons.append(
            "These metrics are not an estimate for whole recordings: they come from selected excerpts, "
            "which may have been prefilled with a prediction. Mark more of those that `cocon suggest` draws "
            "at random for the split 'test', until they have events."
        )
    elif evaluation.excerpts:
        reasons.append(
            "These metrics come from test excerpts alone. Those of `cocon suggest` are drawn at random and "
            "start empty, so no model has influenced them. But excerpts give rough figures and cut events "
            "short: to publish a figure, annotate whole recordings with the split 'test'."
        )
    elif evaluation.held_out != "test" and not has_only_pretrained:
        fast = ", and the views of --fast were chosen on these folds" if evaluation.fast else ""
        reasons.append(f"The encoders may have been pretrained on these recordings{fast}.")
    if evaluation.from_motifs:
        reasons.append(
            "These metrics do not measure accuracy: the table's events are the model's own motifs, so they "
            "are model-labelled. --motif-names FILE names motifs without a table of events."
        )
    if evaluation.seen_views:
        reasons.append(
            f"These metrics are inflated: the encoders have seen {' and '.join(evaluation.seen_views)} of "
            "the held-out groups, which new recordings will not have. Give whole groups the split 'test'."
        )
    if shared := evaluation.shared_recordings:
        reasons.append(
            f"Test rows share {counted(shared, 'recording')} with training rows, so they show known "
            "scenes. New recordings may score lower."
        )
    # Excerpts cut events off even where their background is marked.
    has_background = evaluation.background.frame_accuracy > 0
    if evaluation.unknown_gaps and not (evaluation.excerpts and has_background):
        reasons.append(
            "Most events border on unknown time. What is found there is not scored, so events may come out "
            "too long unnoticed: annotate some background."
        )
    return " ".join(reasons)


def overview(evaluation: Evaluation) -> list[list[str]]:
    """Return a table with its headings: the classifiers beside always saying the most frequent class."""
    rows = {"this model": evaluation.delivered.figures}
    if evaluation.fast:
        rows["with --fast"] = evaluation.fast.figures
    if evaluation.agreement:
        rows[_SECOND] = evaluation.agreement.figures
    name, figures = baseline(evaluation)
    rows[name] = figures
    return figures_table(rows)


def agreement_in_words(agreement: Agreement) -> str:
    """Return who is compared with whom, and on what."""
    first = listed(agreement.references, 3)
    second = listed(agreement.observers, 3)
    return printable(
        f"The second observer ({second}) is scored as a model is, against the rows that are used for "
        f"training ({first}), on the {duration(agreement.figures.seconds)} of "
        f"{counted(agreement.recordings, 'recording')} that both have watched."
    )


def agreement_table(agreement: Agreement, model: Figures | None = None) -> list[list[str]]:
    """Return a table with its headings: how well the observers agree on each class, beside a model's F1."""
    model_f1 = {row.label: row.f1 for row in model.classes} if model else {}
    headings = ["class", "events", "of the second", "Cohen's kappa", "boundary error", f"F1@{OVERLAPS[-1]}"]
    if model:
        headings.append("of this model")
    rows = []
    for row, kappa in zip(agreement.figures.classes, agreement.kappa, strict=True):
        cells = [printable(row.label), f"{row.events:,}", f"{row.found:,}"]
        cells += [_cell(kappa), _cell(row.boundary_error, " s"), _cell(row.f1)]
        if model:
            cells.append(_cell(model_f1.get(row.label)))
        rows.append(cells)
    return [headings, *sorted(rows, key=lambda cells: natural(cells[0]))]


def format_agreement(agreement: Agreement, model: Figures | None = None) -> str:
    """Return the agreement of the observers as text for the terminal."""
    title = wrapped([agreement_in_words(agreement)], terminal_width())
    return f"{title}\n{aligned(agreement_table(agreement, model))}"


def sources_in_words(evaluation: Evaluation) -> list[str]:
    """Return a sentence on each source of views that adds to others, or that recordings lack."""
    sentences = []
    for source in evaluation.sources:
        loss = loss_in_words(source)
        clauses = [loss] if loss else []
        if source.lacking:
            recordings = counted(source.lacking, "recording")
            clauses.append(f"it is missing for {duration(source.lacking_seconds)} of {recordings}")
        if clauses:
            sentences.append(f"{printable(source.name)}: {'; '.join(clauses)}.")
    return sentences


def loss_in_words(source: Source) -> str:
    """Return how the figures change without a source, as a clause; empty if that was not measured."""
    if not (source.given and source.without):
        return ""
    both = source.given, source.without
    if source.given.only_points:
        f1 = " to ".join(_cell(strict_f1(figures)) for figures in both)
        return f"without it, F1 within {NEAR_FRAMES} frames goes from {f1}"
    accuracy = " to ".join(f"{100 * figures.frame_accuracy:.1f}" for figures in both)
    f1 = " to ".join(_cell(figures.frame_f1) for figures in both)
    return f"without it, frame accuracy goes from {accuracy} % and frame F1 from {f1}"


def baseline(evaluation: Evaluation) -> tuple[str, Figures]:
    """Return name and metrics of always saying what is most frequent in training."""
    if evaluation.baseline is None:
        return always_in_words(None), evaluation.background
    return always_in_words(evaluation.baseline.label), evaluation.baseline.figures


def always_in_words(label: str | None) -> str:
    """Return the name of the timeline that has one class throughout; None is the background."""
    return "always background" if label is None else f"always {printable(label)}"


def figures_table(named: Mapping[str, Figures]) -> list[list[str]]:
    """Return a table with its headings: a row for each name."""
    if all(figures.only_points for figures in named.values()):
        table = [["", f"F1 within {NEAR_FRAMES} frames", f"within {NEAR_SECONDS} s", "false alarms/h"]]
        for name, figures in named.items():
            alarms = f"{figures.false_alarms_per_hour:.1f}"
            table.append([name, _cell(strict_f1(figures)), _cell(figures.f1[-1]), alarms])
        return table

    def row(name: str, figures: Figures) -> list[str]:
        return [
            name,
            f"{100 * figures.frame_accuracy:.1f} %",
            _cell(figures.frame_f1),
            "-" if figures.edit is None else f"{100 * figures.edit:.0f}",
            *map(_cell, (*figures.f1, None if name == _SECOND else figures.frame_map)),
            f"{figures.false_alarms_per_hour:.1f}",
            "-" if figures.false_seconds_per_hour is None else f"{figures.false_seconds_per_hour:.0f}",
        ]

    overlaps = (f"F1@{overlap}" for overlap in OVERLAPS)
    headings = [
        "",
        "frame accuracy",
        "frame F1",
        "edit",
        *overlaps,
        "frame mAP",
        "false alarms/h",
        "false s/h",
    ]
    return [headings, *starmap(row, named.items())]


def strict_f1(figures: Figures) -> float:
    """Return the F1 of all point events within two frames."""
    rows = [(row.points.f1 or 0, row.events + row.found) for row in figures.classes if row.points]
    return sum(f1 * count for f1, count in rows) / max(1, sum(count for _, count in rows))


def natural(label: str) -> list[tuple[str, int]]:
    """Return a key by which G2 is sorted before G10, and numbers come first."""
    return [(text, int(digits or -1)) for text, digits in re.findall(r"([^0-9]*)([0-9]{0,18})", label)]


def class_tables(figures: Figures) -> list[list[list[str]]]:
    """Return a table of the classes that last and one of the points, as far as there are any."""
    measures = ["precision", "recall"]
    alarms = "false alarms/h"
    lasting = [
        [
            "class",
            "events",
            "found",
            *measures,
            f"F1@{OVERLAPS[-1]}",
            "frame F1",
            "frame AP",
            "boundary error",
            alarms,
        ]
    ]
    points = [["points", "events", "found", "count error", "within", *measures, "F1", "time error", alarms]]
    for row in sorted(figures.classes, key=lambda row: natural(row.label)):
        counts = [printable(row.label), f"{row.events:,}", f"{row.found:,}"]
        usual = [*map(_cell, (row.precision, row.recall, row.f1))]
        errors = [_cell(row.boundary_error, " s"), f"{row.false_alarms_per_hour:.1f}"]
        if strict := row.points:
            off = "-" if strict.count_error is None else f"{100 * strict.count_error:.0f} %"
            near = map(_cell, (strict.precision, strict.recall, strict.f1))
            points.append([*counts, off, f"{NEAR_FRAMES} frames", *near, "", ""])
            points.append(["", "", "", "", f"{NEAR_SECONDS} s", *usual, *errors])
        else:
            lasting.append([*counts, *usual, _cell(row.frame_f1), _cell(row.frame_ap), *errors])
    return [table for table in (lasting, points) if len(table) > 1]


def _cell(value: float | None, unit: str = "") -> str:
    return "-" if value is None else f"{value:.2f}{unit}"


def format_evaluation(evaluation: Evaluation | Unmeasured) -> str:
    """Return the evaluation as text for the terminal: the tables, the views, and the observers."""
    views = f"Views: {', '.join(evaluation.delivered.views)}"
    if evaluation.fast:
        views += f"; with --fast: {', '.join(evaluation.fast.views)}"
    width = terminal_width()
    if isinstance(evaluation, Unmeasured):
        return wrapped([evaluation.no_accuracy, views], width)
    title = wrapped([f"Timelines: {held_out_in_words(evaluation)}"], width)
    tables = [*class_tables(evaluation.delivered.figures), overview(evaluation)]
    notes = wrapped([views, *sources_in_words(evaluation), caveat(evaluation)], width)
    text = "\n\n".join([title, *(in_blocks(table, width) for table in tables), notes])
    if evaluation.agreement:
        text += f"\n\n{format_agreement(evaluation.agreement, evaluation.delivered.figures)}"
    return text
