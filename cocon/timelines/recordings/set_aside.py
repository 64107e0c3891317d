"""Keeps time out of the pretraining, on which the timelines are measured if the table has no test rows.

That is a quarter of the groups. Where no group can be spared, it is a quarter of each annotated recording.
The ledger keeps the choice, so that new and corrected rows repeat no pretraining. The labels only decide
which of this time is tested: the delivered classifier learns from all of it.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from cocon.config.schema import FolderDataset
from cocon.datasets.chunks import STRETCH, range_id
from cocon.datasets.known.ledger import knows_its_files
from cocon.datasets.manifest import TEST, TRAIN
from cocon.datasets.splits import sorted_by_hash
from cocon.grouping import grouped, lists_by_key
from cocon.own.known.set_aside import last_choice
from cocon.own.split.contents import Contents
from cocon.own.split.dealing import TEST_ONE_IN
from cocon.own.split.grouping import joined_groups
from cocon.own.split.links import connected
from cocon.shards.ranges import range_of
from cocon.timelines.recordings.events import NONE, Event
from cocon.timelines.recordings.recording import Recording, length, rows_of
from cocon.video import Span

#: Seconds to either side of tested time that are not pretrained on: a clip, or a classifier's context.
MARGIN = 3.0
#: A shorter recording has too few stretches to spare any.
_SHORTEST = 6 * STRETCH

_Part = frozenset[str]
"""The ids of recordings, or of a range, that are tested together or not at all."""


class SetAside(NamedTuple):
    """The ids of recordings and ranges that are not pretrained on, and of those among them that are tested.

    Attributes:
        ids: all of them.
        tested: none if the table has test rows.
        waiting: those that have no annotation yet.
        relatives: the recordings that copy or share a file with a tested range.
    """

    ids: frozenset[str]
    tested: frozenset[str]
    waiting: frozenset[str]
    relatives: frozenset[str]


def set_aside_time(
    settings: FolderDataset,
    recordings: Mapping[str, Recording],
    events: Sequence[Event],
    needed: Iterable[Collection[str]] = (),
) -> SetAside:
    """Return the time that earlier runs have set aside, and what has to be added for a test.

    Args:
        settings: the data set.
        recordings: all recordings by id.
        events: all annotated time, with the roles of the table.
        needed: sets of recordings, such as those with a sensor, of each of which the pretraining needs one.
    """
    former, new = last_choice(settings, rows_of(recordings.values()))
    chooser = _Chooser(settings, recordings, events)
    ids = chooser.with_newcomers(former, new)
    tested_by_table = {
        row.id for row in rows_of(recordings.values()) if row.splits.get(settings.first_split) == TEST
    }
    tested: set[str] = set()
    if not tested_by_table:
        ids = chooser.completed(ids, new, needed)
        tested = chooser.tested(ids)
    elif not tested_by_table <= _recordings_in(ids):  # the table has a test of its own, so none is awaited
        ids = {name for name in ids if not chooser.is_learned(name)}
    waiting = {name for name in ids if not chooser.is_annotated(name)} - chooser.relatives(ids)
    ids |= chooser.relatives(ids)
    return SetAside(*map(frozenset, (ids, tested, waiting, chooser.relatives(tested))))


class _Chooser:
    """Knows which recordings belong together, and which events the training loses with them."""

    def __init__(
        self, settings: FolderDataset, recordings: Mapping[str, Recording], events: Sequence[Event]
    ) -> None:
        self._remembers = knows_its_files(settings)
        self._recordings = {name: recording for name, recording in recordings.items() if recording.extent}
        self._events = grouped(events, lambda event: event.recording)
        self._classes = _count(events)
        videos = [recording.video for recording in self._recordings.values()]
        self._family_of = dict(zip(self._recordings, Contents(settings, videos).families, strict=True))
        self._groups = self._find_groups(settings)

    def _find_groups(self, settings: FolderDataset) -> list[_Part]:
        """Return the groups in a pseudo-random order. The only annotated one is divided into its families."""
        rows = rows_of(self._recordings.values())
        groups_of_rows = joined_groups(rows, Contents(settings, rows))
        names = lists_by_key((row.id, group) for row, group in zip(rows, groups_of_rows, strict=True))
        groups = _grouped(names, connected(names.values()))
        candidates = list(filter(self._has_annotation, groups)) or groups
        if len(candidates) == 1:
            (only,) = candidates
            groups.remove(only)
            groups += _grouped(only, [self._family_of[name] for name in only])
            names.update({name: [name] for name in only})
        by_name = {names[min(group)][0]: group for group in groups}
        return [by_name[name] for name in sorted_by_hash(by_name, TEST)]

    def with_newcomers(self, ids: set[str], new: set[str]) -> set[str]:
        """Add the new recordings of the groups that are set aside."""
        return ids.union(*(group for group in self._groups if group & ids and group <= ids | new))

    def completed(self, ids: set[str], new: set[str], needed: Iterable[Collection[str]]) -> set[str]:
        """Add what no encoder has seen; and only if no test can be expected otherwise, what they have."""
        kept = self._kept_for_pretraining(ids, needed)
        fresh = [group for group in self._groups if group <= new and not group & (ids | kept)]
        blank = [group for group in fresh if not self._has_annotation(group)]
        if self._remembers:
            small = (
                part for part in blank[: len(blank) // TEST_ONE_IN] if 2 * len(part) <= len(self._recordings)
            )
            ids = ids.union(*small)
        if not self._classes:
            is_first_run = self._remembers and not ids and new >= self._recordings.keys()
            return self._quarters(new, TEST_ONE_IN - 1) if is_first_run else ids
        ids = self._with_whole_groups(self._with_test(ids, new, kept), kept)
        if self.tested(ids) or not all(map(self.is_annotated, ids - self.relatives(ids))):
            return ids
        return self._with_test(ids, set(self._recordings), kept)

    def _with_whole_groups(self, ids: set[str], kept: set[str]) -> set[str]:
        """Choose again if only ranges are tested, though groups join recordings and a whole one can be.

        That repeats the pretraining, but the user has named the groups to be tested on unseen ones.
        """
        whole = (ids & self._recordings.keys()) - self.relatives(ids)
        divided = {name for group in self._groups if group & whole and not group <= ids for name in group}
        annotated = filter(self._has_annotation, self._groups)
        are_named = any(len({self._family_of[name] for name in group}) > 1 for group in annotated)
        if not (divided or are_named) or self.tested(ids) <= self._recordings.keys():
            return ids
        chosen = self._with_test(whole - divided, set(self._recordings), kept)
        return chosen if self.tested(chosen) & self._recordings.keys() else ids

    def _kept_for_pretraining(self, ids: set[str], needed: Iterable[Collection[str]]) -> set[str]:
        """Return one recording of each set that does not have all."""
        order = [name for group in reversed(self._groups) for name in sorted(group) if name not in ids]
        scarce = (names for names in needed if not all(name in names for name in order))
        return {next((name for name in order if name in names), "") for names in scarce}

    def _with_test(self, ids: set[str], available: set[str], kept: set[str]) -> set[str]:
        """Add some available recordings up to a quarter of the annotated groups, or else ranges of them."""
        annotated = list(filter(self._has_annotation, self._groups))
        candidates = [group for group in annotated if group <= ids | available and not group & kept]
        candidates.sort(key=lambda group: not group <= ids)
        ids = ids | self._spared(candidates, max(1, round(len(annotated) / TEST_ONE_IN)))
        if self.tested(ids):
            return ids
        names = set(filter(self.is_annotated, (ids | available) & self._recordings.keys()))
        choices = [self._quarters(names, number) for number in reversed(range(TEST_ONE_IN))]
        best = max(choices, key=self._merit)
        return ids | best if self.tested(ids | best) else ids

    def _quarters(self, names: Iterable[str], number: int) -> set[str]:
        """Return the ids of one quarter of the annotated time, or of all time, of each family."""
        ids: dict[int, str] = {}
        for name in sorted(names):
            recording = self._recordings.get(name)
            if recording and recording.extent and length(recording.extent) >= _SHORTEST:
                spans = [Span(row.start, row.end) for row in self._events.get(name, [])] or [recording.extent]
                start = min(span.start for span in spans)
                seconds = (max(span.end for span in spans) - start) / TEST_ONE_IN
                quarter = Span(start + number * seconds, start + (number + 1) * seconds)
                ids.setdefault(self._family_of[name], range_id(name, quarter))
        return set(ids.values())

    def _merit(self, ids: Collection[str]) -> tuple[int, int]:
        """Return how many classes can be learned without some time, and how many of these it tests."""
        learned = self._classes - self._lost_with(ids)
        tested = self._classes_in(ids).keys() & learned.keys()
        return (len(learned) if tested else 0), len(tested)

    def tested(self, ids: set[str]) -> set[str]:
        """Return the time to measure on: up to half of the annotated groups, or else ranges."""
        annotated = list(filter(self._has_annotation, self._groups))
        groups = [group for group in annotated if group <= ids]
        ranges = [
            frozenset([name]) for name in sorted(ids - self._recordings.keys()) if self.is_annotated(name)
        ]
        return self._spared(groups, len(annotated) // 2) or self._spared(ranges, len(ranges))

    def _spared(self, parts: Sequence[_Part], wanted: int) -> set[str]:
        """Return the ids in the first parts that the training can spare; in more, until one has events.

        The training keeps every class if that leaves a test. Otherwise those that it lacks count as missed.
        """
        for fewest_classes in (len(self._classes), 1):
            ids: set[str] = set()
            learned = self._classes
            tested: Counter[str] = Counter()
            count = 0
            for part in parts:
                if count >= wanted and tested.keys() & learned.keys():
                    break
                remaining = learned - self._lost_with(part)
                if len(remaining) >= fewest_classes:
                    ids |= part
                    learned = remaining
                    tested += self._classes_in(part)
                    count += 1
            if tested.keys() & learned.keys():
                return ids
        return set()

    def relatives(self, ids: Iterable[str]) -> set[str]:
        """Return the other recordings that copy or share a file with the ranges among some ids."""
        names = _recordings_in(name for name in ids if name not in self._recordings)
        if not names:
            return set()
        shared = {self._family_of.get(name) for name in names}
        return {name for name, family in self._family_of.items() if family in shared} - names

    def _classes_in(self, ids: Iterable[str]) -> Counter[str]:
        """Count the events of each class in some recordings and ranges."""
        return _count(event for name in ids for event in self._events_in(name))

    def _lost_with(self, ids: Collection[str]) -> Counter[str]:
        """Count the events of which the training has no second if these are tested."""
        return _count(
            event
            for recording, start, end in map(range_of, {*ids, *self.relatives(ids)})
            for event in self._events.get(recording, [])
            if start - MARGIN <= event.start and event.end <= end + MARGIN
        )

    def _events_in(self, name: str) -> list[Event]:
        recording, start, end = range_of(name)
        return [event for event in self._events.get(recording, []) if event.start < end and start < event.end]

    def _has_annotation(self, group: _Part) -> bool:
        return any(map(self.is_annotated, group))

    def is_annotated(self, name: str) -> bool:
        """Return whether a recording or a range has annotated time."""
        return bool(self._events_in(name))

    def is_learned(self, name: str) -> bool:
        """Return whether a recording or a range has training rows."""
        return any(event.split == TRAIN for event in self._events_in(name))


def _count(events: Iterable[Event]) -> Counter[str]:
    return Counter(event.label for event in events if event.label != NONE)


def _recordings_in(ids: Iterable[str]) -> set[str]:
    return {range_of(name)[0] for name in ids}


def _grouped(names: Iterable[str], keys: Iterable[int]) -> list[_Part]:
    return list(map(frozenset, lists_by_key(zip(keys, names, strict=True)).values()))
