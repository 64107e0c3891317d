"""Validates ``--view``, ``--training-view``, ``--rate`` and ``--read-as``, and their Python equivalents."""

import os
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Self, cast, get_args

from cocon.config.schema.datasets import VIDEOS_COME_FIRST, Dataset, OwnDataset
from cocon.config.schema.observed import ObservedView, check_name_of_view
from cocon.datasets.frame_folders import holds_frame_folders
from cocon.errors import ConfigError
from cocon.registry.backends import PRECOMPUTED
from cocon.signals.options import ColumnRole

Folders = Mapping[str, str | os.PathLike[str]]
Rates = float | Mapping[str, float]
#: The key of the rate that applies to all views without a rate of their own.
ANY_VIEW = ""
#: The key of the rate of the videos themselves, if they are folders of frames.
_VIDEO = "video"
_NEED_VIDEOS = "flow and mask are views of videos, and there are none; give a sensor another name"
_NEEDS_NO_RATE = (
    "a rate is given, but only videos and no tracks or sensors",
    "video files have their own rate; name the folder of the others as well: --view tracks=FOLDER",
)


def _absolute(folders: Folders | None) -> dict[str, Path]:
    return {name: Path(folder).absolute() for name, folder in (folders or {}).items()}


def _keep_spelling(previous: Path, given: Path) -> Path:
    """Return ``given``, or ``previous`` if it is the same folder, so that the settings do not change."""
    return previous if previous.resolve() == given.resolve() else given


def _updated(view: ObservedView, **changes: object) -> ObservedView:
    """Return a validated copy of a view. ``model_copy`` would keep its cached ``is_video``."""
    return ObservedView.model_validate(view.model_dump(mode="json") | changes)


def _has_frame_folders(dataset: Dataset, modalities: Iterable[ObservedView]) -> bool:
    """Return whether any camera of a user's dataset has folders of images, which need a frame rate."""
    if not isinstance(dataset, OwnDataset):
        return False
    folders = [dataset.videos, *(view.files for view in modalities if view.files)]
    return any(map(holds_frame_folders, folders))


