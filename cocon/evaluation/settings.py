"""The settings (``--settings``) of each evaluation command: the keys of the recipe that it depends on."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

from pydantic import Field, create_model

from cocon.config.label_amounts import ALL, Labels
from cocon.config.schema import Clip, Evaluation, Relations, Section
from cocon.config.schema.base import completed_by
from cocon.config.schema.evaluation import CHOICE_OF_VIEWS, ClassifierSwitches, EnsembleViews
from cocon.config.schema.protocols import WithProtocols, sections_of
from cocon.registry.protocols import FEATURES, FRAMES, protocols_on

_DEFAULT = Evaluation()


class FeaturesSettings(Section):
    """What the features of clips and those of time steps both depend on."""

    clip: Clip | None = Field(None, description="what a window is; as in pretraining when left out")
    mirror: bool = Field(True, description="whether the skeleton and temporal pooling ignore mirroring")


class ClipFeaturesSettings(FeaturesSettings):
    """Settings of ``cocon features``."""

    learn_direction: bool = Field(False, description="whether features are also stored without mirroring")


class StepSettings(FeaturesSettings):
    """Settings of ``cocon instants``."""

    time_step: float = Field(_DEFAULT.time_step, gt=0, description="seconds between the steps of a timeline")


class ProtocolSettings(WithProtocols):
    """A section for each of several protocols; one of them is used."""

    labels: Labels = Field(ALL, description="training labels that are drawn: per class, a share, or all")

    def of(self, protocol: str) -> Section:
        """Return the settings of the protocol with this name."""
        section: Section = getattr(self, protocol)
        return section


# These base classes get a field for each registered protocol, which a type checker cannot follow.
if TYPE_CHECKING:
    _OnFeatures = ProtocolSettings
    _OnFrames = ProtocolSettings
else:
    _OnFeatures = create_model("OnFeatures", __base__=ProtocolSettings, **sections_of(protocols_on(FEATURES)))
    _OnFrames = create_model("OnFrames", __base__=ProtocolSettings, **sections_of(protocols_on(FRAMES)))


class EvaluateSettings(_OnFeatures):
    """Settings of ``cocon evaluate``; only the protocol's section is used."""


class FinetuneSettings(_OnFrames):
    """Settings of ``cocon finetune``; only the protocol's section is used."""

    clip: Clip | None = Field(None, description="what a window is; as in pretraining when left out")
    mirror: bool = Field(True, description="whether the mirror image of a clip has the same class")
    balance_classes: bool = Field(False, description="whether every class weighs the same in the training")


class EnsembleSettings(ClassifierSwitches, _OnFeatures):
    """Settings of ``cocon ensemble``; the sections are for protocols that join features."""

    ensemble: Annotated[dict[str, float], completed_by(_DEFAULT.ensemble)] = Field(
        _DEFAULT.ensemble, description="weights of the late fusion"
    )
    ensemble_views: EnsembleViews = Field(_DEFAULT.ensemble_views, description=CHOICE_OF_VIEWS)
    multi_label: bool = Field(False, description="whether the manifest gives a clip several labels, or none")


class RelationsSettings(Section):
    """Settings of ``cocon relations``."""

    relations: Relations = Relations()
