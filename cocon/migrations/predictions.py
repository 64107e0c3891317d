"""Recognises the predictions of 0.21.0 and earlier, which have no seal, by the hashes that were noted."""

import hashlib
import os
from pathlib import Path

from cocon.files.assets import cache_folder
from cocon.files.written import RECORD, noted_beside


def is_noted_as_written(path: Path) -> bool:
    """Return whether a file is, but for its line ends, as the user's cache or a folder around has noted."""
    content = path.read_bytes().replace(b"\r\n", b"\n")
    digests = {hashlib.sha256(content.replace(b"\n", end)).hexdigest() for end in (b"\n", b"\r\n")}
    records = [folder / RECORD for folder in (*path.absolute().parents, Path.cwd())]
    records += Path.cwd().glob(f"*/{RECORD}")
    is_in_cache = any(os.path.exists(cache_folder() / "written" / digest) for digest in digests)
    return is_in_cache or any(digests.intersection(noted_beside(record)) for record in records)
