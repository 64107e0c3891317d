"""Gives a record to the classifiers of releases up to 0.18.0, in which one job fine-tuned and tested."""

from collections.abc import Callable

from cocon.config import merged
from cocon.config.keys_read import Document
from cocon.workflow.jobs import Job
from cocon.workflow.records.store import Records, read


def take_over_classifier(records: Records, training: Job, identify_data: Callable[[], Document]) -> None:
    """Let a finished classifier without a record share that of its metrics, in memory.

    Args:
        records: the records of the project.
        training: the job that makes the classifier.
        identify_data: returns the entries on the training's data, which the former record lacks.
    """
    [result] = training.results
    classifier = records.root / result
    if not classifier.exists() or records.path(result).exists() or records.has_notes_on(training):
        return
    former = read(records.path(result.removesuffix(".safetensors") + ".json"))
    if "with" not in former:
        return
    name = result.partition("/")[2]
    contents = {key: content for key, content in former.get("contents", {}).items() if key == name}
    # Whether it was mirrored against the settings is not known, and would be no reason to train unasked.
    flips = {"flips": training.depends["flips"]}
    settings = merged(identify_data(), flips, former["with"])
    records.note([result], former | {"files": [str(classifier)], "contents": contents, "with": settings})
