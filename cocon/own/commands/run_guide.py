"""What ``cocon run`` checks and says for a data set of clips. Other forms of data sets extend it."""

import logging
import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, ClassVar

from cocon.config.schema import Config, FolderDataset
from cocon.config.schema.datasets import Dataset
from cocon.datasets.findings import named, without_file
from cocon.datasets.label_counts import classes_by_split
from cocon.datasets.likely_files import with_likely_file
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import TEST, TRAIN, Video, read_manifest
from cocon.datasets.unlabelled import takes_any_table, uses_unlabelled
from cocon.errors import ConfigError, DatasetError
from cocon.own.answers.clips import ClipAnswers
from cocon.own.answers.project import ProjectAnswers
from cocon.own.commands.run_following import may_follow
from cocon.own.folder.folder_table import unlisted
from cocon.own.folder.following import is_followed
from cocon.own.partners.given_views import GivenViews
from cocon.own.setup.chooser import refuse_motifs
from cocon.own.setup.subjects import Subjects
from cocon.own.tables.unobeyed import refuse_unobeyed
from cocon.registry.forms import code_or, form_named
from cocon.text.terminal import say
from cocon.text.words import listed
from cocon.workflow.records.store import read

log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Choices:
    """What the command line says about a folder's settings.

    Attributes:
        recipe: the name of the recipe; None: as the settings say, or the default.
        published_models: pretrained models to add as frozen views; None: as the settings say, or the default.
        dry_run: whether nothing will run, so that pretrained models need not be within reach.
        table: the user's table of the videos; None: that of the settings, or one is written.
        subjects: what the videos show; None: as the settings have it, or a few frames tell.
        unmarked: what the unmarked time of recordings is; None: as the settings say.
        columns: the keys of ``columns`` that change.
        views: observed views that are added or changed.
        motifs: the number of motifs; None: as the settings say.
        motif_names: the table that names motifs; None: as the settings say.
        new_defaults: whether a project that was begun without labels takes the time step that they need.
        follow_folders: whether the table that was written for the folder is to follow it from now on.
        model_views: the views that the model may use; empty: all; None: as the settings say.
        group_by: the parts of the paths that name a group; None: as the settings say.
    """

    recipe: str | None = None
    published_models: Sequence[str] | None = None
    dry_run: bool = False
    table: Path | None = None
    subjects: Subjects | None = None
    unmarked: str | None = None
    columns: Mapping[str, Any] = field(default_factory=dict)
    views: GivenViews = field(default_factory=GivenViews)
    motifs: int | None = None
    motif_names: Path | None = None
    new_defaults: bool = False
    follow_folders: bool = False
    model_views: Sequence[str] | None = None
    group_by: Sequence[str] | None = None


