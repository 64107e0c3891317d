"""The versions, git revision and hardware that a checkpoint records; they do not identify its run."""

import json
import platform
import subprocess
from contextlib import suppress
from functools import cache
from importlib import metadata
from pathlib import Path

from cocon.versions import __version__

#: marks the epochs of a log that were computed in bfloat16
IN_BF16 = "bf16"
_PACKAGES = ("torch", "numpy")
#: the source code, as paths from this folder
_CODE = [f"../../{name}" for name in ("cocon", "view_extractors", "workflow", "Snakefile")]


@cache
def provenance() -> dict[str, str]:
    """Return the versions of Python and of the packages that compute, and the git revision."""
    versions = {name: metadata.version(name) for name in _PACKAGES}
    return {"python": platform.python_version(), "cocon": __version__, **versions, "git": revision()}


@cache
def revision() -> str:
    """Return the git revision of this code, with ``-dirty`` if it has changes; "" if there is none."""
    try:
        # Not just any repository around an installed package.
        _git("ls-files", "--error-unmatch", Path(__file__).name)
        # Not `describe --dirty`: it writes git's index, and a job that dies there leaves the clone locked.
        return _git("rev-parse", "HEAD").strip() + ("-dirty" if _git("status", "--porcelain", "-uno") else "")
    except (OSError, subprocess.SubprocessError):
        return _installed_revision()


def uncommitted_changes() -> str:
    """Return the patch from the revision to this code, for ``git apply``; "" if the code has no changes.

    It leaves out files of settings, which may have secrets, and files that git does not track.
    """
    with suppress(OSError, subprocess.SubprocessError):
        if revision().endswith("-dirty"):
            # Unlike `git diff`, it follows no setting of the user's, and never writes the index.
            return _git("diff-index", "--patch", "--binary", "HEAD", "--", *_CODE)
    return ""


def _git(*arguments: str) -> str:
    command = ["git", "--no-optional-locks", "-C", str(Path(__file__).parent), *arguments]
    done = subprocess.run(command, capture_output=True, check=True, timeout=10)
    return done.stdout.decode(errors="replace")


def _installed_revision() -> str:
    """Return the revision that pip has noted, if the project was installed from a git URL."""
    try:
        noted = metadata.distribution("cocon").read_text("direct_url.json")
    except metadata.PackageNotFoundError:
        return ""
    return str(json.loads(noted or "{}").get("vcs_info", {}).get("commit_id", ""))
