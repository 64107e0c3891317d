"""The files of pretrained models: found in a folder, or downloaded once into the Hugging Face cache.

Files are hashed once. A record in our own cache keeps the revision and the hashes, and stays valid while
sizes and times are unchanged, so that later calls need neither the network nor a second reading. If they
have changed, the hashes decide, and a cache that cannot be written costs only that reading.
"""

import contextlib
import importlib.util
import logging
import os
import re
from collections.abc import Iterable
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from cocon.errors import AssetError
from cocon.files import fingerprint, read_json, sha256_of, write_json
from cocon.files.assets import cache_folder, cache_lock
from cocon.files.hub_client import WITHOUT, download_file, model_info
from cocon.files.model_config import VIDEO_ENCODERS, check_config
from cocon.installation import how_to_install
from cocon.registry.published_models import PINNED, is_student, published_model

log = logging.getLogger(__name__)

_SOURCES_HINT = (
    f"give {', '.join(PINNED)}, owner/name or owner/name@revision on the Hugging Face Hub, or a folder"
)
#: Matches the files that we read: weights, configuration and tokenizer, but no code and no pickles.
_MODEL_FILE = re.compile(r"model(-\d+-of-\d+)?\.safetensors|[^/.][^/]*\.(json|txt|model)")
_PACKAGES = ("torch", "transformers", "huggingface_hub", "onnx", "onnxruntime")
_ON_HUB = re.compile(r"\w[\w.-]*/\w[\w.-]*(@[\w./-]+)?", re.ASCII)
LEFT_OUT = "left_out.json"
"""In a folder that has only the converted network: the sha256 of the weights that it was made from."""


@dataclass(frozen=True)
class ModelFiles:
    """A pretrained model on this machine.

    Attributes:
        source: names exactly this model: a short name, ``owner/name@commit``, or an absolute folder.
        folder: the folder with its files.
        licence: its licence, as the hub states it.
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
        """A hash of the weights, the architecture and the preprocessing, which stored results record."""
        used = ("config.json", "preprocessor_config.json")
        return fingerprint(
            {
                name: sha256
                for name, sha256 in self.files.items()
                if name in used or name.endswith(".safetensors")
            }
        )

    def document(self, name: str) -> dict[str, Any]:
        """Return the content of one of the model's JSON files, or an empty dict if it has no such file."""
        return _read_document(self.source, Path(self.folder, name)) if name in self.files else {}

    @property
    def image_processor(self) -> dict[str, Any]:
        """The settings of its image processor, from the file that transformers would read; or empty."""
        nested = self.document("processor_config.json").get("image_processor")
        return nested if isinstance(nested, dict) else self.document("preprocessor_config.json")

    @property
    def video_processor(self) -> dict[str, Any]:
        """The settings of its video processor; older video encoders have an image processor instead."""
        nested = self.document("processor_config.json").get("video_processor")
        if isinstance(nested, dict):
            return nested
        return self.document("video_preprocessor_config.json") or self.image_processor

    @property
    def is_video_encoder(self) -> bool:
        """Whether it is one of :data:`~cocon.files.model_config.VIDEO_ENCODERS`."""
        return self.document("config.json").get("model_type") in VIDEO_ENCODERS

    @property
    def has_text(self) -> bool:
        """Whether it embeds texts in the space of its frames' vectors."""
        if self.is_video_encoder:  # the texts of VideoPrism match a later layer than we read
            return False
        return "text_config" in self.document("config.json") and "tokenizer_config.json" in self.files


#: The records that this process keeps to itself, by source.
_unsaved: dict[str, ModelFiles] = {}


def model_files(source: str) -> ModelFiles:
    """Return the verified files of a model. If they are missing, log their size and download them.

    Raises:
        AssetError: the model cannot be reached, has no safetensors, is not the pinned one, or is refused by
            :func:`~cocon.files.model_config.check_config`.
    """
    source = _canonical_source(source)
    if files := _valid_record(source):
        return files
    lock = None
    if not _left_out(source):  # no other model must take such a folder for the whole one
        with contextlib.suppress(AssetError):  # the cache is read-only
            lock = cache_lock(_record_path(source).stem)
    if lock is None:
        _unsaved[source] = _fetch_and_verify(source)
        return _unsaved[source]
    with lock:
        if files := _valid_record(source):
            return files
        files = _fetch_and_verify(source)
        for name in {source, files.source}:
            write_json(_record_path(name), asdict(files))
        return files


