"""Downloads pinned files; resumes broken connections and verifies size and hash.

Downloaded bytes are never overwritten. A response must repeat the last of them before anything is appended.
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
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from cocon.errors import AssetError
from cocon.files import full_disk_named, no_room, sha256_of
from cocon.files.download_causes import cause_of
from cocon.versions import __version__

log = logging.getLogger(__name__)

#: Seconds without a byte after which a connection counts as broken.
TIMEOUT = 60
#: Attempts in a row without a new byte before an address is given up.
ATTEMPTS = 4
#: Seconds before the second attempt; doubled for each further one.
PAUSE = 2.0
#: Seconds that a server has for its answer if there is another source.
PATIENCE = 4.0
#: Bytes that are asked for again when a download resumes, to recognise the file.
OVERLAP = 256
_BLOCK_BYTES = 1 << 20
_AGENT = {"User-Agent": f"cocon/{__version__}"}
_HUB = "https://huggingface.co"
_RANGE = re.compile(r"bytes[ =](\d+)-(\d+)/(?:(\d+)|\*)", re.I)
_WEB_PAGE = re.compile(rb"\s*<(!doctype html|html)", re.I)


class RefusedError(AssetError):
    """The server does not have the file, or is not trusted: a retry would not help."""


class _OtherFileError(RefusedError):
    """The server's bytes do not fit the partial download or the pin. Either side may be the wrong one."""


class _UnreachableError(AssetError):
    """The host did not answer at all."""


@dataclass(frozen=True)
class Pin:
    """The expected size and hash of a file.

    Attributes:
        size: the size in bytes, or 0 if it is unknown.
        sha256: the hexadecimal digest, or its first digits if only these were published.
    """

    size: int = 0
    sha256: str = ""

    def fault(self, path: Path) -> str:
        """Describe how a file differs from the pin. Return an empty string if it matches."""
        if self.size and path.stat().st_size != self.size:
            return f"it has {path.stat().st_size:,} bytes, not {self.size:,}"
        digest = sha256_of(path) if self.sha256 else ""
        return "" if digest.startswith(self.sha256) else f"its sha256 is {digest}, not {self.sha256}"


class Offer(NamedTuple):
    """One way to get a file: its URL, the path to save it under, and its expected size and hash."""

    url: str
    path: Path
    pin: Pin


def partial_path(path: Path) -> Path:
    """Return the path that a file has until its download is complete."""
    return path.with_name(f"{path.name}.part")


def bytes_in(partial: Path) -> int:
    """Return the size of a partial download in bytes, or 0 if it has not begun."""
    return partial.stat().st_size if partial.exists() else 0


def is_offered(url: str) -> bool:
    """Return whether the server begins to send the file within :data:`PATIENCE` seconds."""
    try:
        _open(url, 0, PATIENCE, _Redirects()).close()
    except (OSError, HTTPException):
        return False
    return True


def download(urls: Sequence[str], path: Path, pin: Pin) -> str:
    """Download a file from the first URL that has it, and return that URL. See :func:`download_any`.

    Args:
        urls: mirrors of the file, the preferred one first.
        path: where to save it.
        pin: its expected size and hash.
    """
    return download_any([Offer(url, path, pin) for url in urls]).url


def download_any(offers: Sequence[Offer]) -> Offer:
    """Download one of several equivalent files, and return the offer that succeeded.

    In a first round, every host has :data:`PATIENCE` seconds to answer. If none has the file, the silent or
    busy hosts get :data:`ATTEMPTS` attempts in a second round. A broken connection is resumed as long as it
    brings new bytes. The file is called ``<name>.part`` until it is complete and verified.

    Args:
        offers: the alternatives, the preferred one first. ``HF_ENDPOINT`` replaces huggingface.co in their
            URLs.

    Raises:
        AssetError: no URL has its file. The message lists the responses, and the hint the ways round their
            causes. Partial downloads are kept.
        OSError: the disk is full. Partial downloads are kept.
    """
    offers = [offer._replace(url=_apply_hf_endpoint(offer.url)) for offer in offers]
    faults: dict[Offer, AssetError] = {}
    rounds = (False, True) if len(offers) > 1 else (True,)
    for patient in rounds:
        unreachable = set()
        for offer in offers:
            host = urlsplit(offer.url)[:2]
            if host in unreachable or isinstance(faults.get(offer), RefusedError):
                continue
            log.info("getting %s", offer.url)
            try:
                _download_offer(offer, patient)
            except AssetError as error:
                log.info("%s", error.message)
                faults[offer] = error
                if isinstance(error, _UnreachableError):
                    unreachable.add(host)
                continue
            for alternative in offers:
                for partial in _partial_paths(alternative.path):
                    partial.unlink(missing_ok=True)
            return offer
    names = " or ".join(dict.fromkeys(offer.path.name for offer in offers))
    reasons = [fault.message for fault in faults.values()]
    ways_round = dict.fromkeys(fault.hint for fault in faults.values() if fault.hint)
    raise AssetError(
        "\n    ".join([f"no address has {names}:", *reasons]),
        "; or ".join(ways_round) or "try again later, which resumes",
    )


