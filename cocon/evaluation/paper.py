"""Published accuracies, and ours next to them, cell by cell of the paper's table of results.

Sources, by the letter of each row: P, Rai et al., CoCon, CVPR Workshops 2021 (arXiv 2104.14764), and the
table of results in the authors' repository; L, Han et al., CoCLR, NeurIPS 2020 (arXiv 2010.09709); M, Han et
al., MemDPC, ECCV 2020 (arXiv 2008.01065). DPC and CMC are as quoted in P, MemDPC's retrieval as in L.

A published figure is compared with ours if data set, architecture, input size, views and data of the
pretraining are the same (`Setting`). DPC's loss is L_cpc of one view, so DPC is compared with our
stage 1. All other differences from the paper are listed beside the figure. A part of a data set that the
key ``classes`` chooses gets no published figures, and a copy with other classes gets them with a note.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import asdict, dataclass, replace
from statistics import mean
from typing import Any

from pydantic import Field

from cocon.config.schema import Layers, PositiveInt, Protocol, Section
from cocon.datasets.registry import source
from cocon.evaluation.metrics import Result, deviation
from cocon.text.words import joined_clauses

SOURCES = {
    "P": "Rai et al. 2021, arXiv 2104.14764",
    "L": "Han et al. 2020, arXiv 2010.09709",
    "M": "Han et al. 2020, arXiv 2008.01065",
}
#: The number of UCF101's classes that share at least 4 of their 5 nearest classes in all views (P, section
#: 4.4).
AGREEING_CLASSES = {"cocon": 41, "cpc": 10}
#: The name of a mean over all splits, though the encoders of one were pretrained on the others' test videos.
CONVENTION = "the paper's convention"
#: The name of our pretraining that corresponds to each published method.
OURS = {"random initialisation": "random", "DPC": "stage1", "CPC": "cpc", "CoCon": "cocon"}
#: The published networks by ``layers``. All have the encoder resnet2d3d, width 64 and 256 features.
NETWORKS = {(2, 2, 2, 2): "R18", (3, 4, 6, 3): "R34"}


@dataclass(frozen=True)
class Published:
    """One figure: top-1 accuracy of fine-tuning or of a linear probe, or R@1 of retrieval.

    Attributes:
        dataset: kind of the data set that was tested on, as in config.yaml.
        protocol: how the representation was evaluated.
        model: name of the method.
        judged: ``rgb`` (one network sees RGB), ``ensemble`` (the networks of all views), or which are fused.
        network: architecture and input size.
        views: number of views that pretraining saw.
        pretrained_on: data set without labels; empty for random initialisation.
        accuracy: a fraction in [0, 1].
        source: a key of :data:`SOURCES`.
        note: remarks; without one, fine-tuning is a mean of three splits, the others are split 1.
    """

    dataset: str
    protocol: Protocol
    model: str
    judged: str
    network: str
    views: int
    pretrained_on: str
    accuracy: float
    source: str
    note: str = ""


Row = tuple[Protocol, str, str, str, int, str, str, float | None, float | None, str]

#: The index in a row of the accuracy on each kind of data set.
TESTED_ON = {"ucf101": 7, "hmdb51": 8}

# protocol, model, judged, network, views, pretrained on, source, % on UCF101, on HMDB51, note on UCF101
_ROWS: tuple[Row, ...] = (
    ("finetune", "random initialisation", "rgb", "R18, 128 px", 1, "", "P", 46.7, 20.6, ""),
    ("finetune", "DPC", "rgb", "R18, 128 px", 1, "UCF101", "P", 60.6, None, ""),
    ("finetune", "CMC", "rgb", "CaffeNet, 128 px", 3, "UCF101", "P", 59.7, 26.1, ""),
    ("finetune", "CoCon", "rgb", "R18, 128 px", 4, "UCF101", "P", 70.5, 38.4, "the text says 71.0"),
    ("finetune", "CoCon", "ensemble", "R18, 128 px", 4, "UCF101", "P", 82.4, 52.0, ""),
    ("finetune", "DPC", "rgb", "R18, 128 px", 1, "Kinetics-400", "P", 68.2, 34.5, ""),
    ("finetune", "CoCon", "rgb", "R18, 128 px", 2, "Kinetics-400", "P", 71.6, 46.0, ""),
    ("finetune", "CoCon", "ensemble", "R18, 128 px", 2, "Kinetics-400", "P", 78.1, 52.0, ""),
    ("finetune", "DPC", "rgb", "R34, 224 px", 1, "Kinetics-400", "P", 75.7, 35.7, ""),
    ("finetune", "MemDPC", "rgb", "R34, 224 px", 1, "Kinetics-400", "M", 78.1, 41.2, ""),
    ("finetune", "CoCon", "rgb", "R34, 224 px", 2, "Kinetics-400", "P", 79.1, 48.5, ""),
    ("finetune", "CoCon", "ensemble", "R34, 224 px", 2, "Kinetics-400", "P", 82.0, 53.1, ""),
    ("linear", "CoCLR", "rgb", "S3D, 128 px", 2, "UCF101", "L", 70.2, 39.1, ""),
    ("retrieval", "MemDPC", "rgb", "R18", 1, "UCF101", "L", 20.2, 7.7, ""),
    ("retrieval", "CoCLR", "rgb", "S3D, 128 px", 2, "UCF101", "L", 53.3, 23.2, ""),
    ("retrieval", "CoCLR", "rgb + flow", "S3D, 128 px", 2, "UCF101", "L", 55.9, 26.1, ""),
    ("finetune", "CPC", "rgb", "R18, 128 px", 2, "UCF101", "P", 63.7, None, "ablation, split 1"),
    ("finetune", "CoCon", "rgb", "R18, 128 px", 2, "UCF101", "P", 67.8, None, "ablation, split 1"),
)


def published(dataset: str, protocol: str) -> list[Published]:
    """Return the published figures of a protocol on ``ucf101`` or ``hmdb51``; other kinds have none."""
    if dataset not in TESTED_ON:
        return []
    figures = []
    for row in _ROWS:
        percent = row[TESTED_ON[dataset]]
        if row[0] == protocol and isinstance(percent, float):
            note = row[9] if dataset == "ucf101" else ""
            figures.append(Published(dataset, *row[:6], round(percent / 100, 4), source=row[6], note=note))
    return figures


class Setting(Section):
    """The setting in which a published figure is comparable with ours."""

    kind: str = Field(description="kind of the data set that was tested on")
    pretrained_on: str = Field(description="kind of the data set of the pretraining")
    layers: Layers = Field(description="residual blocks per stage of the network of rgb")
    encoder: str = Field("resnet2d3d", description="encoder of the network of rgb")
    width: PositiveInt = Field(64, description="channels of the stem of the network of rgb")
    features: PositiveInt = Field(256, description="channels of the last stage of all networks")
    pixels: PositiveInt = Field(description="input of the network of rgb, px")
    views: PositiveInt = Field(description="number of views that were pretrained together")
    differences: tuple[str, ...] | None = Field(
        None, description="a line for each difference from the paper's experiment; null: not known"
    )
    converted: tuple[str, ...] = Field((), description="sentences on videos that are not the published files")
    source: dict[str, Any] = Field({}, description="the keys that name the pretraining's recipe and videos")
    framed_by: str = Field("", description="the view that places the crops of all views; empty: none does")
    inner_stages: bool = Field(False, description="whether features include the inner stages of the encoders")
    is_part: bool = Field(False, description="whether only some chosen classes were tested")
    other_classes: int = Field(
        0, description="number of the tested classes if they are not the published ones; otherwise 0"
    )

    @property
    def note_on_classes(self) -> str:
        """The sentence that belongs beside published figures if they are of other classes, or ""."""
        if not self.other_classes:
            return ""
        public = source(self.kind)
        return (
            f"Published figures are of the {public.official.classes} classes of {public.title}, and not "
            f"comparable with those of this copy's {self.other_classes}."
        )

    @property
    def network(self) -> str:
        """Architecture and input size as in the published table, for instance "R18, 128 px"."""
        as_published = (self.encoder, self.width, self.features) == ("resnet2d3d", 64, 256)
        name = NETWORKS.get(self.layers, "another") if as_published else "another"
        return f"{name}, {self.pixels} px"


@dataclass(frozen=True)
class PaperCell:
    """A published figure, and ours if we have one.

    Attributes:
        published: the published figure.
        ours: our mean accuracy over ``splits``, a fraction.
        sd: its standard deviation over the splits.
        splits: the evaluated splits whose test videos the pretraining has not seen.
        coverage: the smallest fraction of a split's test videos that was evaluated.
        differences: how our experiment differs from the paper's.
        warning: a sentence on classes that are not the published ones.
        convention: our mean over all evaluated splits, as the paper takes it, if some were seen.
    """

    published: Published
    ours: float | None = None
    sd: float | None = None
    splits: tuple[str, ...] = ()
    coverage: float | None = None
    differences: tuple[str, ...] = ()
    warning: str = ""
    convention: float | None = None

    def row(self) -> dict[str, Any]:
        """Return the cell as a flat mapping that JSON and CSV can hold."""
        figure = asdict(self.published)
        figure["published"] = figure.pop("accuracy")
        return figure | {
            "ours": self.ours,
            "sd": self.sd,
            "splits": " ".join(self.splits),
            "coverage": self.coverage,
            "differences": "; ".join(self.differences),
            "warning": self.warning,
            "paper_convention": self.convention,
        }


def figures_beside(kind: str, protocol: str, setting: Setting | None) -> list[Published]:
    """Return all published figures to show beside a protocol's results, whose ``setting`` may be unknown."""
    figures = published(kind, protocol)
    if setting and setting.is_part:
        return []
    if setting and setting.other_classes:
        note = f"of {source(kind).official.classes} classes, not of these {setting.other_classes}"
        return [replace(figure, note=joined_clauses(note, figure.note)) for figure in figures]
    return figures


