"""Gathers rows of metrics into one summary, and stores it as JSON and CSV."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from statistics import mean
from typing import Any

import numpy as np

from cocon.datasets.manifest import in_order
from cocon.datasets.registry import SOURCES, source
from cocon.errors import DatasetError
from cocon.evaluation.accuracy_table import is_published, named_splits, ordered, position
from cocon.evaluation.audit import Duplicates, without_advice
from cocon.evaluation.by_class import ByClass
from cocon.evaluation.class_tables import class_warnings
from cocon.evaluation.comparison import Comparison
from cocon.evaluation.gate import Gate, ScoreFile
from cocon.evaluation.headline import Headline
from cocon.evaluation.intervals import Sample, accuracy_interval
from cocon.evaluation.metrics import OPTIONAL, Result, Task, deviation, mean_class_accuracy, ranks_of
from cocon.evaluation.multi_label import MultiLabelResult
from cocon.evaluation.paper import CONVENTION, PaperCell, Setting, cells_beside
from cocon.evaluation.pretraining_gain import Gains, gain_sentence
from cocon.evaluation.scores import groups_of, hits_in
from cocon.files import write_csv, write_json
from cocon.files.checked import as_type, read_object, reading
from cocon.grouping import grouped
from cocon.migrations.evaluations import upgraded_summary
from cocon.registry.encoders import ENCODERS
from cocon.registry.pretrainings import RANDOM
from cocon.registry.published_models import published_model
from cocon.registry.views import PHOTOGRAPH

_HINT_IF_MISSING = "run the evaluation first"
_HINT_IF_DAMAGED = "pass a .json file that CoCon wrote; if it is one, delete it and run the evaluation again"
_IDENTITY = ["dataset", "pretraining", "view", "protocol", "split"]
_FIGURES = ["top1", "ci95_low", "ci95_high", "coverage", "n", "chance", "seed"]
#: The parts of a summary that its file has unless they are empty.
_IF_ANY = (
    "seen",
    "left_out",
    "notes",
    "warnings",
    "label_issues",
    "no_accuracy",
    "protocol",
    "agreements",
    "checkpoints",
    "by_class",
    "comparisons",
    "gains",
)
#: What sets the figures of ``clip.pooling: inner`` apart, without its article.
INNER_STAGES = "features include the encoders' inner stages; other papers probe the last stage alone."


@dataclass(frozen=True)
class Summary:
    """The content of ``summary.json``.

    Attributes:
        results: The rows.
        seen: For each split that stays whole although the encoders were pretrained on test videos, how many
            these are, and how many it has.
        notes: Sentences on failed trainings and on supervised initial weights.
        setting: Which published figures are comparable; None: none are shown.
        label_issues: How many labels the audit doubts.
        no_accuracy: Why there are no rows yet.
        gains: What pretraining adds to all views together, in the reported splits.
        protocol: The protocol of the headline, if the model is a fine-tuned one.
        by_class: The headline by class and by threshold, if it is that of a classifier of clips.
        multi_label: The result of clips that may have several labels, which has no rows.
        agreements: How well the views agree on related classes, by pretraining, where some are compared.
        comparisons: The main pretraining beside CPC, and beside that of the data set under ``based_on``.
        left_out: By split, the test clips that no figure counts, because the training has seen them.
        checkpoints: The names among the rows that stand for weights of other code bases.
    """

    results: list[Result]
    seen: dict[str, tuple[int, int]] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    setting: Setting | None = None
    label_issues: int = 0
    no_accuracy: str = ""
    gains: Gains = field(default_factory=dict)
    protocol: str = ""
    by_class: ByClass | None = None
    multi_label: MultiLabelResult | None = None
    agreements: dict[str, float] = field(default_factory=dict)
    comparisons: list[Comparison] = field(default_factory=list)
    left_out: dict[str, list[str]] = field(default_factory=dict)
    checkpoints: list[str] = field(default_factory=list)

    @property
    def pretrainings(self) -> list[str]:
        """The names of the rows, in order, without the checkpoints. The main result is of one of these."""
        names = ordered("pretraining", (row.task.pretraining for row in self.results))
        return [name for name in names if name not in self.checkpoints]

    @property
    def gate(self) -> Gate:
        """The gate through which the scores behind these figures are read."""
        return Gate(self.left_out)

    @property
    def own(self) -> bool:
        """Whether the videos are a user's, whose result is told by class, and not those of a benchmark."""
        return self.setting is not None and self.setting.kind == "folder"

    @property
    def public(self) -> str:
        """The title of the public data set, whose videos, labels and splits a user cannot change, or ""."""
        if self.setting is None or self.setting.kind not in SOURCES:
            return ""
        dataset = source(self.setting.kind)
        return dataset.title if dataset.download else ""

    @property
    def scope(self) -> list[str]:
        """Sentences on a public data set: its chosen classes, what was pretrained on, converted videos."""
        if not self.setting or not self.public:
            return []
        sentences = []
        if self.setting.is_part:
            sentences.append(f"Only some chosen classes of {self.public} are tested.")
        pretrained_on = self.setting.pretrained_on
        is_pretrained = any(name != RANDOM for name in self.pretrainings)
        if is_pretrained and pretrained_on != self.setting.kind and pretrained_on in SOURCES:
            sentences.append(f"The encoders were pretrained on {source(pretrained_on).title}.")
        return [*sentences, *self.setting.converted]

    @property
    def unseen(self) -> list[Result]:
        """The rows of the splits whose test videos are all new to the encoders."""
        if all(row.task.pretraining == RANDOM for row in self.results):
            return self.results
        return [row for row in self.results if row.task.split not in self.seen]

    @property
    def reported(self) -> list[Result]:
        """The rows of the headline and the tables. If none is unseen, the headline's title says so."""
        return self.unseen or self.results

    @property
    def _name_of_seen(self) -> str:
        """What a figure is called whose test videos were pretrained on."""
        return "transductive" if self.own else CONVENTION

    def headline(self, pretraining: str = "") -> Headline:
        """Return the result of a pretraining, by default of the main one. There must be results."""
        cells = cells_beside(self.reported, self.setting) if self.setting else []
        published = [cell.published for cell in cells]
        headline = Headline(self.reported, pretraining, published, self.protocol, self.checkpoints)
        if self.own and self.by_class and self.is_main(pretraining):
            headline.class_mean = self.by_class.mean
        if not self.unseen:
            headline.title += f", {self._name_of_seen}"
        return headline

    def is_main(self, pretraining: str) -> bool:
        """Return whether the result of a pretraining is the one that ``by_class`` is about."""
        return not (pretraining and self.results) or pretraining == self.headline().pretraining

    def gain_of(self, headline: Headline, *, brief: bool = False) -> str:
        """Return the sentence on what pretraining adds to a headline, or "" if that was not measured."""
        gain = self.gains.get(headline.table.protocol, {}).get(headline.pretraining)
        return gain_sentence(headline, gain, brief=brief)

    @property
    def warnings(self) -> list[str]:
        """Sentences that belong beside the result: duplicates, no gain over a guess, a failed training."""
        return self.warnings_on(self.headline() if self.results else None)

    def warnings_on(self, headline: Headline | None) -> list[str]:
        """Return the warnings for the headline of any one pretraining, or for a summary without rows.

        What :meth:`facts_on` tells of a public data set is not among them.
        """
        warnings = self.multi_label.warnings() if self.multi_label else []
        if self.own and self.by_class and self.is_main(headline.pretraining if headline else ""):
            warnings += class_warnings(self.by_class)
        if headline:
            warnings += headline.warnings()
        if self.setting and self.setting.other_classes and self.published:
            warnings.append(self.setting.note_on_classes)
        warnings += self.notes
        facts = self.facts_on(headline)
        return [warning for warning in warnings if without_advice(warning) not in facts]

    def facts_on(self, headline: Headline | None) -> list[str]:
        """Return sentences on a public data set's duplicates and shortcuts, with a headline's accuracies."""
        if not self.public or headline is None:
            return []
        shortcuts = [without_advice(note) for note in self.notes if without_advice(note) != note]
        return [*headline.duplicates(), *shortcuts]

    @property
    def training_data(self) -> list[str]:
        """Sentences on what the models were trained on and what they need, and on seen test videos."""
        views = ordered("view", (row.task.view for row in self.results if is_published(row.task.view)))
        sentences = [published_model(view).trained_on for view in views]
        if self.setting and self.setting.inner_stages:
            sentences.append(f"The {INNER_STAGES}")
        sentences += [self.framing_note, self.trunk_note, self.seen_note]
        return list(filter(None, sentences))

    @property
    def framing_note(self) -> str:
        """The sentence that the row of rgb is not RGB alone, if another view places its crops."""
        if not self.setting or not self.setting.framed_by:
            return ""
        if all(row.task.view != PHOTOGRAPH for row in self.results):
            return ""
        return (
            f"All encoders, untrained ones too, see crops that follow the view {self.setting.framed_by}, "
            f"so the figures of {PHOTOGRAPH} need that view as well."
        )

    @property
    def trunk_note(self) -> str:
        """The sentence that "untrained" may mislead, if the encoder is a plugin's."""
        if not self.setting or all(row.task.pretraining != RANDOM for row in self.results):
            return ""
        encoder = self.setting.encoder
        if encoder in ENCODERS and not ENCODERS[encoder].part:
            return ""
        return (
            f'"Untrained" is the encoder {encoder} as its plugin builds it, with any pretrained weights that '
            "it loads."
        )

    @property
    def seen_note(self) -> str:
        """The sentences on the test videos that the training has seen, and on what follows from that."""
        sentences = [self.gate.note, seen_sentence(self.seen)]
        if len(self.reported) < len(self.results):
            headline = self.headline()
            splits = in_order({row.task.split for row in self.reported})
            of_all = Headline(self.results, headline.pretraining, protocol=headline.table.protocol)
            sentences.append(
                f"So the result is for {named_splits(splits)} only; summary.csv has all splits. "
                f"Their mean ({self._name_of_seen}) is {100 * of_all.accuracy.value:.1f} %."
            )
        return " ".join(filter(None, sentences))

    @property
    def published(self) -> list[PaperCell]:
        """The published figures that stand beside results of ours."""
        return cells_beside(self.results, self.setting, self.seen) if self.setting else []


