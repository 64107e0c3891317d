"""Decides which public data sets a run downloads before it plans the other jobs.

It only downloads into the default folders. A path that the user has set may be a disk that is not
mounted, or a copy that others share. A copy that the user has gets only its lists.
"""

from collections.abc import Collection
from pathlib import Path

from cocon.config.schema import Config
from cocon.config.schema.datasets import PublicDataset
from cocon.datasets.public.get import has_own_copy, is_lacking
from cocon.datasets.public.local_copy import folder_of_lists
from cocon.datasets.registry import source
from cocon.workflow.project import Paths

#: targets that read the encoders of ``pretrain_on``, by the first word of their names
_EVALUATING = ("eval", "model", "ablation")


def read_by(config: Config, verb: str, dataset: str) -> list[str]:
    """Return the data sets whose videos the target ``<verb>_<dataset>`` reads, its own first."""
    names = [dataset, config.trained_on(dataset)] if verb in _EVALUATING else [dataset]
    return list(dict.fromkeys(map(config.owner_of_shards, names)))


def target_of(config: Config, file: str) -> tuple[str, str] | None:
    """Return verb and data set of the smallest target that needs the same videos as a result file.

    The answer is None for a file that needs no videos.
    """
    for dataset in config.datasets:
        folder = Paths(config).dataset(dataset)
        if file.startswith(f"{folder}/") and file != Paths(config).received(dataset):
            name = file.removeprefix(f"{folder}/")
            if name.startswith(("shards/", "manifest", "pretraining")):
                return "extract", dataset
            if name.startswith("export/"):
                return "pretrain", config.trained_on(dataset)
            return "pretrain" if name.startswith("pretrain/") else "eval", dataset
    return None


def has_begun(config: Config, dataset: str) -> bool:
    """Return whether a data set has any shards or tables yet."""
    folder = Path(Paths(config).dataset(dataset))
    return (folder / "shards").exists() or any(folder.glob("*.csv"))


def new_to(config: Config, verb: str, dataset: str) -> list[str]:
    """Return the public data sets that ``<verb>_<dataset>`` reads, and that have no results yet."""
    read = read_by(config, verb, dataset)
    return [name for name in read if config.datasets[name].published and not has_begun(config, name)]


def is_awaited(config: Config, dataset: str) -> bool:
    """Return whether a run that needs a data set downloads it.

    Videos that were deleted after their extraction stay away, since their frames are stored.
    """
    settings = config.datasets[dataset]
    if not isinstance(settings, PublicDataset) or settings.archives:
        return False
    download = source(settings.kind).download
    if download is None or not download.is_automatic:
        return False
    home = Path("data", settings.kind)
    if settings.lists != home / "lists" or has_begun(config, dataset):
        return False
    if any(p.is_symlink() and not p.exists() for p in (*home.parents, home, *home.glob("*"))):
        return False
    is_default = settings.videos == home / "videos"
    if not has_own_copy(settings):
        return is_default and is_lacking(settings)
    return (is_default or not settings.from_archives) and not folder_of_lists(settings, download.list_name)


def scope_of_download(config: Config, targets: Collection[str], dataset: str) -> list[str]:
    """Return the option that leaves a user's copy as it is, unless a target asks for its missing videos."""
    is_asked_for = f"get_{dataset}" in targets
    return ["--only-lists"] if has_own_copy(config.datasets[dataset]) and not is_asked_for else []
