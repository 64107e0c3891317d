"""Keeps the groups out of the pretraining from which later rounds of labelling draw their test.

Encoders that had seen a test clip would have to be pretrained again, in every round. The choice is made when
files are new, and the ledger keeps it, so that no later label changes what the encoders learn from.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from cocon.config.schema import Dataset, FolderDataset
from cocon.config.schema.datasets import KNOWN_FILES
from cocon.datasets.known.files import KnownFile, KnownFiles, whole_id
from cocon.datasets.known.ledger import knows_its_files, read_known_files, read_ledger
from cocon.datasets.manifest import TEST, TRAIN, Video
from cocon.datasets.splits import sorted_by_hash
from cocon.datasets.unlabelled import FEWEST_TESTED, uses_unlabelled
from cocon.grouping import lists_by_key
from cocon.own.split.contents import Contents
from cocon.own.split.dealing import groups_to_test
from cocon.own.split.grouping import joined_groups
from cocon.shards.ranges import range_of
from cocon.video import Footage


def set_aside_of(settings: Dataset, rows: Sequence[Video]) -> frozenset[str]:
    """Return the ids of those among all clips that wait for the test. One that is learned from has left."""
    if not knows_its_files(settings) or not uses_unlabelled(settings) or settings.is_multi_label:
        return frozenset()
    known = read_known_files(settings)
    awaits_test = _awaits_test(settings, rows)
    if not (awaits_test or known.set_aside):
        return frozenset()
    former = _recognised(settings, known, rows)
    waiting = _followed(known, former)
    new = {whole_id(row) for row in rows} - former.keys()
    tested = {row.id for row in rows if _has_role(row, TEST)}
    if any(former[name].use.role == TRAIN for name in tested - waiting if name in former) or _are_divided(
        rows, waiting, new
    ):
        # The encoders have seen a test clip or its group, and are pretrained again, so all is chosen anew.
        waiting = set()
        new |= former.keys()
    if new:
        waiting |= _chosen(settings, rows, new, waiting, awaits_test=awaits_test)
    learned = {whole_id(row) for row in rows if _has_role(row, TRAIN)}
    return frozenset(waiting.intersection(map(whole_id, rows)) - learned)


def _are_divided(rows: Sequence[Video], waiting: Collection[str], new: Collection[str]) -> bool:
    """Return whether most waiting clips have since been joined to groups that were pretrained on."""
    seen = {
        row.group
        for row in rows
        if whole_id(row) not in waiting and whole_id(row) not in new and not row.label
    }
    groups = [row.group for row in rows if whole_id(row) in waiting]
    return 2 * sum(group in seen for group in groups) > len(groups)


def last_choice(settings: FolderDataset, rows: Sequence[Video]) -> tuple[set[str], set[str]]:
    """Return today's ids of the files and ranges that the last run has set aside, and those of new files."""
    known = read_known_files(settings) if knows_its_files(settings) else KnownFiles()
    former = _recognised(settings, known, rows)
    names = set(map(whole_id, rows))
    return {name for name in _followed(known, former) if range_of(name)[0] in names}, names - former.keys()


def _followed(known: KnownFiles, former: Mapping[str, KnownFile]) -> set[str]:
    """Return the ids that the last run has set aside, and the new ids of those whose files have moved."""
    # The regions of a file share its note, so only a note whose own id is gone tells of a move.
    moved = lists_by_key((file.id, name) for name, file in former.items() if file.id not in former)
    ids = set(known.set_aside)
    for name in known.set_aside:
        whole, *_ = range_of(name)
        ids.update(new_name + name.removeprefix(whole) for new_name in moved.get(whole, ()))
    return ids


def groups_that_waited(settings: FolderDataset, videos: Sequence[Video], groups: Sequence[str]) -> set[str]:
    """Return the ``groups`` that no encoder has seen, if they have just got labels and test every class.

    Any other test would repeat the pretraining.
    """
    known = read_known_files(settings)
    if not known.set_aside:
        return set()
    recognised = known.at(settings.videos, (video.path for video in videos))
    set_aside = set(known.set_aside)
    unseen: dict[str, bool] = {}
    has_news = False
    for video, group in zip(videos, groups, strict=True):
        file = recognised.get(video.path)
        has_waited = bool(file and (file.id in set_aside or file.use.role == TEST))
        unseen[group] = unseen.get(group, True) and has_waited
        has_news |= bool(has_waited and video.label and file and not file.use.labels)
    waited = {group for group, is_unseen in unseen.items() if is_unseen}

    def on_both_sides(tested: Collection[str]) -> set[str]:
        sides = {(video.label, group in tested) for video, group in zip(videos, groups, strict=True)}
        return {label for label, is_tested in sides if label and is_tested and (label, False) in sides}

    dealt = groups_to_test(groups, [(video.label,) if video.label else () for video in videos])
    return waited if has_news and on_both_sides(waited) >= on_both_sides(dealt) > set() else set()


def read_set_aside(results: Path) -> frozenset[str]:
    """Return the ids that the last run has set aside, given the folder of a data set's results."""
    files = read_ledger(results / KNOWN_FILES).files
    return frozenset(files.set_aside if files else ())


def _has_role(row: Video, role: str) -> bool:
    return bool(row.label) and role in row.splits.values()


def _awaits_test(settings: FolderDataset, rows: Sequence[Video]) -> bool:
    """Return whether a project has no accuracy for lack of labels."""
    if settings.folds or settings.evaluate_on != TEST:
        return False
    labelled = sum(bool(row.label) for row in rows)
    tested = sum(_has_role(row, TEST) for row in rows)
    return labelled < len(rows) and (not tested or (tested < FEWEST_TESTED and 2 * labelled < len(rows)))


def _recognised(settings: FolderDataset, known: KnownFiles, rows: Sequence[Video]) -> dict[str, KnownFile]:
    """Return what the last run has noted, by today's ids. Only the files with new ids are looked at."""
    by_id = {file.id: file for file in known.last}
    others = {whole_id(row): row.location for row in rows if whole_id(row) not in by_id}
    recognised = {name: by_id[name] for name in map(whole_id, rows) if name in by_id}
    if known.last:
        footage = {name: Footage.of(location) for name, location in others.items()}
        files_by_path = known.at(settings.videos, (one.files[0] for one in footage.values()))
        for name, one in footage.items():
            file = files_by_path.get(one.files[0])
            is_copy = file and file.id in recognised and one.is_file
            if file and not is_copy:
                recognised[name] = file
    return recognised


def _chosen(
    settings: FolderDataset,
    rows: Sequence[Video],
    new: Collection[str],
    waiting: Collection[str],
    *,
    awaits_test: bool,
) -> set[str]:
    """Return the new files of the waiting groups and, while a test is awaited, of a quarter of new ones."""
    groups = joined_groups(rows, Contents(settings, rows))
    pairs = [(whole_id(row), group) for row, group in zip(rows, groups, strict=True)]
    seen = {group for name, group in pairs if name not in new and name not in waiting}
    chosen = {group for name, group in pairs if name in waiting} - seen
    if awaits_test:
        sizes = Counter(groups)
        fresh = sorted_by_hash(
            {group for group in sizes if 2 * sizes[group] <= len(rows)} - seen - chosen, TEST
        )
        clips = [group for group in reversed(fresh) for _ in range(sizes[group])]
        chosen |= groups_to_test(clips, [(TEST,)] * len(clips)) if len(fresh) > 2 else set()
    chosen -= {group for row, group in zip(rows, groups, strict=True) if _has_role(row, TRAIN)}
    return {name for name, group in pairs if group in chosen and name in new}
