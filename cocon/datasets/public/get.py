"""Downloads and unpacks a public data set. Every step resumes after an interruption.

Only files that the official lists name are taken out of an archive, whatever folders they are in, and they
are written to the paths that follow from the lists, unless the copy has them elsewhere.
An archive that was downloaded is removed once it is unpacked, so that no video has more than two copies.

If two files have the same name, a known replacement wins. Otherwise they must be identical.
A different file that a user has put at such a path is kept under another name.
"""

from __future__ import annotations

import logging
import os
import shutil
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import chain
from pathlib import Path, PurePath, PurePosixPath
from typing import Any, NamedTuple

from cocon.datasets.manifest import splits_of
from cocon.datasets.public.archives import Member, UnreadableArchiveError, check_reader, is_archive, unpack
from cocon.datasets.public.local_copy import has_copy, name_of
from cocon.datasets.public.other_names import hint_on_other_names
from cocon.datasets.published import Archive, Download, Part, archive_folder
from cocon.datasets.registry import PUBLIC, source
from cocon.errors import AssetError, DatasetError
from cocon.files import VIDEO_SUFFIXES, atomic_path, file_lock, fingerprint, read_json, write_json
from cocon.files.download import Offer, bytes_in, download_any, partial_path
from cocon.files.folders import nearest_existing
from cocon.files.written import set_aside

log = logging.getLogger(__name__)

_BLOCK = 1 << 20
#: This marker file is in the folder of archives from the first video that we write until the last.
_UNFINISHED = ".unfinished"
#: Nested archives are unpacked here, in the folder of archives, since the user's folders are only read.
_SCRATCH = ".inner"
#: This file in the folder of archives has a line for each file that we have written, by its name and size.
_PLACED = ".placed"
#: A file has this name while it is compared with the one in its place.
_INCOMING = ".incoming"
Place = Callable[[str], Path | None]
"""Maps the name of a file to its destination, or to None if it is not needed."""


def get(
    settings: Any, *, own: Sequence[Path] = (), keep: bool = False, only_lists: bool = False
) -> dict[str, Any]:
    """Put the lists and videos of a public data set where its section of the configuration says.

    Args:
        settings: the data set's section of the configuration.
        own: the user's archives or folders, to use instead of a download. They default to ``from_archives``.
        keep: do not remove downloaded archives.
        only_lists: download no videos, however many are missing.

    Returns:
        A receipt: what was taken from where, and how many of the listed videos exist now.

    Raises:
        DatasetError: no source has an archive, one is not the pinned one, the disk is too small, two files
            of one name differ, or more videos are missing than the data set is known to lack.
    """
    dataset_source = source(settings.kind)
    if dataset_source.download is None:
        raise DatasetError(
            f"a dataset of the kind '{settings.kind}' cannot be downloaded",
            "public kinds: " + ", ".join(PUBLIC),
        )
    user_paths = own or settings.from_archives
    store = _store_of(settings)
    store.mkdir(parents=True, exist_ok=True)
    unlisted: set[str] = set()
    try:
        with file_lock(store / ".lock", blocking=False):
            if user_paths:
                receipts = _unpack_user_files(settings, dataset_source.download, store, user_paths, unlisted)
            else:
                receipts = _download_lists(settings, dataset_source.download, store, keep)
                if not only_lists:
                    receipts += _download_videos(settings, dataset_source.download, store, keep)
    except BlockingIOError:
        raise DatasetError(
            f"another `cocon data get` is using {store}", "wait until it has finished"
        ) from None
    videos = dataset_source.list_videos(settings)
    missing = [video.path for video in videos if not video.there]
    receipt = {"videos": len(videos) - len(missing), "listed": len(videos), "archives": receipts}
    if only_lists and not user_paths:
        return receipt
    if len(missing) > dataset_source.official.may_lack * len(videos):
        hint = f"remove *.json from {store} to get the archives again, or give your own with --from"
        if user_paths:  # these are read anew each time
            hint = (
                hint_on_other_names(missing, unlisted)
                or "add the archives or folders that have them to --from, or to from_archives; "
                "name a folder of frames as `videos` instead"
            )
        raise DatasetError(
            f"{len(missing):,} of {len(videos):,} listed videos were in no archive, for example {missing[0]}",
            hint,
        )
    (store / _UNFINISHED).unlink(missing_ok=True)
    return receipt


