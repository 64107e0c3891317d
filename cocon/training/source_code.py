"""Fingerprints of the source code that trains encoders, by which a user's edit of it is noticed.

Only fingerprints of the same release are compared. Between releases, :data:`cocon.versions.STAGES` says
whether results differ, so an upgrade does not count as an edit.
"""

import hashlib
import re
from collections.abc import Iterable, Mapping
from functools import cache
from pathlib import Path

from cocon.config.schema import Network
from cocon.registry.parts import Part
from cocon.registry.pretrainings import PRESETS, TERMS
from cocon.training.plugin_source import sources_of
from cocon.versions import __version__

CodeVersion = dict[str, str]
"""The ``release``, and a fingerprint for each of some folders, such as ``cocon/losses``, and parts."""

_ROOT = Path(__file__).resolve().parents[2]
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
    ours = {"release": __version__, "cocon/models": _fingerprint_folder("cocon/models")}
    return ours | plugin_code(network.entry.part for network in networks)


def training_code(stage: str, networks: Iterable[Network] = (), preset: str = "") -> CodeVersion:
    """Return the version of the code that a training runs.

    Args:
        stage: ``stage1``, ``stage2``, or any other name for a training with labels, which uses none of the
            losses of pretraining.
        networks: the settings of each view's network.
        preset: the loss of a pretraining.
    """
    code = network_code(networks)
    if preset:
        method = PRESETS[preset]
        code |= plugin_code([method.part, *(TERMS[name].part for name in method.terms)])
    for folder in ("cocon/data", "cocon/training"):
        code[folder] = _fingerprint_folder(folder)
    if stage == "stage1":
        code["cocon/losses"] = _fingerprint_folder("cocon/losses", _modules_of_stage2())
    elif stage == "stage2":
        code["cocon/losses"] = _fingerprint_folder("cocon/losses")
    return code


def plugin_code(parts: Iterable[Part | None]) -> CodeVersion:
    """Return the version of the code of some parts; it is empty if all are None, as ours are."""
    code = {}
    for part in filter(None, parts):
        code["release"] = __version__
        code[str(part)] = _fingerprint_part(part)
    return code


def edited_folders(recorded: Mapping[str, str], current: Mapping[str, str]) -> list[str]:
    """Return the folders whose code differs between two versions; none if these are of different releases."""
    if recorded.get("release") != current.get("release"):
        return []
    return sorted(
        folder for folder in recorded.keys() & current.keys() if recorded[folder] != current[folder]
    )


def without_comments(source: str) -> str:
    """Return Python source code without its comments, docstrings and empty lines."""
    code = _COMMENT_OR_STRING.sub(lambda match: match["string"] or "", source)
    return "\n".join(line.rstrip() for line in code.splitlines() if line.strip())


def _modules_of_stage2() -> frozenset[str]:
    """Return the names of the modules that hold loss terms other than the one of stage 1."""
    modules = {name: term.path.partition(":")[0].rpartition(".")[2] for name, term in TERMS.items()}
    return frozenset(modules.values()) - {modules["cpc"]}


@cache
def _fingerprint_part(part: Part) -> str:
    source = "\n".join(map(without_comments, sources_of(part)))
    return hashlib.sha256(source.encode()).hexdigest()[:12]


@cache
def _fingerprint_folder(folder: str, skipped_modules: frozenset[str] = frozenset()) -> str:
    digest = hashlib.sha256()
    for path in sorted((_ROOT / folder).rglob("*.py")):
        if path.stem.isidentifier() and path.stem not in skipped_modules:  # editors leave files like .#cpc.py
            digest.update(without_comments(path.read_text(encoding="utf-8")).encode())
    return digest.hexdigest()[:12]
