"""Finds and records the release that the results of a data set were made with.

``<results>/<data set>/defaults.yaml`` names it, as a lock file does for packages. Without that file, the
current release applies. Results of 0.1.0 and 0.2.0 never had the file, and are recognised by their table of
videos.
"""

from pathlib import Path

import yaml

from cocon.config.schema import Config
from cocon.errors import CoConError
from cocon.files import write_text
from cocon.versions import __version__

FILE = "defaults.yaml"
#: The automatic choices for a new project, each with the first release that made it.
_CHOSEN_SINCE = {
    "use_unlabelled": "0.6.0",
    "subjects": "0.6.0",
    "recipe": "0.7.0",
    "published_models": "0.7.0",
    "mask": "0.8.0",
    "time_step": "0.8.0",
    "crops": "0.9.0",
    "motifs": "0.10.0",
    "extra_views": "0.10.0",
    "backends": "0.10.0",
    "time_step_of_signals": "0.11.0",
    "grey_levels": "0.12.0",
    "clips_of_signals": "0.12.0",
    "video_model": "0.13.0",
    "ensemble_untrained": "0.13.0",
    "timestamps": "0.13.0",
    "float16": "0.13.0",
    "follow_folders": "0.14.0",
    "published_teachers": "0.15.0",
    "batches_in_training": "0.15.0",
    "mobilenet": "0.16.0",
}


def number(release: str) -> tuple[int, ...]:
    """Convert a version to a tuple of integers, by which 0.10.0 sorts after 0.9.0."""
    return tuple(map(int, str(release).split(".")))


def is_chosen(what: str, folder: Path) -> bool:
    """Return whether the release of the results in a folder makes an automatic choice.

    ``fit`` writes its settings at every call. A choice from a later release would change them, and the
    results would be computed again.
    """
    return number(release_of(folder)) >= number(_CHOSEN_SINCE[what])


def has_comparable_plugins(release: str | None) -> bool:
    """Return whether a release's fingerprints of plugins are of the same statements as today's."""
    return release != "0.12.0"


def release_of(folder: Path) -> str:
    """Return the release whose defaults apply to the results in a data set's folder.

    Raises:
        CoConError: the file that names it is damaged.
    """
    file = folder / FILE
    if file.is_file():
        try:
            release = yaml.safe_load(file.read_text(encoding="utf-8"))["release"]
            number(release)
        except (yaml.YAMLError, UnicodeDecodeError, TypeError, KeyError, ValueError, AttributeError):
            raise CoConError(
                f"{file} does not name a release",
                "write `release: 0.2.0`, or delete it to use the current defaults",
            ) from None
        return str(release)
    if (folder / "made").is_dir():  # records came after 0.2.0
        return __version__
    for table in _tables(folder):
        with table.open(encoding="utf-8", errors="replace") as lines:
            if header := lines.readline().strip():  # 0.1.0 did not note when a file was changed
                return "0.2.0" if "modified" in header.split(",") else "0.1.0"
    return __version__


def _tables(folder: Path) -> list[Path]:
    """Return the tables of videos among the results. Before an evaluation there may be no manifest."""
    patterns = ("manifest*.csv", "pretraining*.csv", "logs/extract/*.videos.csv")
    return [table for pattern in patterns for table in sorted(folder.glob(pattern))]


def keep_release(folder: Path, release: str = __version__) -> None:
    """Record the release of the results in a folder, unless one is recorded already."""
    if not (folder / FILE).exists():
        write_text(
            folder / FILE,
            "# The release whose defaults these results were made with: they count for unset keys.\n"
            f"# Delete this file to take the defaults of today.\nrelease: {release}\n",
        )


def release_for(config: Config, dataset: str) -> str:
    """Return the release of a data set. A new one inherits that of the shards or encoders that it reads."""
    names = (dataset, config.owner_of_shards(dataset), config.trained_on(dataset))
    folders = [config.results / name for name in names]
    begun = (folder for folder in folders if (folder / FILE).exists() or _tables(folder))
    return release_of(next(begun, folders[0]))
