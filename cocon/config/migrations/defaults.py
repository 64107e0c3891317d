"""Opens the defaults of a data set that an earlier release has begun.

In 0.20.0 their file named that release as ``corrected_up_to``, and no corrections. Up to 0.19.0 it only named
the ``release`` with which the data set began. The results of 0.1.0 and 0.2.0 have no such file, and are
recognised by their table of videos.
"""

from contextlib import suppress
from pathlib import Path

from cocon.config import flat, merged, nested
from cocon.config.keys_read import Document, defaults_of
from cocon.config.migrations import former_defaults
from cocon.config.migrations.settings import without_retired
from cocon.config.schema import Config, FolderDataset, Hmdb51Dataset
from cocon.files import read_json, write_text
from cocon.migrations.releases import number
from cocon.registry.protocols import STEP
from cocon.registry.views import WHOLE

#: It counts for results whose file was deleted. That gives them today's defaults, and undoes no correction.
_LAST_WITHOUT_CORRECTIONS = "0.19.0"


def has_only_a_release(stored: Document) -> bool:
    """Return whether the content of a file is of a release that did not store the defaults themselves."""
    return "release" in stored


def named_release(stored: Document) -> str | None:
    """Return the release that the content of a file names."""
    return stored.get("corrected_up_to") or stored.get("release")


def former_release(stored: Document, folder: Path) -> str | None:
    """Return the release of a folder's results, given the content of their file; None if there are none."""
    release = named_release(stored) or _release_by_tables(folder)
    return release or (_LAST_WITHOUT_CORRECTIONS if (folder / "made").is_dir() else None)


def unstored_defaults(stored: Document, folder: Path, config: Config, dataset: str) -> Document | None:
    """Return the defaults of results whose file lacks them, or None if the current ones apply."""
    release = stored.get("release") or _release_by_tables(folder)
    return _of_release(release, config, dataset) if release else None


def without_retired_defaults(stored: Document) -> Document:
    """Return the sections of stored defaults without retired keys. A missing one raises ``KeyError``."""
    return {
        "recipes": without_retired({"recipes": stored["recipes"]})["recipes"],
        "recipe_keys": without_retired({"recipes": {"": stored["recipe_keys"]}})["recipes"][""],
        "dataset_keys": without_retired({"datasets": {"": stored["dataset_keys"]}})["datasets"][""],
    }


def name_first_release(file: Path) -> None:
    """Write down the release of results that are only recognised as long as they have no records."""
    if not file.exists() and (release := _release_by_tables(file.parent)):
        write_text(file, f"release: {release}\n")


def _release_by_tables(folder: Path) -> str | None:
    """Return 0.1.0 or 0.2.0 for results that have a table of videos but no records, and otherwise None."""
    if (folder / "made").is_dir():
        return None
    for pattern in ("manifest*.csv", "pretraining*.csv", "logs/extract/*.videos.csv"):
        for table in sorted(folder.glob(pattern)):
            with table.open(encoding="utf-8", errors="replace") as lines:
                if header := lines.readline().strip():  # 0.1.0 did not note when a file was changed
                    return "0.2.0" if "modified" in header.split(",") else "0.1.0"
    return None


def _of_release(release: str, config: Config, dataset: str) -> Document:
    """Return the defaults that a release would have stored for a data set."""
    names = list(config.default_recipes)
    section = config.datasets.get(dataset)
    if section:
        linked = [other for name, other in config.datasets.items() if _reads(config, name, dataset)]
        names = [name for name in names if any(other.recipe == name for other in (section, *linked))]
    recipes = {name: former_defaults.recipe_of(release, name, config.default_recipes[name]) for name in names}
    if section and number(release) <= (0, 9, 0) and _was_read_alone(config, dataset, recipes):
        recipes[section.recipe] = {}
    dataset_keys = {}
    if isinstance(section, FolderDataset) and section.untrimmed:
        if section.in_place_of_videos and number(release) <= (0, 10, 0):  # the step did not follow the labels
            step = {section.recipe: {"evaluation": {"time_step": STEP}}}
            recipes = merged(step, recipes)
        if config.recipe_of(dataset).clip.follows == "pose" and number(release) <= (0, 8, 0):
            dataset_keys["extra_views"] = [
                WHOLE[view] for view in config.views_of(dataset).of_video if view in WHOLE
            ]
    recipe_keys = former_defaults.schema_of(release)
    if section and not _keeps_pose_network(config, dataset):
        recipe_keys.pop(former_defaults.POSE_NETWORK, None)
    return {
        "recipes": recipes,
        "recipe_keys": nested(recipe_keys),
        "dataset_keys": dataset_keys,
    }


def _keeps_pose_network(config: Config, dataset: str) -> bool:
    """Return whether a data set stays with MMPose's former default, which has learned a part of HMDB51.

    HMDB51 gives it up, and so do the data sets that share encoders with it, which need like views. These only
    keep it for finished poses while HMDB51 has none.
    """
    source = config.trained_on(dataset)
    linked = [name for name in config.datasets if config.trained_on(name) == source]
    of_hmdb51 = [name for name in linked if isinstance(config.datasets[name], Hmdb51Dataset)]
    if not of_hmdb51:
        return True
    with_poses = [name for name in linked if _has_poses(config.results / config.owner_of_shards(name))]
    return bool(with_poses) and set(with_poses).isdisjoint(of_hmdb51)


def _has_poses(folder: Path) -> bool:
    # Shards in a bucket leave only their records here.
    return (folder / "shards/pose").exists() or (folder / "made/shards/pose").exists()


def _was_read_alone(config: Config, dataset: str, recipes: Document) -> bool:
    """Return whether the shards of a data set were made without our recipe of the same name as its own.

    Up to 0.9.0, ``snakemake --configfile`` outside a clone took a file with recipes for all settings.
    """
    name = config.datasets[dataset].recipe
    users_keys = config.users_values(name).keys()
    ours = {key: value for key, value in flat(recipes.get(name, {})).items() if key not in users_keys}
    recorded: Document = {}
    for record in (config.results / dataset).glob("made/shards/*/00000.h5.json"):
        with suppress(OSError, ValueError):
            recorded |= flat(read_json(record).get("with", {}))
    usual = defaults_of()
    telling = [key for key in ours.keys() & recorded.keys() if ours[key] != usual.get(key)]
    return bool(telling) and all(recorded[key] == usual.get(key) for key in telling)


def _reads(config: Config, reader: str, dataset: str) -> bool:
    """Return whether the recipe of a data set must fit the shards or the encoders of another."""
    if config.datasets[reader].based_on:  # the recipe of its base fits the shards
        return dataset == config.trained_on(reader)
    return dataset in (config.owner_of_shards(reader), config.trained_on(reader))
