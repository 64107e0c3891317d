"""Takes the keys that have left the schema out of settings, and names them."""

import copy
from collections.abc import Iterator, Mapping
from typing import Any

from cocon.config.keys_read import RUNNING, Document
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
#: The sections of a recipe that had keys of ``jobs``, with the section that has these now.
_MOVED = {
    "recipes.*.extraction": "jobs.extract",
    "recipes.*.pretraining": "jobs.pretrain_stage1 and jobs.pretrain_stage2",
    **{f"recipes.*.evaluation.{protocol}": "jobs.finetune" for protocol in protocols_on(FRAMES)},
    "recipes.*.evaluation.own.*": "jobs.finetune",
}
_OF_JOBS = RUNNING | {"max_failed_fraction"}
_DELETE = "delete it"


def without_retired(document: Mapping[str, Any]) -> Document:
    """Return settings in which no key is retired."""
    settings = copy.deepcopy(dict(document))
    for _, section, key, _ in _retired_in(settings):
        section.pop(key, None)  # an anchor of YAML may stand for a section twice
    return settings


def notices_of_retired(document: Mapping[str, Any]) -> list[str]:
    """Return a line for each retired key among some settings."""
    return [
        f"{prefix}{key} is of an earlier release, and has no effect; {advice}"
        for prefix, _, key, advice in _retired_in(dict(document))
    ]


def _retired_in(settings: Document) -> Iterator[tuple[str, Document, str, str]]:
    """Yield each retired key: the dotted prefix of its section, that section, its name, and what to do."""
    for pattern, keys in RETIRED.items():
        for prefix, section in _sections(settings, pattern):
            yield from ((prefix, section, key, _DELETE) for key in keys.split() if key in section)
    for prefix, section in _sections(settings, "datasets.*"):
        if section.get("series") == "first":
            yield prefix, section, "series", _DELETE
    for pattern, place in _MOVED.items():
        for prefix, section in _sections(settings, pattern):
            for key in sorted(_OF_JOBS & section.keys()):
                yield prefix, section, key, f"move it to {place}"


def _sections(document: Any, pattern: str, prefix: str = "") -> Iterator[tuple[str, Document]]:
    """Yield the sections of a document whose dotted key matches a pattern, each after its prefix."""
    if not isinstance(document, dict):
        return
    if not pattern:
        yield prefix, document
        return
    name, _, rest = pattern.partition(".")
    for key in list(document):
        if name in ("*", key):
            yield from _sections(document[key], rest, f"{prefix}{key}.")