def _apply_hf_endpoint(url: str) -> str:
    endpoint = os.environ.get("HF_ENDPOINT", "").rstrip("/")
    if not endpoint or not url.startswith(f"{_HUB}/"):
        return url
    if not endpoint.startswith(("http://", "https://")):
        raise AssetError(f"HF_ENDPOINT is '{endpoint}', and has to begin with https:// or http://")
    return endpoint + url.removeprefix(_HUB)


def _partial_paths(path: Path) -> tuple[Path, Path]:
    """Return the usual path of a partial download, and a second one for bytes that contradict it."""
    return partial_path(path), path.with_name(f"{path.name}.other.part")


def _download_offer(offer: Offer, patient: bool) -> None:
    """Download one offer. If it does not continue the partial file, start again in a second file."""
    offer.path.parent.mkdir(parents=True, exist_ok=True)
    first, second = _partial_paths(offer.path)
    try:
        return _finish_download(offer, first, patient)
    except _OtherFileError:
        if not (first.exists() and offer.pin.sha256):  # only a hash can tell which of the two is right
            raise
    try:
        return _finish_download(offer, second, patient=True)
    except _OtherFileError:
        second.unlink(missing_ok=True)
        raise


def _finish_download(offer: Offer, partial: Path, patient: bool) -> None:
    """Fetch the missing bytes, verify the file and rename it. If it is wrong, drop the new bytes."""
    initial_size = bytes_in(partial)
    failures = 0
    while True:
        size_before = bytes_in(partial)
        try:
            fetch_rest(offer.url, partial, offer.pin.size, None if patient else PATIENCE)
            break
        except RefusedError:
            raise
        except AssetError as error:
            if bytes_in(partial) > size_before:
                patient = True
                failures = 0
            failures += 1
            if not patient or failures >= ATTEMPTS:
                raise
            log.warning("%s; trying again", error.message)
            time.sleep(PAUSE * 2 ** (failures - 1))
    if fault := offer.pin.fault(partial):
        if initial_size:
            os.truncate(partial, initial_size)
        else:
            partial.unlink()
        raise _OtherFileError(f"{offer.url} is not the pinned file: {fault}")
    partial.replace(offer.path)


def fetch_rest(url: str, partial: Path, size: int = 0, patience: float | None = None) -> None:
    """Append the bytes of ``url`` that ``partial`` lacks, in one attempt.

    A server that cannot resume sends the file from its start, which is compared with what is there. One
    that sends only a part of the range (RFC 9110, 15.3.7) is asked for the next.

    Args:
        url: the address of the file.
        partial: the file with the bytes of earlier attempts. It need not exist.
        size: the expected size in bytes, or 0 if unknown. A file of another size is refused unread.
        patience: seconds to wait for a response. With None, wait :data:`TIMEOUT` for each IP address.

    Raises:
        RefusedError: the server sends something else, or has a bad certificate; ``partial`` is unchanged.
        AssetError: it cannot be reached, or the connection broke; what came is kept.
        OSError: the disk is full; what came is kept.
    """
    is_complete = False
    redirects = _Redirects()
    try:
        while not is_complete:
            start = max(0, bytes_in(partial) - OVERLAP)
            with _open(url, start, patience, redirects) as response:
                is_complete = _append(response, url, partial, start, size)
    except (OSError, HTTPException) as error:
        if no_room(error):
            raise
        raise _as_asset_error(error, url, partial, redirects.last_url or url) from error


def _append(response: HTTPResponse, url: str, partial: Path, requested_start: int, size: int) -> bool:
    """Append the new bytes of a response to ``partial``, and return whether the file is complete."""
    old_size = bytes_in(partial)
    start, end, total = _byte_range(response, requested_start)
    log.debug("%s: status %s, bytes %d to %d of %d", url, response.status, start, end, total)
    if not start and _WEB_PAGE.match(response.peek(100)):
        redirect = f" ({response.url})" if response.url != url else ""
        raise RefusedError(
            f"{url} sent a web page{redirect}, not the file",
            "open the address in a browser: the network may ask for a login, or the file may have moved",
        )
    if size and total not in (0, size):
        raise RefusedError(f"{url} has {total:,} bytes, not {size:,}")
    if start > requested_start:
        raise RefusedError(f"{url} sent its bytes from {start:,} on, not from {requested_start:,}")
    total = total or size
    if 0 < total < old_size or not _matches_partial(response, partial, start):
        raise _mismatch_error(url, partial)
    with full_disk_named(partial), partial.open("ab") as sink:
        while block := response.read1(
            _BLOCK_BYTES
        ):  # read() would drop what it has when the connection stalls
            sink.write(block)
            sink.flush()
        os.fsync(sink.fileno())
    new_size = bytes_in(partial)
    if new_size < (end or total) or old_size == new_size < total:
        raise AssetError(f"the connection broke after {new_size} of {total or end} bytes of {url}")
    if total:
        return new_size >= total
    # If the size is unknown, only a partial response without new bytes shows that the end is reached.
    return response.status != 206 or new_size == old_size


