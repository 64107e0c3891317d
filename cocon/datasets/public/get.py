"""From published archives to videos under their official names; every step can be killed and resumes.

Only files that the official lists name are taken out of an archive, whatever folders they are in, and they
are written to the paths that follow from the lists. An archive that was downloaded is removed once it is
unpacked, so that there are never more than two copies of a video.

Of two files of one name, the one that is known to replace the other is taken; two others must be the same.
"""

from __future__ import annotations

import logging
import os
import shutil
import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path, PurePath, PurePosixPath
from typing import Any

from cocon.datasets.public.archives import Member, check_reader, is_archive, unpack
from cocon.datasets.published import Archive, Download, Part, archive_folder
from cocon.datasets.registry import SOURCES, source
from cocon.errors import AssetError, DatasetError
from cocon.files import atomic_path, file_lock, read_json, write_json
from cocon.files.download import Offer, bytes_in, download_any, partial_path

log = logging.getLogger(__name__)

_BLOCK = 1 << 20
#: lies among the archives from the start of a download to its end
_UNFINISHED = ".unfinished"
#: lies among them too, with the archives that are inside others: the user's folders are only read
_INNER = ".inner"
Place = Callable[[str], Path | None]
"""From the name of a file, without any folder, to where it belongs; None if it is not needed."""


def get(settings: Any, *, own: Sequence[Path] = (), keep: bool = False) -> dict[str, Any]:
    """Put the lists and videos of a public data set where its section of the configuration says.

    Args:
        settings: of the data set.
        own: archives, or folders with archives or files, to take instead of downloading anything; those of
            the configuration if there are none.
        keep: do not remove downloaded archives.

    Returns:
        A receipt: what was taken from where, and how many of the listed videos are there now.

    Raises:
        DatasetError: no source has an archive, one is not the pinned one, the disk is too small, two files
            of one name differ, or more videos are missing than the data set is known to lack.
    """
    known = source(settings.kind)
    if known.download is None:
        raise DatasetError(
            f"a data set of the kind '{settings.kind}' cannot be downloaded",
            "public kinds: " + ", ".join(name for name in SOURCES if source(name).download),
        )
    own = own or settings.from_archives
    store = archive_folder(settings)
    store.mkdir(parents=True, exist_ok=True)
    try:
        with file_lock(store / ".lock", blocking=False):
            (store / _UNFINISHED).touch()
            if own:
                receipts = _take_own(settings, known.download, store, own)
            else:
                receipts = _take_published(settings, known.download, store, keep)
    except BlockingIOError:
        raise DatasetError(
            f"another `cocon data get` is using {store}", "wait until it has finished"
        ) from None
    videos = known.list_videos(settings)
    missing = [video.path for video in videos if not video.path.is_file()]
    if len(missing) > known.official.may_lack * len(videos):
        raise DatasetError(
            f"{len(missing):,} of {len(videos):,} listed videos were in no archive, for example {missing[0]}",
            f"remove *.json from {store} to have the archives unpacked again, or give others with --from",
        )
    (store / _UNFINISHED).unlink(missing_ok=True)
    return {"videos": len(videos) - len(missing), "listed": len(videos), "archives": receipts}


def room_needed(settings: Any) -> int:
    """About the bytes that :func:`get` adds to the disk; videos are as large as their archives."""
    published = source(settings.kind).download
    size = published.size if published else 0
    if own := settings.from_archives:  # which are on a disk already, and may lie among other files
        return min(size, sum(bytes_in(file) for path in own if path.exists() for file in _files(path)))
    return 2 * size  # an archive lies beside its videos until it is unpacked


def is_lacking(settings: Any) -> bool:
    """Whether a public data set has no lists or no videos, or lacks some since :func:`get` was cut off."""
    if _is_empty(settings.lists) or _is_empty(settings.videos):
        return True
    return (archive_folder(settings) / _UNFINISHED).exists() and not _is_whole(settings)


def _is_empty(folder: Path) -> bool:
    return not any(folder.glob("[!.]*"))


def _is_whole(settings: Any) -> bool:
    try:
        return all(video.path.is_file() for video in source(settings.kind).list_videos(settings))
    except DatasetError:
        return False


