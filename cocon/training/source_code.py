"""Fingerprints of the source code that extracts views and trains encoders, by which an edit is noticed.

Only fingerprints of the same release are compared. Between releases, :data:`cocon.versions.STAGES` says
whether results differ, so an upgrade does not count as an edit.
"""

import hashlib
import logging
import re
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any

from cocon.config.schema import Loss, Network
from cocon.registry.parts import PARTS, Part, parts_of
from cocon.registry.plugin_source import sources_of
from cocon.registry.pretrainings import PRESETS, TERMS
from cocon.training.named_files import named_files
from cocon.versions import __version__

log = logging.getLogger(__name__)

CodeVersion = dict[str, str]
"""The ``release``, and a fingerprint for folders such as ``cocon/losses``, for parts and for their files."""

_ROOT = Path(__file__).resolve().parents[2]
_OUR_FOLDERS = ("cocon/", "view_extractors/")
#: The modules of our terms. Each has its term's name, but L_cmc is in ``infonce``.
_MODULES_OF_TERMS = {name: f"cocon.losses.{name}" for name, term in TERMS.items() if not term.part}
_MODULES_OF_TERMS["cmc"] = "cocon.losses.infonce"
_IMPORT = re.compile(r"^ *from ([\w.]+) import (\([^)]*\)|.*)", re.MULTILINE)
# Python's own parser is slower, and its trees differ between versions of Python.
_COMMENT_OR_STRING = re.compile(
    r'''
    (?<![^\n]) [ ]* r?""" .*? """ (?=\n)                      # a docstring
    | \# [^\n]*                                               # a comment
    | (?P<string> """ .*? """ | " (?:\\.|[^"\\\n])* " | ' (?:\\.|[^'\\\n])* ' )
    ''',
    re.DOTALL | re.VERBOSE,
)


def network_code(networks: Iterable[Network] = ()) -> CodeVersion:
    """Return the version of the code that builds and runs the encoders of these single views."""
    code = {"release": __version__, "cocon/models": _fingerprint_folder("cocon/models")}
    for network in networks:
        if network.entry.part:
            code |= plugin_code([network.entry.part], network.added(network.encoder))
    return code


def training_code(
    stage: str, networks: Iterable[Network] = (), preset: str = "", loss: Loss | None = None
) -> CodeVersion:
    """Return the version of the code that a training runs.

    Args:
        stage: ``stage1``, ``stage2``, or any other name for a training with labels, which uses none of the
            losses of pretraining.
        networks: the settings of each view's network.
        preset: the loss of a pretraining.
        loss: the settings of its terms.
    """
    code = network_code(networks)
    if preset:
        method = PRESETS[preset]
        terms = [part for name in method.terms if (part := TERMS[name].part)]
        code |= plugin_code([method.part, *terms], [(loss or Loss()).added(part.name) for part in terms])
    for folder in ("cocon/data", "cocon/training"):
        code[folder] = _fingerprint_folder(folder)
    if stage in ("stage1", "stage2"):
        code["cocon/losses"] = _fingerprint_losses(preset or "cocon")
    return code


def loss_fingerprint(preset: str) -> str:
    """Return a fingerprint of what a pretraining computes, with the code of its plugins' terms."""
    method = PRESETS[preset]
    texts = [repr((method.start, sorted(method.fixed.items()), method.clips))]
    for name in method.terms:
        part = TERMS[name].part
        texts += [name, *(sources_of(part, all_constants=False) if part else ())]
    return _fingerprint(texts)


def is_of_loss(name: str) -> bool:
    """Return whether an entry of a version of the code is one that :func:`loss_fingerprint` covers."""
    return name.startswith(("the term ", "the pretraining "))


def extractor_code(modules: Mapping[str, Sequence[str]]) -> CodeVersion:
    """Return the version of our code that computes some views, given the modules of each."""
    code = {f"view_extractors/ ({view})": _fingerprint_extractor(*names) for view, names in modules.items()}
    return {"release": __version__, **code}


def plugin_code(parts: Iterable[Part | None], settings: object = None) -> CodeVersion:
    """Return the version of some parts, and of the files that their ``settings`` name.

    It is empty if all parts are None, as ours are.
    """
    code = {str(part): _fingerprint_part(part) for part in parts if part}
    return {"release": __version__, **code, **named_files(settings)} if code else {}