def read_results(paths: Iterable[Path]) -> dict[Path, Result]:
    """Read files of one row each, and order them: protocol, pretraining, view, split, seed.

    Raises:
        DatasetError: A file is missing or no row of metrics, or two files contain the same row.
    """
    sources: dict[object, Path] = {}
    results = {}
    for path in paths:
        with reading(
            path, "file of metrics", DatasetError, missing=_HINT_IF_MISSING, damaged=_HINT_IF_DAMAGED
        ):
            result = results[path] = Result.from_row(read_object(path))
        if result.task in sources:
            raise DatasetError(
                f"{sources[result.task]} and {path} contain the same row ({result.task})", "pass one of them"
            )
        sources[result.task] = path
    return dict(sorted(results.items(), key=lambda entry: position(entry[1])))


def reviewed(result: Result, scores: ScoreFile, duplicates: Duplicates) -> Result:
    """Return the result with its baseline, mean accuracy per class, and accuracies without duplicates.

    Args:
        result: A row of metrics, which may have been stored without these figures.
        scores: Its ``.npz`` file, from which they are computed. If it is missing, the row stays as it is.
        duplicates: The test videos that resemble training videos.

    Raises:
        DatasetError: The file is damaged.
    """
    if not scores.path.is_file():
        return result
    arrays = scores.read()
    ids = arrays["ids"].tolist()
    labels_N = arrays["labels"]
    hits_N = hits_in(arrays)
    figures: dict[str, Any] = {
        "chance": float(np.bincount(labels_N).max() / len(labels_N)),
        "mean_class": mean_class_accuracy(labels_N, hits_N),
    }
    leaks = {"copies": duplicates.copies, "same_scene": duplicates.copies | duplicates.same_scene}
    for name, videos in leaks.items():
        leaked_N = np.array([video in videos for video in ids])
        if leaked_N.any():
            figures[name] = int(leaked_N.sum())
            figures[f"top1_without_{name}"] = None if leaked_N.all() else float(hits_N[~leaked_N].mean())
    return replace(result, **figures)


