"""The files of published models: found in a folder, or downloaded once into the Hugging Face cache.

Files are hashed once. A record in our own cache keeps the revision and the hashes, and stays valid while
sizes and times are unchanged, so that later calls need neither the network nor a second reading.
"""

import contextlib
import importlib.util
import logging
import os
import re
from collections.abc import Iterable, Iterator
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from cocon.errors import AssetError
from cocon.files import fingerprint, no_room, read_json, sha256_of, write_json
from cocon.files.assets import cache_folder, cache_lock
from cocon.installation import how_to_install
from cocon.registry.published_models import PINNED, published_model

log = logging.getLogger(__name__)

_WITHOUT = "`cocon run --published-models none` (or `published_models: []`) runs without published models"
_SOURCES = f"give {', '.join(PINNED)}, owner/name or owner/name@revision on the Hugging Face Hub, or a folder"
#: weights, configuration and tokenizer: no code and no pickles
_READ = re.compile(r"model(-\d+-of-\d+)?\.safetensors|[^/.][^/]*\.(json|txt|model)")
_PACKAGES = ("torch", "transformers", "huggingface_hub", "onnx", "onnxruntime")
_TIMEOUT_SECONDS = 5


@dataclass(frozen=True)
class ModelFiles:
    """A published model on this machine.

    Attributes:
        source: names exactly this model: a short name, ``owner/name@commit``, or an absolute folder.
        folder: has its files.
        licence: as the hub states it.
        files: the sha256 of each file, by name.
        states: their sizes and times when they were hashed.
    """

    source: str
    folder: str
    licence: str
    files: dict[str, str]
    states: dict[str, list[int]]

    @property
    def checksum(self) -> str:
        """Identifies weights, architecture and preprocessing."""
        used = ("config.json", "preprocessor_config.json")
        return fingerprint(
            {
                name: sha256
                for name, sha256 in self.files.items()
                if name in used or name.endswith(".safetensors")
            }
        )

    def document(self, name: str) -> dict[str, Any]:
        """The content of one of its JSON files; empty if it lacks the file."""
        try:
            return dict(read_json(Path(self.folder, name))) if name in self.files else {}
        except (TypeError, ValueError) as error:
            raise AssetError(f"{name} of the model {self.source} is damaged ({error})") from error

    @property
    def has_text(self) -> bool:
        """Whether it embeds texts too."""
        return "text_config" in self.document("config.json") and "tokenizer_config.json" in self.files


def model_files(source: str) -> ModelFiles:
    """The verified files of a model, downloaded if they are missing; size and licence are logged first.

    Raises:
        AssetError: the model cannot be reached, has no safetensors, or is not the pinned one.
    """
    source = _normalised(source)
    if found := _recorded(source):
        return found
    with cache_lock(_record(source).stem):
        if found := _recorded(source):
            return found
        fetch = _from_pin if source in PINNED else _from_folder if os.path.isabs(source) else _from_hub
        found = fetch(source)
        for name in {source, found.source}:
            write_json(_record(name), asdict(found))
        return found


def check_available(sources: Iterable[str]) -> None:
    """Refuse models that are neither cached nor reachable, within seconds and without downloading them.

    Raises:
        AssetError: also if a package is missing.
    """
    for source in map(_normalised, sources):
        if missing := [package for package in _PACKAGES if not importlib.util.find_spec(package)]:
            raise AssetError(
                f"published models need the package {missing[0]}, which is not installed",
                f"{how_to_install('transformers')}; {_WITHOUT}",
            )
        if os.path.isabs(source):
            _check_complete(source, _names_in(source))
        elif not _recorded(source) and not _pinned_in_cache(source):
            _ask_hub(source)


def is_cached(source: str) -> bool:
    """Whether a model is known to need no download; this asks no server."""
    source = _normalised(source)
    return os.path.isabs(source) or bool(_recorded(source))


def _normalised(source: str) -> str:
    if (model := published_model(source)).repository:
        return model.view
    folder = os.path.expanduser(source)
    if os.path.isdir(folder):
        return os.path.abspath(folder)
    if not re.fullmatch(r"\w[\w.-]*/\w[\w.-]*(@[\w./-]+)?", source, re.ASCII):
        raise AssetError(f"'{source}' is neither a folder nor the name of a published model", _SOURCES)
    return source


def _record(source: str) -> Path:
    return cache_folder() / "published" / f"{published_model(source).view[:40]}-{fingerprint(source)}.json"


def _states(folder: str, names: Iterable[str]) -> dict[str, list[int]]:
    states = {name: Path(folder, name).stat() for name in names}
    return {name: [state.st_size, state.st_mtime_ns] for name, state in states.items()}


