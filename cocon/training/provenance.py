"""The versions, git revision and hardware that a checkpoint records; they do not identify its run."""

import json
import platform
import subprocess
from functools import cache
from importlib import metadata
from pathlib import Path

from cocon.versions import __version__

_PACKAGES = ("torch", "numpy")


@cache
def provenance() -> dict[str, str]:
    """Return the versions of Python and of the packages that compute, and the git revision."""
    versions = {name: metadata.version(name) for name in _PACKAGES}
    return {"python": platform.python_version(), "cocon": __version__, **versions, "git": revision()}


@cache
def revision() -> str:
    """Return the git revision of this code, with ``-dirty`` if it has changes; "" if there is none."""
    file = Path(__file__)

    def git(*arguments: str) -> str:
        command = ["git", "--no-optional-locks", "-C", str(file.parent), *arguments]
        return subprocess.run(command, capture_output=True, text=True, check=True, timeout=10).stdout.strip()

    try:
        git("ls-files", "--error-unmatch", file.name)  # not just any repository around an installed package
        # Not `describe --dirty`: it writes git's index, and a job that dies there leaves the clone locked.
        return git("rev-parse", "HEAD") + ("-dirty" if git("status", "--porcelain", "-uno") else "")
    except (OSError, subprocess.SubprocessError):
        return _installed_revision()


def _installed_revision() -> str:
    """Return the revision that pip has noted, if the project was installed from a git URL."""
    try:
        noted = metadata.distribution("cocon").read_text("direct_url.json")
    except metadata.PackageNotFoundError:
        return ""
    return str(json.loads(noted or "{}").get("vcs_info", {}).get("commit_id", ""))
