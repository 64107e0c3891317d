"""Downloads pinned files; resumes broken connections and verifies size and hash.

It needs only the standard library, so it works in the smallest installation and in a backend's environment.
The hub's client is not used for the archives that lie there, since it starts again from zero after a stop.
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
_RANGE = re.compile(r"bytes[ =](\d+)-(\d+)/(\d+)?", re.I)
_WEB_PAGE = re.compile(rb"\s*<(!doctype html|html)", re.I)


class RefusedError(AssetError):
    """The server does not have the file, or is not trusted: a retry would not help."""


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
        _open(url, 0, PATIENCE).close()
    except (OSError, HTTPException):
        return False
    return True


def download(urls: Sequence[str], path: Path, pin: Pin) -> str:
    """Download a file from the first mirror that has it, and return that URL. See :func:`download_any`."""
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
        for offer in offers:
            if isinstance(faults.get(offer), RefusedError):
                continue
            log.info("getting %s", offer.url)
            try:
                _download_offer(offer, patient)
            except AssetError as error:
                log.info("%s", error.message)
                faults[offer] = error
                continue
            for alternative in offers:
                partial_path(alternative.path).unlink(missing_ok=True)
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


def _download_offer(offer: Offer, patient: bool) -> None:
    """Fetch the missing bytes of a file, verify it and rename it. A wrong file is deleted."""
    partial = partial_path(offer.path)
    partial.parent.mkdir(parents=True, exist_ok=True)
    failures = 0
    is_complete = False
    while not is_complete:
        size_before = bytes_in(partial)
        try:
            is_complete = _fetch_more(offer, partial, None if patient else PATIENCE)
        except (OSError, HTTPException) as error:
            if no_room(error):
                raise
            if bytes_in(partial) > size_before:
                patient = True
                failures = 0
            failures += 1
            fault = _as_asset_error(error, offer.url, partial)
            if isinstance(fault, RefusedError) or not patient or failures >= ATTEMPTS:
                raise fault from error
            log.warning("%s; trying again", fault.message)
            time.sleep(PAUSE * 2 ** (failures - 1))
    if difference := offer.pin.fault(partial):
        partial.unlink()
        raise RefusedError(f"{offer.url} is not the pinned file: {difference}")
    partial.replace(offer.path)


def _fetch_more(offer: Offer, partial: Path, patience: float | None) -> bool:
    """Append the new bytes of one response to ``partial``, and return whether the file is complete.

    The response must first repeat the last bytes that are there, or all if the server cannot resume.

    Raises:
        RefusedError: the server sends something else; ``partial`` is unchanged.
    """
    url, _, pin = offer
    old_size = bytes_in(partial)
    wanted_start = max(0, old_size - OVERLAP)
    with _open(url, wanted_start, patience) as response:
        start, end, total = _byte_range(response, wanted_start)
        if not start and _WEB_PAGE.match(response.peek(100)):
            raise RefusedError(
                f"{url} sent a web page, not the file",
                "open the address in a browser: the network may ask for a login, or the file may have moved",
            )
        if pin.size and total not in (0, pin.size):
            raise RefusedError(f"{url} has {total:,} bytes, not {pin.size:,}")
        total = total or pin.size
        if start > wanted_start or 0 < total < old_size or not _matches_partial(response, partial, start):
            raise _mismatch_error(url, partial)
        with full_disk_named(partial), partial.open("ab") as sink:
            while block := response.read1(_BLOCK_BYTES):  # read() would drop what it has at a stall
                sink.write(block)
                sink.flush()
            os.fsync(sink.fileno())
    new_size = bytes_in(partial)
    if new_size < end or old_size == new_size < total:
        raise ConnectionError(f"the connection broke after {new_size:,} bytes")
    if total:
        return new_size >= total
    # A range may come in parts. If the size is unknown, only a part without new bytes shows the end.
    return response.status != 206 or new_size == old_size


def _byte_range(response: HTTPResponse, wanted_start: int) -> tuple[int, int, int]:
    """Return the start and end of a response within the file, and the file's size. 0 means unknown."""
    match = _RANGE.match(response.headers.get("Content-Range", "").strip())
    if response.status == 206 and match:
        return int(match[1]), int(match[2]) + 1, int(match[3] or 0)
    start = wanted_start if response.status == 206 else 0
    length = response.headers.get("Content-Length", "")
    end = start + int(length) if length.isdecimal() else 0
    return start, end, end


def _open(url: str, start: int, patience: float | None) -> HTTPResponse:
    """Request the bytes from ``start`` on, and wait at most ``patience`` seconds for the response."""
    request = urllib.request.Request(url, headers=_AGENT)
    if start:
        request.add_header("Range", f"bytes={start}-")
    response: Future[HTTPResponse] = Future()

    def ask() -> None:
        try:
            # urlopen would keep the proxies of its first call, also after a notebook has corrected them.
            opener = urllib.request.build_opener(urllib.request.HTTPSHandler(context=_certificates()))
            response.set_result(opener.open(request, timeout=TIMEOUT))
        except Exception as error:
            response.set_exception(error)

    # A thread limits the total wait. A socket's timeout applies to each IP address, and not to the lookup.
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


def _mismatch_error(url: str, partial: Path) -> RefusedError:
    return RefusedError(
        f"{url} sent a different file from the one begun", f"try again later; or delete {partial}"
    )


def _as_asset_error(error: Exception, url: str, partial: Path) -> AssetError:
    """Convert a connection error to an AssetError, which is a RefusedError if no retry can help."""
    if isinstance(error, urllib.error.HTTPError):
        if error.code == 416:  # its file is shorter than what has arrived
            return _mismatch_error(url, partial)
        reason: object = error
        is_final = error.code < 500 and error.code not in (408, 429)
    else:
        reason = error.reason if isinstance(error, urllib.error.URLError) else error
        is_final = isinstance(reason, ssl.SSLCertVerificationError)
    kind = RefusedError if is_final else AssetError
    if cause := cause_of(error, url):
        return kind(f"cannot download {url}: {cause.problem}", cause.way_round)
    return kind(f"cannot download {url}: {reason}")
