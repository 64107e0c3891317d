"""Hashes of settings and of whole files."""

import hashlib
import json
import os
from pathlib import Path
from typing import Any


def fingerprint(value: Any) -> str:
    """Return a hash of a JSON-like value: the first 16 hex digits of the sha256 of its canonical JSON."""
    canonical = json.dumps(value, sort_keys=True, separators=(",", ":"), default=str)
    return hashlib.sha256(canonical.encode()).hexdigest()[:16]


def sha256_of(path: Path) -> str:
    """Return the hexadecimal sha256 of a file. For an image sequence, hash the digests of its images."""
    if os.path.isdir(path):
        from cocon.video.series import numbered_pictures

        if pictures := numbered_pictures(Path(path)):
            return hashlib.sha256("".join(map(sha256_of, pictures)).encode()).hexdigest()
    with Path(path).open("rb") as handle:
        return hashlib.file_digest(handle, "sha256").hexdigest()
