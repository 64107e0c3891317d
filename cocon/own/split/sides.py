"""Keeps the sides that groups have from the user or an earlier run, and lets the dealer choose the others."""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence

from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video
from cocon.own.split.clips import Clip
from cocon.own.split.contents import Contents
from cocon.own.split.dealing import groups_to_test, lopsided
from cocon.own.split.scenes import Labels


class Sides:
    """The groups of all clips of a data set, and their roles.

    Args:
        clips: the clips, sorted by name.
        videos: their videos, with their groups.
        groups: these groups after copies have joined them.
        labels: the labels of each.
        contents: their contents.
    """

    def __init__(
        self,
        clips: Sequence[Clip],
        videos: Sequence[Video],
        groups: Sequence[str],
        labels: Sequence[Labels],
        contents: Contents,
    ) -> None:
        self._clips = clips
        self._groups = groups
        self._contents = contents
        self._labels = [
            classes if clip.role in (None, TRAIN, TEST) else ()
            for clip, classes in zip(clips, labels, strict=True)
        ]
        members = defaultdict(list)
        self._regrouped = []
        stayed = defaultdict(list)
        for clip, video, group in zip(clips, videos, groups, strict=True):
            members[group].append(clip)
            if clip.former and clip.former.group == video.group:
                stayed[group].append(clip)
            elif clip.former and clip.former.group:
                self._regrouped.append(clip.former)
        self._chosen = {}
        for group, of_group in members.items():
            if _has_chosen_role(of_group):
                self._chosen[group] = _role_of_most(of_group)
        #: Whether each group was tested, if the clips that were in it first agree, or else all.
        self._former = {}
        for group in members:
            sides = _former_sides(stayed[group]) or _former_sides(members[group])
            if len(sides) == 1:
                self._former[group] = sides.pop()

    def deal(self) -> list[str]:
        """Return the role of each clip. Former sides are given up only to mend a lopsided split."""
        chosen = {group: role == TEST for group, role in self._chosen.items()}
        roles = self._dealt(self._former | chosen)
        if self._former and self._lopsided(roles) and self._may_start_anew(roles):
            anew = self._dealt(chosen)
            return anew if self._lopsided(anew) < self._lopsided(roles) else roles
        return roles

    def roles(self, tested: Collection[str]) -> list[str]:
        """Return the role of each clip, given the groups to test."""
        roles = []
        for clip, group in zip(self._clips, self._groups, strict=True):
            if clip.role is not None or (group in self._chosen and clip.former):
                role = clip.standing_role
            else:
                role = self._chosen.get(group, TEST if group in tested else TRAIN)
            roles.append(clip.possible(role))
        return roles

    def _dealt(self, sides: Mapping[str, bool]) -> list[str]:
        labels = self._labels
        is_open = any(
            classes and group not in sides for classes, group in zip(labels, self._groups, strict=True)
        )
        has_scenes = not all(clip.has_group or clip.video.span for clip in self._clips)
        colours_ND = self._contents.colours() if is_open and has_scenes else None
        is_labelled_N = [bool(classes) for classes in labels]
        # If no labelled file shows anything, all are dealt, so that the extraction can name the cause.
        if colours_ND is not None and colours_ND[is_labelled_N].any():
            # A file that shows nothing can be neither learned nor tested.
            labels = [
                classes if row_D.any() else () for classes, row_D in zip(labels, colours_ND, strict=True)
            ]
        tested = groups_to_test(self._groups, labels, sides=sides, colours_ND=colours_ND)
        return self.roles(tested | {group for group in sides if sides[group]})

    def _lopsided(self, roles: Sequence[str]) -> set[str]:
        return lopsided(self._labels, (role == TEST for role in roles))

    def _may_start_anew(self, roles: Sequence[str]) -> bool:
        """Return whether nothing is tested, or all of a class's groups are, or the groups have changed."""
        rows = list(zip(self._labels, self._groups, roles, strict=True))
        learned = {label for classes, _, role in rows if role == TRAIN for label in classes}
        unlearned = {
            (label, group) for classes, group, _ in rows for label in classes if label not in learned
        }
        is_corrected = any(former.grouped_by is None for former in self._regrouped)
        is_regrouped = 2 * len(self._regrouped) > len(self._clips)
        return TEST not in roles or len(unlearned) > len(dict(unlearned)) or is_corrected or is_regrouped


def _former_sides(clips: Sequence[Clip]) -> set[bool]:
    return {clip.former.is_tested for clip in clips if clip.former and clip.former.is_tested is not None}


def _has_chosen_role(clips: Sequence[Clip]) -> bool:
    """Return whether the user has chosen a role in a group, or has left out all its known clips."""
    known = {clip.role for clip in clips if clip.former and clip.video.label}
    return known == {UNUSED} or any(clip.role for clip in clips)


def _role_of_most(clips: Sequence[Clip]) -> str:
    """Return the role that the new clips of a group get. In a tie they are tested, or else used."""
    counts = Counter(clip.standing_role for clip in clips if clip.former or clip.role)
    return max(counts, key=lambda role: (counts[role], role == TEST, role))
