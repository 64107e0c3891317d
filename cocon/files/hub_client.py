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
#: of each attempt; the first is short, since a firewall that drops packets never answers
_TIMEOUT_SECONDS = (5, 15, 30)
_LONGEST_WAIT_SECONDS = 30


def asked(source: str, request: Callable[[float], T]) -> T:
    """The result of a request about a model; it gets the seconds that the hub may take to answer.

    Raises:
        AssetError: says why it failed.
    """
    timeouts = list(_TIMEOUT_SECONDS)
    while True:
        try:
            return request(timeouts.pop(0))
        except Exception as error:  # the classes differ with the client's HTTP library
            if not timeouts or (seconds := _wait(error)) is None:
                raise _explained(source, error) from error
        log.info("the Hugging Face Hub is busy; asking again in %d s", seconds)
        time.sleep(seconds)


def _causes(error: BaseException | None) -> Iterator[BaseException]:
    while error is not None:
        yield error
        error = error.__cause__


def _refusal(error: Exception) -> Any:
    """The error that holds the server's response, if there was one; the client wraps those of files."""
    return next((each for each in _causes(error) if getattr(each, "response", None) is not None), None)


def _wait(error: Exception) -> int | None:
    """Seconds after which another attempt can succeed; None: it is not worth one."""
    if (refusal := _refusal(error)) is None:
        return 0 if any(type(each).__name__ == "ReadTimeout" for each in _causes(error)) else None
    if not _busy(refusal.response.status_code):
        return None
    stated = refusal.response.headers.get("Retry-After", "")
    seconds = int(stated) if stated.isdecimal() else 1
    return seconds if seconds <= _LONGEST_WAIT_SECONDS else None


def _busy(status: int) -> bool:
    return status == 429 or status >= 500


def _explained(source: str, error: Exception) -> AssetError:
    if no_room(error) or isinstance(error, PermissionError):
        return AssetError(
            f"the model {source} cannot be stored ({error})", "set HF_HOME to a writable folder with room"
        )
    if (refusal := _refusal(error)) is None:
        return AssetError(
            f"the model {source} is not in the cache, and the Hugging Face Hub cannot be reached "
            f"({type(error.__cause__ or error).__name__})",
            f"run `cocon download {source}` once with a network; {WITHOUT}",
        )
    status, code = refusal.response.status_code, refusal.response.headers.get("X-Error-Code", "")
    words = (getattr(refusal, "server_message", "") or "").split()
    sentence = "".join(filter(str.isprintable, " ".join(words)))[:200]
    if _busy(status):
        problem, hint = f"the Hugging Face Hub is too busy to give the model {source}", "try again later"
    elif code == "GatedRepo":
        problem = f"the model {source} is gated"
        hint = "accept its terms on its page of the Hugging Face Hub, and set HF_TOKEN"
    elif code == "RevisionNotFound":
        problem, hint = f"the Hugging Face Hub has no such revision of {source}", "check what follows the @"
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
    return AssetError(f"{problem} ({status}{': ' if sentence else ''}{sentence})", f"{hint}; {WITHOUT}")
