"""Features of pretrained (published) models alone, without any training."""

from collections.abc import Mapping, Sequence
from typing import Any

from cocon.config.schema import Clip
from cocon.errors import ConfigError
from cocon.files.hub import check_available, model_files
from cocon.inference.views.extraction import Machine
from cocon.inference.views.features import FeatureExtractor
from cocon.registry.published_models import PINNED, published_model, view_name

#: Windows last 2.4 seconds, which is as much as a pretrained model sees at once.
CLIP = Clip(blocks=8, frames_per_block=3, stride=1)
_DECODING = {"fps": 10.0, "brighten": True, "as_displayed": True}


def describe_models(sources: Sequence[str]) -> dict[str, dict[str, Any]]:
    """Return each model's source (``model``) and ``sha256`` by view name, downloading it if necessary.

    Raises:
        CoConError: there is no model, two would be the same view, or one is neither cached nor reachable.
    """
    if not sources or len({view_name(source) for source in sources}) < len(sources):
        raise ConfigError("--published-models needs one or more models of different names")
    check_available(sources)
    files = {view_name(source): model_files(source) for source in sources}
    return {view: {"model": model.source, "sha256": model.checksum} for view, model in files.items()}


def text_view(published: Mapping[str, str], where: str, hint: str) -> str:
    """Return a view whose model has a text encoder, or raise ConfigError.

    Args:
        published: the sources of pretrained models, by view.
        where: what the error message calls their owner, such as "this project".
        hint: the hint of that message.
    """
    # Looking into a model downloads it, so one that is known to have a text encoder comes first.
    for view, source in sorted(published.items(), key=lambda item: not published_model(item[0]).text):
        model = published_model(source)
        if model in PINNED.values() and not model.text:
            continue
        check_available([source])
        if model_files(source).has_text:
            return view
    raise ConfigError(f"a text needs a pretrained model with a text encoder, and {where} has none", hint)


def published_features(sources: Sequence[str], machine: Machine) -> FeatureExtractor:
    """Return a feature extractor with one view for each of these pretrained models."""
    extraction = {view_name(source): {"model": source, **_DECODING} for source in sources}
    return FeatureExtractor(CLIP, extraction, machine=machine)
