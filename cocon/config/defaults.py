"""Defaults that changed from one release to another: a project keeps those that it was made with.

``<results>/<data set>/defaults.yaml`` names the release whose defaults count for the keys that nobody has
set, as a lock file does for packages. A new data set gets the defaults of today; without the file, so does an
old one. Results of 0.1.0 and 0.2.0 have no such file: their table of videos tells.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from cocon.config import flat, merged
from cocon.config.reading import read_file
from cocon.config.schema import Config, FolderDataset, Recipe
from cocon.errors import CoConError, ConfigError
from cocon.files import write_text
from cocon.text.tables import read_text
from cocon.versions import __version__

FILE = "defaults.yaml"
#: begins a comment in config.yaml: the line's value is the program's choice, not the user's
MARK = "# default since "


@dataclass(frozen=True)
class Former:
    """The default that a key had in earlier releases.

    Attributes:
        until: the last release that had it.
        key: of a recipe.
        value: that it had.
        now: if recipes of config.yaml set the key, its next value there; None: it is a default of all.
    """

    until: str
    key: str
    value: Any
    now: Any = None


#: Who changes a default, or a value of a recipe in config.yaml, adds a last line: until the release before.
FORMER: tuple[Former, ...] = (
    Former("0.1.0", "extraction.rgb.codec", "dct"),
    Former("0.1.0", "extraction.mask.backend", "blazepose"),
    Former("0.1.0", "extraction.pose.backend", "blazepose"),
    Former("0.2.0", "extraction.fps", 0.0, now=10.0),
    Former("0.2.0", "extraction.rgb.codec", "dct", now="jpeg"),
    Former("0.2.0", "clip.stride", 3, now=1),
    Former("0.2.0", "evaluation.ensemble_views", "all", now="best"),
    Former("0.2.0", "evaluation.retrieval.standardise", False, now=True),
    Former("0.2.0", "evaluation.pretrainings", ["random", "cmc_sync"], now=["random", "cmc"]),
    Former("0.2.0", "evaluation.finetune_pretrainings", ["random", "cmc_sync"], now=["random", "cmc"]),
    Former("0.2.0", "pretraining.loss.cooperation", 10.0, now=1.0),
    Former("0.2.0", "pretraining.augmentation.flow_flip", 0.0, now=0.5),
    Former("0.2.0", "pretraining.augmentation.mask_flip", 0.0, now=0.5),
    Former("0.2.0", "pretraining.augmentation.pose_flip", 0.0, now=0.5),
    Former("0.2.0", "extraction.mask.selfie.movenet.score", 0.2),
    Former("0.2.0", "extraction.pose.movenet.score", 0.2),
    Former("0.3.0", "evaluation.pretrainings", ["random", "cmc"], now=["random", "cmc_sync"]),
    Former("0.3.0", "extraction.brighten", False, now=True),
    Former("0.3.0", "pretraining.loss.earned", 0.0, now=20.0),
    Former("0.3.0", "pretraining.optimiser", "adam", now="muon"),
    Former("0.3.0", "pretraining.stage2.steps", 500, now=350),
    Former("0.4.0", "extraction.as_displayed", False, now=True),
    Former("0.4.0", "extraction.flow.reference_fps", 0.0, now=30.0),
    Former("0.4.0", "extraction.rgb.short_side", 52, now=96),
    Former("0.4.0", "extraction.flow.short_side", 52, now=96),
    Former("0.4.0", "extraction.flow.bound", 4.0, now=8.0),
    Former("0.4.0", "extraction.mask.short_side", 36, now=72),
    Former("0.4.0", "clip.framing", "centre", now="persons"),
    Former("0.4.0", "clip.pooling", "plain", now="temporal"),
    Former("0.4.0", "network.keypoint_encoder", False, now=True),
    Former("0.4.0", "pretraining.stage2.min_epochs", 0, now=8),
    Former("0.4.0", "pretraining.decoupled_weight_decay", False, now=True),
    Former("0.4.0", "evaluation.skeleton", False, now=True),
    Former("0.4.0", "evaluation.ensemble_views", "best", now="weighted"),
    Former("0.4.0", "extraction.fps", 10.0, now=5.0),
    Former("0.4.0", "clip.blocks", 8, now=4),
    Former("0.4.0", "pretraining.stage2.steps", 350, now=200),
    Former("0.5.0", "extraction.published.own_processor", False),
    Former("0.5.0", "evaluation.self_training", False, now=True),
    Former("0.5.0", "evaluation.cheapest_views", False, now=True),
    Former("0.5.0", "extraction.skip_unchanged", False, now=True),
    Former("0.5.0", "extraction.scale_early", False, now=True),
    Former("0.5.0", "extraction.published.halve_short", False, now=True),
    Former("0.5.0", "extraction.mask.selfie.movenet.follow", False, now=True),
    Former("0.5.0", "extraction.pose.movenet.follow", False, now=True),
    Former("0.6.0", "evaluation.keep_views", False, now=True),
)
#: keys of a data set of own videos, with the values that list videos as the releases up to one do
FORMER_LISTING: dict[str, dict[str, bool]] = {
    "0.4.0": {"ranges": False, "all_formats": False, "literal_labels": True},
    "0.5.0": {"from_picture": True},
    "0.6.0": {"budget_by_rows": True},
}


def release_of(folder: Path) -> str:
    """The release whose defaults count for the results of a data set, in their folder.

    Raises:
        CoConError: the file that names it is damaged.
    """
    file = folder / FILE
    if file.is_file():
        try:
            release = yaml.safe_load(file.read_text(encoding="utf-8"))["release"]
            _number(release)
        except (yaml.YAMLError, UnicodeDecodeError, TypeError, KeyError, ValueError, AttributeError):
            raise CoConError(
                f"{file} does not name a release",
                "write `release: 0.2.0`, or delete it to take the defaults of today",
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
    """The tables of videos among results; a project that is not evaluated yet may have no manifest."""
    patterns = ("manifest*.csv", "pretraining*.csv", "logs/extract/*.videos.csv")
    return [table for pattern in patterns for table in sorted(folder.glob(pattern))]


def keep_release(folder: Path, release: str = __version__) -> None:
    """Note the release whose defaults count, unless it is noted."""
    if not (folder / FILE).exists():
        write_text(
            folder / FILE,
            "# The release whose defaults these results were made with: they count for unset keys.\n"
            f"# Delete this file to take the defaults of today.\nrelease: {release}\n",
        )


def release_for(config: Config, dataset: str) -> str:
    """The release whose defaults count for a data set; a new one follows the shards or encoders it reads."""
    names = (dataset, config.owner_of_shards(dataset), config.trained_on(dataset))
    folders = [config.results / name for name in names]
    begun = (folder for folder in folders if (folder / FILE).exists() or _tables(folder))
    return release_of(next(begun, folders[0]))


def with_kept_defaults(config: Config, files: Sequence[Path] = ()) -> Config:
    """The configuration; :meth:`Config.recipe_of` then has the defaults that each data set was made with.

    Args:
        config: with the defaults of today.
        files: that it was read from, the last one on top.
    """
    older = {name: found for name in config.datasets if (found := release_for(config, name)) != __version__}
    marked = _marked(files) if older else {}
    for name, release in older.items():
        recipe = config.datasets[name].recipe
        keys = {key.removeprefix(f"recipes.{recipe}."): since for key, since in marked.items()}
        config.keep_recipe(name, _as_of(release, config.recipes[recipe], keys))
        section = config.datasets[name]
        if isinstance(section, FolderDataset):
            former = (keys for until, keys in FORMER_LISTING.items() if _number(release) <= _number(until))
            unset = {k: v for keys in former for k, v in keys.items() if k not in section.model_fields_set}
            config.datasets[name] = section.model_copy(update=unset)
    return config


def _marked(files: Sequence[Path]) -> dict[str, str]:
    """By dotted key, the release after :data:`MARK` in the line that gives its value, also by an alias."""
    lines: dict[str, str] = {}
    for file in files:
        text = dict(enumerate(read_text(file, ConfigError).splitlines(), 1))
        lines |= {key: text.get(number, "") for key, number in read_file(file, str(file))[1].items()}
    return {
        key: found[1] for key, line in lines.items() if (found := re.search(rf"{MARK}(\d+(\.\d+)*)", line))
    }


def _as_of(release: str, recipe: Recipe, marked: Mapping[str, str] | None = None) -> Recipe:
    """A recipe with the former defaults of a release, where nobody but the program has set a key."""
    document = recipe.model_dump(mode="json", by_alias=True, exclude_unset=True)
    given = flat(document)
    for former in reversed(FORMER):  # a default that changed twice is taken back step by step
        key, change, until = former.key, former.value, _number(former.until)
        if former.now is None:
            is_default = key not in given
        else:  # a value behind an older mark is the user's, even if it equals a later default
            since = _number((marked or {}).get(key, "0"))
            is_default = since > until and flat(document).get(key) == former.now
        if is_default and _number(release) <= until:
            for name in reversed(key.split(".")):
                change = {name: change}
            document = merged(document, change)
    return Recipe.model_validate(document)


def recipe_of_release(release: str) -> Recipe:
    """All defaults of a release."""
    return _as_of(release, Recipe())


def defaults_of(recipe: Recipe | None = None) -> dict[str, Any]:
    """The values of a recipe by their dotted keys; without one, all defaults."""
    return flat((recipe or Recipe()).model_dump(mode="json", by_alias=True))


def kept_keys(config: Config, dataset: str) -> dict[str, tuple[Any, Any]]:
    """The keys of a data set's recipe that keep a former default: that one, and the one of today."""
    kept, today = (defaults_of(config.recipe_of(dataset, kept_defaults=keep)) for keep in (True, False))
    # A switch that is off may be left out of a document.
    values = {former.key: (kept.get(former.key, False), today.get(former.key, False)) for former in FORMER}
    return {key: pair for key, pair in values.items() if pair[0] != pair[1]}


def _number(release: str) -> tuple[int, ...]:
    return tuple(map(int, str(release).split(".")))