def room_needed(settings: Any) -> int:
    """Estimate the bytes that a run's download adds to the disk. Videos are as large as their archives."""
    published = source(settings.kind).download
    size = published.size if published else 0
    if settings.from_archives:  # these are on a disk already, perhaps among unrelated files
        files = (file for path in settings.from_archives if path.exists() for file in _files(path))
        return min(size, sum(map(bytes_in, files)))
    return 2 * size  # an archive lies beside its videos until it is unpacked


def is_lacking(settings: Any) -> bool:
    """Return whether :func:`get` has anything to bring: videos, or the lists of an evaluated split."""
    try:
        videos = source(settings.kind).list_videos(settings)
    except DatasetError:
        return True
    present = [video for video in videos if video.there]
    is_too_few = len(present) < (1 - source(settings.kind).official.may_lack) * len(videos)
    lacks_class = {video.label for video in present} != {video.label for video in videos}
    return is_too_few or lacks_class or not set(settings.splits) <= set(splits_of(videos))


def has_own_copy(settings: Any) -> bool:
    """Return whether a data set has videos, and these are not the beginning of an interrupted download."""
    return has_copy(settings) and not (archive_folder(settings) / _UNFINISHED).exists()


def kept_archives(store: Path) -> Iterator[Path]:
    """Yield the archives in a data set's folder of archives that we have downloaded and unpacked."""
    if (store / _UNFINISHED).exists():
        return
    for path in sorted(store.rglob("*")):
        if is_archive(path.name) and path.is_file():
            receipt = _receipt(path)
            if "files" in receipt and _is_downloaded(path, receipt):
                yield path


def unpacked_among(store: Path, videos: Iterable[Path]) -> list[Path]:
    """Return those of some videos that we have written, according to a folder of archives."""
    placer = _FilePlacer(store, lambda name: None)
    return [video for video in videos if video.is_file() and not video.is_symlink() and placer.is_ours(video)]


def _is_downloaded(archive: Path, receipt: dict[str, Any]) -> bool:
    """A receipt outlasts its archive, in whose place a user may have put a copy."""
    return bool(receipt["url"]) and receipt.get("modified") == archive.stat().st_mtime_ns


def _store_of(settings: Any) -> Path:
    """Return the folder of archives. For a user's copy, which may be read-only, it is beside the lists."""
    store = archive_folder(settings)
    if settings.archives or os.access(store, os.W_OK) or not has_copy(settings):
        return store
    return Path(settings.lists.parent, "archives")


def _download_lists(settings: Any, published: Download, store: Path, keep: bool) -> list[dict[str, Any]]:
    """Get the lists, and return the receipts."""
    present = sum(bool(published.list_name.fullmatch(path.name)) for path in settings.lists.glob("*"))
    placer = _FilePlacer(store, _list_place(settings, published))
    return _unpack_parts(published.lists, store, settings.lists, placer, keep, present)


def _download_videos(settings: Any, published: Download, store: Path, keep: bool) -> list[dict[str, Any]]:
    """Get the videos that the lists name, unless all are there, and return the receipts."""
    dataset_source = source(settings.kind)
    videos = dataset_source.list_videos(settings)
    present = sum(bool(video.there) for video in videos)
    share = 1 - dataset_source.official.may_lack
    if published.bytes_per_video:
        size = (share * len(videos) - present) * published.bytes_per_video
        _need_room(settings.videos, int(size), dataset_source.title)
    parts = published.parts(lambda archive: _obtain((archive,), store)[0])
    paths = [store / archive.name for archive in chain.from_iterable(parts)]
    begun = any(path.exists() or "files" in _receipt(path) for path in paths)
    if present == len(videos) and not begun:  # A user who has all videos may only have lacked the lists.
        return []
    if present < len(videos) and not os.access(nearest_existing(settings.videos), os.W_OK):
        raise DatasetError(
            f"{settings.videos} lacks {len(videos) - present:,} of the videos, and is read-only",
            "set `videos` to a folder of your own, and put a link to this copy into it",
        )
    # Of a data set that lacks videos anyway, a count does not show that a few classes were deleted.
    kept = 0 if not (store / _UNFINISHED).exists() and is_lacking(settings) else present / share
    placer = _FilePlacer(store, _video_place(settings), published.is_replacement)
    receipts = _unpack_parts(parts, store, settings.videos, placer, keep, kept)
    for pair in placer.conflicts.values():
        log.warning("two files with the same name differ, the first is used: %s", pair)
    return receipts