def cells_beside(results: Iterable[Result], setting: Setting, seen: Collection[str] = ()) -> list[PaperCell]:
    """Return the published figures that have a result of ours in ``setting``, in the order of the paper.

    ``seen`` are the splits whose test videos were pretrained on.
    """
    tuned = [result for result in results if result.task.protocol == "finetune"]
    differences = ("not recorded",) if setting.differences is None else setting.differences
    cells = []
    for figure in _comparable(setting):
        ours = [r for r in tuned if (r.task.pretraining, r.task.view) == (OURS[figure.model], figure.judged)]
        if "split 1" in figure.note:
            ours = [result for result in ours if result.task.split == "1"]
        if not ours:
            continue
        cell = PaperCell(figure, differences=differences, warning=setting.note_on_classes)
        unseen = [result for result in ours if not figure.pretrained_on or result.task.split not in seen]
        if len(unseen) < len(ours):
            cell = replace(cell, convention=mean(result.top1 for result in ours))
        if accuracies := [result.top1 for result in unseen]:
            splits = tuple(dict.fromkeys(result.task.split for result in unseen))
            coverage = min(result.coverage for result in unseen)
            cell = replace(
                cell, ours=mean(accuracies), sd=deviation(accuracies), splits=splits, coverage=coverage
            )
        cells.append(cell)
    return cells


def wanted(setting: Setting) -> list[tuple[str, str]]:
    """Return the pretraining and view of each cell of the paper's main table that has this setting."""
    figures = [figure for figure in _comparable(setting) if not figure.note.startswith("ablation")]
    return [(OURS[figure.model], figure.judged) for figure in figures]


def whole_table(cells: Sequence[PaperCell]) -> list[PaperCell]:
    """Return every published figure of fine-tuning on UCF101 and HMDB51, with ours where there is one."""
    ours = {cell.published: cell for cell in cells}
    figures = [figure for kind in TESTED_ON for figure in published(kind, "finetune")]
    return [ours.get(figure, PaperCell(figure)) for figure in figures]


def _comparable(setting: Setting) -> list[Published]:
    """Return the published fine-tuning figures in this setting whose method we implement."""
    return [figure for figure in in_setting(setting, "finetune") if figure.model in OURS]


def in_setting(setting: Setting, protocol: str) -> list[Published]:
    """Return the published figures of a protocol that have this setting."""
    if setting.is_part:
        return []
    return [
        figure
        for figure in published(setting.kind, protocol)
        if figure.network == setting.network
        and figure.pretrained_on in ("", source(setting.pretrained_on).title)
        and figure.views in (1, setting.views)
    ]