def with_intervals(summary: Summary, scores: Mapping[Task, ScoreFile], groups: Mapping[str, str]) -> Summary:
    """Return the summary with intervals that are computed anew, of each row and of the means over splits.

    Splits may share videos and groups, so a mean's interval cannot be derived from those of its rows.

    Args:
        summary: Its rows may have been stored with intervals that ignore groups.
        scores: The ``.npz`` file of each row. If one is missing, the rows of its mean stay as they are.
        groups: The group of each video in the manifest.

    Raises:
        DatasetError: A file is damaged.
    """
    reported = {row.task for row in summary.reported}
    revised = {}
    for rows in grouped(summary.results, lambda row: replace(row.task, split="", seed=0)).values():
        if not all(scores[row.task].path.is_file() for row in rows):
            continue
        hits = {}
        tested_groups: dict[str, str] = {}
        for row in rows:
            arrays = scores[row.task].read()
            tested_groups |= groups_of(arrays, groups)
            hits[row.task] = dict(zip(arrays["ids"].tolist(), hits_in(arrays)[:, None], strict=True))
        averaged = {str(task): hits[task] for task in hits if task in reported}
        of_mean = accuracy_interval(Sample.of(averaged, tested_groups)) if len(averaged) > 1 else None
        for row in rows:
            of_row = accuracy_interval(Sample.of({row.task.split: hits[row.task]}, tested_groups))
            all_splits = of_mean if row.task in reported else None
            revised[row.task] = replace(
                row, ci95=(of_row.low, of_row.high), groups=of_row.groups, all_splits=all_splits
            )
    return replace(summary, results=[revised.get(row.task, row) for row in summary.results])


