"""Keeps the terms with which an existing project has trained the methods of its plugins."""

from cocon.config.compat.releases import number
from cocon.config.schema import Pretraining
from cocon.registry.pretrainings import PRESETS


def with_kept_terms(settings: Pretraining, preset: str, release: str) -> Pretraining:
    """Return the settings of a pretraining in a project that has the defaults of ``release``.

    Up to 0.14.0, the term ``cmc`` brought L_measures only into our own methods.
    """
    method = PRESETS[preset]
    if method.part and "measures" in method.optional_terms and number(release) <= (0, 14, 0):
        loss = settings.loss.model_copy(update={"measures": 0.0})
        return settings.model_copy(update={"loss": loss})
    return settings