def _unpack_user_files(
    settings: Any, published: Download, store: Path, paths: Sequence[Path], unlisted: set[str]
) -> list[dict[str, Any]]:
    """Take the lists and then the videos from the user's files, and return the receipts.

    The names of the files that are no listed videos are added to ``unlisted``.
    """
    # Replacements are recognised by their paths, from the name of the given folder on.
    relative_paths = {file: file.relative_to(path.parent) for path in paths for file in _files(path)}
    counts = dict.fromkeys(sorted(relative_paths), 0)
    for make_place in (partial(_list_place, published=published), partial(_video_place, unlisted=unlisted)):
        placer = _FilePlacer(store, make_place(settings), published.is_replacement)
        # Files that are already in place come first and archives last, so later ones can be compared.
        for file in sorted(counts, key=lambda file: (is_archive(file.name), placer.is_elsewhere(file))):
            counts[file] += placer.take(file, relative_paths[file])
        if placer.conflicts:
            placer.remove_conflicts()
            several = len(placer.conflicts) > 1
            examples = "\n".join(f"    {pair}" for pair in list(placer.conflicts.values())[:3])
            raise DatasetError(
                f"{len(placer.conflicts):,} name{'s stand' if several else ' stands'} for two files that "
                f"differ:\n{examples}",
                "leave out the wrong one of each pair, and run it again",
            )
    return [{"archive": str(file), "files": count} for file, count in counts.items() if count]


def _files(path: Path) -> Iterator[Path]:
    if path.is_file():
        yield path
    elif path.is_dir():
        # Unlike rglob, os.walk tolerates that another job removes a folder meanwhile.
        entries = (Path(folder, name) for folder, _, names in os.walk(path) for name in names)
        yield from filter(Path.is_file, entries)
    else:
        raise DatasetError(f"there is no {path}", "pass archives, or folders with archives or videos")


def _list_place(settings: Any, published: Download) -> Place:
    return lambda name: settings.lists / name if published.list_name.fullmatch(name) else None


def _video_place(settings: Any, unlisted: set[str] | None = None) -> Place:
    wanted = {name_of(str(video.location)): video for video in source(settings.kind).list_videos(settings)}

    def place(name: str) -> Path | None:
        video = wanted.get(name_of(name)) if name.lower().endswith(VIDEO_SUFFIXES) else None
        if video is None:
            if unlisted is not None:
                unlisted.add(name)
            return None
        suffix = PurePath(name).suffix.lower()
        if video.there and video.path.suffix.lower() != suffix:
            return None  # the copy has it in another form
        return video.path if video.there else video.path.with_suffix(suffix)

    return place


def _unpack_parts(
    parts: Sequence[Part], store: Path, folder: Path, placer: _FilePlacer, keep: bool, present: float
) -> list[dict[str, Any]]:
    """Unpack all parts into a folder that has ``present`` of their files, and return their receipts."""
    paths = [store / archive.name for archive in chain.from_iterable(parts)]
    if present < sum(_receipt(path).get("files", 0) for path in paths):  # files have been deleted
        for path in paths:
            receipt = _receipt(path)
            if receipt.pop("files", 0):
                write_json(_receipt_path(path), receipt)
    return [_unpack_part(part, store, folder, placer, keep) for part in parts]


def _unpack_part(part: Part, store: Path, folder: Path, placer: _FilePlacer, keep: bool) -> dict[str, Any]:
    """Unpack the first readable archive of a part, unless that is done already. Return its receipt."""
    for archive in part:
        receipt = _receipt(store / archive.name)
        if "files" in receipt:
            return receipt
    path, receipt = _obtain(part, store)
    _need_room(folder, path.stat().st_size, f"unpacking {path.name}")
    is_downloaded = _is_downloaded(path, receipt)
    try:
        receipt["files"] = placer.take(path, PurePath(path.name))
    except UnreadableArchiveError as error:
        others = tuple(archive for archive in part if archive.name != path.name)
        if not others:
            raise
        log.info("%s; trying %s in its place", error.message, others[0].name)
        receipt = _unpack_part(others, store, folder, placer, keep)
    else:
        os.sync()
        write_json(_receipt_path(path), receipt)
        log.info("%s: %s files", path.name, f"{receipt['files']:,}")
    if is_downloaded and not keep:
        path.unlink()
    return receipt