def check_available(sources: Iterable[str]) -> None:
    """Check that every model is cached or can be downloaded, without downloading its weights.

    Raises:
        AssetError: also if a package is missing, or a model's configuration is refused.
    """
    for source in map(_canonical_source, sources):
        if missing := [package for package in _PACKAGES if not importlib.util.find_spec(package)]:
            raise AssetError(
                f"pretrained models need the package {missing[0]}, which is not installed",
                f"{how_to_install('transformers')}; {WITHOUT}",
            )
        if os.path.isabs(source):
            _check_folder(source, source)
        elif not _valid_record(source):
            _locate(source)


def is_cached(source: str) -> bool:
    """Return whether a model is known to need no download. No server is asked."""
    source = _canonical_source(source)
    return os.path.isabs(source) or bool(_valid_record(source))


def is_on_hub(source: str) -> bool:
    """Return whether a :attr:`ModelFiles.source` of any machine is a name on the hub, and no folder."""
    return source in PINNED or bool(_ON_HUB.fullmatch(source))


def was_used(source: str) -> bool:
    """Return whether the cache has a record of a model, be its files unchanged or not."""
    return _last_record(source) is not None


def find_weights(checksum: str, folders: Iterable[Path]) -> str | None:
    """Return the source of a model with this :attr:`ModelFiles.checksum`, or None. Nothing is downloaded.

    It is the first of ``folders`` that has these weights, or else one that the cache has a record of.
    """
    for folder in folders:
        with contextlib.suppress(AssetError, OSError):
            if folder.is_dir() and (files := model_files(str(folder))).checksum == checksum:
                return files.source
    for path in sorted((cache_folder() / "published").glob("*.json")):
        record = _read_record(path)
        if record and record.checksum == checksum and _valid_record(record.source) == record:
            return record.source
    return None


def _canonical_source(source: str) -> str:
    """Return a pinned model's short name, an absolute folder, or a valid repository name."""
    if (model := published_model(source)).repository:
        return model.view
    folder = os.path.expanduser(source)
    if os.path.isdir(folder):
        return os.path.abspath(folder)
    if not _ON_HUB.fullmatch(source):
        raise AssetError(f"'{source}' is neither a folder nor the name of a pretrained model", _SOURCES_HINT)
    return source


def _record_path(source: str) -> Path:
    return cache_folder() / "published" / f"{published_model(source).view[:40]}-{fingerprint(source)}.json"


def _file_states(folder: str, names: Iterable[str]) -> dict[str, list[int]]:
    states = {name: Path(folder, name).stat() for name in names}
    return {name: [state.st_size, state.st_mtime_ns] for name, state in states.items()}


def _last_record(source: str) -> ModelFiles | None:
    return _unsaved.get(source) or _read_record(_record_path(source))


def _read_record(path: Path) -> ModelFiles | None:
    with contextlib.suppress(OSError, TypeError, ValueError):
        return ModelFiles(**read_json(path))
    return None


def _valid_record(source: str) -> ModelFiles | None:
    """Return the cached record of a model, or None if there is none or its files have changed."""
    pinned = published_model(source).files
    if (record := _last_record(source)) and (not pinned or pinned == record.files):
        with contextlib.suppress(OSError):
            states = _file_states(record.folder, pinned or _model_file_names(record.folder))
            # The layers of a container's image keep whole seconds.
            rounded = {name: [size, time - time % 10**9] for name, (size, time) in record.states.items()}
            if states in (record.states, rounded):
                return record
    return None


def _read_document(source: str, path: Path) -> dict[str, Any]:
    try:
        return dict(read_json(path))
    except (TypeError, ValueError) as error:
        raise AssetError(f"{path.name} of the model {source} is damaged ({error})") from error


def _model_file_names(folder: str) -> list[str]:
    return [
        path.name
        for path in sorted(Path(folder).iterdir())
        if _MODEL_FILE.fullmatch(path.name) and path.is_file()
    ]


def _check_complete(source: str, names: list[str]) -> None:
    if "config.json" not in names or not any(name.endswith(".safetensors") for name in names):
        raise AssetError(
            f"the model {source} lacks config.json or model.safetensors",
            "give a model in the format of transformers' save_pretrained; pickled weights are not read. On "
            "the hub, a pull request often has the safetensors: name it as owner/name@refs/pr/4",
        )


def _hash_files(source: str, folder: str, licence: str, names: list[str]) -> ModelFiles:
    files = {name: sha256_of(Path(folder, name)) for name in names}
    return ModelFiles(source, folder, licence, files, _file_states(folder, names))


def _left_out(source: str) -> dict[str, str]:
    """Return the content of a folder's :data:`LEFT_OUT`; nothing for any other source."""
    path = Path(source, LEFT_OUT)
    return _read_document(source, path) if path.is_absolute() and path.is_file() else {}


def _check_folder(source: str, folder: str) -> None:
    _check_complete(source, [*_model_file_names(folder), *_left_out(folder)])
    check_config(source, _read_document(source, Path(folder, "config.json")))


