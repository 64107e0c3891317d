"""The table of pretrainings, and the table of loss terms.

Everything that lists, checks, trains, names or explains a pretraining reads it here: configuration, rules,
documents of results, loss, plans, report, model card. Ours are also rows of the table in ``docs/method.md``;
:mod:`cocon.plugins` adds others.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from cocon.registry.parts import Part

RANDOM = "random"
STAGE1 = "stage1"
#: The folder into which stage 2 writes an encoder per view.
STAGE2_FOLDER = "together"
#: The baseline without cooperation, which has the budget of the other methods.
CPC = "cpc"
# The kinds of terms, by what they compare.
#: Each view's predictions with the features that they predict.
PREDICTIONS = "predictions"
#: Each view's whole clips with each other.
CLIPS = "clips"
#: The instances of two views.
PAIRS = "pairs"
#: Each view's instances alone. L_measures compares them with the measures of tracks or of a sensor.
INSTANCES = "instances"
#: Whatever a plugin's term computes from the clips, which it encodes itself.
BATCH = "batch"
KINDS = (PREDICTIONS, CLIPS, PAIRS, INSTANCES, BATCH)


@dataclass(frozen=True)
class Term:
    """A term of the loss. :class:`cocon.losses.cocon.CoConLoss` calls its equation.

    Attributes:
        title: the title of its training curve.
        note: what the curve shows.
        of: its kind of input, one of ``KINDS``.
        weight: the keys of ``loss`` whose product is the term's weight.
        reads: other keys of ``loss`` that it depends on.
        kinds: the variants of the term, each with the further keys of ``loss`` that it reads. The key with
            the term's own name chooses the variant.
        between_views: whether it needs two views or more.
        queue: whether it compares with clips of past batches, too.
        part: the code and settings of a plugin's term; see :mod:`cocon.losses.plugin`.
        contrastive: whether it can only fall if the features tell clips apart. A training warns if all such
            terms stay near chance.

    Raises:
        ValueError: there is no such kind, so the loss would leave the term out.
    """

    title: str
    note: str
    of: str
    weight: tuple[str, ...] = ()
    reads: tuple[str, ...] = ()
    kinds: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    between_views: bool = True
    queue: bool = False
    part: Part | None = None
    contrastive: bool = False

    def __post_init__(self) -> None:
        if self.of not in KINDS:
            raise ValueError(f"{self.title} is of '{self.of}', but the kinds are {', '.join(KINDS)}")

    @property
    def within_recordings(self) -> bool:
        """Whether its equation also takes the candidates of :mod:`cocon.losses.negatives`."""
        return "recordings_per_batch" in self.reads

    def may_read(self, name: str) -> set[str]:
        """Return all keys of ``loss`` that any variant of the term reads; ``name`` is the term's name."""
        variant_key = {name} if self.kinds else set()
        return variant_key.union(self.weight, self.reads, *self.kinds.values())


TERMS: dict[str, Term] = {
    "cpc": Term(
        "L_cpc",
        "dense predictive coding, per view",
        PREDICTIONS,
        reads=("temperature",),
        between_views=False,
        contrastive=True,
    ),
    "sync": Term(
        "L_sync",
        "distance of similarity matrices, per pair of views",
        PAIRS,
        weight=("cooperation",),
        reads=("centred", "earned"),
        kinds={"l1": (), "squared": ()},
    ),
    "sim": Term(
        "L_sim",
        "how far an instance is from itself in another view, and how near to others, per pair of views",
        PAIRS,
        weight=("cooperation", "similarity"),
        reads=("centred",),
        kinds={"hinge": ("margin",), "infonce": ("contrast_temperature",)},
        contrastive=True,
    ),
    "cmc": Term(
        "L_cmc",
        "cross-entropy of an instance in another view, per pair of views",
        PAIRS,
        reads=("centred", "contrast_temperature", "recordings_per_batch"),
        contrastive=True,
    ),
    "measures": Term(
        "L_measures",
        "share of the handcrafted features of tracks or of a sensor that the features do not predict, per "
        "view",
        INSTANCES,
        weight=("measures",),
        between_views=False,
    ),
    "nce": Term(
        "L_nce",
        "cross-entropy of another clip of the video, per view",
        CLIPS,
        reads=("contrast_temperature",),
        between_views=False,
        contrastive=True,
    ),
    "coclr": Term(
        "L_coclr",
        "cross-entropy of clips of the video and of those near it in other views, per view",
        CLIPS,
        reads=("contrast_temperature", "queue", "nearest"),
        queue=True,
        contrastive=True,
    ),
}
"""All loss terms, by name."""


