"""Lists the faults that were mended after results had been made with them.

An entry here is the one way in which a correction reaches a finished project. One that changes the answers of
saved models also stands in :mod:`cocon.migrations.answers`.
"""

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
