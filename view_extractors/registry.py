"""The extractor of each view and backend, from the table in :mod:`cocon.registry.backends`."""

import importlib.util
from pathlib import Path
from pkgutil import resolve_name

from cocon.config.load import parse_settings
from cocon.config.schema import ViewExtraction
from cocon.config.schema.extraction import section_of_view
from cocon.config.schema.published import NetworkVariant, PublishedSettings, TrainedSettings
from cocon.errors import CoConError
from cocon.files.hub import model_files
from cocon.installation import PKG_RESOURCES, how_to_install
from cocon.registry.backends import BACKENDS, Backend
from cocon.registry.published_models import PINNED, PUBLISHED, is_student, view_name
from cocon.registry.views import view_named
from view_extractors.base import Extractor, Resources
from view_extractors.networks.devices import uses_gpu
from view_extractors.plugin import plugin_extractor
from view_extractors.published.extractor import Published
from view_extractors.published.segments import SegmentExtractor
from view_extractors.published.student import StudentPictures
from view_extractors.published.video_extractor import PublishedVideo

_ALSO_NEEDED = {"detectron2": ("model_zoo/model_zoo.py", "pkg_resources", PKG_RESOURCES)}
"""By package: one of its files, a module that some versions import there, and how to install that module."""


def backends_of(view: str) -> dict[str, Backend]:
    """Return the backends of a view by name.

    Raises:
        CoConError: there is no such view.
    """
    if view not in BACKENDS:
        raise CoConError(f"there is no view '{view}'", f"choose one of {', '.join(BACKENDS)}")
    return BACKENDS[view]


def section_of(view: str) -> type[ViewExtraction]:
    """Return the class of a view's settings, found without importing a backend."""
    return PublishedSettings if view == PUBLISHED else section_of_view(view)


def default_backend(view: str) -> str:
    """Return the backend of a view that is used unless the settings name another."""
    field = section_of(view).model_fields.get("backend")
    return field.default if field else next(iter(backends_of(view)))


def extractor_class(view: str, backend: str | None = None) -> type[Extractor]:
    """Import the extractor class of a backend, or of the view's default backend.

    Raises:
        CoConError: there is no such view or backend.
    """
    backends = backends_of(view)
    backend = backend or default_backend(view)
    if backend not in backends:
        raise CoConError(f"the view '{view}' has no backend '{backend}'", f"choose {', '.join(backends)}")
    if part := backends[backend].part:
        return plugin_extractor(part)
    extractor_type: type[Extractor] = resolve_name(backends[backend].path)
    assert issubclass(extractor_type, Extractor)
    return extractor_type


def _extractor_of_model(settings: PublishedSettings, variant: NetworkVariant) -> Extractor:
    if is_student(settings.model):
        return StudentPictures(settings)
    if model_files(settings.model).is_video_encoder:
        return PublishedVideo(settings, variant)
    return Published(settings, variant)


def published_extractor(settings: str) -> Extractor:
    """Return the extractor of a pretrained model, given the JSON of :class:`TrainedSettings`."""
    trained = parse_settings(settings, TrainedSettings)
    return _extractor_of_model(trained, trained.variant)


def trained_extractor(view: str, settings: str) -> Extractor:
    """Return the extractor of a saved model's view, given :func:`cocon.export.parameters.settings_of`.

    That of a pretrained model keeps the view's name if its folder has another.
    """
    if not view_named(view).is_pretrained:
        return extractor_of(view, settings)
    extractor = published_extractor(settings)
    extractor.view = view
    return extractor


def extractor_of(view: str, settings: str) -> Extractor:
    """Return the extractor of a view with the settings given on the command line.

    A pretrained model's view is ``published``, or the view's own name, so that one pass can write several.
    A second video, such as ``side.video``, is decoded like rgb.
    """
    if (like := view_named(view).like) != view:
        extractor = extractor_of(like, settings)
        extractor.view = view
        return extractor
    if view not in BACKENDS:
        published = parse_settings(settings, PublishedSettings)
        if view in PINNED and "model" not in published.model_fields_set:
            published = published.model_copy(update={"model": view})
        if view in (PUBLISHED, view_name(published.model)):
            return _extractor_of_model(published, NetworkVariant())
    backends_of(view)  # raises an error for an unknown view
    section = parse_settings(settings, section_of(view))
    return extractor_class(view, getattr(section, "backend", None))(section)


def on_gpu(extractor: Extractor, resources: Resources) -> bool:
    """Return whether an extractor's inference runs on a GPU."""
    if isinstance(extractor, SegmentExtractor):
        return extractor.precision != "int8" and uses_gpu(resources, "published")
    entry = BACKENDS.get(extractor.view, {}).get(extractor.backend)
    return entry is not None and entry.may_use_gpu(resources.device) and uses_gpu(resources, entry.gpu_part)


def to_install(backend: Backend) -> str:
    """Return how to install what a backend needs, or "" if it is installed. Nothing is imported."""
    package = backend.package
    if not package:
        return ""
    spec = importlib.util.find_spec(package)
    if not spec:
        return backend.advice or how_to_install(package)
    file, module, advice = _ALSO_NEEDED.get(package, ("", "", ""))
    if not module or importlib.util.find_spec(module):
        return ""
    files = [Path(folder) / file for folder in spec.submodule_search_locations or ()]
    return advice if any(path.is_file() and module in path.read_text() for path in files) else ""
