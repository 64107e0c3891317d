"""Opens the files of settings that earlier releases have written, or that are copies of theirs."""

import copy
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from cocon.config import flat, merged, nested
from cocon.config.bundled import bundled_recipes
from cocon.config.keys_read import RUNNING, Document
from cocon.config.under_snakemake import as_snakemake_reads
from cocon.migrations import former_defaults
from cocon.migrations.correction import number
from cocon.registry.protocols import FRAMES, protocols_on

#: The keys that have left the schema, by their section. A star stands for any name.
RETIRED = {
    "": "release",
    "datasets.*": "legacy_pairing legacy_skeletons legacy_signals legacy_folders legacy_labels ranges "
    "all_formats from_picture budget_by_rows any_case",
    "recipes.*.extraction": "legacy_borders",
    "recipes.*.extraction.published": "legacy_networks own_processor",
    "recipes.*.evaluation": "legacy_classifier keep_views bootstrap",
}
#: The sections of a recipe that had keys of ``jobs``, with the jobs that have these now.
_MOVED = {
    "recipes.*.extraction": ["extract"],
    "recipes.*.pretraining": ["pretrain_stage1", "pretrain_stage2"],
    **{f"recipes.*.evaluation.{protocol}": ["finetune"] for protocol in protocols_on(FRAMES)},
    "recipes.*.evaluation.own.*": ["finetune"],
}
_OF_JOBS = RUNNING | {"max_failed_fraction"}


def without_retired(document: Mapping[str, Any]) -> Document:
    """Return settings in which no key is retired, and those of ``jobs`` stand there."""
    settings = copy.deepcopy(dict(document))
    for pattern, keys in RETIRED.items():
        for section in _sections(settings, pattern):
            for key in keys.split():
                section.pop(key, None)
    for section in _sections(settings, "datasets.*"):
        if section.get("series") == "first":
            del section["series"]
    jobs: Document = {}
    for pattern, names in _MOVED.items():
        for section in _sections(settings, pattern):
            if moved := {key: section.pop(key) for key in _OF_JOBS & section.keys()}:
                jobs = merged(jobs, dict.fromkeys(names, moved))
    return merged(settings, {"jobs": jobs}, settings) if jobs else settings


def _sections(document: Any, pattern: str) -> Iterator[dict[str, Any]]:
    """Yield the sections of a document whose dotted key matches a pattern."""
    if not isinstance(document, dict):
        return
    if not pattern:
        yield document
        return
    name, _, rest = pattern.partition(".")
    for key in list(document):
        if name in ("*", key):
            yield from _sections(document[key], rest)


def defaults_in_copy(path: Path) -> tuple[Document, set[str]] | None:
    """Tell our defaults from the user's changes in a copy of a file that named its ``release``.

    Returns:
        The defaults of the keys that its recipes have, by recipe, and the dotted keys that still have these
        values; None for any other file.
    """
    document = as_snakemake_reads(path)
    try:
        release = document["release"]
        number(release)
        written = flat(document["recipes"])
    except (KeyError, ValueError, TypeError, AttributeError):
        return None
    recipes = bundled_recipes()
    shipped = flat({name: former_defaults.recipe_of(release, name, recipes[name]) for name in recipes})
    defaults = {key: value for key, value in shipped.items() if key in written}
    return nested(defaults), {key for key, value in defaults.items() if written[key] == value}


def is_of_this_fit(
    path: Path, recipe: str | None, published_models: Sequence[str] | None, overrides: Mapping[str, Any]
) -> bool:
    """Return whether ``fit`` of a release up to 0.19.0 has written a file for a call with these arguments."""
    if not path.exists():
        return False
    text = path.read_text(encoding="utf-8")
    document = as_snakemake_reads(path)
    section = document["datasets"]["videos"]
    if recipe not in (None, section["recipe"]) or merged(document, overrides) != document:
        return False
    if published_models is not None and list(published_models) != section.get("published_models", []):
        return False
    # From 0.9.0 on, the comments tell what the call has named.
    if "You have named the recipe." in text and not recipe:
        return False
    if "You have named the pretrained models." in text and published_models is None:
        return False
    comments = text.partition("These come from the call of `fit`.\n")[2].splitlines()
    named = {line.split()[1] for line in comments if line.startswith("#     ")} - {"shards"}
    return all(any(f".{key}".endswith(f".{name}") for key in flat(overrides)) for name in named)
