"""Changes of files that neither their size nor their time shows."""

import os
from pathlib import Path


def overwrite(path: Path, content: bytes) -> None:
    """Write into a file, and restore its time of modification."""
    before = path.stat()
    while path.stat().st_ctime_ns == before.st_ctime_ns:  # the clock of a file system is coarse
        path.write_bytes(content)
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def damage(path: Path) -> None:
    """Replace eight bytes in the middle of a file."""
    content = path.read_bytes()
    middle = len(content) // 2
    overwrite(path, content[:middle] + b"XXXXXXXX" + content[middle + 8 :])
