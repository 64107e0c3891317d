"""The one test for all guesses of groups, and the readings of paths that pass it.

Whatever recurs among the files may be a person, an animal or a take. To join by it is harmless as long as
every class keeps about a quarter for the test.
"""

from collections import Counter
from collections.abc import Collection, Hashable, Sequence
from itertools import compress

from cocon.errors import DatasetError
from cocon.own.split.dealing import FEWEST, TEST_ONE_IN, Grade, Group, grades, groups_to_test
from cocon.own.split.links import connected
from cocon.own.split.names import SUBFOLDER, Names, Rank, is_camera, is_time, key_of
from cocon.own.split.scenes import Labels, class_sizes
from cocon.text.words import listed

#: The label of all clips while most have none.
_ANY = "any"


class QuarterTest:
    """Tells whether some groups leave every class its quarter.

    Args:
        labels: the labels of each clip. If most have none, all count as one class.

    Attributes:
        has_classes: whether the labels count.
    """

    def __init__(self, labels: Sequence[Labels]) -> None:
        self.has_classes = 2 * sum(map(bool, labels)) >= len(labels)
        self.labels = labels if self.has_classes else [(_ANY,)] * len(labels)
        self.sizes = class_sizes(self.labels)

    def clips_per_class(self, groups: Sequence[Group]) -> Counter[tuple[Group, str]]:
        """Return the number of clips for each pair of a group and a class, given the group of each clip."""
        clips = zip(groups, self.labels, strict=True)
        return Counter((group, label) for group, classes in clips for label in classes)

    def spoiled(self, groups: Sequence[Hashable], joined: Sequence[Hashable]) -> set[str]:
        """Return the classes that fare worse once some ``groups`` are ``joined``."""
        before = self._grades(groups)
        return {label for label, grade in self._grades(joined).items() if grade < before[label]}

    def passes(self, groups: Sequence[Hashable], joined: Sequence[Hashable]) -> bool:
        """Return whether a join is harmless.

        It may cost a few classes their quarter, since it would otherwise be lost to all: rare ones, and one
        that a single person or recording shows among others.
        """
        spoiled = self.spoiled(groups, joined)
        group_counts = Counter(label for _, label in self.clips_per_class(joined))
        cost = sum(self.sizes[label] * (2 if group_counts[label] == 1 else TEST_ONE_IN) for label in spoiled)
        return not spoiled or (cost < self.sizes.total() and len(self.sizes) - len(spoiled) > 1)

    def without_classes(self, parts: Sequence[str]) -> list[str]:
        """Empty the parts that only stand for a class: they have nearly all its clips, and few others."""
        files = Counter(parts)
        of_classes = {
            part
            for (part, label), count in self.clips_per_class(parts).items()
            if self.sizes[label] - count < FEWEST * self.sizes[label]
            and TEST_ONE_IN * (files[part] - count) < files[part]
        }
        return ["" if part in of_classes else part for part in parts]

    def _grades(self, groups: Sequence[Hashable]) -> dict[str, Grade]:
        tested = groups_to_test(groups, self.labels)
        return grades(self.labels, (group in tested for group in groups))


def joined_by(groups: Sequence[Hashable], parts: Sequence[str]) -> list[int]:
    """Return some groups after those with equal parts are joined, as :func:`connected` gives them."""
    pairs = zip(groups, parts, strict=True)
    return connected([group, (key_of(part),)] if part else [group] for group, part in pairs)


