"""Validates ``--view``, ``--training-view``, ``--rate`` and ``--read-as``, and their Python equivalents."""

import os
from collections.abc import Collection, Mapping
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
        for name, folder in {**self.views, **self.training_views}.items():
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
    def precomputed(self) -> dict[str, Path]:
        """The folders of flow and masks, which are views of the video and no observed ones."""
        return {name: folder for name, folder in self.views.items() if name in PRECOMPUTED}

    def without_precomputed(self) -> Self:
        """Return all else that is given."""
        return replace(
            self, views={name: path for name, path in self.views.items() if name not in PRECOMPUTED}
        )

    def rate_of(self, name: str, otherwise: float | None = None) -> float | None:
        """Return the rate of a view in Hz, or ``otherwise`` if none was given."""
        return self.rates.get(name, self.rates.get(ANY_VIEW, otherwise))

    def split_frame_rate(self, has_signals: bool) -> tuple[float | None, Self]:
        """Return the rate that is given for the videos, and the rest. Signals come first for a plain rate."""
        keys = [_VIDEO] if has_signals else [_VIDEO, ANY_VIEW]
        frame_rate = next((self.rates[key] for key in keys if key in self.rates), None)
        others = {name: rate for name, rate in self.rates.items() if name not in keys}
        return frame_rate, replace(self, rates=others)

    def keys_on_top_of(self, section: Dataset) -> dict[str, Any]:
        """Return the keys of a data set that these options change.

        Raises:
            ConfigError: a name is taken, or a rate applies to nothing.
        """
        rest = self.without_precomputed()
        folders = {**rest.views, **rest.training_views}
        observed = section.observed | {name: ObservedView(files=folder) for name, folder in folders.items()}
        frame_rate, rest = rest.split_frame_rate(not all(view.is_video for view in observed.values()))
        keys: dict[str, Any] = {"observed": rest.on_top_of(section.observed)} if rest else {}
        if frame_rate:
            seconds = [view.files for view in observed.values() if view.files]
            places = [section.videos, *seconds] if isinstance(section, OwnDataset) else []
            if not any(map(holds_frame_folders, places)):
                raise ConfigError(*_NEEDS_NO_RATE)
            keys["frame_rate"] = frame_rate
        roots = dict(section.precomputed)
        for view, root in self.precomputed.items():
            if view not in roots or roots[view].resolve() != root.resolve():
                roots[view] = root
        if roots and section.in_place_of_videos:
            raise ConfigError(_NEED_VIDEOS)
        keys["precomputed"] = {view: str(root) for view, root in roots.items()}
        present = section.model_dump(mode="json", exclude_none=True)
        return {key: value for key, value in keys.items() if value != present.get(key)}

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
        sections = {name: view.model_dump(mode="json") for name, view in observed.items()}
        for name, folder in {**self.views, **self.training_views}.items():
            previous_folder = observed[name].files if name in observed else folder
            if previous_folder is None:
                raise ConfigError(f"'{name}' is the name of the folder's own files", "choose another name")
            files = previous_folder if previous_folder.resolve() == folder.resolve() else folder
            sections[name] = sections.get(name, {}) | {
                "files": str(files),
                "training_only": name in self.training_views,
            }
            if ObservedView(**sections[name]).is_video:
                sections[name]["content"] = "videos"  # so that no job has to look
        self.check_rates(sections)
        has_videos = all(section["files"] for section in sections.values())
        for name, section in sections.items():
            if section.get("content") == "videos" and not has_videos:
                raise ConfigError(
                    f"the view '{name}' has videos: {VIDEOS_COME_FIRST}", "swap the two folders"
                )
        # A plain rate is meant for what this command names, and not for the views of earlier ones.
        for name, section in sections.items():
            is_named = not section["files"] or name in {*self.views, *self.training_views, *self.rates}
            if section.get("content") == "videos":
                section["rate"] = self.rates.get(name, section.get("rate"))
            elif is_named or not (self.views or self.training_views):
                section["rate"] = self.rate_of(name, section.get("rate"))
            if section.get("content") != "videos":
                section["read_as"] = self.roles_on_top_of(section.get("read_as") or {}) or None
        return {
            name: ObservedView(**section).model_dump(mode="json", exclude_none=True)
            for name, section in sections.items()
        }
