"""What a model or an exported encoder remembers of the files of its observed views."""

from typing import Literal

from pydantic import Field

from cocon.config.schema import Section
from cocon.config.schema.observed import ObservedView
from cocon.datasets.partner_names import Naming


class ObservedConfig(Section):
    """What is known of the files of one observed view."""

    role: Literal["recordings", "view", "training view"] = Field(
        description="recordings: there are no videos"
    )
    rate: float | None = Field(description="that the training was given for files without times, Hz")
    naming: Naming | None = Field(None, description="how its files were named; None if that is unknown")


class ObservedSettings(Section):
    """The settings about observed and training views of ``cocon model`` and ``cocon export``."""

    observed: dict[str, ObservedView] = Field({}, description="as in the data set")
    namings: dict[str, Naming] = Field({}, description="how the files of the extra modalities are named")
    training_views: tuple[str, ...] = Field((), description="for the card: views that only pretraining had")
    untrimmed: bool = Field(False, description="as in the data set")

    def config_of(self, name: str) -> ObservedConfig:
        """Return what is remembered of a view. One that the settings lack is taken to lie beside videos."""
        view = self.observed.get(name)
        if view is None:
            return ObservedConfig(role="view", rate=None, naming=Naming())
        if view.training_only:
            return ObservedConfig(role="training view", rate=view.rate)
        naming = self.namings.get(name)
        return ObservedConfig(role="view" if view.files else "recordings", rate=view.rate, naming=naming)
