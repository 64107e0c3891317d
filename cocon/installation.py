"""Maps packages to the extras of ``pyproject.toml``, with hints how to install them."""

import importlib.util
import re
import shlex
from collections.abc import Iterator
from importlib import metadata
from pathlib import Path

from cocon.errors import CoConError

_CODE = Path(__file__).parents[1]
_CORE = ""
_EXTRAS = {
    _CORE: (
        "ai_edge_litert",
        "av",
        "cv2",
        "h5py",
        "lz4",
        "numba",
        "numpy",
        "pydantic",
        "tqdm",
        "xxhash",
        "yaml",
    ),
    "predict": ("onnxruntime", "sklearn"),
    "train": ("onnx", "safetensors", "torch"),
    "published": ("huggingface_hub", "transformers"),
    "workflow": ("libarchive", "scipy", "snakemake", "threadpoolctl"),
    "report": ("jinja2", "markupsafe", "pygments"),
    "tensorboard": ("tensorboard",),
    "torchvision": ("torchvision",),
    "wandb": ("wandb",),
    "mlflow": ("mlflow",),
    "excel": ("openpyxl",),
}
EXTRA_OF = {package: extra for extra, packages in _EXTRAS.items() for package in packages}
"""The extra to install by import name of a package; empty: part of every installation."""

#: how to get the module pkg_resources, which later versions of setuptools do not have
PKG_RESOURCES = "pip install 'setuptools<82'"
_INSTALL = {"pkg_resources": PKG_RESOURCES}
_WITHOUT_WHEEL = {"ai_edge_litert": "pip install ai-edge-litert; there is no build for macOS on Intel chips"}


def is_installed(package: str) -> bool:
    """Whether a package is there, by its import name; it is not imported."""
    return importlib.util.find_spec(package) is not None


def require_training() -> None:
    """Raise a CoConError that says how to install all that a run needs, if Snakemake is missing."""
    if not is_installed("snakemake"):
        raise CoConError("this installation cannot train: it lacks the package snakemake", _command("all"))


def how_to_install(package: str) -> str:
    """The command that installs a package of :data:`EXTRA_OF`, with the others of its extra."""
    if package in _WITHOUT_WHEEL:
        return _WITHOUT_WHEEL[package]
    return _command(EXTRA_OF[package])


def _command(extra: str) -> str:
    if (_CODE / "pyproject.toml").exists():
        target = f"'.[{extra}]'" if extra else "."
        return f"pip install -e {target} in your clone of this project"
    # Where a wheel or a git URL can be had again is not known; what the extra consists of is on the index.
    return f"pip install {shlex.join(sorted(set(_requirements(extra))))}"


def _requirements(extra: str) -> Iterator[str]:
    for line in metadata.requires("cocon") or ():
        requirement, _, marker = line.partition(";")
        if marker.strip() == f'extra == "{extra}"' if extra else "extra ==" not in marker:
            if own := re.fullmatch(r"cocon\[(.+)\]", requirement.strip()):
                yield from (each for part in own[1].split(",") for each in _requirements(part.strip()))
            else:
                yield requirement.strip()


def missing_package(error: ModuleNotFoundError) -> CoConError | None:
    """The error for users, if a package of :data:`EXTRA_OF` is not installed at all; None if it is a bug."""
    package = (error.name or "").partition(".")[0]
    if package not in EXTRA_OF or is_installed(package):
        return None
    return CoConError(f"this needs the package {package}, which is not installed", how_to_install(package))


def failed_import(user: str, package: str, error: ImportError, install: str) -> tuple[str, str]:
    """Message and hint for a package that cannot be imported, with the module that is actually missing.

    Args:
        user: what needs the package.
        package: its name on the package index.
        error: what the import raised.
        install: how to install the package.
    """
    needs = f"{user} needs the package {package}"
    own = package.replace("-", "_")
    module = error.name if isinstance(error, ModuleNotFoundError) else None
    if module is None:
        return f"{needs}, which cannot be imported: {error}", install
    if module == own:
        return f"{needs}, which is not installed", install
    if module.startswith(f"{own}."):
        return f"{needs}, but the one that is installed lacks the module {module}", install
    hint = f"install it into the same environment, or {package} again: {install}"
    return f"{needs}, which needs the module {module}, which is not installed", _INSTALL.get(module, hint)
