"""Requests to the Hugging Face Hub: repeated when it is busy, and explained when they fail."""

import errno
import logging
import os
import re
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

from cocon.errors import AssetError
from cocon.files import no_room
from cocon.files.download_causes import Cause, cause_of, chain
from cocon.registry.published_models import published_model

log = logging.getLogger(__name__)

T = TypeVar("T")

WITHOUT = "`cocon run --published-models none` (or `published_models: []`) runs without pretrained models"
#: The timeout of each attempt. The first is short, since a firewall that drops packets never answers.
_TIMEOUT_SECONDS = (5, 15, 30)
_LONGEST_WAIT_SECONDS = 30


def asked(source: str, request: Callable[[float], T]) -> T:
    """Send a request to the hub, retry while the hub is busy, and return the result.

    Args:
        source: the model's name, for messages.
        request: sends the request, given a timeout in seconds.

    Raises:
        AssetError: the request failed. The message says why.
    """
    timeouts = list(_TIMEOUT_SECONDS)
    while True:
        try:
            return request(timeouts.pop(0))
        except Exception as error:  # the classes differ with the client's HTTP library
            if not timeouts or (seconds := _retry_delay(error)) is None:
                raise _as_asset_error(source, error) from error
        log.info("the Hugging Face Hub is busy; asking again in %d s", seconds)
        time.sleep(seconds)


def _http_error(error: Exception) -> Any:
    """Return the error or cause that holds the server's response, or None if there was no response."""
    cause: BaseException | None = error
    while cause is not None:
        if getattr(cause, "response", None) is not None:
            return cause
        cause = cause.__cause__
    return None


def _retry_delay(error: Exception) -> int | None:
    """Return the seconds to wait before a retry, or None if a retry is not worthwhile."""
    if (refusal := _http_error(error)) is None:
        timed_out = any(type(cause).__name__ == "ReadTimeout" for cause in chain(error))
        return 0 if timed_out else None
    if not _is_busy(refusal.response.status_code):
        return None
    retry_after = refusal.response.headers.get("Retry-After", "")
    seconds = int(retry_after) if retry_after.isdecimal() else 1
    return seconds if seconds <= _LONGEST_WAIT_SECONDS else None


def _is_busy(status: int) -> bool:
    return status == 429 or status >= 500


def _as_asset_error(source: str, error: Exception) -> AssetError:
    """Convert an error of the hub's client to a message and a hint for the user."""
    from huggingface_hub import constants

    if number := no_room(error) or _not_writable(error):
        variable = "HF_HUB_CACHE" if "HF_HUB_CACHE" in os.environ else "HF_HOME"
        return AssetError(
            f"the model {source} cannot be stored in {constants.HF_HUB_CACHE}: {os.strerror(number)}",
            f"set {variable} to a writable folder with free space",
        )
    if (refusal := _http_error(error)) is None:
        problem, way_round = _why_unreachable(error, constants.ENDPOINT)
        return AssetError(
            f"the model {source} is not in the cache, and the Hugging Face Hub cannot be reached: {problem}",
            f"{way_round}; or {_by_hand(source)}; {WITHOUT}",
        )
    status = refusal.response.status_code
    code = refusal.response.headers.get("X-Error-Code", "")
    words = (getattr(refusal, "server_message", "") or "").split()
    sentence = "".join(filter(str.isprintable, " ".join(words)))[:200]
    if _is_busy(status):
        problem = f"the Hugging Face Hub is too busy to give the model {source}"
        hint = f"try again later; or {_by_hand(source)}"
    elif code == "GatedRepo":
        problem = f"the model {source} is gated"
        hint = "accept its terms on its page of the Hugging Face Hub, and set HF_TOKEN"
    elif code == "RevisionNotFound":
        problem = f"the Hugging Face Hub has no such revision of {source}"
        hint = "check what follows the @"
    elif status == 401 and "token" in sentence.lower().replace("credentials", "token"):
        problem = f"the Hugging Face Hub rejects your token for the model {source}"
        hint = "renew HF_TOKEN, or run `hf auth login`"
    elif status == 404 and not code and "HF_ENDPOINT" in os.environ:
        problem = f"the server that HF_ENDPOINT names has no model {source}, or lacks the hub's API"
        hint = f"check HF_ENDPOINT and the name; or {_by_hand(source)}"
    elif status == 407:
        problem = f"the proxy asks for a login before it passes the model {source}"
        hint = f"set https_proxy to http://USER:PASSWORD@HOST:PORT; or {_by_hand(source)}"
    elif status in (401, 404):
        problem = f"the Hugging Face Hub has no model {source}, or denies access to it"
        hint = "check the name, and set HF_TOKEN for a private model"
    else:
        problem = f"the Hugging Face Hub refuses the model {source}"
        hint = f"check the permissions of HF_TOKEN, and your proxy; or {_by_hand(source)}"
    details = f"{status}: {sentence}" if sentence else str(status)
    return AssetError(f"{problem} ({details})", f"{hint}; {WITHOUT}")


def _not_writable(error: Exception) -> int:
    """Return the errno if an error means that a file may not be written, and otherwise 0."""
    if isinstance(error, OSError) and error.errno in (errno.EACCES, errno.EPERM, errno.EROFS):
        return int(error.errno)
    return 0


def _why_unreachable(error: Exception, endpoint: str) -> Cause:
    """Return the cause of a request that has got no response."""
    from huggingface_hub import constants

    if constants.HF_HUB_OFFLINE:
        return Cause("the offline mode is on", "unset HF_HUB_OFFLINE and TRANSFORMERS_OFFLINE")
    certificates = os.environ.get("SSL_CERT_FILE")
    if certificates and not os.path.exists(certificates):
        return Cause(f"there is no certificate file {certificates}", "correct SSL_CERT_FILE")
    *_, first = chain(error)
    words = " ".join(str(first).split())[:200]
    return cause_of(error, endpoint) or Cause(f"{type(first).__name__}: {words}", "try again later")


def _by_hand(source: str) -> str:
    """Say which files of a model to put where, so that it is found without the hub."""
    from huggingface_hub import constants

    model = published_model(source)
    repository, _, revision = source.partition("@")
    names = "model.safetensors and the JSON files"
    if model.repository:
        repository = model.repository
        revision = model.revision
        names = ", ".join(model.files)
    get = f"get {names} from https://huggingface.co/{repository}/tree/{revision or 'main'} or a copy of it"
    if not re.fullmatch(r"[0-9a-f]{40}", revision):  # the hub's cache has a folder for each commit
        return f"{get}, put them into a folder, and give that folder as the model"
    cached = Path(constants.HF_HUB_CACHE, f"models--{repository.replace('/', '--')}", "snapshots", revision)
    return f"{get}, and put them into {cached}"
