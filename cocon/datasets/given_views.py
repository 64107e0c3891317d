"""What ``--view``, ``--training-view`` and ``--rate`` say, or the arguments of these names in Python."""

import os
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Self

from cocon.config.schema.datasets import ObservedView, check_name_of_view
from cocon.errors import ConfigError

Folders = Mapping[str, str | os.PathLike[str]]
Rates = float | Mapping[str, float]
#: in the place of a name: the rate of all views that have none of their own
ANY_VIEW = ""


@dataclass(frozen=True)
class GivenViews:
    """The folders of tracks and sensors and their rates (Hz), by the name of their view.

    Raises:
        ConfigError: a name, a folder or a rate cannot be used.
    """

    views: Mapping[str, Path] = field(default_factory=dict)
    training_views: Mapping[str, Path] = field(default_factory=dict)
    rates: Mapping[str, float] = field(default_factory=dict)

    def __post_init__(self) -> None:
        if both := self.views.keys() & self.training_views.keys():
            raise ConfigError(f"'{min(both)}' is given as a view and as a training view", "leave out one")
        for name, folder in {**self.views, **self.training_views}.items():
            try:
                check_name_of_view(name)
            except ValueError as error:
                raise ConfigError(str(error)) from None
            if not folder.exists():
                raise ConfigError(f"there is no folder {folder} for the view '{name}'", "correct its path")
        for rate in self.rates.values():
            if not 0 < rate <= 1e6:
                raise ConfigError(f"a rate of {rate:g} is not possible", "give the rows per second")

    def __bool__(self) -> bool:
        return bool(self.views or self.training_views or self.rates)

    @classmethod
    def of(cls, views: Folders | None, rate: Rates | None, training_views: Folders | None = None) -> Self:
        """From the arguments in Python."""
        if not all(isinstance(each or {}, Mapping) for each in (views, training_views)):
            raise ConfigError("views are folders by their names", 'write views={"tracks": "dlc/"}')
        needed, others = (
            {name: Path(folder).absolute() for name, folder in (each or {}).items()}
            for each in (views, training_views)
        )
        rates = rate if isinstance(rate, Mapping) else {} if rate is None else {ANY_VIEW: rate}
        return cls(needed, others, {name: float(hertz) for name, hertz in rates.items()})

    def rate_of(self, name: str, otherwise: float | None = None) -> float | None:
        """That of a view."""
        return self.rates.get(name, self.rates.get(ANY_VIEW, otherwise))

    def check_rates(self, names: Collection[str]) -> None:
        """Raise ConfigError if a rate is of none of these views."""
        if self.rates and not names:
            raise ConfigError(
                "a rate is given, but only videos and no tracks or sensors",
                "name their folder as well: --view tracks=FOLDER",
            )
        if unknown := self.rates.keys() - {ANY_VIEW, *names}:
            raise ConfigError(f"a rate is given for '{min(unknown)}', but the views are: {', '.join(names)}")

    def on_top_of(self, observed: Mapping[str, ObservedView]) -> dict[str, Any]:
        """The key ``observed`` of a data set that had these views; errors as of :meth:`check_rates`."""
        keys = {name: view.model_dump(mode="json") for name, view in observed.items()}
        for name, folder in {**self.views, **self.training_views}.items():
            before = observed[name].files if name in observed else folder
            if before is None:
                raise ConfigError(f"'{name}' is the name of the folder's own files", "choose another name")
            files = before if before.resolve() == folder.resolve() else folder
            keys[name] = keys.get(name, {}) | {
                "files": str(files),
                "training_only": name in self.training_views,
            }
        self.check_rates(keys)
        # A plain rate is meant for what this command names, and not for the views of earlier ones.
        for name, own in keys.items():
            is_named = not own["files"] or name in {*self.views, *self.training_views, *self.rates}
            if is_named or not (self.views or self.training_views):
                own["rate"] = self.rate_of(name, own.get("rate"))
        return {
            name: ObservedView(**own).model_dump(mode="json", exclude_none=True) for name, own in keys.items()
        }