def _byte_range(response: HTTPResponse, requested_start: int) -> tuple[int, int, int]:
    """Return the start and end of a response within the file, and the file's size. 0 means unknown."""
    match = _RANGE.fullmatch(response.headers.get("Content-Range", "").strip())
    if response.status == 206 and match:
        return int(match[1]), int(match[2]) + 1, int(match[3] or 0)
    start = requested_start if response.status == 206 else 0
    length = response.headers.get("Content-Length", "")
    end = start + int(length) if length.isdecimal() else 0
    return start, end, end


class _Redirects(urllib.request.HTTPRedirectHandler):
    """Remembers where a request was sent last, which the errors of urllib do not tell."""

    last_url = ""

    def redirect_request(self, *arguments: Any, **options: Any) -> urllib.request.Request | None:
        request = super().redirect_request(*arguments, **options)
        if request:
            self.last_url = request.full_url
        return request


def _open(url: str, start: int, patience: float | None, redirects: _Redirects) -> HTTPResponse:
    """Request the bytes from ``start`` on, and wait at most ``patience`` seconds for the response."""
    headers = dict(_AGENT)
    if start:
        headers["Range"] = f"bytes={start}-"
    request = urllib.request.Request(url, headers=headers)
    response: Future[HTTPResponse] = Future()

    def ask() -> None:
        try:
            # urlopen would keep the proxies of its first call, also after a notebook has corrected them.
            https = urllib.request.HTTPSHandler(context=_certificates())
            opener = urllib.request.build_opener(https, redirects)
            response.set_result(opener.open(request, timeout=TIMEOUT))
        except Exception as error:
            response.set_exception(error)

    # A thread limits the total wait. A socket's timeout applies to each IP address, and not to the DNS
    # lookup.
    threading.Thread(target=ask, daemon=True).start()
    if not wait([response], patience).done:
        raise urllib.error.URLError(f"no answer within {patience:g} s")
    return response.result()


def _certificates() -> ssl.SSLContext | None:
    """Add certifi's certificates if OpenSSL has no file of them, as on Windows and macOS; else None."""
    paths = ssl.get_default_verify_paths()
    if paths.cafile or (paths.capath and os.listdir(paths.capath)):
        return None
    try:
        import certifi  # it comes with Snakemake
    except ModuleNotFoundError:
        return None
    context = ssl.create_default_context()  # on Windows it has the system's, and so a company's
    context.load_verify_locations(certifi.where())
    return context


def _matches_partial(response: HTTPResponse, partial: Path, start: int) -> bool:
    """Read the part of a response that overlaps ``partial``, and return whether the two agree."""
    if not partial.exists():
        return True
    with partial.open("rb") as known:
        known.seek(start)
        while block := known.read(_BLOCK_BYTES):
            sent = response.read(len(block))
            if not block.startswith(sent):
                return False
            if len(sent) < len(block):
                raise ConnectionError("the connection broke before a new byte came")
    return True


def _mismatch_error(url: str, partial: Path) -> AssetError:
    return _OtherFileError(
        f"{url} sent a different file from the one begun in {partial}; delete that to take it"
    )


def _as_asset_error(error: Exception, url: str, partial: Path, last_url: str) -> AssetError:
    """Convert a connection error to an AssetError whose class says whether a retry can help."""
    kind = AssetError
    reason: object = error
    if isinstance(error, urllib.error.HTTPError):
        if error.code == 416:  # its file is shorter than what has arrived
            return _mismatch_error(url, partial)
        if error.code < 500 and error.code not in (408, 429):
            kind = RefusedError
    elif isinstance(error, urllib.error.URLError):
        reason = error.reason
        kind = RefusedError if isinstance(reason, ssl.SSLCertVerificationError) else _UnreachableError
    if cause := cause_of(error, last_url):
        return kind(f"cannot download {url}: {cause.problem}", cause.way_round)
    return kind(f"cannot download {url}: {reason}")
