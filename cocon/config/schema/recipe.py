"""A recipe: how the videos of a data set become views, encoders and accuracies."""

from collections.abc import Mapping
from typing import Any, Self

from cocon.config import merged, nested
from cocon.config.schema.base import Section
from cocon.config.schema.clip import Clip
from cocon.config.schema.evaluation import Evaluation
from cocon.config.schema.extraction import Extraction
from cocon.config.schema.network import Network, without_unread_shape
from cocon.config.schema.pretraining import Pretraining


class Recipe(Section):
    """The settings of extraction, pretraining and evaluation, by default those of the paper's text."""

    extraction: Extraction = Extraction()
    clip: Clip = Clip()
    network: Network = Network()
    pretraining: Pretraining = Pretraining()
    evaluation: Evaluation = Evaluation()

    def with_backends(self, backends: dict[str, str]) -> Self:
        """Return a copy in which some views have other backends."""
        sections = {
            view: getattr(self.extraction, view).model_copy(update={"backend": backend})
            for view, backend in backends.items()
        }
        return self.model_copy(update={"extraction": self.extraction.model_copy(update=sections)})

    def document_with(self, changes: Mapping[str, Any]) -> dict[str, Any]:
        """Return the keys that are set, with other values for some dotted keys; it is not validated."""
        return with_changes(self.model_dump(mode="json", by_alias=True, exclude_unset=True), changes)


def with_changes(recipe: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    """Return the document of a recipe with other values for some dotted keys."""
    document = dict(recipe)
    for key, value in changes.items():
        section, _, name = key.rpartition(".")
        if name in ("epochs", "steps"):  # either replaces the other
            document = merged(document, nested({f"{section}.epochs": None, f"{section}.steps": None}))
        document = merged(document, nested({key: value}))
    # The recipe `improved` asks for differences, but must lie on a base with any encoder.
    given = [key for key in changes if not key.endswith(".differences")]
    return dict(without_unread_shape(document, given))
