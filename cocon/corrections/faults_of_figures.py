"""The corrections of audits, and of figures that have counted test videos which the training had seen.

Encoders that have seen test clips, and classifiers that have learned uncorrected predictions, need none.
Their lists of videos and events are other ones today, which their records show.
"""

import re
from contextlib import suppress
from typing import Any

from cocon.corrections.correction import Correction, StoredResult
from cocon.corrections.readers_listing import project_of
from cocon.datasets.manifest import TEST, TRAIN, read_manifest
from cocon.errors import CoConError
from cocon.evaluation.audit import read_audit
from cocon.migrations.evaluations import counts_training_clips
from cocon.workflow.stages.seen import keeps_splits_whole

_TABLE = re.compile(r"(summary|paper|ablation_[^/]+)\.json")
#: What an ablation measures on the test clips of one split, besides their scores.
_MEASURE = re.compile(r"(.+/)?evaluation/(.+/)?(relations|neighbours|frame_size)_split(?P<split>[^/]+)\.json")


def _stored_table(result: StoredResult) -> dict[str, Any]:
    """Return the content of a summary or an ablation; nothing for any other result, or a damaged one."""
    return result.document() if _TABLE.fullmatch(result.name) else {}


def _has_seen_splits(result: StoredResult) -> bool:
    """Return whether a table has noted that the encoders were pretrained on test videos."""
    return bool(_stored_table(result).get("seen"))


def _counts_copies(result: StoredResult) -> bool:
    """Return whether a table of a user's clips counts copies, or is an ablation without an audit."""
    if not (_stored_table(result) and result.section.kind == "folder"):
        return False
    with suppress(CoConError):
        return bool(read_audit(result.path.with_name("audit.json")).copies)
    is_ablation = result.name.startswith("ablation_")
    return is_ablation and not keeps_splits_whole(project_of(result.config), result.dataset)


def _counts_seen_clips(result: StoredResult) -> bool:
    """Return whether a figure counts a test clip that is, copies or shares a file with a training clip."""
    measure = _MEASURE.fullmatch(result.name)
    if not (measure or _stored_table(result)):
        return False
    project = project_of(result.config)
    if keeps_splits_whole(project, result.dataset):
        return False
    with suppress(CoConError):  # the run will say what is wrong with the list
        seen = project.lists.seen_clips(result.dataset, pretrained=True)
        return bool(seen.get(measure["split"]) if measure else any(seen.values()))
    return False


def _counts_seen_time(result: StoredResult) -> bool:
    """Return whether timelines were measured by folds, or on time that had been pretrained on."""
    if result.name == "events/events.json" and (stored := result.document()):
        return stored.get("held_out") != "test" or bool(stored.get("shared_recordings"))
    return False


def _judges_classes_by_training(result: StoredResult) -> bool:
    return counts_training_clips(_stored_table(result))


def _skipped_unlabelled_clips(result: StoredResult) -> bool:
    """Return whether an audit has not compared its test clips with the unlabelled training clips."""
    if result.name == "audit.json" and result.section.kind == "folder":
        with suppress(CoConError):
            videos = read_manifest(result.path.with_name("manifest.csv"))
            has_test = any(video.label and TEST in video.splits.values() for video in videos)
            return has_test and any(not video.label and TRAIN in video.splits.values() for video in videos)
    return False


def _doubts_labels(result: StoredResult) -> bool:
    """Return whether an audit doubts any label."""
    if result.name == "audit.json":
        with suppress(CoConError):
            return bool(read_audit(result.path).label_issues)
    return False


def _counts_what_was_seen(result: StoredResult) -> bool:
    return _has_seen_splits(result) or _counts_copies(result) or _counts_seen_clips(result)


CORRECTIONS = (
    Correction(
        "counts_what_was_seen",
        "its figures counted test videos that the training has seen",
        _counts_what_was_seen,
    ),
    Correction("counts_seen_time", "its figures counted time that the encoders have seen", _counts_seen_time),
    Correction(
        "judges_classes_by_training",
        "an earlier release also judged its classes by training clips",
        _judges_classes_by_training,
    ),
    Correction(
        "skipped_unlabelled_clips",
        "it looked for no copies among the unlabelled clips",
        _skipped_unlabelled_clips,
    ),
    Correction(
        "doubted_right_labels", "an earlier release also doubted labels that are right", _doubts_labels
    ),
)
