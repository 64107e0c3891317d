"""What ``cocon run`` checks and says for a data set of recordings."""

import logging
import math
import shlex
import textwrap
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from cocon.config import flat
from cocon.config.editing import set_value
from cocon.config.reading import read_file
from cocon.config.schema import Config, FolderDataset
from cocon.config.schema.datasets import Dataset
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import TRAIN, read_manifest
from cocon.datasets.preview import preview
from cocon.errors import ConfigError
from cocon.own.commands.run_guide import Choices, Guide
from cocon.own.partners.observed import with_own_files
from cocon.own.tables.layout import layout_to_train
from cocon.text.terminal import aligned, duration, printable, say
from cocon.timelines.marking.saved_marks import RecordingAnswers
from cocon.timelines.motifs.names import read_motif_names
from cocon.timelines.motifs.result import MOTIFS, former_motifs
from cocon.timelines.recordings.events import NONE, Event, read_events
from cocon.timelines.recordings.listing import Untrimmed, list_untrimmed
from cocon.timelines.recordings.observed_review import describe_view, doubts_about_view
from cocon.timelines.recordings.recording import length
from cocon.timelines.recordings.rows import has_times
from cocon.timelines.workflow.chooser import check_motifs_possible, whole_views
from cocon.timelines.workflow.time_step import finer_step_keys, frame_of, needed_step, step_of_timelines

log = logging.getLogger(__name__)


class RecordingsGuide(Guide):
    """Tells the user how the annotations, tracks and sensors were read, and what the run will take."""

    preloaded = ("index", "events")  # after a corrected table, these are the first jobs
    answers = RecordingAnswers

    @staticmethod
    def keys_to_take_over(section: FolderDataset) -> dict[str, Any]:
        """Turn a project of clips into one of recordings with the first table that has times."""
        if section.untrimmed:
            return {}
        with with_own_files(section):
            return {"untrimmed": True} if has_times(section) else {}

    def keys_of_options(self, section: Dataset, choices: Choices) -> dict[str, Any]:
        """Return the keys that ``--unmarked`` and the options of motifs, tracks and sensors change."""
        assert isinstance(section, FolderDataset)
        keys: dict[str, Any] = {}
        if choices.unmarked not in (None, section.unmarked):
            keys["unmarked"] = choices.unmarked
        keys |= choices.views.keys_on_top_of(section)
        if choices.motifs not in (None, section.motifs):
            keys["motifs"] = choices.motifs
        if choices.motif_names not in (None, section.motif_names):
            keys["motif_names"] = str(choices.motif_names)
        return keys

    def renew_settings(self, settings: Path, section: FolderDataset) -> None:
        """Write a finer time step and its views into the settings, if a project's first labels need one."""
        if not (changes := finer_step_keys(self.config, self.name, list_untrimmed(section))):
            return
        for dotted_key, value in flat(changes).items():
            keys = ["recipes", section.recipe, *dotted_key.split(".")]
            while not set_value(settings, keys, value):  # the file lacks this section, so its parent gets it
                value = {keys.pop(): value}
        say(f"{settings}: now with a finer time step")
        written = flat(read_file(settings, str(settings))[0] or {})
        views = whole_views(lambda key: written.get(f"recipes.{section.recipe}.{key}"))
        if added := [view for view in views if view not in section.extra_views]:
            set_value(settings, ("datasets", self.name, "extra_views"), [*added, *section.extra_views])
            say(f"{settings}: now with the full frame too, since a crop may miss a quick event")

    def check_table(self, section: FolderDataset, listing: Listing, choices: Choices) -> None:
        """Also check the options of motifs."""
        assert isinstance(listing, Untrimmed)
        if choices.motifs:
            check_motifs_possible(section, listing)
        if section.motif_names and listing.motifs_to_find(section):
            self._check_names(section.motif_names)
        elif choices.motif_names:
            raise ConfigError(
                f"{self.name} has no motifs to name", "they need recordings without events, and --motifs K"
            )
        super().check_table(section, listing, choices)

    def _check_names(self, table: Path) -> None:
        """Raise DatasetError if the names of motifs have a fault, and warn if their motifs are not there."""
        former = former_motifs(self.results / MOTIFS)
        read_motif_names(table, former.highest_number if former else None)
        if not former:
            log.warning("the motifs are renumbered: check in the report that the names in %s fit", table)

    def describe_table(self, section: FolderDataset, listing: Listing) -> None:
        """Say what the table marks, how tracks and sensors were read, and how long the extraction takes."""
        assert isinstance(listing, Untrimmed)
        for shown in preview(layout_to_train(section.videos), Path(f"{self.name}.regions.jpg")):
            say(shown)
        if motifs := listing.motifs_to_find(section):
            say(f"No event is marked, so the run looks for {motifs} motifs: behaviours that recur")
        else:
            say(f"{section.table}: {listing.summary}")
        if listing.has_events:
            say(textwrap.indent(_by_class(listing.table_events), "  "))
            if listing.second_opinions:
                say(_agreement(section, listing))
            say(_time_step(self.config, self.name, section, listing))
        for view in section.observed:
            for description in describe_view(view, section, listing):
                say(printable(description))
            for doubt in doubts_about_view(view, section, listing):
                log.warning("%s", printable(doubt))
        recorded_seconds, stored_seconds = listing.seconds
        if stored_seconds < recorded_seconds - 1 and not (self.results / "shards").exists():
            say(f"Extracting {duration(stored_seconds)} of {duration(recorded_seconds)} (max_hours)")

    def lacks_labels(self, section: FolderDataset, listing: Listing) -> bool:
        """Count motifs as no labels, though they have a report."""
        assert isinstance(listing, Untrimmed)
        return super().lacks_labels(section, listing) or bool(listing.motifs_to_find(section))

    def what_to_label(self) -> Iterator[str]:
        """Yield the command that suggests excerpts, if enough time is not annotated."""
        if _has_unknown_time(self.results):
            yield f"Or mark your events: cocon suggest {shlex.quote(str(self.results))} --output label.html"