def extraction_code(extraction: Mapping[str, Mapping[str, Any]], *, readers: bool = False) -> CodeVersion:
    """Return the version of the plugins that make views.

    Args:
        extraction: by view, the settings of its extraction or the parameters of its shards.
        readers: whether files of tracks or sensors are read as well.
    """
    code = plugin_code(parts_of("reader").values()) if readers else {}
    for view, settings in extraction.items():
        backend = settings.get("backend", "")
        code |= plugin_code([PARTS.get(("backend", f"{view}/{backend}"))], settings.get(backend))
    return code


def edited_folders(recorded: Mapping[str, str], current: Mapping[str, str]) -> list[str]:
    """Return what differs between two versions of the code; nothing if these are of different releases."""
    if recorded.get("release") != current.get("release"):
        return []
    return _differing(recorded, current)


def upgraded(recorded: Mapping[str, str], current: Mapping[str, str]) -> CodeVersion:
    """Return a recorded version as one of today's release: our code counts as unedited, and plugins stay."""
    former = {_without_file(name): value for name, value in recorded.items()}
    code = dict(current)
    for name, value in current.items():
        if name != "release" and not name.startswith(_OUR_FOLDERS):
            code[name] = former.get(_without_file(name), value)
    return code


def warn_of_changed_plugins(stored: Path, recorded: Mapping[str, str], current: Mapping[str, str]) -> None:
    """Warn if a stored file or folder was made with another version of a plugin, in whichever release."""
    if changed := _differing(recorded, current):
        log.warning(
            "%s changed since %s was saved, so its answers may differ; restore that, or train again",
            " and ".join(changed),
            stored,
        )


def _differing(recorded: Mapping[str, str], current: Mapping[str, str]) -> list[str]:
    """Return the entries that both versions have, with other fingerprints. A part may be in another file."""
    former = {_without_file(name): value for name, value in recorded.items() if name != "release"}
    return sorted(name for name, value in current.items() if former.get(_without_file(name), value) != value)


def _without_file(name: str) -> str:
    """Shorten ``the term 'pull' of mine.py`` to ``the term 'pull'``."""
    return re.sub(r"(?<=') of .*", "", name)


def without_comments(source: str) -> str:
    """Return Python source code without its comments, docstrings and empty lines."""
    code = _COMMENT_OR_STRING.sub(lambda match: match["string"] or "", source)
    return "\n".join(line.rstrip() for line in code.splitlines() if line.strip())


@cache
def _fingerprint_part(part: Part) -> str:
    return _fingerprint(sources_of(part))


@cache
def _fingerprint_folder(folder: str) -> str:
    return _fingerprint_files(_files_in(folder))


@cache
def _fingerprint_losses(preset: str) -> str:
    """Return the fingerprint of ``cocon/losses`` without the terms that a pretraining does not compute."""
    method = PRESETS[preset]
    terms = _MODULES_OF_TERMS.keys() & {*method.terms, *method.optional_terms}
    of_all_terms = set(map(_file_of, _MODULES_OF_TERMS.values()))
    of_its_terms = _with_imports([_MODULES_OF_TERMS[name] for name in terms], "cocon.losses")
    return _fingerprint_files(_files_in("cocon/losses") - of_all_terms | of_its_terms)


@cache
def _fingerprint_extractor(*modules: str) -> str:
    return _fingerprint_files(_with_imports(modules, "view_extractors"))


def _files_in(folder: str) -> set[Path]:
    # Editors leave files like .#cpc.py.
    return {path for path in (_ROOT / folder).rglob("*.py") if path.stem.isidentifier()}


def _file_of(module: str) -> Path:
    return _ROOT.joinpath(*module.split(".")).with_suffix(".py")


def _with_imports(modules: Iterable[str], package: str) -> set[Path]:
    """Return the files of some modules, and of all that these import from a package."""
    files: set[Path] = set()
    unread = list(modules)
    while unread:
        file = _file_of(unread.pop())
        if file in files or not file.is_file():
            continue
        files.add(file)
        for module, names in _IMPORT.findall(file.read_text(encoding="utf-8")):
            if f"{module}.".startswith(f"{package}."):
                unread += [module, *(f"{module}.{name}" for name in re.findall(r"\w+", names))]
    return files


def _fingerprint_files(files: Iterable[Path]) -> str:
    return _fingerprint(path.read_text(encoding="utf-8") for path in sorted(files))


def _fingerprint(sources: Iterable[str]) -> str:
    return hashlib.sha256("\n".join(map(without_comments, sources)).encode()).hexdigest()[:12]
