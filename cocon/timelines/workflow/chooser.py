"""Chooses the settings of a new project of recordings."""

from collections.abc import Callable, Sequence
from pathlib import Path

from cocon.config.schema import FolderDataset, Recipe
from cocon.config.schema.datasets import USUAL_MOTIFS
from cocon.config.schema.observed import ObservedView
from cocon.config.usual_recipes import RECIPE
from cocon.datasets.listing import Listing
from cocon.errors import ConfigError, DatasetError
from cocon.own.folder.signal_folders import name_of_view
from cocon.own.partners.given_views import GivenViews
from cocon.own.partners.observed import with_own_files
from cocon.own.setup.chooser import Chooser, Given
from cocon.own.setup.new_settings import NewSettings
from cocon.own.setup.subjects import Subjects, share_of_subject
from cocon.registry.protocols import STEP
from cocon.registry.views import SWAY, WHOLE
from cocon.signals.finding import signal_files
from cocon.timelines.recordings.listing import Untrimmed
from cocon.timelines.recordings.rows import has_times, read_table
from cocon.timelines.recordings.time_step import TimeStep
from cocon.timelines.workflow.recipe_choice import (
    are_brief_signals,
    choice_for,
    sign_of_recordings,
    why_clips,
)
from cocon.timelines.workflow.time_step import keys_of_step, step_for


class RecordingsChooser(Chooser):
    """Adds motifs, the time step and the recipe for recordings to the choices for clips."""

    @property
    def settings_of_shards(self) -> Path | None:
        """The settings with which existing shards were extracted, or None if there are no such."""
        if self.settings.exists() and (self.results / "shards").exists():
            return self.settings
        return None

    def choose_listing(self, given: Given) -> bool:
        """Take the files as recordings if there is a sign of that, and return whether there is."""
        section = self.new.section.model_copy(update={"table": given.table})
        if given.is_signals:
            self._choose_signals(given.views, wants_motifs=bool(given.motifs))
        elif given.motifs:
            self._choose_recordings("you have asked for motifs")
        elif given.is_folder and (sign := sign_of_recordings(section)):
            self._choose_recordings(sign)
        return self.new.section.untrimmed

    def choose_training(self, listing: Listing, given: Given) -> None:
        """Choose all that depends on the recordings: motifs, recipe, views, shards and time step."""
        assert isinstance(listing, Untrimmed)
        new = self.new
        self._choose_motifs(listing, given.motifs)
        step = step_for(listing, self.settings_of_shards, new.name)
        if not new.section.in_place_of_videos:
            if given.names_recipe:
                self._keep_usual_or_named_recipe(listing, given)
            elif reason := why_clips(self.config):
                self._keep_recipe(reason, listing, given.subjects)
            else:
                self._choose_recipe_for_recordings(listing, given.subjects)
            self._choose_shards_by_time(listing)
        self._choose_precision()
        _choose_step(new, self._recipe_as_begun(), step)
        _choose_extra_views(new, listing)

    def _choose_signals(self, views: GivenViews, wants_motifs: bool) -> None:
        """Take the folder's tracks or sensors as the recordings, unless each file has a class or is brief."""
        new = self.new
        keys = {"untrimmed": True, "observed": views.on_top_of({name_of_view(new.folder): ObservedView()})}
        section = FolderDataset.model_validate(new.section.model_dump(exclude_unset=True) | keys)
        if section.table:
            with with_own_files(section):
                # A table without any label may still name the groups.
                are_clips = not has_times(section) and any(row.label for row in read_table(section).rows)
        else:
            are_clips = not wants_motifs and len({path.parent for path in signal_files(new.folder)}) > 1
            if not (are_clips or wants_motifs):
                are_clips = are_brief_signals(section)
        if not are_clips:
            reason = "The folder has no videos, so its tracks or channels are the recordings."
            new.choose_for_dataset(reason, **keys)

    def _choose_recordings(self, cause: str) -> None:
        """Take the videos as whole recordings; ``cause`` is a clause."""
        reason = f"The videos are stored whole, as recordings, since {cause}."
        self.new.choose_for_dataset(reason, untrimmed=True)

    def _usual_models(self, are_used: bool) -> tuple[str, Sequence[str]]:
        return "Pretrained models do not improve the timelines of recordings.", ()

    def _choose_motifs(self, listing: Untrimmed, count: int | None) -> None:
        """Let recordings without events get motifs: as many as the user asks for, or the usual number."""
        if count:
            check_motifs_possible(self.new.section, listing)
        elif not listing.has_events:
            _check_annotated_files(self.new.folder, listing)
            count = USUAL_MOTIFS
        if count:
            reason = "Until a table has events, the model finds this many recurring behaviours by itself."
            self.new.choose_for_dataset(reason, motifs=count)

    def _choose_shards_by_time(self, listing: Untrimmed) -> None:
        """Choose one shard per 10 minutes. Small sets get up to 8, of at least 2 minutes each."""
        _, stored_seconds = listing.seconds
        minutes = stored_seconds / 60
        shards = min(len(listing.stored), round(max(1, minutes / 10, min(8, minutes / 2))))
        self._choose_shards(shards, f"{minutes:,.1f} minutes")

    def _choose_recipe_for_recordings(self, listing: Untrimmed, subjects: Subjects | None) -> None:
        """Choose the recipe, views and crops that suit the subject of long recordings."""
        subjects = subjects or self._detect_subjects(self.config, RECIPE, listing)
        share = share_of_subject(listing.stored)
        self.new.choose(*choice_for(self.config, self.new.name, listing.stored, subjects, share))


