"""Lists the faults that were mended after results had been made with them.

An entry here is the one way in which a correction reaches a finished project, and an archive's kept results.
"""

from collections.abc import Mapping
from typing import Any

from cocon.migrations import (
    faults_of_evaluations,
    faults_of_figures,
    faults_of_readers,
    faults_of_trainings,
    faults_of_views,
)
from cocon.migrations.correction import Correction

CORRECTIONS: tuple[Correction, ...] = (
    *faults_of_readers.CORRECTIONS,
    *faults_of_views.CORRECTIONS,
    *faults_of_trainings.CORRECTIONS,
    *faults_of_evaluations.CORRECTIONS,
    *faults_of_figures.CORRECTIONS,
)


def corrected_answers(model: Mapping[str, Any]) -> list[str]:
    """Return the reasons of the corrections that have changed the answers of a model, given its JSON."""
    return [correction.reason for correction in CORRECTIONS if correction.touches_answers(model)]