@dataclass(frozen=True)
class GivenViews:
    """The folders of second videos, tracks and sensors and their rates (Hz), by the name of their view.

    ``roles`` has what ``--read-as`` says about their columns, by the name of the column.

    Raises:
        ConfigError: a name, a folder, a rate or a role cannot be used.
    """

    views: Mapping[str, Path] = field(default_factory=dict)
    training_views: Mapping[str, Path] = field(default_factory=dict)
    rates: Mapping[str, float] = field(default_factory=dict)
    roles: Mapping[str, str] = field(default_factory=dict)

    def __post_init__(self) -> None:
        if both := self.views.keys() & self.training_views.keys():
            raise ConfigError(f"'{min(both)}' is given as a view and as a training view", "leave out one")
        for name, folder in self._folders.items():
            try:
                if name not in self.precomputed:
                    check_name_of_view(name)
            except ValueError as error:
                raise ConfigError(str(error)) from None
            if not folder.exists():
                raise ConfigError(f"there is no folder {folder} for the view '{name}'", "correct its path")
        for rate in self.rates.values():
            if not 0 < rate <= 1e6:
                raise ConfigError(f"a rate of {rate:g} is not possible", "give the frames or rows per second")
        known_roles = (*get_args(ColumnRole), "auto")
        for column, role in self.roles.items():
            if not column or role not in known_roles:
                raise ConfigError(
                    f"--read-as {column}={role} is not understood",
                    f"write COLUMN=ROLE; the roles are {', '.join(known_roles)}",
                )

    def __bool__(self) -> bool:
        return bool(self.views or self.training_views or self.rates or self.roles)

    @classmethod
    def of(cls, views: Folders | None, rate: Rates | None, training_views: Folders | None = None) -> Self:
        """Build an instance from the arguments of the Python API.

        Args:
            views: the folder of each view that predictions need too, by name.
            rate: rows per second, for all views or by name.
            training_views: the folder of each view that only training uses, by name.
        """
        if not all(isinstance(folders or {}, Mapping) for folders in (views, training_views)):
            raise ConfigError("views must map names to folders", 'write views={"tracks": "dlc/"}')
        rates = {}
        if isinstance(rate, Mapping):
            rates = {name: float(hertz) for name, hertz in rate.items()}
        elif rate is not None:
            rates = {ANY_VIEW: float(rate)}
        return cls(_absolute(views), _absolute(training_views), rates)

    @property
    def _folders(self) -> dict[str, Path]:
        return {**self.views, **self.training_views}

    @property
    def precomputed(self) -> dict[str, Path]:
        """The folders of flow and masks, which are views of the video and not extra modalities."""
        return {name: folder for name, folder in self.views.items() if name in PRECOMPUTED}

    def without_precomputed(self) -> Self:
        """Return these options without the folders of flow and masks."""
        return replace(
            self, views={name: path for name, path in self.views.items() if name not in PRECOMPUTED}
        )

    def rate_of(self, name: str, otherwise: float | None = None) -> float | None:
        """Return the rate of a view in Hz, or ``otherwise`` if none was given."""
        return self.rates.get(name, self.rates.get(ANY_VIEW, otherwise))

    def split_frame_rate(self, has_signals: bool) -> tuple[float | None, Self]:
        """Return the frame rate of the main videos, and these options without it.

        A rate without a name belongs to the tracks and sensors if there are any, and otherwise to the videos.
        """
        keys = [_VIDEO] if has_signals else [_VIDEO, ANY_VIEW]
        frame_rate = next((self.rates[key] for key in keys if key in self.rates), None)
        others = {name: rate for name, rate in self.rates.items() if name not in keys}
        return frame_rate, replace(self, rates=others)

    def keys_on_top_of(self, section: Dataset) -> dict[str, Any]:
        """Return the keys of a data set that these options change.

        Raises:
            ConfigError: a name is taken, or a rate applies to nothing.
        """
        options = self.without_precomputed()
        given_modalities = {name: ObservedView(files=folder) for name, folder in options._folders.items()}
        modalities = section.observed | given_modalities
        has_signals = not all(view.is_video for view in modalities.values())
        frame_rate, modality_options = options.split_frame_rate(has_signals)

        keys: dict[str, Any] = {}
        if modality_options:
            keys["observed"] = modality_options.on_top_of(section.observed)
        if frame_rate:
            if not _has_frame_folders(section, modalities.values()):
                raise ConfigError(*_NEEDS_NO_RATE)
            keys["frame_rate"] = frame_rate
        keys["precomputed"] = self._precomputed_on_top_of(section)
        current = section.model_dump(mode="json", exclude_none=True)
        return {key: value for key, value in keys.items() if value != current.get(key)}

    def _precomputed_on_top_of(self, section: Dataset) -> dict[str, str]:
        """Return the new value of a data set's key ``precomputed``."""
        folders = dict(section.precomputed)
        for view, folder in self.precomputed.items():
            folders[view] = _keep_spelling(folders.get(view, folder), folder)
        if folders and section.in_place_of_videos:
            raise ConfigError(_NEED_VIDEOS)
        return {view: str(folder) for view, folder in folders.items()}

    def roles_on_top_of(self, earlier: Mapping[str, ColumnRole]) -> dict[str, ColumnRole]:
        """Merge the given roles of columns into earlier ones. The role ``auto`` removes an earlier one."""
        roles = {**earlier, **self.roles}
        return {column: cast(ColumnRole, role) for column, role in sorted(roles.items()) if role != "auto"}

    def check_rates(self, names: Collection[str]) -> None:
        """Raise ConfigError if a rate or a role was given that applies to none of the named views."""
        if self.rates and not names:
            raise ConfigError(*_NEEDS_NO_RATE)
        if self.roles and not names:
            raise ConfigError("--read-as is for tracks and sensors", "for a table of events, use --column")
        if unknown := self.rates.keys() - {ANY_VIEW, *names}:
            raise ConfigError(f"a rate is given for '{min(unknown)}', but the views are: {', '.join(names)}")

    def on_top_of(self, observed: Mapping[str, ObservedView]) -> dict[str, Any]:
        """Merge these views into a data set's existing ones, and return its new setting ``observed``.

        Raises:
            ConfigError: a name is taken by the folder's own files, or a rate belongs to no view.
        """
        if self.precomputed:
            raise ConfigError(_NEED_VIDEOS)
        modalities = dict(observed)
        for name in self._folders:
            modalities[name] = self._with_folder(name, observed.get(name))
        self.check_rates(modalities)

        # A modality without a folder is the data set's own files, which then are not videos.
        has_main_videos = all(view.files for view in modalities.values())
        cameras = [name for name, view in modalities.items() if view.content == "videos"]
        if cameras and not has_main_videos:
            raise ConfigError(
                f"the view '{cameras[0]}' has videos: {VIDEOS_COME_FIRST}", "swap the two folders"
            )
        return {
            name: self._with_rate_and_roles(name, view).model_dump(mode="json", exclude_none=True)
            for name, view in modalities.items()
        }

    def _with_folder(self, name: str, existing: ObservedView | None) -> ObservedView:
        """Return a modality with its given folder. One that exists keeps its other settings."""
        folder = self._folders[name]
        if existing is not None:
            if existing.files is None:
                raise ConfigError(f"'{name}' already names the dataset's main files", "choose another name")
            folder = _keep_spelling(existing.files, folder)
        training_only = name in self.training_views
        view = _updated(existing or ObservedView(), files=str(folder), training_only=training_only)
        # With the content in the settings, no job has to search the folder for it.
        return _updated(view, content="videos") if view.is_video else view

    def _with_rate_and_roles(self, name: str, view: ObservedView) -> ObservedView:
        """Return a modality with what ``--rate`` and ``--read-as`` say about it."""
        if view.content == "videos":
            return _updated(view, rate=self.rates.get(name, view.rate))
        # In `--view gyro=DIR --rate 50`, the rate is not meant for the folders of earlier commands.
        is_named = not view.files or name in self._folders or name in self.rates
        rate = self.rate_of(name, view.rate) if is_named or not self._folders else view.rate
        roles = self.roles_on_top_of(view.read_as or {})
        return _updated(view, rate=rate, read_as=roles or None)
