"""Which public data sets a run downloads by itself, before it plans the rest.

Only into the folders of the shipped configuration: a path that a user has set may be a disk that is not
mounted, or a copy that others share.
"""

from pathlib import Path

from cocon.config.schema import Config, Hmdb51Dataset, Ucf101Dataset
from cocon.datasets.public.get import is_lacking
from cocon.workflow.project import Paths

#: targets that read the encoders of ``pretrain_on``, by the first word of their names
_EVALUATING = ("eval", "model", "ablation")


def read_by(config: Config, verb: str, dataset: str) -> list[str]:
    """The data sets whose videos the target ``<verb>_<dataset>`` reads, its own first."""
    names = [dataset, config.trained_on(dataset)] if verb in _EVALUATING else [dataset]
    return list(dict.fromkeys(map(config.owner_of_shards, names)))


def target_of(config: Config, file: str) -> tuple[str, str] | None:
    """Verb and data set of the smallest target that reads the same videos as a result; None: of no videos."""
    for dataset in config.datasets:
        folder = Paths(config).dataset(dataset)
        if file.startswith(f"{folder}/") and file != Paths(config).received(dataset):
            name = file.removeprefix(f"{folder}/")
            if name.startswith(("shards/", "manifest", "pretraining")):
                return "extract", dataset
            return "pretrain" if name.startswith(("pretrain/", "export/")) else "eval", dataset
    return None


def has_begun(config: Config, dataset: str) -> bool:
    """Whether anything was made of a data set's videos."""
    folder = Path(Paths(config).dataset(dataset))
    return (folder / "shards").exists() or any(folder.glob("*.csv"))


def new_to(config: Config, verb: str, dataset: str) -> list[str]:
    """The public data sets that a target reads, and of which nothing is made yet."""
    read = read_by(config, verb, dataset)
    return [name for name in read if config.datasets[name].published and not has_begun(config, name)]


def is_awaited(config: Config, dataset: str) -> bool:
    """Whether a run that needs a data set downloads it; never Kinetics, with its 380 GB.

    Videos that were deleted after their extraction are not: new files would repeat all that was made of them.
    """
    settings = config.datasets[dataset]
    if not isinstance(settings, Hmdb51Dataset | Ucf101Dataset) or settings.archives:
        return False
    home = Path("data", settings.kind)
    if (settings.videos, settings.lists) != (home / "videos", home / "lists"):
        return False
    leads_nowhere = any(p.is_symlink() and not p.exists() for p in (*home.parents, home, *home.glob("*")))
    return not leads_nowhere and not has_begun(config, dataset) and is_lacking(settings)