def write_summary(summary: Summary, output: Path, csv: Path) -> None:
    """Write the whole summary to ``output`` as JSON, and only its rows to ``csv``."""
    results = summary.results
    rows = [result.row() for result in results]
    ranks = [f"r{k}" for k in ranks_of(results)]
    flat = [{**row, "ci95_low": row["ci95"][0], "ci95_high": row["ci95"][1]} for row in rows]
    optional = [key for key in (*OPTIONAL, "groups") if any(key in row for row in rows)]
    document: dict[str, object] = {"rows": rows, "means": means_over_splits(summary.unseen)}
    if len(summary.unseen) < len(results) and not summary.own:
        document["paper_convention"] = means_over_splits(results)
    if summary.multi_label:
        document["multi_label"] = asdict(summary.multi_label)
        left_out = {"left_out": sum(map(len, summary.left_out.values()))} if summary.left_out else {}
        labels = [
            {"label": name, **asdict(label), **left_out}
            for name, label in summary.multi_label.metrics.classes.items()
        ]
        write_csv(csv, labels, list(labels[0]))
    else:
        write_csv(csv, flat, [*_IDENTITY, *_FIGURES, *ranks, *optional])
    parts = asdict(summary) | {"warnings": summary.warnings}
    document |= {key: parts[key] for key in _IF_ANY if parts[key]}
    if summary.setting:
        document["setting"] = summary.setting.model_dump(mode="json")
        document["published"] = [cell.row() for cell in summary.published]
    write_json(output, document)


def read_summary(path: Path) -> Summary:
    """Read what `write_summary` wrote.

    Raises:
        DatasetError: The file is missing, no summary, or has a setting that this version does not support.
    """
    with reading(path, "summary", DatasetError, missing=_HINT_IF_MISSING, damaged=_HINT_IF_DAMAGED):
        document = upgraded_summary(read_object(path))
        return as_type(Summary, document | {"results": [Result.from_row(row) for row in document["rows"]]})


def means_over_splits(results: Sequence[Result]) -> list[dict[str, Any]]:
    """Return the mean and standard deviation over splits, for each encoder, view, protocol and seed.

    ``sd`` is that of a sample (divided by one less than the number of splits), and null for one split.
    ``coverage`` is the smallest one.
    """
    return [
        {
            **{key: getattr(task, key) for key in ("dataset", "pretraining", "view", "protocol", "seed")},
            "splits": [result.task.split for result in members],
            "top1": mean(result.top1 for result in members),
            "sd": deviation([result.top1 for result in members]),
            "coverage": min(result.coverage for result in members),
            "n": sum(result.n for result in members),
        }
        for task, members in grouped(results, lambda result: replace(result.task, split="")).items()
    ]


def seen_sentence(seen: Mapping[str, Sequence[int]]) -> str:
    """Return a note that the encoders were pretrained on test videos, or "" if they were not.

    Args:
        seen: how many test videos the encoders were pretrained on, and of how many, by split.
    """
    if not seen:
        return ""
    splits = {split: seen[split] for split in in_order(seen)}
    whole = [split for split, (count, total) in splits.items() if count == total]
    parts = [f"all of {named_splits(whole)}"] if whole else []
    for split, (count, total) in splits.items():
        if count < total:
            parts.append(f"{count:,} of {total:,} of split {split}")
    return f"Pretraining included test videos, without their labels (transductive): {', '.join(parts)}."
