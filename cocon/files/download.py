"""Downloads pinned files; resumes broken connections and verifies size and hash.

What has arrived is never overwritten: a reply has to repeat its last bytes before anything is appended.
"""

import logging
import os
import re
import ssl
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Sequence
from concurrent.futures import Future, wait
from dataclasses import dataclass
from http.client import HTTPException, HTTPResponse
from pathlib import Path
from typing import NamedTuple
from urllib.parse import urlsplit

from cocon.errors import AssetError
from cocon.files import full_disk_named, no_room, sha256_of
from cocon.versions import __version__

log = logging.getLogger(__name__)

#: seconds without a byte after which a connection counts as broken
TIMEOUT = 60
#: attempts in a row without a new byte before an address is given up
ATTEMPTS = 4
#: seconds before the second attempt; doubled for each further one
PAUSE = 2.0
#: seconds that a server has for its answer if there is another source
PATIENCE = 4.0
#: bytes that are asked for again when a download resumes, to recognise the file
OVERLAP = 256
_BLOCK = 1 << 20
_AGENT = {"User-Agent": f"cocon/{__version__}"}
_HUB = "https://huggingface.co"
_RANGE = re.compile(r"bytes[ =](\d+)-(\d+)/(?:(\d+)|\*)", re.I)
_WEB_PAGE = re.compile(rb"\s*<(!doctype html|html)", re.I)


class RefusedError(AssetError):
    """The server does not have the file, or is not trusted: a retry would not help."""


class _OtherFileError(RefusedError):
    """What the server sent and what was there do not make the file; either may be wrong."""


class _UnreachableError(AssetError):
    """The host did not answer at all."""


@dataclass(frozen=True)
class Pin:
    """The expected size and hash of a file.

    Attributes:
        size: bytes; 0 if it was not published.
        sha256: hexadecimal; as many of its first digits as were published.
    """

    size: int = 0
    sha256: str = ""

    def fault(self, path: Path) -> str:
        """The mismatch of a file; empty if there is none."""
        if self.size and path.stat().st_size != self.size:
            return f"it has {path.stat().st_size:,} bytes, not {self.size:,}"
        found = sha256_of(path) if self.sha256 else ""
        return "" if found.startswith(self.sha256) else f"its sha256 is {found}, not {self.sha256}"


class Offer(NamedTuple):
    """An address, the final name of its file, and what that must be."""

    url: str
    path: Path
    pin: Pin


def partial_path(path: Path) -> Path:
    """The name of a file while it is downloaded."""
    return path.with_name(f"{path.name}.part")


def bytes_in(partial: Path) -> int:
    """How much of a download has come so far."""
    return partial.stat().st_size if partial.exists() else 0


def is_offered(url: str) -> bool:
    """Whether a server begins to send this file within :data:`PATIENCE` seconds."""
    try:
        _open(url, 0, PATIENCE).close()
    except (OSError, HTTPException):
        return False
    return True


def download(urls: Sequence[str], path: Path, pin: Pin) -> str:
    """Get a file from the first of several addresses that has it, and return that: :func:`download_any`."""
    return download_any([Offer(url, path, pin) for url in urls]).url


def download_any(offers: Sequence[Offer]) -> Offer:
    """Get one of several files that serve the same purpose.

    At first every host has :data:`PATIENCE` seconds to answer. Only if none has the file, those that were
    silent or busy get :data:`ATTEMPTS` attempts. A broken connection is resumed while it brings new bytes.
    The file is ``<name>.part`` until it is complete and verified.

    Args:
        offers: the best first. ``HF_ENDPOINT`` replaces huggingface.co in their addresses.

    Returns:
        The one that was taken.

    Raises:
        AssetError: no address has its file; the message lists the responses. What came is kept.
        OSError: the disk is full; what came is kept.
    """
    offers = [offer._replace(url=_at_endpoint(offer.url)) for offer in offers]
    faults: dict[Offer, AssetError] = {}
    for patient in (False, True) if len(offers) > 1 else (True,):
        unreachable = set()
        for offer in offers:
            host = urlsplit(offer.url)[:2]
            if host in unreachable or isinstance(faults.get(offer), RefusedError):
                continue
            log.info("getting %s", offer.url)
            try:
                _take(offer, patient)
            except AssetError as error:
                log.info("%s", error.message)
                faults[offer] = error
                if isinstance(error, _UnreachableError):
                    unreachable.add(host)
                continue
            for needless in (partial for each in offers for partial in _partials(each.path)):
                needless.unlink(missing_ok=True)
            return offer
    names = " or ".join(dict.fromkeys(offer.path.name for offer in offers))
    raise AssetError("\n    ".join([f"no address has {names}:", *(each.message for each in faults.values())]))