def _take_published(settings: Any, published: Download, store: Path, keep: bool) -> list[dict[str, Any]]:
    """Lists first: they decide what is wanted of the archives."""
    lists = _Taking(store, _list_place(settings, published))
    receipts = _receive_all(published.lists, store, settings.lists, lists, keep)
    if published.bytes_per_video:
        known = source(settings.kind)
        listed = known.list_videos(settings)
        to_get = sum(not video.path.is_file() for video in listed) - known.official.may_lack * len(listed)
        _need_room(settings.videos, int(to_get * published.bytes_per_video), known.title)
    parts = published.parts(lambda archive: _obtain((archive,), store)[0])
    videos = _Taking(store, _video_place(settings), published.is_replacement)
    begun = any(any(store.glob(f"{archive.name}*")) for part in parts for archive in part)
    if begun or not _is_whole(settings):  # else the videos are the user's, and only their lists were missing
        receipts += _receive_all(parts, store, settings.videos, videos, keep)
    for pair in videos.conflicts.values():
        log.warning("two files with the same name differ, the first is taken: %s", pair)
    return receipts


def _take_own(settings: Any, published: Download, store: Path, paths: Sequence[Path]) -> list[dict[str, Any]]:
    # What a file is follows from its path below what was given, and the name of that.
    files = {file: file.relative_to(path.parent) for path in paths for file in _files(path)}
    taken = dict.fromkeys(sorted(files), 0)
    for wanted in (partial(_list_place, published=published), _video_place):
        taking = _Taking(store, wanted(settings), published.is_replacement)
        # First what lies in its place, archives last: whatever is taken can then be compared with.
        for file in sorted(taken, key=lambda file: (is_archive(file.name), taking.is_elsewhere(file))):
            taken[file] += taking.take(file, files[file])
        if taking.conflicts:
            taking.remove_conflicts()
            several = len(taking.conflicts) > 1
            examples = "\n".join(f"    {pair}" for pair in list(taking.conflicts.values())[:3])
            raise DatasetError(
                f"{len(taking.conflicts):,} name{'s stand' if several else ' stands'} for two files that "
                f"differ:\n{examples}",
                "leave out the wrong one of each pair, and run it again",
            )
    return [{"archive": str(file), "files": count} for file, count in taken.items() if count]


def _files(path: Path) -> Iterator[Path]:
    if path.is_file():
        yield path
    elif path.is_dir():
        # Unlike rglob, it bears that another job removes a folder meanwhile.
        found = (Path(folder, name) for folder, _, names in os.walk(path) for name in names)
        yield from filter(Path.is_file, found)
    else:
        raise DatasetError(f"there is no {path}", "pass archives, or folders with archives or videos")


def _list_place(settings: Any, published: Download) -> Place:
    return lambda name: settings.lists / name if published.list_name.fullmatch(name) else None


def _video_place(settings: Any) -> Place:
    wanted = {video.path.name: video.path for video in source(settings.kind).list_videos(settings)}
    # The zip of UCF101 has v_HandstandPushups_*, its lists have v_HandStandPushups_*.
    alike: dict[str, Path | None] = {}
    for name, path in wanted.items():
        alike[name.lower()] = None if name.lower() in alike else path
    return lambda name: wanted.get(name) or alike.get(name.lower())


def _receive_all(
    parts: Sequence[Part], store: Path, folder: Path, taking: _Taking, keep: bool
) -> list[dict[str, Any]]:
    """Unpack all parts into a folder; those that are noted as unpacked too, if the folder was deleted."""
    for archive in (archive for part in parts for archive in part) if _is_empty(folder) else ():
        if (receipt := _receipt(store / archive.name)).pop("files", 0):
            write_json(_receipt_path(store / archive.name), receipt)
    return [_receive(part, store, folder, taking, keep) for part in parts]


def _receive(part: Part, store: Path, folder: Path, taking: _Taking, keep: bool) -> dict[str, Any]:
    """Unpack one part into a folder, unless that is done; the user's archive, or a downloaded one."""
    for archive in part:
        receipt = _receipt(store / archive.name)
        if "files" in receipt:
            return receipt
    path, receipt = _obtain(part, store)
    _need_room(folder, path.stat().st_size, f"unpacking {path.name}")
    receipt["files"] = taking.take(path, PurePath(path.name))
    os.sync()
    write_json(_receipt_path(path), receipt)
    log.info("%s: %s files", path.name, f"{receipt['files']:,}")
    if receipt["url"] and not keep:
        path.unlink()
    return receipt


