"""Lists the faults that were mended after results had been made with them.

An entry here is the one way in which a correction reaches a finished project. One that changes the answers of
saved models also stands in :mod:`cocon.migrations.answers`.
"""

from collections.abc import Sequence

from cocon.corrections import (
    faults_of_evaluations,
    faults_of_figures,
    faults_of_readers,
    faults_of_trainings,
    faults_of_views,
)
from cocon.corrections.correction import Correction
from cocon.registry.forms import all_forms, code_or

#: What a project of 0.20.0 has had. That release stored only its number. No later correction is added here.
OF_0_20 = """
calls_intact_video_damaged counts_seen_time counts_what_was_seen exports_other_encoders
flow_of_too_few_levels former_audit former_classifier frozen_a_subject frozen_weights
judges_classes_by_training lacks_own_processor lacks_pooled_norm lost_sampled_borders
mirrored_against_settings misplaced_camera misplaced_pictures misread_signals misread_skeletons
narrow_intervals other_pictures poses_of_learned_videos rounded_first_layers shifted_ranges
skipped_unlabelled_clips tested_on_unseen_mirror_images unbalanced_fine_tuning waited_for_another_term
"""


def all_corrections() -> list[Correction]:
    """Return the corrections of the pipeline, and those that the forms of data sets add."""
    modules = (
        faults_of_readers,
        faults_of_views,
        faults_of_trainings,
        faults_of_evaluations,
        faults_of_figures,
    )
    tables: list[Sequence[Correction]] = [module.CORRECTIONS for module in modules]
    tables += [code_or(form.corrections, ()) for form in all_forms()]
    return [correction for table in tables for correction in table]