@dataclass(frozen=True)
class PretrainingMethod:
    """One way to train encoders.

    Attributes:
        title: its name in text.
        description: one line.
        source: the paper that introduced it.
        terms: the names of its loss terms in :data:`TERMS`, whose sum is minimised.
        start: the encoders that its stage 2 starts from. A method that starts from ``random`` trains in stage
            2 for the epochs of both stages.
        fixed: keys of ``loss`` with a fixed value that overrides the configuration.
        clips: how many clips of a video are in a batch.
        optional_terms: further terms, which are computed only if their weight is not 0.
        part: the origin of a plugin's entry; None for ours.
    """

    title: str
    description: str
    source: str = ""
    terms: tuple[str, ...] = ()
    start: str = STAGE1
    fixed: Mapping[str, Any] = field(default_factory=dict)
    clips: int = 1
    optional_terms: tuple[str, ...] = ()
    part: Part | None = None

    def __post_init__(self) -> None:
        """Add what follows from the terms, so that the same terms are the same loss under any name."""
        if "sync" in self.terms and "cmc" not in self.terms:
            # The adaptive weight grows as L_cmc falls, so it can stay 0 if nothing minimises that term.
            object.__setattr__(self, "fixed", {"earned": 0.0, **self.fixed})
        if "cmc" in self.terms and "measures" not in (*self.terms, *self.optional_terms):
            object.__setattr__(self, "optional_terms", (*self.optional_terms, "measures"))

    def active_terms(self, loss: Mapping[str, Any]) -> list[str]:
        """Return the terms that are computed with these values of the section ``loss``."""
        weighted = [name for name in self.optional_terms if all(loss[key] for key in TERMS[name].weight)]
        return [*self.terms, *weighted]

    @property
    def predicts(self) -> bool:
        """Whether the loss reads predictions; otherwise the aggregator and predictor are not trained."""
        return any(TERMS[name].of == PREDICTIONS for name in self.terms)

    @property
    def keeps_views_apart(self) -> bool:
        """Whether every view learns by itself, so that no encoder depends on which other views there are."""
        terms = [TERMS[name] for name in (*self.terms, *self.optional_terms)]
        return all(term.of in (PREDICTIONS, CLIPS) and not term.between_views for term in terms)

    @property
    def needs_two_views(self) -> bool:
        """Whether one view leaves nothing of its loss, or of the terms that a plugin has added to ours."""
        own_terms = [name for name in self.terms if TERMS[name].part]
        return bool(self.terms) and all(TERMS[name].between_views for name in own_terms or self.terms)

    @property
    def queues(self) -> bool:
        """Whether it compares with clips of past batches."""
        return any(TERMS[name].queue for name in self.terms)


_DPC = "Han et al. 2019, arXiv 1909.04656"
_COCON = "Rai et al. 2021, arXiv 2104.14764"
_CMC = "Tian et al. 2020, arXiv 1906.05849"

