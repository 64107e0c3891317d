"""The table of evaluation protocols.

Everything that lists, checks, runs, fuses, plans, names or explains a protocol reads it here: configuration,
rules, documents of results, commands, plans, tables and report. :func:`cocon.plugins.protocol` adds one.
"""

from dataclasses import dataclass
from functools import partial
from pkgutil import resolve_name
from typing import Any

from cocon.registry.parts import Part

#: A protocol with this input reads the vectors that ``cocon features`` writes.
FEATURES = "features"
#: A protocol with this input trains on the clips in the shards.
FRAMES = "frames"
#: A protocol with this input reads the features of each time step of untrimmed recordings.
STEPS = "steps"

SEGMENTATION = "segmentation"
#: The default time step of a recording, in seconds. Quick events get a shorter one.
STEP = 0.2


@dataclass(frozen=True)
class Protocol:
    """One way to evaluate an encoder with the labels of a data set.

    Attributes:
        title: its name in text.
        measure: what ``top1`` is: ``top-1``, an accuracy, or ``R@1`` of a protocol that ranks videos.
        section: the class of its settings, in ``cocon/config/schema/protocols.py``.
        evaluator: its function, as ``module:function``. For features it is ``evaluate(task, split, features,
            settings)``, which returns :mod:`cocon.evaluation.scores`. For frames it is ``finetune(job,
            device)``, and for time steps ``evaluate(task, events, features by view)``.
        joined: ``module:function`` that evaluates the features of several views as one, with the arguments
            ``(task, split, features by view, weights by view, settings)``. Without it the ensemble is the
            weighted mean of the views' probabilities.
        reads: ``FEATURES``, ``FRAMES`` or ``STEPS``.
        job: the section of ``jobs`` with its threads, memory and time. Without it a job has one thread and
            no GPU.
        source: the paper that introduced it.
        geometric: whether the ensemble of a protocol that reads frames takes the geometric mean instead.
        part: the code and settings of a plugin's entry; None for ours.
    """

    title: str
    measure: str
    section: str
    evaluator: str
    joined: str = ""
    reads: str = FEATURES
    job: str = ""
    source: str = ""
    part: Part | None = None
    geometric: bool = False

    @property
    def heading(self) -> str:
        """The heading of a table of this protocol's results."""
        return f"{self.title}, {self.measure}"

    def fuses_features(self, views: str) -> bool:
        """Return whether the ensemble needs the views' features, to concatenate them or to learn weights.

        Otherwise it only averages the views' scores.

        Args:
            views: the value of ``evaluation.ensemble_views``.
        """
        return bool(self.joined) or (views != "all" and self.reads == FEATURES)

    def load(self) -> Any:
        """Import and return the function that evaluates one view."""
        evaluate = resolve_name(self.evaluator)
        return partial(evaluate, self.part) if self.part else evaluate

    def load_joined(self) -> Any:
        """Import and return the function that evaluates several views together."""
        return resolve_name(self.joined)


def _finetuning(title: str, section: str, source: str, *, geometric: bool = False) -> Protocol:
    return Protocol(
        title,
        "top-1",
        section,
        "cocon.evaluation.finetune:finetune",
        reads=FRAMES,
        job="finetune",
        source=source,
        geometric=geometric,
    )


_MEMDPC = "Han et al. 2020, arXiv 2008.01065"
_COCLR = "Han et al. 2020, arXiv 2010.09709"

PROTOCOLS: dict[str, Protocol] = {
    "linear": Protocol("Linear probe", "top-1", "Linear", "cocon.evaluation.linear:evaluate"),
    "linear_last": Protocol(
        "Linear probe of the last stage", "top-1", "LinearLast", "cocon.evaluation.linear:evaluate_last_stage"
    ),
    "linear_sgd": _finetuning("Linear layer trained by SGD", "LinearSgd", _COCLR),
    "retrieval": Protocol(
        "Retrieval",
        "R@1",
        "Retrieval",
        "cocon.evaluation.retrieval:evaluate",
        joined="cocon.evaluation.retrieval:evaluate_views",
        source=f"{_MEMDPC}; {_COCLR}",
    ),
    "finetune": _finetuning("Fine-tuning", "Finetune", "Rai et al. 2021, arXiv 2104.14764"),
    "finetune_probe": _finetuning(
        "Fine-tuning from the linear probe",
        "FinetuneProbe",
        "Kumar et al. 2022, arXiv 2202.10054",
        geometric=True,
    ),
    "finetune_dpc": _finetuning("Fine-tuning as in DPC", "FinetuneDpc", "Han et al. 2019, arXiv 1909.04656"),
    "finetune_memdpc": _finetuning("Fine-tuning as in MemDPC", "FinetuneMemdpc", _MEMDPC),
    "finetune_coclr": _finetuning("Fine-tuning as in CoCLR", "FinetuneCoclr", _COCLR),
    SEGMENTATION: Protocol(
        "Temporal segmentation by a probe",
        "probe accuracy",
        "Segmentation",
        "cocon.timelines.evaluation.probe:evaluate",
        reads=STEPS,
    ),
}
"""All protocols by name, in the order of tables."""


def protocols_on(what: str) -> tuple[str, ...]:
    """Return the names of the protocols that read ``FEATURES``, ``FRAMES`` or ``STEPS``."""
    return tuple(name for name, protocol in PROTOCOLS.items() if protocol.reads == what)


def described(what: str) -> str:
    """Return a help text with the title and source of each protocol whose input is ``what``."""
    texts = (f"{name}: {PROTOCOLS[name].title} ({PROTOCOLS[name].source})" for name in protocols_on(what))
    return "; ".join(text.removesuffix(" ()") for text in texts)
