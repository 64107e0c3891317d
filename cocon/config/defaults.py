"""Defaults that changed from one release to another: a project keeps those that it was made with.

``<results>/<data set>/defaults.yaml`` names the release whose defaults count for the keys that nobody has
set, as a lock file does for packages. A new data set gets the defaults of today; without the file, so does an
old one. Results of 0.1.0 and 0.2.0 have no such file: their table of videos tells.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from cocon.config.differences import defaults_of, flat
from cocon.config.reading import Location, read_file
from cocon.config.schema import Config, Recipe
from cocon.errors import CoConError, ConfigError
from cocon.files import atomic_path
from cocon.text.tables import read_text
from cocon.versions import __version__

FILE = "defaults.yaml"
#: begins a comment in config.yaml: the line's value is the program's choice, not the user's
MARK = "# default since "
_UNSET = object()


@dataclass(frozen=True)
class Former:
    """A default that was another one.

    Attributes:
        until: the last release that had it.
        key: of a recipe.
        value: that it had.
        now: of a key that the recipes of config.yaml set, its value there; None: it is the default of all.
    """

    until: str
    key: str
    value: Any
    now: Any = None

    def counts(self, found: Any, marked: bool) -> bool:
        """Whether nobody but the program has set what a recipe has, in a line with :data:`MARK` or not."""
        return found is _UNSET if self.now is None else marked and found == self.now


#: Who changes a default, or a value of a recipe in config.yaml, adds a line: until the release before.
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
    Former("0.2.0", "evaluation.pretrainings", ["random", "cmc_sync"], now=["random", "cmc_sync"]),
    Former("0.3.0", "evaluation.pretrainings", ["random", "cmc"], now=["random", "cmc_sync"]),
    Former("0.3.0", "extraction.brighten", False, now=True),
    Former("0.3.0", "pretraining.loss.earned", 0.0, now=20.0),
    Former("0.3.0", "pretraining.optimiser", "adam", now="muon"),
    Former("0.3.0", "pretraining.stage2.steps", 500, now=350),
)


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
    return __version__ if (folder / "made").is_dir() else _release_by_table(folder)


def _release_by_table(folder: Path) -> str:
    """The release that wrote a data set's table of videos: 0.1.0 did not note when a file was changed."""
    for table in _tables(folder):
        with table.open(encoding="utf-8", errors="replace") as lines:
            if header := lines.readline().strip():
                return "0.2.0" if "modified" in header.split(",") else "0.1.0"
    return __version__


def _tables(folder: Path) -> Iterator[Path]:
    """The tables of videos among results; a project that is not evaluated yet may have no manifest."""
    for pattern in ("manifest*.csv", "pretraining*.csv", "logs/extract/*.videos.csv"):
        yield from sorted(folder.glob(pattern))


def keep_release(folder: Path, release: str = __version__) -> None:
    """Note the release whose defaults count, unless it is noted."""
    if not (folder / FILE).exists():
        with atomic_path(folder / FILE) as temporary:
            temporary.write_text(
                "# The release whose defaults these results were made with: they count for unset keys.\n"
                f"# Delete this file to take the defaults of today.\nrelease: {release}\n",
                encoding="utf-8",
            )


def release_for(config: Config, dataset: str) -> str:
    """The release whose defaults count for a data set; a new one follows the shards or encoders it reads."""
    names = (dataset, config.owner_of_shards(dataset), config.trained_on(dataset))
    folders = [config.results / name for name in names]
    begun = (folder for folder in folders if (folder / FILE).exists() or any(_tables(folder)))
    return release_of(next(begun, folders[0]))


def with_kept_defaults(config: Config, files: Sequence[Path] = ()) -> Config:
    """The configuration; :meth:`Config.recipe_of` then has the defaults that each data set was made with.

    Args:
        config: with the defaults of today.
        files: that it was read from, the last one on top.
    """
    older = {name: found for name in config.datasets if (found := release_for(config, name)) != __version__}
    marked = _marked(files) if older else set()
    for name, release in older.items():
        recipe = config.datasets[name].recipe
        keys = {".".join(map(str, place[2:])) for place in marked if place[:2] == ("recipes", recipe)}
        if changes := dict(_kept(config.recipes[recipe], release, keys)):
            config.keep_recipe(name, with_values(config.recipes[recipe], changes))
    return config


def _marked(files: Sequence[Path]) -> set[Location]:
    """The keys whose value comes from a line with :data:`MARK`, directly or by an alias."""
    lines: dict[Location, str] = {}
    for file in files:
        text = dict(enumerate(read_text(file, ConfigError).splitlines(), 1))
        lines |= {place: text.get(number, "") for place, number in read_file(file, str(file))[1].items()}
    return {place for place, line in lines.items() if MARK in line}


def recipe_of_release(release: str) -> Recipe:
    """All defaults of a release."""
    return with_values(Recipe(), dict(_kept(Recipe(), release)))


def kept_keys(config: Config, dataset: str) -> dict[str, tuple[Any, Any]]:
    """The keys of a data set's recipe that keep a former default: that one, and the one of today."""
    recipe, own = config.recipes[config.datasets[dataset].recipe], config.recipe_of(dataset)
    kept, today = defaults_of(own), defaults_of(recipe)
    keys = (former.key for former in FORMER)
    return {key: (kept[key], today[key]) for key in keys if kept.get(key) != today.get(key)}


def _kept(recipe: Recipe, release: str, marked: Collection[str] = ()) -> Iterator[tuple[str, Any]]:
    """The former defaults that count for a recipe; where one changed twice, that of the release."""
    values = flat(recipe.model_dump(mode="json", by_alias=True, exclude_unset=True))
    seen = set()
    for former in sorted(FORMER, key=lambda each: _number(each.until)):
        if former.key in seen or _number(former.until) < _number(release):
            continue
        if former.counts(values.get(former.key, _UNSET), former.key in marked):
            seen.add(former.key)
            yield former.key, former.value


def with_values(recipe: Recipe, values: Mapping[str, Any]) -> Recipe:
    """The recipe with other values of some keys, given as ``section.key``."""
    document = recipe.model_dump(mode="json", by_alias=True, exclude_unset=True)
    for path, value in values.items():
        *parents, key = path.split(".")
        section = document
        for parent in parents:
            section = section.setdefault(parent, {})
        section[key] = value
    return Recipe.model_validate(document)


def _number(release: str) -> tuple[int, ...]:
    return tuple(map(int, str(release).split(".")))