def _at_endpoint(url: str) -> str:
    endpoint = os.environ.get("HF_ENDPOINT", "").rstrip("/")
    if not endpoint or not url.startswith(f"{_HUB}/"):
        return url
    if not endpoint.startswith(("http://", "https://")):
        raise AssetError(f"HF_ENDPOINT is '{endpoint}', and has to begin with https:// or http://")
    return endpoint + url.removeprefix(_HUB)


def _partials(path: Path) -> tuple[Path, Path]:
    """Where a download grows, and where a second one does that contradicts the first."""
    return partial_path(path), path.with_name(f"{path.name}.other.part")


def _take(offer: Offer, patient: bool) -> None:
    """Get the file of one address; from its start, beside what is there, if it does not continue that."""
    offer.path.parent.mkdir(parents=True, exist_ok=True)
    first, second = _partials(offer.path)
    try:
        return _complete(offer, first, patient)
    except _OtherFileError:
        if not (first.exists() and offer.pin.sha256):  # only a hash can tell which of the two is right
            raise
    try:
        return _complete(offer, second, patient=True)
    except _OtherFileError:
        second.unlink(missing_ok=True)
        raise


def _complete(offer: Offer, partial: Path, patient: bool) -> None:
    """Fetch the rest with retries, verify the file and give it its name; wrong bytes are taken back."""
    had, failed = bytes_in(partial), 0
    while True:
        before = bytes_in(partial)
        try:
            fetch_rest(offer.url, partial, offer.pin.size, None if patient else PATIENCE)
            break
        except RefusedError:
            raise
        except AssetError as error:
            if bytes_in(partial) > before:
                patient, failed = True, 0
            failed += 1
            if not patient or failed >= ATTEMPTS:
                raise
            log.warning("%s; trying again", error.message)
            time.sleep(PAUSE * 2 ** (failed - 1))
    if fault := offer.pin.fault(partial):
        if had:
            os.truncate(partial, had)
        else:
            partial.unlink()
        raise _OtherFileError(f"{offer.url} is not the pinned file: {fault}")
    partial.replace(offer.path)


def fetch_rest(url: str, partial: Path, size: int = 0, patience: float | None = None) -> None:
    """Append the bytes of ``url`` that ``partial`` lacks, in one attempt.

    A server that cannot resume sends the file from its start, which is compared with what is there. One
    that sends only a part of the range (RFC 9110, 15.3.7) is asked for the next.

    Args:
        url: of the whole file.
        partial: what earlier attempts got; need not exist.
        size: bytes of the whole file; 0 if unknown. A file of another size is refused before it is read.
        patience: seconds that the server has to begin its answer; None: :data:`TIMEOUT` for each IP address.

    Raises:
        RefusedError: the server sends something else, or has a bad certificate; ``partial`` is unchanged.
        AssetError: it cannot be reached, or the connection broke; what came is kept.
        OSError: the disk is full; what came is kept.
    """
    is_complete = False
    try:
        while not is_complete:
            with _open(url, start := max(0, bytes_in(partial) - OVERLAP), patience) as answer:
                is_complete = _append(answer, url, partial, start, size)
    except (OSError, HTTPException) as error:
        if no_room(error):
            raise
        raise _explained(error, url, partial) from error