def _obtain(part: Part, store: Path) -> tuple[Path, dict[str, Any]]:
    """The first of some alternative archives that exists locally, else that can be downloaded."""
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
    try:
        url, path, _ = download_any(sorted(offers, key=lambda offer: -bytes_in(partial_path(offer.path))))
    except AssetError as error:
        names = " or ".join(archive.name for archive in usable.values())
        raise DatasetError(
            error.message, f"try again later, which resumes; or get {names} elsewhere and put it into {store}"
        ) from error
    receipt = _new_receipt(usable[path], path, url)
    write_json(_receipt_path(path), receipt)
    return path, receipt


def _usable(part: Part, store: Path) -> list[Archive]:
    """The archives that can be read here and fit on the disk; without any, the last one's error."""
    usable = []
    for archive in part:
        have = bytes_in(partial_path(store / archive.name))
        try:
            check_reader(archive.name)
            # The archive, and its files beside it.
            _need_room(store, 2 * archive.pin.size - have, archive.name)
            usable.append(archive)
        except DatasetError:
            if archive is part[-1] and not usable:
                raise
    return usable


def _need_room(folder: Path, size: int, what: str) -> None:
    free = shutil.disk_usage(next(each for each in (folder, *folder.parents) if each.exists())).free
    if size > free:
        raise DatasetError(
            f"{what} needs {size / 1e9:.1f} GB in {folder}, where {free / 1e9:.1f} GB are free",
            "free some space, or set 'archives:' and 'videos:' of this data set to another disk",
        )


class _Taking:
    """Takes files to where they belong, and decides between two that belong in one place.

    A replacement is taken whatever is there. Of two others, or of two replacements, the first is taken; if
    they differ, and no replacement comes for them, both are named by :attr:`conflicts`.

    Args:
        store: the folder of the data set's archives, whose lock is held.
        place: decides by a file's name.
        is_replacement: decides by the path of a file, or by those of an archive and of its member.

    Attributes:
        conflicts: by their place, pairs of files that differ, where it is unknown which one is intact.
    """

    def __init__(
        self, store: Path, place: Place, is_replacement: Callable[[PurePath], bool] = lambda path: False
    ) -> None:
        self._scratch = store / _INNER
        self._place = place
        self._is_replacement = is_replacement
        self._taken: dict[Path, tuple[bool, str, bool]] = {}
        self.conflicts: dict[Path, str] = {}

    def remove_conflicts(self) -> None:
        """Remove what came from an archive and may be the wrong one, so that it is not kept for its size."""
        for target in self.conflicts:
            if self._taken[target][2]:
                target.unlink(missing_ok=True)

    def is_elsewhere(self, path: Path) -> bool:
        """Whether a file does not lie where it belongs."""
        target = self._place(path.name)
        return target is None or not target.exists() or not target.samefile(path)

    def take(self, path: Path, known_as: PurePath) -> int:
        """Take the wanted files of an archive, or a plain file; returns how many are wanted.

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
        """Take a member of an archive, or a file, unless it is there; returns whether it is wanted."""
        target = self._place(member.name.name)
        if target is None:
            return False
        is_part = is_archive(path.name)
        replaces = self._is_replacement(known_as) or (is_part and self._is_replacement(member.name))
        source = f"{member.name} of {path}" if is_part else str(path)
        before = self._taken.get(target)
        if before is None or (replaces and not before[0]):
            self._taken[target] = replaces, source, is_part
            self.conflicts.pop(target, None)
            # A member that is there in its size is not written again, so an interrupted unpacking resumes.
            if is_part and (replaces or not target.is_file() or target.stat().st_size != member.size):
                member.write(target)
            elif not is_part and self.is_elsewhere(path):
                with atomic_path(target) as temporary:
                    shutil.copyfile(path, temporary)
        elif before[0] == replaces and not _same(member, target):
            self.conflicts.setdefault(
                target, f"{before[1]} ({target.stat().st_size:,} bytes) and {source} ({member.size:,} bytes)"
            )
        return True


def _blocks(path: Path) -> Iterator[bytes]:
    """The content of a file, read on demand."""
    with path.open("rb") as handle:
        while block := handle.read(_BLOCK):
            yield block


def _same(member: Member, target: Path) -> bool:
    """Whether a member has the content of a file."""
    if member.size != target.stat().st_size:
        return False
    with target.open("rb") as handle:
        return all(handle.read(len(block)) == block for block in member.blocks)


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
        "checked": [name for name in ("size", "sha256") if getattr(archive.pin, name)],
        "time": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
    }