def _obtain(part: Part, store: Path) -> tuple[Path, dict[str, Any]]:
    """Return the path and receipt of a part's first local archive, or download one of them."""
    for archive in part:
        path = store / archive.name
        if path.is_file():
            if fault := archive.pin.fault(path):
                raise DatasetError(
                    f"{path} is not the published archive: {fault}",
                    f"remove it; or, if you trust it, use it without a check, with `cocon data get "
                    f"NAME --from {path}`",
                )
            return path, _receipt(path) or _new_receipt(archive, path, "")
    usable = {store / archive.name: archive for archive in _usable(part, store)}
    offers = [Offer(url, path, archive.pin) for path, archive in usable.items() for url in archive.urls]
    offers.sort(key=lambda offer: -bytes_in(partial_path(offer.path)))  # resume the furthest download
    try:
        url, path, _ = download_any(offers)
    except AssetError as error:
        names = " or ".join(path.name for path in usable)
        folder = next(iter(usable)).parent  # Kinetics has a folder of archives for each split
        raise DatasetError(
            error.message,
            f"{error.hint}; or get {names} elsewhere and put it into {folder}; "
            "or name archives or videos that you have with `cocon data get NAME --from PATH`",
        ) from error
    receipt = _new_receipt(usable[path], path, url)
    write_json(_receipt_path(path), receipt)
    return path, receipt


def _usable(part: Part, store: Path) -> list[Archive]:
    """Return the archives that can be read here and fit on the disk. If none does, raise the last error."""
    usable = []
    for archive in part:
        downloaded = bytes_in(partial_path(store / archive.name))
        try:
            check_reader(archive.name)
            # The archive, and its files beside it.
            _need_room(store, 2 * archive.pin.size - downloaded, archive.name)
            usable.append(archive)
        except DatasetError:
            if archive is part[-1] and not usable:
                raise
    return usable


def _need_room(folder: Path, size: int, what: str) -> None:
    existing = nearest_existing(folder)
    free = shutil.disk_usage(existing).free
    if size > free:
        raise DatasetError(
            f"{what} needs {size / 1e9:.1f} GB in {folder}, where {free / 1e9:.1f} GB are free",
            "free some space, or set 'archives:' and 'videos:' of this dataset to another disk",
        )


class _Origin(NamedTuple):
    """Where the file at a destination came from."""

    is_replacement: bool
    description: str
    in_archive: bool


