"""What ``cocon run`` says about the table of a folder, and checks of it, before anything is planned."""

import logging
import math
import shlex
import textwrap
from collections.abc import Sequence
from pathlib import Path

from cocon.classifiers.costs import cost_of, followed
from cocon.config.schema import Config, FolderDataset
from cocon.datasets.findings import named, without_file
from cocon.datasets.manifest import TRAIN, Video, read_manifest
from cocon.datasets.own.folder_table import unlisted
from cocon.datasets.own.layout import layout_to_train
from cocon.datasets.own.likely_files import with_likely_file
from cocon.datasets.own.unlabelled import takes_any_table, uses_unlabelled
from cocon.datasets.own.unobeyed import refuse_unobeyed
from cocon.datasets.preview import preview
from cocon.datasets.registry import Listing
from cocon.errors import DatasetError
from cocon.machine.host import available_cores
from cocon.registry.protocols import STEP
from cocon.text.terminal import aligned, duration, printable, say
from cocon.text.words import counted
from cocon.timelines.recordings.events import NONE, Event, read_events
from cocon.timelines.recordings.listing import Untrimmed
from cocon.timelines.recordings.observed_review import describe_view, doubts_about_view
from cocon.timelines.recordings.recording import length
from cocon.timelines.workflow.motifs import motifs_to_find
from cocon.timelines.workflow.time_step import finer_step_keys, frame_of, needed_step

log = logging.getLogger(__name__)


def review_table(config: Config, name: str, section: FolderDataset, listing: Listing) -> None:
    """Say what a table marks, which videos it lacks, and which of its labels are not used.

    Args:
        config: the configuration.
        name: the name of the data set.
        section: its settings, with the changes of the command line.
        listing: its videos and events.

    Raises:
        DatasetError: a later table of a project names a file that does not exist, or a new project would
            pass over a region or a start.
    """
    videos = listing.videos
    results = config.results / name
    if takes_any_table(section):
        _check_new_rows(videos, results / "manifest.csv")
    if not (results / "shards").exists():  # what was learned without them stays
        refuse_unobeyed(section)
    if listing.untrimmed:
        for shown in preview(layout_to_train(section.videos), Path(f"{name}.regions.jpg")):
            say(shown)
        if motifs := motifs_to_find(section, listing):
            say(f"No event is marked, so the run looks for {motifs} motifs: behaviours that recur")
        else:
            say(f"{section.table}: {listing.untrimmed.summary}")
        if listing.has_events:
            say(textwrap.indent(_by_class(listing.untrimmed.events), "  "))
            if listing.untrimmed.second_opinions:
                say(_agreement(section, listing.untrimmed))
            say(_time_step(config, name, section, listing.untrimmed))
        for view in section.observed:
            for description in describe_view(view, section, listing.untrimmed):
                say(printable(description))
            for doubt in doubts_about_view(view, section, listing.untrimmed):
                log.warning("%s", printable(doubt))
        if not (results / "shards").exists() and config.views_of(name):
            say(_forecast(config, name, *listing.untrimmed.seconds))
    elif line := unlisted(section, videos):
        say(line)
    idle = [video.id for video in videos if video.label and not any(video.splits.values())]
    if idle and uses_unlabelled(section):
        say(f"{section.table}: the labels of {named(idle)} are not used; the split 'train' uses them")


def has_unknown_time(results: Path) -> bool:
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
    return format_agreement(agreement) if agreement else "The observers have watched no time in common"


def _time_step(config: Config, name: str, section: FolderDataset, listed: Untrimmed) -> str:
    """Return which time step is taken and why, and what to do if the table needs a finer one."""
    seconds = config.recipe_of(name).evaluation.time_step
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


def _forecast(config: Config, name: str, seconds: float, stored: float) -> str:
    """Return how much video is extracted, and about how long that takes on this machine."""
    views = [*config.views_of(name), *config.published_views_of(name)]
    cores = available_cores()
    amount = duration(stored) + (f" of {duration(seconds)} (max_hours)" if stored < seconds - 1 else "")
    recipe = config.recipe_of(name)
    # The costs are of two frames for a usual step.
    frame_factor = max(1, STEP / 2 / recipe.evaluation.time_step)
    minutes = math.ceil(frame_factor * stored * cost_of(views, **followed(recipe.clip.framing)) / cores / 60)
    needed = duration(60 * minutes) if minutes > 59 else f"{minutes} min"
    return (
        f"Extracting {amount} of video takes about {needed} "
        f"on {counted(cores, 'core')} without a GPU; `cocon plan` measures it"
    )


def _check_new_rows(videos: Sequence[Video], manifest: Path) -> None:
    """Refuse a misspelt name in a later table: as one more video, it would repeat the pretraining."""
    if manifest.is_file() and (missing := without_file(videos)):
        known = {video.path for video in read_manifest(manifest)}
        if wrong := [video for video in missing if video.path not in known]:
            more = f", nor of {len(wrong) - 1:,} more rows" if len(wrong) > 1 else ""
            raise DatasetError(
                f"{wrong[0].origin}: there is no file {with_likely_file(wrong[0].path)}{more}",
                "correct the column 'video'; its paths start from the folder of the videos",
            )
