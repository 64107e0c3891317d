"""Maps packages to the extras of ``pyproject.toml``, with hints how to install them."""

import importlib.util
import re
from collections.abc import Iterator
from importlib import metadata
from pathlib import Path

from cocon import system
from cocon.errors import CoConError

_PROJECT_ROOT = Path(__file__).parents[1]
_CORE = ""
_EXTRAS = {
    _CORE: (
        "ai_edge_litert",
        "av",
        "cv2",
        "dateutil",
        "filelock",
        "h5py",
        "lz4",
        "numba",
        "numpy",
        "pydantic",
        "tqdm",
        "xxhash",
        "yaml",
    ),
    "predict": ("onnxruntime", "PIL", "sklearn"),
    "train": ("onnx", "safetensors", "torch"),
    "published": ("huggingface_hub", "transformers"),
    "workflow": ("libarchive", "scipy", "snakemake", "threadpoolctl"),
    "report": ("jinja2", "markupsafe", "matplotlib", "pygments"),
    "tensorboard": ("tensorboard",),
    "torchvision": ("torchvision",),
    "wandb": ("wandb",),
    "mlflow": ("mlflow",),
    "excel": ("openpyxl",),
}
EXTRA_OF = {package: extra for extra, packages in _EXTRAS.items() for package in packages}
"""The extra that provides each package, by import name. It is empty for the core dependencies."""

#: How to get the module pkg_resources, which later versions of setuptools do not have.
PKG_RESOURCES = "pip install 'setuptools<82'"
_INSTALL = {"pkg_resources": PKG_RESOURCES}
_WITHOUT_WHEEL = {"ai_edge_litert": "pip install ai-edge-litert; there is no build for macOS on Intel chips"}


def is_installed(package: str) -> bool:
    """Return whether a package is installed, given its import name, without importing it."""
    return importlib.util.find_spec(package) is not None


def require_training() -> None:
    """Raise a CoConError that says what a run needs, if this system or installation lacks it."""
    system.require_posix("training")
    if (_PROJECT_ROOT / "cocon" / "program" / "workflow").is_file():
        raise CoConError(
            "this copy cannot train: git for Windows has checked its symbolic links out as text files",
            "clone the project again with the git of WSL, and install that clone",
        )
    if not is_installed("snakemake"):
        raise CoConError(
            "this installation cannot train: it lacks the package snakemake", _install_command("all")
        )


def require_slurm_executor() -> None:
    """Raise a CoConError that says how to install Snakemake's plugin for SLURM, if it is missing."""
    if not is_installed("snakemake_executor_plugin_slurm"):
        raise CoConError(
            "this profile needs Snakemake's plugin for SLURM, which is not installed",
            _install_command("slurm"),
        )


def how_to_install(package: str) -> str:
    """Return the command that installs a package of :data:`EXTRA_OF` and the rest of its extra."""
    if package in _WITHOUT_WHEEL:
        return _WITHOUT_WHEEL[package]
    return _install_command(EXTRA_OF[package])


def _install_command(extra: str) -> str:
    if (_PROJECT_ROOT / "pyproject.toml").exists():
        target = system.command_line([f".[{extra}]" if extra else "."])
        return f"pip install -e {target} in your clone of this project"
    # We do not know which wheel or git URL this package came from, so name the extra's requirements instead.
    return f"pip install {system.command_line(sorted(set(_requirements(extra))))}"


def _requirements(extra: str) -> Iterator[str]:
    """Yield the requirements of an extra, including those of the extras that it refers to."""
    for line in metadata.requires("cocon") or ():
        requirement, _, marker = line.partition(";")
        applies = marker.strip() == f'extra == "{extra}"' if extra else "extra ==" not in marker
        if not applies:
            continue
        if nested_extras := re.fullmatch(r"cocon\[(.+)\]", requirement.strip()):
            for nested_extra in nested_extras[1].split(","):
                yield from _requirements(nested_extra.strip())
        else:
            yield requirement.strip()


def missing_package(error: ModuleNotFoundError) -> CoConError | None:
    """Return an error that says how to install a missing package, or None if the failure is a bug."""
    package = (error.name or "").partition(".")[0]
    if package not in EXTRA_OF or is_installed(package):
        return None
    return CoConError(f"this needs the package {package}, which is not installed", how_to_install(package))


def failed_import(user: str, package: str, error: ImportError, install: str) -> tuple[str, str]:
    """Return a message and a hint for a failed import, naming the module that is really missing.

    Args:
        user: what needs the package.
        package: its name on the package index.
        error: what the import raised.
        install: how to install the package.
    """
    needs = f"{user} needs the package {package}"
    import_name = package.replace("-", "_")
    module = error.name if isinstance(error, ModuleNotFoundError) else None
    if module is None:
        return f"{needs}, which cannot be imported: {error}", install
    if module == import_name:
        return f"{needs}, which is not installed", install
    if module.startswith(f"{import_name}."):
        return f"{needs}, but the one that is installed lacks the module {module}", install
    hint = f"install it into the same environment, or {package} again: {install}"
    return f"{needs}, which needs the module {module}, which is not installed", _INSTALL.get(module, hint)