def _append(answer: HTTPResponse, url: str, partial: Path, asked: int, size: int) -> bool:
    """Keep the new bytes of an answer to a request from the byte ``asked`` on; whether they were the last."""
    had, (start, end, total) = bytes_in(partial), _range_of(answer, asked)
    log.debug("%s: status %s, bytes %d to %d of %d", url, answer.status, start, end, total)
    if not start and _WEB_PAGE.match(answer.peek(100)):
        led = f" ({answer.url})" if answer.url != url else ""
        raise RefusedError(f"{url} sent a web page{led}, not the file")
    if size and total not in (0, size):
        raise RefusedError(f"{url} has {total:,} bytes, not {size:,}")
    if start > asked:
        raise RefusedError(f"{url} sent its bytes from {start:,} on, not from {asked:,}")
    total = total or size
    if 0 < total < had or not _repeats(answer, partial, start):
        raise _contradiction(url, partial)
    with full_disk_named(partial), partial.open("ab") as sink:
        while block := answer.read1(_BLOCK):  # read() would drop what it has when the connection stalls
            sink.write(block)
            sink.flush()
        os.fsync(sink.fileno())
    has = bytes_in(partial)
    if has < (end or total) or had == has < total:
        raise AssetError(f"the connection broke after {has} of {total or end} bytes of {url}")
    # Where nobody knows the size, only an answer without a new byte shows that a part was the last one.
    return has >= total if total else answer.status != 206 or has == had


def _range_of(answer: HTTPResponse, asked: int) -> tuple[int, int, int]:
    """Where an answer begins and ends in the file, and the file's size; bytes, 0 where it does not say."""
    if answer.status == 206 and (found := _RANGE.fullmatch(answer.headers.get("Content-Range", "").strip())):
        return int(found[1]), int(found[2]) + 1, int(found[3] or 0)
    start, length = asked if answer.status == 206 else 0, answer.headers.get("Content-Length", "")
    end = start + int(length) if length.isdecimal() else 0
    return start, end, end


def _open(url: str, start: int, patience: float | None) -> HTTPResponse:
    """The answer to a request for the bytes from ``start`` on, if it begins within so many seconds."""
    request = urllib.request.Request(url, headers=_AGENT | ({"Range": f"bytes={start}-"} if start else {}))
    answer: Future[HTTPResponse] = Future()

    def ask() -> None:
        try:
            answer.set_result(urllib.request.urlopen(request, timeout=TIMEOUT))
        except Exception as error:
            answer.set_exception(error)

    # A socket's timeout holds for each of a host's many addresses, and not for looking them up.
    threading.Thread(target=ask, daemon=True).start()
    if not wait([answer], patience).done:
        raise urllib.error.URLError(f"no answer within {patience:g} s")
    return answer.result()


def _repeats(answer: HTTPResponse, partial: Path, start: int) -> bool:
    """Whether an answer begins with the bytes that are there from ``start`` on; it is read past them."""
    if not partial.exists():
        return True
    with partial.open("rb") as known:
        known.seek(start)
        while block := known.read(_BLOCK):
            sent = answer.read(len(block))
            if not block.startswith(sent):
                return False
            if len(sent) < len(block):
                raise ConnectionError("the connection broke before a new byte came")
    return True


def _contradiction(url: str, partial: Path) -> AssetError:
    return _OtherFileError(f"{url} sent another file than the one begun in {partial}; delete that to take it")


def _explained(error: Exception, url: str, partial: Path) -> AssetError:
    """An error of the connection as one of ours, whose class says whether another attempt can help."""
    if isinstance(error, urllib.error.HTTPError):
        if error.code == 416:  # its file is shorter than what has arrived
            return _contradiction(url, partial)
        if error.code < 500 and error.code not in (408, 429):
            return RefusedError(f"cannot download {url}: {error}")
    elif isinstance(error, urllib.error.URLError):
        if isinstance(error.reason, ssl.SSLCertVerificationError):
            return RefusedError(f"{url} has a certificate that is not trusted: {error.reason.verify_message}")
        return _UnreachableError(f"cannot download {url}: {error.reason}")
    return AssetError(f"cannot download {url}: {error}")