def check_motifs_possible(section: FolderDataset, listing: Untrimmed) -> None:
    """Raise ConfigError if the recordings have events, since ``--motifs`` needs them without."""
    if listing.has_events:
        raise ConfigError(
            f"--motifs is for recordings without labels, and {section.table} has some",
            "leave out --motifs, or work in another folder and without a table",
        )


def _check_annotated_files(folder: Path, listing: Untrimmed) -> None:
    """Raise DatasetError if a table has events, but all of them in recordings that do not exist."""
    annotated = [recording for recording in listing.recordings if any(row.label for row in recording.rows)]
    if annotated and not any(recording.extent or recording.video.path.exists() for recording in annotated):
        first = annotated[0].rows[0]
        raise DatasetError(
            f"{first.origin}: {folder} has no video '{first.id}', nor any other that has an event",
            "correct the names; if the files are already cut, list these, and delete the columns of times",
        )


def _choose_step(new: NewSettings, recipe: Recipe, step: TimeStep) -> None:
    """Choose a finer time step unless the recipe names its own."""
    if step.seconds >= STEP or "time_step" in recipe.evaluation.model_fields_set:
        return
    if new.section.in_place_of_videos:
        keys = {"evaluation": {"time_step": step.seconds}}
    else:
        keys = keys_of_step(recipe, step.seconds)
    new.choose_for_recipe(f"The time step is {step.seconds:.2g} s, since {step.reason}.", **keys)


def whole_views(chosen: Callable[[str], object]) -> list[str]:
    """Return the views of the whole picture, if a project has chosen crops of persons and a finer step.

    Args:
        chosen: returns what the project's own settings say for a key of its recipe, or None.
    """
    # For slow events the whole picture mainly tells the room: the folds of UR Fall lose up to 3 points of F1.
    is_needed = chosen("clip.framing") == "persons" and chosen("evaluation.time_step")
    return list(WHOLE.values()) if is_needed else []


def _choose_extra_views(new: NewSettings, listed: Untrimmed) -> None:
    """Add the whole picture for quick events of cropped persons, and the sway of sensors."""
    views = whole_views(new.in_recipe)
    reasons = []
    if views:
        reasons.append("A crop may miss a quick event of another person, so the full frame is read too.")
    sensors = [
        name
        for name, view in listed.observed.items()
        if any(file.outline.layout.dimensions == 1 for file in view.files.values())
    ]
    if sensors:
        views += [name + SWAY for name in sensors]
        reasons.append(
            "What a sensor shows at rest is too faint compared with its other handcrafted features."
        )
    if views:
        new.choose_for_dataset(" ".join(reasons), extra_views=views)
