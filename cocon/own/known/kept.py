"""Lets known files keep their groups and a dealt split, where their new names would give them another."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

from cocon.config.schema import FolderDataset
from cocon.datasets.known.files import path_from
from cocon.datasets.known.ledger import read_known_files
from cocon.datasets.known.recognition import SeenFile
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video
from cocon.own.folder.levels import Place
from cocon.own.folder.new_clips import SplitClip, groups_to_test
from cocon.own.known.set_aside import role_by_group
from cocon.own.split.dealing import deal_label_sets
from cocon.own.split.grouping import Clip, Known


def with_former_groups(settings: FolderDataset, clips: Sequence[Clip]) -> list[Clip]:
    """Mark the clips that an earlier run has had, and give them the groups that it has joined them to."""
    known = read_known_files(settings)
    recognised = known.at(settings.videos, (clip.video.path for clip in clips))
    # Any other name was the user's, and has been taken back.
    names = {name for file in (*known.last, *known.gone) for name in (file.id, file.first_id)}
    names |= {clip.video.group for clip in clips}
    marked = []
    for clip in clips:
        if file := recognised.get(clip.video.path):
            has_new_folder = Known.IN_PATH in clip.known and file.id != clip.video.id
            is_kept = file.use.group in names and not (Known.GIVEN in clip.known or has_new_folder)
            clip = Clip(clip.video, clip.known | Known.SETTLED, file.use.group if is_kept else "")
        marked.append(clip)
    return marked


def with_kept_split(settings: FolderDataset, videos: Sequence[Video]) -> list[Video] | None:
    """Give the clips of a table without splits the roles of the last run, and test a quarter of new groups.

    Returns:
        The clips, or None if they have to be split anew: none was tested, a group has got clips of both
        sides, or a class would have none to train on.
    """
    roles_by_group = _former_sides(settings, videos)
    if {TEST} not in roles_by_group.values() or {TRAIN, TEST} in roles_by_group.values():
        return None

    tested = {group for group, roles in roles_by_group.items() if TEST in roles}
    clips = [
        SplitClip(SeenFile(video.id), Place(), video.label, role_by_group(video, tested), video.group)
        for video in videos
    ]
    new = [clip for clip in clips if clip.group not in roles_by_group]
    settled = [clip for clip in clips if clip.group in roles_by_group]
    tested |= groups_to_test(new, new, settled, preferred=())
    learned = {video.label for video in videos if video.group not in tested}
    tested_classes = {video.label for video in videos if video.group in tested} - {""}
    if not tested_classes or not tested_classes <= learned:
        return None
    return [replace(video, splits={"1": role_by_group(video, tested)}) for video in videos]


def with_kept_split_of_sets(settings: FolderDataset, videos: Sequence[Video], grouped: bool) -> list[Video]:
    """Give roles to clips that may have several labels, so that a quarter of the groups is tested.

    Known groups keep their side, unless none was tested or one has got clips of both. Where the table is not
    ``grouped`` and no whole recording can be tested, single ranges are.
    """
    sides = _former_sides(settings, videos)
    if {TEST} not in sides.values() or {TRAIN, TEST} in sides.values():
        sides = {}
    tested = {group for group, roles in sides.items() if TEST in roles}
    cells = [video.label for video in videos]
    roles = deal_label_sets([video.group for video in videos], cells, tested, sides.keys() - tested)
    if TEST not in roles and not grouped:
        roles = deal_label_sets([video.id for video in videos], cells)
    return [replace(video, splits={"1": role}) for video, role in zip(videos, roles, strict=True)]


def _former_sides(settings: FolderDataset, videos: Sequence[Video]) -> dict[str, set[str]]:
    """Return whether the clips of each known group were on the side of the training, of the test, or both."""
    known = read_known_files(settings)
    recognised = known.at(settings.videos, (video.path for video in videos))
    sides = defaultdict(set)
    for video in videos if known.last else ():
        former = recognised.get(video.path)
        use = known.missing.get(path_from(settings.videos, video.path)) or (former.use if former else None)
        if use and use.labels and use.role in (TRAIN, TEST):
            sides[video.group].update({TRAIN, TEST}.intersection(use.roles))  # its ranges may be on both
        elif use and not use.labels and use.role == UNUSED:  # only its lack of a label kept it from the test
            sides[video.group].add(TEST)
    return sides
