"""The table of the workflow's rules: what the checks, the scheduler and the progress display know of each.

Every rule that runs a command has an entry. Targets and a user's own rules have none.
"""

from enum import StrEnum
from typing import NamedTuple

from cocon.registry.plugins import load_built_in
from cocon.registry.pretrainings import RANDOM, STAGE1

STAGE2 = "stage2"
FINETUNING = "finetuning"


class RunStage(StrEnum):
    """The lines of the progress display and of ``cocon status``, in their order."""

    VIDEOS = "videos"
    SMOKE_TEST = "smoke test"
    VIEWS = "views"
    STAGE1 = "stage 1"
    STAGE2 = "stage 2"
    ENCODERS = "encoders"
    FINETUNING = "fine-tuning"
    ACCURACIES = "accuracies"
    TIMELINES = "timelines"
    REPORT = "report"
    MODEL = "model"


class Rule(NamedTuple):
    """What is known about the jobs of a rule.

    Attributes:
        stage: their line in the progress display.
        trains: ``STAGE1``, ``STAGE2`` or ``FINETUNING``, if they train encoders. Their settings and their
            need of GPU memory are then checked before the run, and what they wait for is started first.
        initialises: the pretraining whose encoders they build anew, from weights that may need a download.
        uses_backend: whether they run the backend of their wildcard ``view``, or else that of mask and pose.
            Its weights, its conda environment and its check of the GPU are then prepared before the run.
        writes_videos: whether they write videos, which other data sets may share.
        stands_for: the rule that is tried, or whose result is tested. A profile's resources for it apply to
            both.
    """

    stage: str = ""
    trains: str = ""
    initialises: str = ""
    uses_backend: bool = False
    writes_videos: bool = False
    stands_for: str = ""

    @property
    def pretrains(self) -> bool:
        """Whether its jobs are one of the two stages of pretraining."""
        return self.trains in (STAGE1, STAGE2)


RULES = {
    "get": Rule(RunStage.VIDEOS, writes_videos=True),
    "render": Rule(RunStage.VIDEOS, writes_videos=True),
    "index": Rule(RunStage.VIDEOS),
    "index_for_pretraining": Rule(RunStage.VIDEOS),
    "check_backend": Rule(RunStage.SMOKE_TEST, uses_backend=True, stands_for="extract"),
    "try_extract": Rule(RunStage.SMOKE_TEST, uses_backend=True, stands_for="extract"),
    "try_pretrain_stage1": Rule(RunStage.SMOKE_TEST, stands_for="pretrain_stage1"),
    "try_pretrain_stage2": Rule(RunStage.SMOKE_TEST, stands_for="pretrain_stage2"),
    "try_finetune": Rule(RunStage.SMOKE_TEST, stands_for="finetune"),
    "trial": Rule(RunStage.SMOKE_TEST),
    "download": Rule(RunStage.VIEWS),
    "extract_in_one_pass": Rule(RunStage.VIEWS),  # its backends are prepared for the jobs that follow it
    "extract": Rule(RunStage.VIEWS, uses_backend=True),
    "extract_persons": Rule(RunStage.VIEWS, uses_backend=True),
    "extract_signals": Rule(RunStage.VIEWS),
    "score_shards": Rule(RunStage.VIEWS),
    "score_backends": Rule(RunStage.VIEWS),
    "initialise": Rule(RunStage.ENCODERS, initialises=RANDOM),
    "import_checkpoint": Rule(RunStage.ENCODERS),
    "pretrain_stage1": Rule(RunStage.STAGE1, trains=STAGE1, initialises=STAGE1),
    "pretrain_stage2": Rule(RunStage.STAGE2, trains=STAGE2),
    "encoder": Rule(RunStage.ENCODERS),
    "teach": Rule(RunStage.ENCODERS),
    "export": Rule(RunStage.ENCODERS),
    "features": Rule(RunStage.ACCURACIES),
    "evaluate_features": Rule(RunStage.ACCURACIES),
    "finetune": Rule(RunStage.FINETUNING, trains=FINETUNING),
    "evaluate_finetuned": Rule(RunStage.ACCURACIES, stands_for="finetune"),
    "ensemble": Rule(RunStage.ACCURACIES),
    "copies": Rule(RunStage.ACCURACIES),
    "relations": Rule(RunStage.ACCURACIES),
    "neighbours": Rule(RunStage.ACCURACIES),
    "frame_size": Rule(RunStage.ACCURACIES),
    "compare": Rule(RunStage.ACCURACIES),
    "audit": Rule(RunStage.REPORT),
    "summary": Rule(RunStage.REPORT),
    "page": Rule(RunStage.REPORT),
    "curves": Rule(RunStage.REPORT),
    "figure": Rule(RunStage.REPORT),
    "paper_cells": Rule(RunStage.REPORT),
    "reproduce_paper": Rule(RunStage.REPORT),
    "model": Rule(RunStage.MODEL),
}


def rule_named(name: str) -> Rule:
    """Return the entry of a rule, or an empty one for a target or a user's rule."""
    load_built_in()
    if name.startswith("render_"):  # each demo has rules of its own
        name = "render"
    return RULES.get(name, Rule())


def rule_of_pretraining(pretraining: str) -> str:
    """Return the name of the rule that trains ``stage1``, or a loss of stage 2."""
    return "pretrain_stage1" if pretraining == STAGE1 else "pretrain_stage2"
