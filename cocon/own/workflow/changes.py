"""Says what has happened to the files of a data set since its last run."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence

from cocon.datasets.findings import named
from cocon.datasets.known.files import KnownFile
from cocon.datasets.known.recognition import SeenFile
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, VALIDATION
from cocon.own.folder.class_names import renamed_classes
from cocon.own.known.comparison import Comparison, Pair
from cocon.text.words import counted

_SET_ASIDE = "set aside"
_PURPOSES = {
    TRAIN: "to train",
    VALIDATION: "to validate",
    TEST: "to test",
    _SET_ASIDE: "set aside for the test",
    UNUSED: "unused",
}

_Change = tuple[str, Sequence[str]]
"""What has happened, and to which clips or recordings."""


def changes_since_last_run(comparison: Comparison) -> list[str]:
    """Return a phrase for each kind of change."""
    settings = comparison.settings
    pairs = comparison.pairs
    noun = "recording" if settings.untrimmed else "clip"
    phrases = []
    if new := comparison.new:
        set_aside = set(comparison.today.set_aside)
        roles = Counter(
            _SET_ASIDE if known.use.role == TRAIN and known.id in set_aside else known.use.role
            for known in new
        )
        purposes = ", ".join(f"{roles[role]:,} {text}" for role, text in _PURPOSES.items() if roles[role])
        phrases.append(f"{counted(len(new), f'new {noun}')} ({purposes}): {named(known.id for known in new)}")
    if gone := comparison.gone:
        phrases.append(f"{counted(len(gone), noun)} gone: {named(known.id for known in gone)}")
    classes = set(map(_label, comparison.today.last))
    renamed = {}
    if not settings.is_multi_label:  # a combination of labels is no class
        renamed = renamed_classes(((_label(then), _label(now)) for then, now in pairs), classes)
    phrases += [f"the class '{label}' is now '{new_label}'" for label, new_label in renamed.items()]

    changes = list(_of_files(pairs, renamed))
    if comparison.knows_former_rows:
        changes += _of_rows(pairs, renamed)
    return phrases + [f"{counted(len(ids), noun)} {change}: {named(ids)}" for change, ids in changes if ids]


def _label(known: KnownFile) -> str:
    """Return the label of a whole file, or "" if it has none, or has events."""
    return "" if known.use.times else ", ".join(known.use.labels)


def _has_new_content(then: SeenFile, now: SeenFile) -> bool:
    return then.content != now.content and (
        bool(then.content) or bool(then.modified and then.size != now.size)
    )


def _of_files(pairs: Sequence[Pair], renamed: Mapping[str, str]) -> Iterator[_Change]:
    moved = []
    for then, now in pairs:
        if then.file.video != now.file.video and renamed.get(_label(then)) != _label(now):
            old, new = (then.file.video, now.file.video) if then.id == now.id else (then.id, now.id)
            moved.append(f"{old} to {new}")
    yield "moved or renamed", moved
    yield "with new content", [now.id for then, now in pairs if _has_new_content(then.file, now.file)]


def _of_rows(pairs: Sequence[Pair], renamed: Mapping[str, str]) -> Iterator[_Change]:
    relabelled = [now for then, now in pairs if renamed.get(_label(then), _label(then)) != _label(now)]
    yield "with a different label", [f"{now.id} ({_label(now) or 'none'})" for now in relabelled]
    resplit = [now for then, now in pairs if then.use.roles != now.use.roles]
    yield "with a different split", [f"{now.id} ({now.use.role or 'unused'})" for now in resplit]
    yield "with different events", [now.id for then, now in pairs if then.use.times != now.use.times]
    regrouped = [now.id for then, now in pairs if now.use.group not in (then.use.group, now.id)]
    yield "with a different group", regrouped
