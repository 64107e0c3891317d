"""Calls the client of the Hugging Face Hub, and turns its errors into a sentence and a hint."""

import errno
import logging
import os
import re
import time
from pathlib import Path
from typing import Any

from cocon.errors import AssetError
from cocon.files import no_room
from cocon.files.download_causes import Cause, cause_of, chain
from cocon.registry.published_models import published_model

log = logging.getLogger(__name__)

WITHOUT = "`cocon run --published-models none` (or `published_models: []`) runs without pretrained models"
#: The timeout of each attempt. The first is short, since a firewall that drops packets never answers.
_TIMEOUT_SECONDS = (5, 15, 30)
_PAUSE_SECONDS = 5
_NOT_WRITABLE = (errno.EACCES, errno.EPERM, errno.EROFS)
#: What the hub's refusals mean, by their header X-Error-Code.
_REFUSALS = {
    "GatedRepo": Cause("it is gated", "accept its terms on its page of the hub, and set HF_TOKEN"),
    "RevisionNotFound": Cause("there is no such revision", "check what follows the @"),
}


def model_info(source: str, repository: str, revision: str) -> Any:
    """Return the commit, the card and the files of a revision, or raise an AssetError about ``source``.

    The client repeats downloads by itself, but not this request.
    """
    from huggingface_hub import HfApi

    timeouts = list(_TIMEOUT_SECONDS)
    while True:
        try:
            return HfApi().model_info(
                repository, revision=revision, files_metadata=True, timeout=timeouts.pop(0)
            )
        except Exception as error:  # the classes differ with the client's HTTP library
            if not (timeouts and _is_busy(error)):
                raise _as_asset_error(source, error) from error
        log.info("the Hugging Face Hub is busy; asking again in %d s", _PAUSE_SECONDS)
        time.sleep(_PAUSE_SECONDS)


def download_file(source: str, repository: str, commit: str, name: str) -> Path:
    """Return a file of a commit in the hub's cache, or raise an AssetError about ``source``."""
    from huggingface_hub import hf_hub_download

    try:
        return Path(hf_hub_download(repository, name, revision=commit))
    except Exception as error:
        raise _as_asset_error(source, error) from error


def _refusal(error: Exception) -> Any:
    """Return the error or cause that holds the server's response, or None if there was no response."""
    return next((cause for cause in chain(error) if getattr(cause, "response", None) is not None), None)


def _is_busy(error: Exception) -> bool:
    if refusal := _refusal(error):
        return bool(refusal.response.status_code == 429 or refusal.response.status_code >= 500)
    return type(error).__name__ == "ReadTimeout"


def _as_asset_error(source: str, error: Exception) -> AssetError:
    from huggingface_hub import constants

    number = no_room(error)
    if isinstance(error, OSError) and error.errno in _NOT_WRITABLE:
        number = error.errno
    if number:
        variable = "HF_HUB_CACHE" if "HF_HUB_CACHE" in os.environ else "HF_HOME"
        return AssetError(
            f"the model {source} cannot be stored in {constants.HF_HUB_CACHE}: {os.strerror(number)}",
            f"set {variable} to a writable folder with free space",
        )
    if refusal := _refusal(error):
        what = "refuses it"
        problem, way_round = _why_refused(refusal)
    else:
        what = "cannot be reached"
        problem, way_round = _why_unreachable(error)
    return AssetError(
        f"the model {source} is not in the cache, and the Hugging Face Hub {what}: {problem}",
        f"{way_round}; or {_by_hand(source)}; {WITHOUT}",
    )


def _why_refused(refusal: Any) -> Cause:
    if cause := _REFUSALS.get(refusal.response.headers.get("X-Error-Code")):
        return cause
    words = _one_line(getattr(refusal, "server_message", "") or refusal.response.reason_phrase)
    answer = f"{words} ({refusal.response.status_code})"
    if _is_busy(refusal):
        return Cause(answer, "try again later")
    return Cause(answer, "check the name, HF_ENDPOINT and your proxy; a private model needs a valid HF_TOKEN")


def _why_unreachable(error: Exception) -> Cause:
    from huggingface_hub import constants

    if constants.HF_HUB_OFFLINE:
        return Cause("the offline mode is on", "unset HF_HUB_OFFLINE and TRANSFORMERS_OFFLINE")
    certificates = os.environ.get("SSL_CERT_FILE")
    if certificates and not os.path.exists(certificates):
        return Cause(f"there is no certificate file {certificates}", "correct SSL_CERT_FILE")
    *_, first = chain(error)
    unknown = Cause(_one_line(f"{type(first).__name__}: {first}"), "try again later")
    return cause_of(error, constants.ENDPOINT) or unknown


def _one_line(text: str) -> str:
    return "".join(filter(str.isprintable, " ".join(text.split())))[:200]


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
