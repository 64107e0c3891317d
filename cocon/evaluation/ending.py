"""The last lines of a run, in words for someone who knows neither the method nor its terms."""

import logging
import re
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from cocon.evaluation.accuracy_table import terminal_width, wrapped
from cocon.evaluation.audit import Audit, read_audit
from cocon.evaluation.multi_label import MultiLabelResult
from cocon.evaluation.summary import Summary, read_summary
from cocon.evaluation.summary_text import format_summary
from cocon.registry.pretrainings import RANDOM
from cocon.text.messages import level
from cocon.text.words import counted, listed

_MOST_LINES = 15
_MOST_REMARKS = 3
#: A remark names this many videos.
_NAMED = 3


@dataclass
class Ending:
    """What a run says about one data set. Empty texts are passed over.

    Attributes:
        tables: all results. They are shown with ``-v``, or if there are no ``figures``.
        figures: sentences on the result.
        remarks: sentences on what to look at, the most important first.
        steps: lines with the paths of the results and with the next commands, which stay in one piece.
        headline: the main figure in a phrase for the next run; empty for clips of one label.
    """

    tables: str = ""
    figures: list[str] = field(default_factory=list)
    remarks: list[str] = field(default_factory=list)
    steps: list[str] = field(default_factory=list)
    headline: str = ""

    def format(self) -> str:
        """Return the text. Beside figures, it has only as many remarks as fit, but at least one."""
        remarks = list(filter(None, self.remarks))
        if level() == logging.DEBUG or not self.figures:
            return f"{self.tables}\n\n{self._with(remarks, len(remarks))}".strip()
        count = min(len(remarks), _MOST_REMARKS)
        while count > 1 and len(self._with(remarks, count).splitlines()) > _MOST_LINES:
            count -= 1
        return self._with(remarks, count)

    def _with(self, remarks: list[str], count: int) -> str:
        others = f" (`cocon run` with -v shows {len(remarks) - count} more)" if count < len(remarks) else ""
        items = [f"To look at{others}:", *(f"- {remark}" for remark in remarks[:count])] if remarks else []
        width = terminal_width()
        steps = [
            step.replace(": cocon ", ":\n  cocon ") if len(step) > width else step for step in self.steps
        ]
        return "\n".join([wrapped([*self.figures, *items], width), *steps]).strip()


def read_ending(results: Path) -> Ending:
    """Return the ending of the clips in a folder of results. That of a benchmark consists of its tables."""
    summary = read_summary(results / "summary.json")
    tables = format_summary(summary)
    if not summary.setting or summary.setting.kind not in ("folder", "demo"):
        return Ending(tables)
    if result := summary.multi_label:
        remarks = [*first_remarks(summary), *result.warnings()]
        return Ending(tables, _of_several_labels(result), remarks, headline=result.metrics.headline)
    if not summary.results:
        return Ending(tables, [summary.no_accuracy], summary.warnings)
    audit = read_audit(results / "audit.json") if (results / "audit.json").exists() else Audit({})
    return Ending(tables, _of_one_label(summary), _remarks(summary, audit))


def _of_one_label(summary: Summary) -> list[str]:
    headline = summary.headline()
    result = headline.accuracy
    tested = counted(result.n, "held-out clip") + (f" of {result.basis}" if result.basis else "")
    if len(headline.table.splits) > 1:
        tested += f" in {len(headline.table.splits)} splits"
    title = "Accuracy after fine-tuning" if summary.protocol else "Accuracy"
    if not summary.by_class:  # such as that of retrieval
        title = headline.title
    guess = f"{headline.table.baseline} {100 * result.chance:.1f} %"
    sentences = [figure_in_words(title, result.value, tested, (result.low, result.high), guess)]
    if mean := headline.class_mean:
        ends = (mean.interval.low, mean.interval.high)
        sentences = [
            figure_in_words(mean.title, mean.value, tested, ends, f"chance {100 * mean.chance:.1f} %"),
            f"Of all these clips, {100 * result.value:.1f} % are right ({guess}).",
        ]
    sentences += [summary.gain_of(headline, brief=True), headline.beside_all_views]
    if headline.table.has_encoders and headline.pretraining == RANDOM:
        sentences.append("These encoders are untrained.")
    classes = summary.by_class.classes if summary.by_class else []
    if worst := next((counts for counts in classes if counts.found < counts.clips), None):
        recall = f"found in {worst.found:,} of its {counted(worst.clips, 'clip')}"
        sentences.append(f"The weakest of the {len(classes):,} classes is '{worst.name}', {recall}.")
    return sentences


def _of_several_labels(result: MultiLabelResult) -> list[str]:
    metrics = result.metrics
    tested = counted(metrics.n, "held-out clip")
    if metrics.groups < metrics.n:
        tested += f" of {counted(metrics.groups, 'group')}"
    ends = (metrics.map.low, metrics.map.high)
    guess = f"chance {100 * metrics.chance:.1f} %"
    sentences = [figure_in_words("Mean average precision (mAP)", metrics.map.value, tested, ends, guess)]
    if result.untrained_map:
        sentences.append(f"Without the pretraining, it is {100 * result.untrained_map.value:.1f} %.")
    if metrics.macro_f1.value < 1:
        _, (name, *_, f1), *_ = metrics.table()
        mean = f"the mean of the labels is {100 * metrics.macro_f1.value:.1f} %"
        sentences.append(f"The weakest label is '{name}', with an F1 of {f1} %; {mean}.")
    return sentences


def figure_in_words(title: str, value: float, tested: str, ends: Sequence[float], guess: str) -> str:
    """Return the first sentence of an ending. ``value`` and any ``ends`` of its interval are from 0 to 1."""
    interval = f"95 % interval {100 * ends[0]:.0f} to {100 * ends[1]:.0f}; " if ends else ""
    return f"{title}: {100 * value:.1f} % on {tested} ({interval}{guess})."


def first_remarks(summary: Summary) -> list[str]:
    """Return why the figures may be too high, and then the findings on each pretraining as one remark."""
    remarks = [summary.seen_note]
    findings: dict[str, dict[str, str]] = defaultdict(dict)
    for note in summary.notes:
        if finding := re.fullmatch(r"(\S+): (.*)", note):
            name, text = finding.groups()
            findings[name].setdefault(re.sub(r"\d", "", text), text)  # folds differ only in their figures
        else:
            remarks.append(note)
    for name, texts in findings.items():
        remarks.append(f"The pretraining {name} went badly: {'; '.join(texts.values())}.")
    return remarks


def _remarks(summary: Summary, audit: Audit) -> list[str]:
    headline = summary.headline()
    alike = [video for split in audit.duplicates.values() for video in (*split.copies, *split.same_scene)]
    named = f"The report shows {listed(dict.fromkeys(alike), _NAMED)}."
    duplicates = list(headline.duplicates())
    remarks = [*first_remarks(summary), *(f"{sentence} {named}" for sentence in duplicates)]
    if doubted := [issue.video for issue in audit.label_issues]:
        labels = counted(len(doubted), "label")
        remarks.append(f"{labels} may be wrong: watch {listed(doubted, _NAMED)} in the report.")
    remarks += [warning for warning in summary.warnings if warning not in (*summary.notes, *duplicates)]
    if (coverage := headline.accuracy.coverage) < 1:
        remarks.append(f"{100 * coverage:.1f} % of the listed test videos could be evaluated.")
    return [*remarks, summary.trunk_note]