PRETRAININGS: dict[str, PretrainingMethod] = {
    RANDOM: PretrainingMethod("Random weights", "not trained; randomly initialised weights, as a baseline"),
    STAGE1: PretrainingMethod(
        "Stage 1",
        "every view by itself, dense predictive coding",
        _DPC,
        terms=("cpc",),
        start=RANDOM,
    ),
    CPC: PretrainingMethod(
        "CPC",
        "every view by itself, in both stages",
        _DPC,
        terms=("cpc",),
    ),
    "cpc_sync": PretrainingMethod(
        "CPC + sync",
        "CoCon without L_sim",
        _COCON,
        terms=("cpc", "sync"),
    ),
    "cpc_sim": PretrainingMethod(
        "CPC + sim",
        "CoCon without L_sync",
        _COCON,
        terms=("cpc", "sim"),
    ),
    "cocon": PretrainingMethod(
        "CoCon",
        "the method of the paper",
        _COCON,
        terms=("cpc", "sync", "sim"),
    ),
    "cocon_centred": PretrainingMethod(
        "CoCon, centred",
        "CoCon with the batch's mean subtracted from each view's instances",
        f"a variant of {_COCON}",
        terms=("cpc", "sync", "sim"),
        fixed={"centred": True},
    ),
    "cmc": PretrainingMethod(
        "CMC",
        "contrastive multiview coding: views are compared, nothing is predicted",
        _CMC,
        terms=("cmc",),
        start=RANDOM,
    ),
    "nce": PretrainingMethod(
        "NCE",
        "instance discrimination: every view by itself must recognise the video in another clip of it",
        "Wu et al. 2018, arXiv 1805.01978; Chen et al. 2020, arXiv 2002.05709",
        terms=("nce",),
        start=RANDOM,
        clips=2,
    ),
    "cmc_sync": PretrainingMethod(
        "CMC + sync",
        "contrastive multiview coding, which compares the views of a clip, with CoCon's cooperation",
        f"{_CMC}; {_COCON}",
        terms=("cmc", "sync"),
        start=RANDOM,
    ),
    "cocon_nce": PretrainingMethod(
        "CoCon, InfoNCE",
        "CoCon with a cross-entropy between views instead of the hinge, as in HOMAGE",
        "Rai et al. 2021, arXiv 2105.05226",
        terms=("cpc", "sync", "sim"),
        fixed={"sim": "infonce"},
    ),
    "coclr": PretrainingMethod(
        "CoCLR",
        "instance discrimination, then with positives that other views find",
        "Han et al. 2020, arXiv 2010.09709",
        terms=("coclr",),
        start=RANDOM,
        clips=2,
    ),
}
"""All methods by name, in the order of tables: untrained, the paper's ablation, and other baselines."""


PRESETS = {name: pretraining for name, pretraining in PRETRAININGS.items() if name not in (RANDOM, STAGE1)}
"""The methods of stage 2, which trains all views together."""

WITHOUT_STAGE1 = {name for name, preset in PRESETS.items() if preset.start == RANDOM}
"""The presets that skip stage 1: they start from random networks, and train for the epochs of both stages."""


def add_preset(name: str, method: PretrainingMethod) -> None:
    """Enter a method of stage 2 into all tables."""
    PRETRAININGS[name] = PRESETS[name] = method
    WITHOUT_STAGE1.discard(name)
    if method.start == RANDOM:
        WITHOUT_STAGE1.add(name)


def without_checkpoints(rows: Iterable[str]) -> tuple[str, ...]:
    """Return the pretrainings among the rows of a table; the others name a data set's ``checkpoints``."""
    return tuple(name for name in rows if name in PRETRAININGS)


def main_of(names: Sequence[str]) -> str:
    """Return the pretraining to show, save and export: ``cocon`` if it is listed, else the table's last one.

    Plugins follow ours, by name. The order of ``names`` has no effect, since a summary does not keep it.
    """
    if "cocon" in names or not names:
        return "cocon"
    ours = [name for name, method in PRETRAININGS.items() if method.part is None]
    others = [name for name in names if name not in ours]
    return max(others) if others else max(names, key=ours.index)


def start_of(preset: str) -> str:
    """Return the encoders that stage 2 starts from: ``random`` or ``stage1``."""
    return PRESETS[preset].start


def keys_read(preset: str, loss: Mapping[str, Any], *, together: bool = True) -> set[str]:
    """Return the keys of the configuration's ``loss`` that a preset depends on.

    Args:
        preset: the name of the preset.
        loss: all keys of the section ``loss``, with their values.
        together: whether there are several views; a single one has no terms between views.
    """
    method = PRESETS[preset]
    keys = set()
    values = {**loss, **method.fixed}
    for name in (*method.terms, *method.optional_terms):
        term = TERMS[name]
        if together or not term.between_views:
            keys |= {*term.weight, *term.reads}
            if term.kinds:
                keys |= {name, *term.kinds[values[name]]}
    return keys - method.fixed.keys()
