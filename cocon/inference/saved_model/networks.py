"""The networks of others that a model runs: those for flow, masks and poses, and pretrained models."""

from collections.abc import Container, Iterable, Iterator, Mapping
from pathlib import Path, PureWindowsPath
from typing import Any, Literal, NamedTuple

from cocon.errors import AssetError
from cocon.files import assets, weights
from cocon.files.assets import ASSETS
from cocon.files.weights import WEIGHTS
from cocon.installation import how_to_install, is_installed
from cocon.registry.backends import BACKENDS
from cocon.registry.published_models import PUBLISHED, is_of_student, published_model
from cocon.registry.views import view_named

#: The folder of a bundled model that holds these networks.
NETWORKS = "networks"
#: The file in it that lists them.
LICENCES = "LICENCES.md"
_BUNDLE = "`cocon model --bundle MODEL --output FOLDER`"
_ASSET_TITLES = {
    "movenet": "MoveNet MultiPose Lightning",
    "selfie": "MediaPipe's selfie segmentation",
    "blazepose_detector": "BlazePose's detector",
    "blazepose_landmarks": "BlazePose's landmarks",
}
_DETECTOR = "movenet"
_SEE_SOURCE = "see its source"


class Network(NamedTuple):
    """A network that the extraction of a view runs.

    Attributes:
        view: the stored view.
        kind: whether ``name`` is a key of ``ASSETS``, one of ``WEIGHTS``, a pretrained model's source, or
            the student, which every model holds itself.
        name: identifies it.
        title: its name for people.
        licence: that of its weights.
        origin: the address at which it is published; empty for a model from the user's folder.
        needs_torch: whether it needs torch on a CPU.
    """

    view: str
    kind: Literal["asset", "weights", "published", "student"]
    name: str
    title: str
    licence: str
    origin: str
    needs_torch: bool


def is_bundle(model: Path) -> bool:
    """Return whether the folder of a model holds its networks."""
    return (model / NETWORKS / LICENCES).is_file()


def networks_of(extraction: Mapping[str, Mapping[str, Any]], views: Iterable[str]) -> list[Network]:
    """Return the networks behind some stored ``views``, given a model's ``extraction``. Plugins list none."""
    networks = []
    for view in views:
        parameters = extraction.get(view, {})
        if view_named(view).is_pretrained:
            networks.append(_published(view, parameters))
        elif backend := BACKENDS.get(view_named(view).like, {}).get(parameters.get("backend", "")):
            for name in backend.assets:
                asset = ASSETS[name]
                title = _ASSET_TITLES.get(name, name)
                networks.append(Network(view, "asset", name, title, asset.licence, asset.url, False))
            for name in (name.format_map(parameters.get(backend.name, {})) for name in backend.weights):
                if name in WEIGHTS:
                    title = f"{backend.title}: {name}"
                    networks.append(
                        Network(view, "weights", name, title, _SEE_SOURCE, WEIGHTS[name].url, True)
                    )
    return networks


def _published(view: str, parameters: Mapping[str, Any]) -> Network:
    from cocon.files.hub import is_on_hub  # not at the top: most models of recordings have no pretrained one

    source = str(parameters["model"])
    model = published_model(source)
    repository = model.repository or (source.partition("@")[0] if is_on_hub(source) else "")
    origin = f"https://huggingface.co/{repository}" if repository else ""
    if is_of_student(parameters):
        return Network(view, "student", source, model.title, model.licence, origin, needs_torch=False)
    is_converted = parameters.get("precision") == "int8" and "video" not in parameters
    needs_torch = not is_converted or bool(parameters.get("own_processor"))
    return Network(view, "published", source, model.title, model.licence, origin, needs_torch)


