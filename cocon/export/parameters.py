"""Derives from the parameters of training shards the settings that extract new videos in the same way."""

import json
import logging
from collections.abc import Mapping
from typing import Any

from pydantic import ValidationError

from cocon.config.problems import name_missing_part
from cocon.config.schema.extraction import section_of_view
from cocon.config.schema.published import NetworkVariant, TrainedSettings
from cocon.errors import CheckpointError
from cocon.files.checked import in_short
from cocon.registry.views import view_named
from cocon.versions import extraction_version

log = logging.getLogger(__name__)


def settings_of(view: str, parameters: Mapping[str, Any]) -> str:
    """Return the extraction settings, as JSON, that reproduce shards with these ``parameters``.

    Raises:
        CheckpointError: the parameters have a setting or a later backend version that this program lacks.
    """
    is_pretrained = view_named(view).is_pretrained
    section = TrainedSettings if is_pretrained else section_of_view(view)
    names = {entry.alias or name for name, entry in section.model_fields.items()}
    names.update(section.added_keys())
    if is_pretrained and "weights" in parameters:
        variant = {key: parameters.get(key, False) for key in NetworkVariant.model_fields}
        parameters = {**parameters, "variant": variant}
    try:
        settings = section.model_validate({key: parameters[key] for key in names & parameters.keys()})
    except ValidationError as error:
        name_missing_part(f"the extraction of {view}", error)
        raise CheckpointError(
            f"the extraction of {view} has unknown settings: {in_short(error)}",
            "use the version of cocon that it was extracted with, or extract it again",
        ) from error
    if is_pretrained:  # the hash of its weights is compared after the extraction
        return json.dumps(settings.in_use())
    if "short_side" not in parameters:  # which every view has
        raise CheckpointError(
            f"the extraction settings of {view} are incomplete: short_side is missing",
            "extract it again with this version",
        )
    backend = getattr(settings, "backend", "")
    version = extraction_version(view, backend)
    trained_with = parameters.get("version", 1)
    if trained_with > version:
        raise CheckpointError(
            f"{view} was extracted with version {trained_with} of {backend or view}, "
            f"this is version {version}",
            "use the version of cocon that it was extracted with, or a later one",
        )
    if trained_with < version:
        log.warning(
            "the encoder was trained on %s of version %d of %s; new videos are extracted with version %d, "
            "which corrects it. Train and export the encoder again to use the same version for both",
            view,
            trained_with,
            backend or view,
            version,
        )
    return json.dumps(settings.in_use())