@dataclass(frozen=True)
class _Snapshot:
    """A commit of a model on the hub, and the files of it that are read.

    Attributes:
        folder: its folder in the hub's cache, or empty if some files are not cached.
        size: the size of the download in bytes, or 0 if unknown.
    """

    repository: str
    commit: str
    licence: str
    names: list[str]
    folder: str = ""
    size: int = 0


def _locate(source: str) -> _Snapshot:
    """Find a model in the hub's cache, or else on the hub. One that was used before stays at its commit."""
    model = published_model(source)
    record = _last_record(source)
    if model.repository:
        repository = model.repository
        revision = model.revision
        names = list(model.files)
    else:
        repository, _, revision = (record.source if record else source).partition("@")
        names = list(record.files) if record else []
    folder = _cached_folder(repository, revision or "main")
    licence = record.licence if record else model.licence
    commit = os.path.basename(folder)
    if folder and names and set(names) <= set(_model_file_names(folder)):
        return _Snapshot(repository, commit, licence, names, folder)
    try:
        # Another program may have cached only some files of the commit; the hub knows the others.
        snapshot = _ask_hub(source, repository, commit or revision or "main")
    except AssetError:
        if names or not folder or not _has_weights(source, folder):
            raise
        _check_folder(source, folder)
        return _Snapshot(repository, commit, licence, _model_file_names(folder), folder)
    if model.repository:
        return replace(snapshot, licence=model.licence, names=names, size=model.size)
    return snapshot


def _cached_folder(repository: str, revision: str) -> str:
    """Return the folder of a commit or branch in the hub's cache, or an empty string."""
    from huggingface_hub import try_to_load_from_cache

    path = try_to_load_from_cache(repository, "config.json", revision=revision)
    return os.path.dirname(path) if isinstance(path, str) else ""


def _has_weights(source: str, folder: str) -> bool:
    """Return whether a folder has all weight files, of which a sharded model has several."""
    index = Path(folder, "model.safetensors.index.json")
    parts = _read_document(source, index).get("weight_map", {}).values() if index.exists() else ()
    return set(parts or ["model.safetensors"]) <= set(_model_file_names(folder))


def _ask_hub(source: str, repository: str, revision: str) -> _Snapshot:
    """Ask the hub for a revision's commit, licence and files, and check the model's configuration."""
    info = model_info(source, repository, revision)
    sizes = {
        file.rfilename: file.size or 0
        for file in info.siblings or ()
        if _MODEL_FILE.fullmatch(file.rfilename)
    }
    _check_complete(source, list(sizes))
    licence = getattr(info.card_data, "license", None) or published_model(source).licence
    snapshot = _Snapshot(repository, str(info.sha), str(licence), sorted(sizes), size=sum(sizes.values()))
    # A gated model shows its list of files to everybody, so only a file proves the access.
    config = _read_document(source, download_file(source, repository, snapshot.commit, "config.json"))
    if not is_student(source):  # it has the layout of timm, and our own code runs it
        check_config(source, config)
    return snapshot


def _fetch_and_verify(source: str) -> ModelFiles:
    """Download a model if necessary and hash its files. A pinned model must have the pinned hashes."""
    model = published_model(source)
    if os.path.isabs(source):
        _check_folder(source, source)
        hashed = _hash_files(source, source, model.licence, _model_file_names(source))
        return replace(hashed, files=_left_out(source) | hashed.files)
    if (record := _last_record(source)) and (not model.files or model.files == record.files):
        with contextlib.suppress(OSError):  # if only their times have changed, no client of the hub is needed
            names = list(model.files) or _model_file_names(record.folder)
            hashed = _hash_files(record.source, record.folder, record.licence, names)
            if hashed.files == record.files:
                return hashed
    snapshot = _locate(source)
    if not (folder := snapshot.folder):
        amount = f"{snapshot.size / 1e6:,.0f} MB" if snapshot.size else "size not stated"
        log.info("downloading %s, %s, licence: %s", snapshot.repository, amount, snapshot.licence)
        for name in snapshot.names:
            folder = str(download_file(source, snapshot.repository, snapshot.commit, name).parent)
    if not model.repository:
        return _hash_files(
            f"{snapshot.repository}@{snapshot.commit}", folder, snapshot.licence, _model_file_names(folder)
        )
    hashed = _hash_files(source, folder, model.licence, snapshot.names)
    for name, sha256 in model.files.items():
        if hashed.files[name] != sha256:
            raise AssetError(
                f"{name} of {model.repository} is not the pinned file: its sha256 is not {sha256}",
                f"delete {Path(folder, name).resolve()} and run again",
            )
    return hashed