def _recorded(source: str) -> ModelFiles | None:
    with contextlib.suppress(OSError, TypeError, ValueError):
        found = ModelFiles(**read_json(_record(source)))
        names = _names_in(source) if os.path.isabs(source) else found.files
        pinned = published_model(source).files
        if found.states == _states(found.folder, names) and (not pinned or pinned == found.files):
            return found
    return None


def _names_in(folder: str) -> list[str]:
    return [
        path.name for path in sorted(Path(folder).iterdir()) if _READ.fullmatch(path.name) and path.is_file()
    ]


def _check_complete(source: str, names: list[str]) -> None:
    if "config.json" not in names or not any(name.endswith(".safetensors") for name in names):
        raise AssetError(
            f"the model {source} lacks config.json or model.safetensors",
            "give a model in the format of transformers' save_pretrained; pickled weights are not read",
        )


def _hashed(source: str, folder: str, licence: str, names: list[str]) -> ModelFiles:
    files = {name: sha256_of(Path(folder, name)) for name in names}
    return ModelFiles(source, folder, licence, files, _states(folder, names))


def _from_folder(folder: str) -> ModelFiles:
    _check_complete(folder, _names_in(folder))
    return _hashed(folder, folder, published_model(folder).licence, _names_in(folder))


def _repository(source: str) -> tuple[str, str]:
    if source in PINNED:
        return PINNED[source].repository, PINNED[source].revision
    repository, _, revision = source.partition("@")
    return repository, revision or "main"


def _pinned_in_cache(source: str) -> str:
    """The folder of a pinned model of which the hub's cache has all files; else empty."""
    from huggingface_hub import try_to_load_from_cache

    if source not in PINNED:
        return ""
    model = PINNED[source]
    paths = [try_to_load_from_cache(model.repository, name, revision=model.revision) for name in model.files]
    return os.path.dirname(str(paths[0])) if all(isinstance(path, str) for path in paths) else ""


@contextlib.contextmanager
def _hub_errors(source: str) -> Iterator[None]:
    """Explain what the hub's client raises; the classes differ with its HTTP library."""
    try:
        yield
    except Exception as error:
        if no_room(error) or isinstance(error, PermissionError):
            raise AssetError(
                f"the model {source} cannot be stored ({error})", "set HF_HOME to a writable folder with room"
            ) from error
        if getattr(getattr(error, "response", None), "status_code", 0) in (401, 403, 404):
            raise AssetError(
                f"the Hugging Face Hub has no model {source}, or denies access to it",
                f"check the name, and set HF_TOKEN for a private model; {_WITHOUT}",
            ) from error
        raise AssetError(
            f"the model {source} is not in the cache, and the Hugging Face Hub cannot be reached "
            f"({type(error).__name__})",
            f"run `cocon download {source}` once with a network; {_WITHOUT}",
        ) from error


def _ask_hub(source: str) -> tuple[str, str, dict[str, int]]:
    """The commit, the licence, and the bytes of each file that is read."""
    from huggingface_hub import HfApi

    repository, revision = _repository(source)
    with _hub_errors(source):
        info = HfApi().model_info(
            repository, revision=revision, files_metadata=True, timeout=_TIMEOUT_SECONDS
        )
    sizes = {
        file.rfilename: file.size or 0 for file in info.siblings or () if _READ.fullmatch(file.rfilename)
    }
    _check_complete(source, list(sizes))
    licence = getattr(info.card_data, "license", None) or published_model(source).licence
    return str(info.sha), str(licence), sizes


def _download(source: str, commit: str, licence: str, names: list[str], size: int) -> str:
    """Fetch files of a commit; returns their folder."""
    from huggingface_hub import hf_hub_download

    repository = _repository(source)[0]
    amount = f"{size / 1e6:,.0f} MB" if size else "size not stated"
    log.info("downloading %s, %s, licence: %s", repository, amount, licence)
    with _hub_errors(source):
        paths = [hf_hub_download(repository, name, revision=commit) for name in names]
    return os.path.dirname(str(paths[0]))


def _from_hub(source: str) -> ModelFiles:
    commit, licence, sizes = _ask_hub(source)
    folder = _download(source, commit, licence, sorted(sizes), sum(sizes.values()))
    return _hashed(f"{_repository(source)[0]}@{commit}", folder, licence, sorted(sizes))


def _from_pin(source: str) -> ModelFiles:
    model = PINNED[source]
    if not (folder := _pinned_in_cache(source)):
        _ask_hub(source)  # fails within seconds, where a download would retry for minutes
        folder = _download(source, model.revision, model.licence, list(model.files), model.size)
    found = _hashed(source, folder, model.licence, list(model.files))
    for name, sha256 in model.files.items():
        if found.files[name] != sha256:
            raise AssetError(
                f"{name} of {model.repository} is not the pinned file: its sha256 is not {sha256}",
                f"delete {Path(folder, name).resolve()} and run again",
            )
    return found
