"""Puts the main figure of a run beside that of the run before it, which ``last_accuracy.json`` has."""

from contextlib import suppress

from cocon.config.schema import Config
from cocon.datasets.manifest import read_manifest
from cocon.datasets.unlabelled import uses_unlabelled
from cocon.errors import CoConError
from cocon.evaluation.ending import read_ending
from cocon.evaluation.summary import read_summary
from cocon.files import sha256_of, write_json
from cocon.registry.forms import code_or, form_named
from cocon.text.words import counted, per_cent
from cocon.workflow.records.store import read

_FILE = "last_accuracy.json"


def note_first_accuracy(config: Config, name: str) -> None:
    """Before a run, note the result of a data set that has none noted, as after ``snakemake``."""
    folder = config.results / name
    if "headline" not in read(folder / _FILE):
        with suppress(CoConError, OSError):  # the results are incomplete
            ending = code_or(form_named(config.datasets[name].form).results, read_ending)(folder)
            compare_accuracy(config, name, ending.headline)


def compare_accuracy(config: Config, name: str, headline: str) -> str:
    """Note the result of a data set, and return a sentence that compares it with the last, if it is new.

    Its ``headline`` is that of :class:`~cocon.evaluation.ending.Ending`.
    """
    folder = config.results / name
    headline = headline or _accuracy_of_clips(config, name)
    if not headline:
        return ""
    before = read(folder / _FILE)
    now = {"results": sha256_of(folder / "manifest.csv"), "headline": headline}
    if now == before:
        return ""
    with suppress(CoConError, OSError):  # results may be read-only
        write_json(folder / _FILE, now)
    return f"The previous run had {before['headline']}." if "headline" in before else ""


def _accuracy_of_clips(config: Config, name: str) -> str:
    """Return the accuracy on a user's clips, with what it was measured on; "" if there is none."""
    section = config.datasets[name]
    folder = config.results / name
    if not uses_unlabelled(section) or not (summary := read_summary(folder / "summary.json")).results:
        return ""
    headline = summary.headline()
    classes = {video.label for video in read_manifest(folder / "manifest.csv")} - {""}
    tested = counted(headline.accuracy.n, f"{section.evaluate_on} clip")
    phrase = f"{per_cent(headline.accuracy.value)} % on {tested} of {len(classes):,} classes"
    if headline.class_mean:
        phrase += f", and a mean per class of {per_cent(headline.class_mean.value)} %"
    return phrase
