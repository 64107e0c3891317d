"""Requests to the Hugging Face Hub: repeated when it is busy, and explained when they fail."""

import logging
import os
import time
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

from cocon.errors import AssetError
from cocon.files import no_room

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


def _causes(error: BaseException | None) -> Iterator[BaseException]:
    while error is not None:
        yield error
        error = error.__cause__


def _http_error(error: Exception) -> Any:
    """Return the error or cause that holds the server's response, or None if there was no response."""
    for cause in _causes(error):
        if getattr(cause, "response", None) is not None:
            return cause
    return None


def _retry_delay(error: Exception) -> int | None:
    """Return the seconds to wait before a retry, or None if a retry is not worthwhile."""
    if (refusal := _http_error(error)) is None:
        timed_out = any(type(cause).__name__ == "ReadTimeout" for cause in _causes(error))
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
    if no_room(error) or isinstance(error, PermissionError):
        return AssetError(
            f"the model {source} cannot be stored ({error})", "set HF_HOME to a writable folder with room"
        )
    if (refusal := _http_error(error)) is None:
        return AssetError(
            f"the model {source} is not in the cache, and the Hugging Face Hub cannot be reached "
            f"({type(error.__cause__ or error).__name__})",
            f"run `cocon download {source}` once with a network; {WITHOUT}",
        )
    status = refusal.response.status_code
    code = refusal.response.headers.get("X-Error-Code", "")
    words = (getattr(refusal, "server_message", "") or "").split()
    sentence = "".join(filter(str.isprintable, " ".join(words)))[:200]
    if _is_busy(status):
        problem = f"the Hugging Face Hub is too busy to give the model {source}"
        hint = "try again later"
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
        hint = "check HF_ENDPOINT and the name, or download the model into a folder and give that"
    elif status in (401, 404):
        problem = f"the Hugging Face Hub has no model {source}, or denies access to it"
        hint = "check the name, and set HF_TOKEN for a private model"
    else:
        problem = f"the Hugging Face Hub refuses the model {source}"
        hint = "check the permissions of HF_TOKEN, and your proxy"
    details = f"{status}: {sentence}" if sentence else str(status)
    return AssetError(f"{problem} ({details})", f"{hint}; {WITHOUT}")