def place_of(view: str, parameters: Mapping[str, Any], home: Path | None, for_texts: bool = False) -> str:
    """Return the source on this machine of the pretrained model that has the weights of the training.

    Args:
        view: the name of its view.
        parameters: those of the training's shards.
        home: the folder of the saved model. The pretrained one may lie in it, or have moved with it.
        for_texts: whether the converted encoder of frames is not enough.

    Raises:
        AssetError: it lay in a folder, and cannot be found.
    """
    from cocon.files.hub import LEFT_OUT, find_weights, is_on_hub, was_used

    source = str(parameters["model"])
    if home is None or "weights" not in parameters:
        return source
    bundled = home / NETWORKS / view
    # A user's file may have kept the folder of a former bundle.
    if (bundled / "config.json").is_file() and not (for_texts and (bundled / LEFT_OUT).exists()):
        return str(bundled)
    if is_on_hub(source):
        return source if was_used(source) else find_weights(parameters["weights"], ()) or source
    if new_place := find_weights(parameters["weights"], _likely_folders(source, home)):
        return new_place
    if Path(source).is_dir():  # the extraction names the difference
        return source
    raise AssetError(
        f"the pretrained model {view} is no longer in {source}, nor in a folder of that name near the model",
        f"run `cocon download FOLDER` with its new place, or copy the model with {_BUNDLE} where it works",
    )


def _likely_folders(source: str, home: Path) -> Iterator[Path]:
    """Yield a folder's former path, and then each end of that path below the folders around a model."""
    yield Path(source)
    _, *names = PureWindowsPath(source).parts  # it reads the paths of all systems
    for parent in (home, *home.parents, Path.cwd()):
        for first in reversed(range(len(names))):
            yield parent.joinpath(*names[first:])


def check_runnable(extraction: Mapping[str, Mapping[str, Any]], interpreters: Container[str]) -> None:
    """Raise AssetError before any download if torch is not installed, and one of these views needs it.

    Args:
        extraction: the parameters of the views, with the :func:`place_of` each pretrained model.
        interpreters: the backends that run in another environment.
    """
    if is_installed("torch"):
        return
    views = [view for view, keys in extraction.items() if keys.get("backend", PUBLISHED) not in interpreters]
    for network in networks_of(extraction, views):
        if network.needs_torch:
            install = how_to_install("transformers" if network.kind == "published" else "torch")
            raise AssetError(
                f"the view {network.view} needs the package torch, which is not installed", install
            )
        if network.kind == "published" and _needs_download(network.name):
            raise AssetError(
                f"{network.title} is converted with torch at its first use, and torch is not installed",
                f"{_BUNDLE} writes a copy that needs none; or {how_to_install('transformers')}",
            )


def fetch_networks(extraction: Mapping[str, Mapping[str, Any]], home: Path | None, *, detector: bool) -> None:
    """Download and convert the networks of some views, so that jobs need no network.

    Args:
        extraction: the parameters of the views, with the :func:`place_of` each pretrained model.
        home: the folder of the saved model. If it is a bundle, it has its own networks.
        detector: whether the detector of persons is needed too.

    Raises:
        CoConError: a network is out of reach.
    """
    from cocon.export.parameters import settings_of
    from cocon.features.text import prepare
    from cocon.files.hub import check_available

    if detector:
        fetch_file("asset", _DETECTOR, home)
    for network in networks_of(extraction, extraction):
        is_bundled = home is not None and Path(network.name).parent == home / NETWORKS
        if network.kind in ("asset", "weights"):
            fetch_file(network.kind, network.name, home)
        elif network.kind == "published" and not is_bundled:
            check_available([network.name])
            prepare(settings_of(network.view, extraction[network.view]))


def fetch_file(kind: str, name: str, home: Path | None) -> Path:
    """Return the file of an ``asset`` or of ``weights``: that of a bundle in ``home``, or else the cache's.

    Raises:
        AssetError: it has to be downloaded, and cannot be.
    """
    bundles = [home / NETWORKS] if home else []
    assets.bundles.extend(bundles)
    try:
        return assets.fetch(name) if kind == "asset" else weights.resolve(name)
    finally:
        for bundle in bundles:
            assets.bundles.remove(bundle)


def _needs_download(source: str) -> bool:
    from cocon.files.hub import is_on_hub, was_used

    return is_on_hub(source) and not was_used(source)