@dataclass(frozen=True)
class Guide:
    """Leads the user through the run of one data set. Its methods stand in the order of their calls.

    Attributes:
        config: the configuration.
        name: the name of the data set.
        preloaded: commands whose imports are worth starting while Snakemake plans.
        answers: reads what has been answered on the pages of ``cocon suggest``.
    """

    config: Config
    name: str
    preloaded: ClassVar[tuple[str, ...]] = ()
    answers: ClassVar[type[ProjectAnswers]] = ClipAnswers

    @property
    def results(self) -> Path:
        """The folder of the data set's results."""
        return self.config.results / self.name

    @staticmethod
    def keys_to_take_over(section: FolderDataset) -> dict[str, Any]:
        """Return the keys that give this form to a data set of another, if its new table calls for that."""
        return {}

    def keys_of_options(self, section: Dataset, choices: Choices) -> dict[str, Any]:
        """Return the keys that the options of this form change. Those of other forms raise ConfigError."""
        if choices.unmarked:
            raise ConfigError(f"--unmarked is for a table with times, and {self.name} is a dataset of clips")
        if choices.motifs:
            refuse_motifs(self.name)
        if choices.motif_names:
            raise ConfigError(f"--motif-names is for recordings, and {self.name} is a dataset of clips")
        return choices.views.keys_on_top_of(section)

    def renew_settings(self, settings: Path, section: FolderDataset) -> None:
        """Write into the file of the settings what ``--new-defaults`` chooses anew; for clips, nothing."""

    def check_table(self, section: FolderDataset, listing: Listing, choices: Choices) -> None:
        """Check the table before anything is planned; ``section`` has the changes of the command line.

        Raises:
            DatasetError: a later table of a project names a file that does not exist, or a new project would
                pass over a region or a start.
        """
        if takes_any_table(section):
            _check_new_rows(listing.videos, self.results / "manifest.csv")
        if not (self.results / "shards").exists():  # what was learned without them stays
            refuse_unobeyed(section)

    def check_classes_stay(self, section: FolderDataset, listing: Listing, choices: Choices) -> None:
        """Raise DatasetError if a model of the user's classes would be replaced by one without any."""
        model = self.results / "model"
        if choices.motifs or not takes_any_table(section) or not self.lacks_labels(section, listing):
            return
        description = read(model / "model.json")
        is_of_motifs = section.motifs and not description.get("timelines")
        if description.get("classes") and not is_of_motifs:
            raise DatasetError(
                f"{section.table or section.videos} gives no classes to learn any more, and the model of "
                f"{listed(description['classes'], 3)} would be lost",
                f"correct the labels and splits, or the folders; to go on without classes, move {model} away",
            )

    def describe_table(self, section: FolderDataset, listing: Listing) -> None:
        """Say which classes there are, and which videos and labels are not used."""
        if classes := classes_by_split(listing.videos, multi_label=section.is_multi_label):
            say(classes)
        seconds = [
            replace(second, origin="")  # it may share its folder with its video, which counts once
            for name in listing.second_videos
            for second in listing.second_videos_of(name, listing.videos)
        ]
        if line := unlisted(section, [*listing.videos, *seconds]):
            if is_followed(section):
                line += "; --follow-folders restores their rows"
            elif may_follow(section, self.name):
                line += ". Add --follow-folders once, and the table follows the folders and keeps your edits."
            say(line)
        idle = [video.id for video in listing.videos if video.label and not any(video.splits.values())]
        if idle and uses_unlabelled(section) and section.evaluate_on == TEST:
            say(f"{section.table}: the labels of {named(idle)} are unused until you write the split 'train'")

    def lacks_labels(self, section: FolderDataset, listing: Listing) -> bool:
        """Return whether the run learns no classes of the user's, so that the encoders are its result."""
        return not listing.has_report(section)

    def what_to_label(self) -> Iterator[str]:
        """After the run, yield the command that suggests further labels, if there is anything to label."""
        section = self.config.datasets[self.name]
        if section.is_multi_label or not uses_unlabelled(section):
            return
        videos = read_manifest(self.results / "manifest.csv")
        if any(not video.label and TRAIN in video.splits.values() for video in videos):
            project = shlex.quote(str(self.results))
            yield f"Or choose what to label: cocon suggest {project} -n 20 --output label.html"
        if len(classes := {video.label for video in videos} - {""}) == 1:
            log.warning("all labels are '%s': the model labels videos once there is a second class", *classes)


def guide_for(config: Config, name: str, section: Dataset | None = None) -> Guide:
    """Return the guide of a data set; ``section`` is its settings if the command line has changed them."""
    section = section or config.datasets[name]
    guide_class = code_or(form_named(section.form).guide, Guide)
    return guide_class(config, name)


def _check_new_rows(videos: Sequence[Video], manifest: Path) -> None:
    """Refuse a misspelt name in a later table, which would count as one more video."""
    if manifest.is_file() and (missing := without_file(videos)):
        known = {video.path for video in read_manifest(manifest)}
        if wrong := [video for video in missing if video.path not in known]:
            more = f", nor for {len(wrong) - 1:,} more rows" if len(wrong) > 1 else ""
            raise DatasetError(
                f"{wrong[0].origin}: there is no file {with_likely_file(wrong[0].path)}{more}",
                "correct the column 'video'; its paths are relative to the folder of the videos",
            )