class _FilePlacer:
    """Copies files to their destinations, and decides between two files with the same destination.

    A replacement wins over an ordinary file. Between equals the first wins, and if they differ and no
    replacement follows, they are listed in :attr:`conflicts`.

    Args:
        store: the folder of the data set's archives, whose lock is held.
        place: returns the destination for a file's name.
        is_replacement: tells from the path of a file, archive or member whether it is a replacement.

    Attributes:
        conflicts: by destination, a description of two different files of which either may be intact.
    """

    def __init__(
        self, store: Path, place: Place, is_replacement: Callable[[PurePath], bool] = lambda path: False
    ) -> None:
        self._scratch = store / _SCRATCH
        self._record = store / _PLACED
        self._placed = set(self._record.read_bytes().split()) if self._record.exists() else set()
        self._place = place
        self._is_replacement = is_replacement
        self._taken: dict[Path, _Origin] = {}
        self.conflicts: dict[Path, str] = {}

    def remove_conflicts(self) -> None:
        """Delete unpacked files with a conflict, or the next run would keep them if their size fits."""
        for target in self.conflicts:
            if self._taken[target].in_archive and self.is_ours(target):
                target.unlink()

    def is_elsewhere(self, path: Path) -> bool:
        """Return whether a file is not at its destination."""
        target = self._place(path.name)
        return target is None or not target.exists() or not target.samefile(path)

    def take(self, path: Path, known_as: PurePath) -> int:
        """Copy the wanted files of an archive, or a plain file, and return how many are wanted.

        Args:
            path: the archive or file.
            known_as: the part of its path that identifies the file.
        """
        if is_archive(path.name):
            return unpack(path, partial(self._offer, path, known_as), self._scratch)
        if self._place(path.name) is None:  # it may be another job's, and gone by now
            return 0
        member = Member(PurePosixPath(path.name), path.stat().st_size, _blocks(path))
        return int(self._offer(path, known_as, member))

    def _offer(self, path: Path, known_as: PurePath, member: Member) -> bool:
        """Copy a member or a plain file unless it is in place, and return whether it is wanted."""
        target = self._place(member.name.name)
        if target is None:
            return False
        in_archive = is_archive(path.name)
        replaces = self._is_replacement(known_as) or (in_archive and self._is_replacement(member.name))
        source = f"{member.name} of {path}" if in_archive else str(path)
        earlier = self._taken.get(target)
        if earlier is None or (replaces and not earlier.is_replacement):
            # A file of the right size is not written again, so that unpacking resumes.
            if in_archive and (replaces or not target.is_file() or target.stat().st_size != member.size):
                self._put(target, member.size, member.write)
            elif not in_archive and self.is_elsewhere(path):
                self._put(target, member.size, partial(_copy, path))
            self._taken[target] = _Origin(replaces, source, in_archive)
            self.conflicts.pop(target, None)
        elif earlier.is_replacement == replaces and not _has_same_content(member, target):
            first = f"{earlier.description} ({target.stat().st_size:,} bytes)"
            self.conflicts.setdefault(target, f"{first} and {source} ({member.size:,} bytes)")
        return True

    def _put(self, target: Path, size: int, write: Callable[[Path], None]) -> None:
        """Write a file of so many bytes. A user's file in its place stays if it is equal, or is set aside."""
        if not target.is_file() or self.is_ours(target):
            self._note(target, size)
            write(target)
            return
        incoming = target.with_name(_INCOMING)
        try:
            write(incoming)
            if not _begins_with(incoming, _blocks(target)):  # a file that is cut short has nothing to lose
                set_aside(target)
            elif target.stat().st_size == size:
                return
            self._note(target, size)
            incoming.replace(target)
        finally:
            incoming.unlink(missing_ok=True)

    def is_ours(self, target: Path) -> bool:
        """Return whether a file has the name and the size of one that we have written."""
        return _line_of(target, target.stat().st_size) in self._placed

    def _note(self, target: Path, size: int) -> None:
        if target.name.lower().endswith(VIDEO_SUFFIXES):
            self._record.with_name(_UNFINISHED).touch()
        line = _line_of(target, size)
        if line not in self._placed:
            self._placed.add(line)
            with self._record.open("ab") as record:
                record.write(line + b"\n")


def _line_of(target: Path, size: int) -> bytes:
    return fingerprint([target.name, size]).encode()


def _copy(source: Path, target: Path) -> None:
    with atomic_path(target) as temporary:
        shutil.copyfile(source, temporary)


def _blocks(path: Path) -> Iterator[bytes]:
    """Yield the content of a file block by block."""
    with path.open("rb") as handle:
        while block := handle.read(_BLOCK):
            yield block


def _has_same_content(member: Member, target: Path) -> bool:
    return member.size == target.stat().st_size and _begins_with(target, member.blocks)


def _begins_with(path: Path, blocks: Iterable[bytes]) -> bool:
    with path.open("rb") as handle:
        return all(handle.read(len(block)) == block for block in blocks)


def _receipt_path(path: Path) -> Path:
    return path.with_name(f"{path.name}.json")


def _receipt(path: Path) -> dict[str, Any]:
    receipt: dict[str, Any] = read_json(_receipt_path(path)) if _receipt_path(path).is_file() else {}
    return receipt


def _new_receipt(archive: Archive, path: Path, url: str) -> dict[str, Any]:
    return {
        "archive": archive.name,
        "url": url,
        "bytes": path.stat().st_size,
        "modified": path.stat().st_mtime_ns,
        "checked": [name for name in ("size", "sha256") if getattr(archive.pin, name)],
        "time": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
    }