def _has_unknown_time(results: Path) -> bool:
    """Return whether a tenth or more of the training time of finished recordings is not annotated."""
    if not (results / "pretraining.csv").exists():  # each of several splits has a table of its own
        return False
    stretches = read_manifest(results / "pretraining.csv")
    trained = sum(length(stretch.span) for stretch in stretches if TRAIN in stretch.splits.values())
    annotated = sum(row.end - row.start for row in read_events(results / "events.csv") if row.split == TRAIN)
    return annotated <= 0.9 * trained


def _by_class(events: Sequence[Event]) -> str:
    """Return a table with each class's number of events, their time, and the recordings that show it."""
    rows = [["class", "events", "time", "recordings"]]
    for label in sorted({event.label for event in events} - {NONE}):
        class_events = [event for event in events if event.label == label]
        seconds = sum(event.end - event.start for event in class_events)
        recordings = {event.recording for event in class_events}
        time = duration(seconds) if seconds else "points"
        rows.append([printable(label), f"{len(class_events):,}", time, f"{len(recordings):,}"])
    return aligned(rows)


def _agreement(section: FolderDataset, listed: Untrimmed) -> str:
    """Return how well the observers agree, as a table or a sentence."""
    from cocon.timelines.evaluation.agreement import agreement_of
    from cocon.timelines.evaluation.summary import format_agreement

    agreement = agreement_of(section, frame_of(listed))
    return format_agreement(agreement) if agreement else "The times that the observers watched do not overlap"


def _time_step(config: Config, name: str, section: FolderDataset, listed: Untrimmed) -> str:
    """Return which time step is taken and why, and what to do if the table needs a finer one."""
    seconds = step_of_timelines(config, name, listed)
    needed = needed_step(listed)
    line = f"Time step: {seconds:.2g} s"
    if math.isclose(seconds, frame_of(listed), rel_tol=0.05):
        line += " (one frame)"
    if math.isclose(seconds, needed.seconds, rel_tol=0.05):
        return f"{line}, since {printable(needed.reason)}"
    if seconds < needed.seconds:
        return f"{line}, as the settings say"
    if finer_step_keys(config, name, listed) and Path(f"{name}.yaml").exists():
        command = ["cocon", "run", str(section.videos), "--table", str(section.table), "--new-defaults"]
        return (
            f"{line}, chosen before there were labels; but {printable(needed.reason)}, which needs "
            f"{needed.seconds:.2g} s. This command takes that step, keeps your labels, and extracts and "
            f"pretrains again:\n  {printable(shlex.join(command))}"
        )
    return (
        f"{line}, as the settings say; but {printable(needed.reason)}, which needs {needed.seconds:.2g} s. "
        f"The same command in a new folder takes that step: it extracts {duration(listed.seconds[1])} "
        "of video again, with more frames, and pretrains again"
    )