class Readings:
    """The readings of some paths.

    Args:
        paths: the path of each clip without its suffix, or "" if it is not to be read.
        subfolders: the folder below that of its class, or "".
        labels: its labels.

    Attributes:
        test: the test for these labels.
        ranks: the readings that the paths allow.
    """

    def __init__(self, paths: Sequence[str], subfolders: Sequence[str], labels: Sequence[Labels]) -> None:
        self._paths = paths
        self._names = Names(paths, set(class_sizes(labels)))
        self._subfolders = [
            folder if folder in path.split("/")[:-1] and not is_camera(folder) else ""
            for folder, path in zip(subfolders, paths, strict=True)
        ]
        self.test = QuarterTest(labels)
        are_times = all(map(is_time, set(self._subfolders) - {""}))
        self.ranks = {SUBFOLDER: Rank.OTHER if are_times else Rank.INDIVIDUAL} | self._names.readings()
        self._parts = {SUBFOLDER: self._subfolders}

    def parts(self, reading: str) -> Sequence[str]:
        """Return the part that a reading takes from each path, or ""."""
        if reading not in self._parts:
            self._parts[reading] = self.test.without_classes(self._names.parts(reading))
        return self._parts[reading]

    def completed(
        self, named: Sequence[str], groups: Sequence[Hashable], trusted: Collection[str]
    ) -> list[str]:
        """Return the readings that the settings name, and the subfolders unless those exclude them.

        If they find nothing in some paths, further ones are chosen; see :meth:`choose`.
        """
        readings = list(named)
        together = alone = joined_by(groups, self._subfolders)
        for reading in named:
            together = joined_by(together, self.parts(reading))
        if SUBFOLDER not in named and any(self._subfolders) and self.test.passes(alone, together):
            readings.insert(0, SUBFOLDER)
        for reading in readings:
            groups = joined_by(groups, self.parts(reading))
        paths_with_parts = zip(self._paths, *map(self.parts, readings), strict=True)
        if named and any(path and not any(parts) for path, *parts in paths_with_parts):
            readings += [reading for reading in self.choose(groups, trusted) if reading != SUBFOLDER]
        return readings

    def choose(self, groups: Sequence[Hashable], trusted: Collection[str]) -> list[str]:
        """Return all readings, other than counters, that join something and pass the test together.

        Args:
            groups: the groups that are certain.
            trusted: the readings of earlier runs. Like the subfolders, they need no test of their own.

        Raises:
            DatasetError: two readings of one rank pass, but not together.
        """
        candidates = []
        for reading, rank in self.ranks.items():
            alone = joined_by(groups, self.parts(reading)) if rank < Rank.COUNTER else groups
            is_stated = reading == SUBFOLDER and any(self._subfolders)
            joins = len(set(alone)) < len(set(groups)) and self._may_be_group(reading)
            if is_stated or (joins and (reading in trusted or self.test.passes(groups, alone))):
                candidates.append(
                    (rank, reading != SUBFOLDER, reading not in trusted, len(set(alone)), reading)
                )
        groups_before: dict[str, Sequence[Hashable]] = {}  # by each chosen reading
        for rank, *_, reading in sorted(candidates, key=lambda candidate: candidate[:-1]):
            parts = self.parts(reading)
            together = joined_by(groups, parts)
            if groups_before and len(set(together)) == len(set(groups)):
                continue
            if not groups_before or self.test.passes(groups, together):
                groups_before[reading] = groups
                groups = together
                continue
            for rival, without in groups_before.items():
                if self.ranks[rival] == rank and self.test.passes(without, joined_by(without, parts)):
                    raise self._question([rival, reading])
        return list(groups_before)

    def crosses_classes(self, reading: str) -> bool:
        """Return whether any part of a reading occurs in several classes, or there are none to tell by."""
        pairs = {
            (part, classes)
            for part, classes in zip(self.parts(reading), self.test.labels, strict=True)
            if part and classes
        }
        return len(set(self.test.labels) - {()}) < 2 or len(pairs) > len(dict(pairs))

    def may_number_persons(self, counter: str, groups: Sequence[Hashable]) -> bool:
        """Return whether a running number joins some groups, spoils no class, and agrees with them.

        Numbers that run across the scenes would chain these into a few groups.
        """
        parts = self.parts(counter)
        joined = joined_by(groups, parts)
        agrees = len(set(parts)) <= 2 * len(set(joined))
        return len(set(joined)) < len(set(groups)) and agrees and not self.test.spoiled(groups, joined)

    def _may_be_group(self, reading: str) -> bool:
        """Without labels, ``walk_001`` differs from ``rec1_001`` only by its lack of a number."""
        if self.test.has_classes or self._names.has_films or reading == SUBFOLDER:
            return True
        parts = list(filter(None, self._names.parts(reading)))
        return 2 * sum(any(map(str.isdecimal, part)) for part in parts) > len(parts)

    def _question(self, readings: Sequence[str]) -> DatasetError:
        examples = []
        for reading in readings:
            parts = self.parts(reading)
            examples.append(f"{reading} ({listed(sorted(set(parts) - {''}), 3, quoted=False)})")
        path = next(compress(self._paths, parts))
        options = " or ".join(f"--group-by '{reading}'" for reading in readings)
        return DatasetError(
            f"in names such as {path}, the group may be {' or '.join(examples)}, and to keep "
            "both whole would leave no quarter to test",
            f"say which is the person, animal or recording: add {options}, or set `group_by` in the "
            "settings of the dataset, or give a table with a column 'group'",
        )
