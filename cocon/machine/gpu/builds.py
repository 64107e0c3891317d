"""Explains why torch cannot compute on a card, and which build of it fits the card and its driver."""

import shlex
import sys
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path

from cocon.machine.gpu.cards import Card

#: the release of torch that has the :data:`BUILDS`
TORCH = "2.13.0"
#: the CUDA of conda's builds that we ask for; they run on more drivers and cards than those for CUDA 13
CONDA_CUDA = "12.9"
#: the oldest driver by major version of CUDA: NVIDIA, "CUDA Compatibility", Minor Version Compatibility
DRIVERS = {11: 450, 12: 525, 13: 580}
#: lowest and highest compute capability by version of CUDA, for x86-64: PyTorch's RELEASE.md, "CUDA Support
#: Matrix". The first is the default build.
BUILDS = {(13, 0): (7.5, 12.9), (12, 6): (5.0, 9.9)}


def diagnose(card: Card, torch: str, cuda: str | None, error: str) -> tuple[str, str]:
    """Return why torch cannot compute on a card, and what to do about it.

    Args:
        card: as much as is known of it.
        torch: the version of torch.
        cuda: the version of CUDA that it was built for; None for a CPU build.
        error: what torch said.
    """
    needed = DRIVERS.get(int(cuda.partition(".")[0]), 0) if cuda else 0
    if "no kernel image" in error:
        kind = f"compute capability {card.capability}" if card.capability else "this card"
        return f"torch {torch} has no kernels for {kind}", _cure(card, cuda)
    if not cuda:
        return f"torch {torch} is a build without CUDA", _cure(card, cuda)
    if card.driver and _branch(card.driver) < needed:
        reason = f"its driver is {card.driver}, and torch {torch} with CUDA {cuda} needs {needed} or newer"
        return reason, _cure(card, cuda)
    if not card.driver:
        return f"NVIDIA's driver does not answer ({error})", install_driver(needed)
    return error, "look at `nvidia-smi` and CUDA_VISIBLE_DEVICES; after a driver update, restart the machine"


def install_driver(oldest: int = 0) -> str:
    """Return the cure for a card without a driver; ``oldest`` is the one that torch needs, if known."""
    return (
        f"install driver {oldest or max(DRIVERS.values())} or newer, so that `nvidia-smi` works; "
        "a container needs `docker run --gpus all` or `apptainer --nv`"
    )


def _branch(driver: str) -> int:
    """Return the major version of a driver."""
    return int(driver.partition(".")[0])


def _cure(card: Card, installed: str | None) -> str:
    """Say what to install: another build of torch if one runs with this driver, or else a driver."""
    if any(Path(sys.prefix, "conda-meta").glob("pytorch-[0-9]*.json")):
        return _cure_with_conda(card, installed)
    builds = [cuda for cuda, (low, high) in BUILDS.items() if low <= float(card.capability or low) <= high]
    if not builds:
        return f"torch {TORCH} has no build for this card; https://pytorch.org/get-started lists all builds"
    ready = [cuda for cuda in builds if not card.driver or _branch(card.driver) >= DRIVERS[cuda[0]]]
    major, minor = (ready or builds)[0]
    driver = f"update NVIDIA's driver to {DRIVERS[major]} or newer"
    if installed == f"{major}.{minor}":
        return driver
    build = f"cu{major}{minor}"
    install = f"`{_pip_install(build)} --index-url https://download.pytorch.org/whl/{build}`"
    if not card.driver:
        return f"{install}, which needs driver {DRIVERS[major]} or newer"
    return install if ready else f"{driver}, and {install}"


def _cure_with_conda(card: Card, installed: str | None) -> str:
    """Say what to do about conda's torch; pip must not replace it under the packages compiled against it."""
    if card.driver and _branch(card.driver) < DRIVERS[12]:
        return f"update NVIDIA's driver to {DRIVERS[12]} or newer"
    if installed == CONDA_CUDA:
        return "conda has no build for this card; name a Python that has one under `interpreters`"
    prefix = shlex.quote(sys.prefix)
    if Path(f"{sys.prefix}.yaml").exists():  # Snakemake keeps this file beside each environment of its own
        return f"delete {prefix}, and run the same command again, which creates it for CUDA {CONDA_CUDA}"
    install = f"conda install --prefix {prefix} -c conda-forge 'pytorch=*=cuda12*'"
    return f"`CONDA_OVERRIDE_CUDA={CONDA_CUDA} {install}`"


def _pip_install(build: str) -> str:
    """Return the command that installs another build; beside torchvision, of the same release."""
    try:
        pins = [f"{name}=={version(name).partition('+')[0]}+{build}" for name in ("torch", "torchvision")]
    except PackageNotFoundError:
        pins = [f"torch=={TORCH}+{build}"]
    return shlex.join([sys.executable, "-m", "pip", "install", *pins])
