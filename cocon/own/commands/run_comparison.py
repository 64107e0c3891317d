"""Puts the accuracy of a run beside that of the run before it.

``<results>/<data set>/last_accuracy.json`` has the result of the last ``cocon run``, and says which test
clips were right. Clips count by their content there, so that moved ones are compared too. Of
recordings, it has the main figures in words.
"""

from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from statistics import mean

from cocon.config.schema import Config
from cocon.datasets.manifest import TEST, read_manifest
from cocon.datasets.unlabelled import uses_unlabelled
from cocon.errors import CoConError
from cocon.evaluation.ending import read_ending
from cocon.evaluation.scores import hits_in
from cocon.evaluation.summary import read_summary
from cocon.files import fingerprint, sha256_of, write_json
from cocon.files.checked import as_type, read_object
from cocon.registry.forms import CLIPS, code_or, form_named
from cocon.text.words import counted, per_cent
from cocon.workflow.project import Paths
from cocon.workflow.records.copies import Contents
from cocon.workflow.records.store import read

_FILE = "last_accuracy.json"


@dataclass(frozen=True)
class _Outcome:
    """The headline of a run.

    Attributes:
        results: a fingerprint of the summary and of the table of videos that it comes from.
        accuracy: the top-1 accuracy, from 0 to 1.
        tested: the number of test clips.
        hits: whether each of them is right, by its content.
        role: whether they are ``test`` or ``validation`` clips.
        class_mean: the mean accuracy per class, if the result leads with it.
        classes: the number of classes; None if it was not noted.
    """

    results: str
    accuracy: float
    tested: int
    hits: dict[str, bool]
    role: str = TEST
    class_mean: float | None = None
    classes: int | None = None


def note_first_accuracy(config: Config, name: str) -> None:
    """Before a run, note the result of a data set that ``snakemake`` has finished."""
    folder = config.results / name
    if not (folder / _FILE).exists():
        with suppress(CoConError, OSError):  # the results are incomplete
            ending = code_or(form_named(config.datasets[name].form).results, read_ending)(folder)
            compare_accuracy(config, name, ending.headline)


def compare_accuracy(config: Config, name: str, headline: str) -> str:
    """Note the result of a data set, and return a sentence that compares it with the last, if it is new.

    Its ``headline`` is that of :class:`~cocon.evaluation.ending.Ending`.
    """
    file = config.results / name / _FILE
    if config.datasets[name].form != CLIPS or config.datasets[name].is_multi_label:
        return _compare_headlines(file, headline) if headline else ""
    now = _outcome(config, name) if uses_unlabelled(config.datasets[name]) else None
    before = _read(file)
    if now is None or (before and before.results == now.results):
        return ""
    with suppress(CoConError, OSError):  # results may be read-only
        write_json(file, asdict(now))
    if before is None or before.role != now.role:
        return ""
    if before.classes not in (None, now.classes):
        return f"The previous run had {before.classes:,} classes, so its accuracy is not comparable."
    line = f"The previous run had {per_cent(before.accuracy)} % on {counted(before.tested, 'clip')}"
    if now.class_mean is not None and before.class_mean is not None:
        line += f", and a mean per class of {per_cent(before.class_mean)} %"
    shared = now.hits.keys() & before.hits.keys()
    if shared and now.hits.keys() != before.hits.keys():
        today, then = (per_cent(mean(outcome.hits[clip] for clip in shared)) for outcome in (now, before))
        line += f"; on the {len(shared):,} that both runs have tested, {then} % then and {today} % now"
    return f"{line}."


def _compare_headlines(file: Path, headline: str) -> str:
    before = read(file)
    now = {"results": sha256_of(file.with_name("manifest.csv")), "headline": headline}
    if now == before:
        return ""
    with suppress(CoConError, OSError):  # results may be read-only
        write_json(file, now)
    return f"The previous run had {before['headline']}." if "headline" in before else ""


def _read(file: Path) -> _Outcome | None:
    with suppress(OSError, ValueError, TypeError, KeyError):
        return as_type(_Outcome, read_object(file))
    return None


def _outcome(config: Config, name: str) -> _Outcome | None:
    """Return the headline of a data set's results, or None if these are incomplete or have no accuracy."""
    paths = Paths(config)
    files = [Path(paths.summary(name)), Path(paths.manifest(name))]
    try:
        summary = read_summary(files[0])
        videos = read_manifest(files[1])
        sources = {video.id: video.source for video in videos}
        if not summary.results:
            return None
        headline = summary.headline()
        accuracy = headline.accuracy
        contents = Contents(config.results / name)
        hits = {}
        for task in (row.task for row in accuracy.rows):
            run = paths.run_for(name, task.pretraining, task.split)
            path = paths.scores(name, run, task.pretraining, task.view, task.protocol, task.split)
            scores = summary.gate.scores(Path(path), task.split).read()
            for video, is_right in zip(scores["ids"].tolist(), hits_in(scores).tolist(), strict=True):
                hits[contents.as_stored(video, sources[video]) or video] = is_right
    except (CoConError, KeyError):
        return None
    results = fingerprint(list(map(sha256_of, files)))
    class_mean = headline.class_mean.value if headline.class_mean else None
    role = config.datasets[name].evaluate_on
    classes = len({video.label for video in videos if video.label})
    return _Outcome(results, accuracy.value, accuracy.n, hits, role, class_mean, classes)
