"""Keeps the passwords and tokens in network addresses out of all output."""

import hashlib
import re
from typing import Self

#: Matches the beginning of an address, also after pathlib has reduced its ``//`` to one slash.
SCHEME = re.compile(r"[a-z][a-z0-9+]+://|(https?|ftp|rtsps?|s3|gs):/", re.IGNORECASE)
#: Parameters follow these characters. Some cameras take them in the path, as ``/user=a&password=b``.
_PARAMETERS = re.compile("[?#;=]")
_HIDDEN = "***"
_HIDDEN_PATH = re.compile(r"\*{3}[0-9a-f]{4}")
#: The paths of these addresses name stored files, and grant no access.
_OF_STORAGE = ("s3:", "gs:", "gcs:", "az:", "file:")


def without_secrets(address: str) -> str:
    """Return an address with stars for its user, password, path and parameters; other text is unchanged.

    A path may be a token, so four digits of its hash stand for it. They tell the cameras of one host apart.
    A parser of URLs would not do, since people type passwords with unescaped ``@``, ``/`` and ``#``.
    """
    scheme = SCHEME.search(address)
    if not scheme:
        return address
    prefix = address[: scheme.end()]
    credentials, at_sign, location = address[scheme.end() :].rpartition("@")
    # The @ may be within a parameter or a token, so what follows may be secret too.
    if _PARAMETERS.search(credentials) or ("/" in credentials and "/" not in location):
        return prefix + _HIDDEN
    parameters = _PARAMETERS.search(location)
    host, slash, path = location[: parameters.start() if parameters else None].partition("/")
    if path and not _HIDDEN_PATH.fullmatch(path) and not scheme[0].lower().startswith(_OF_STORAGE):
        path = _HIDDEN + hashlib.sha256(path.encode(errors="replace")).hexdigest()[:4]
    location = host + slash + path + (parameters[0] + _HIDDEN if parameters else "")
    return f"{prefix}{_HIDDEN}@{location}" if at_sign else prefix + location


class Address(str):
    """A text that equals an address :func:`without_secrets`, so that no message can show them.

    Attributes:
        with_secrets: the address as it was given, which is only for connecting and for telling its kind.
    """

    with_secrets: str

    def __new__(cls, address: str) -> Self:
        """Hide the secrets of an address, which may be an :class:`Address` already."""
        hidden = super().__new__(cls, without_secrets(address))
        hidden.with_secrets = address.with_secrets if isinstance(address, Address) else address
        return hidden
