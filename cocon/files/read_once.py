"""A cache for commands that would read the same files several times."""

import contextlib
from collections.abc import Iterator
from typing import Any

#: One cache per open :func:`read_once` block.
_caches: list[dict[Any, Any]] = []


@contextlib.contextmanager
def read_once() -> Iterator[None]:
    """Let readers keep what they read within the block. Their files must not change meanwhile."""
    _caches.append({})
    try:
        yield
    finally:
        _caches.pop()


def open_cache() -> dict[Any, Any]:
    """Return the cache of the innermost :func:`read_once` block; outside of any, one that nobody keeps."""
    return _caches[-1] if _caches else {}
