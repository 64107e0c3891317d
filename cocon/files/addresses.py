"""Keeps the passwords and tokens in network addresses out of all output."""

import re
from typing import Self

#: Matches the beginning of an address, also after pathlib has reduced its ``//`` to one slash.
SCHEME = re.compile(r"[a-z][a-z0-9+]+://|(https?|ftp|rtsps?|s3|gs):/", re.IGNORECASE)
#: Parameters follow these characters. Some cameras take them in the path, as ``/user=a&password=b``.
_PARAMETERS = re.compile("[?#;=]")
_HIDDEN = "***"


def without_secrets(address: str) -> str:
    """Return an address with stars for its user, password and parameters; any other text is unchanged.

    A parser of URLs would not do, since people type passwords with unescaped ``@``, ``/`` and ``#``.
    """
    scheme = SCHEME.search(address)
    if not scheme:
        return address
    prefix = address[: scheme.end()]
    credentials, at_sign, location = address[scheme.end() :].rpartition("@")
    if _PARAMETERS.search(credentials):  # the @ may be within a parameter, so what follows may be secret too
        return prefix + _HIDDEN
    if parameters := _PARAMETERS.search(location):
        location = location[: parameters.end()] + _HIDDEN
    return f"{prefix}{_HIDDEN}@{location}" if at_sign else prefix + location


def without_credentials(address: str) -> str:
    """Return an address with stars for its user and password; any other text is unchanged.

    Unlike :func:`without_secrets`, it keeps apart addresses that differ only in their parameters.
    """
    scheme = SCHEME.match(address) if "@" in address else None
    if not scheme:
        return address
    return f"{scheme[0]}{_HIDDEN}@{address.rpartition('@')[2]}"


class Address(str):
    """A text that equals an address :func:`without_secrets`, so that no message can show them.

    Attributes:
        with_secrets: the address as it was given, which is only for connecting.
    """

    with_secrets: str

    def __new__(cls, address: str) -> Self:
        """Hide the secrets of an address, which may be an :class:`Address` already."""
        hidden = super().__new__(cls, without_secrets(address))
        hidden.with_secrets = address.with_secrets if isinstance(address, Address) else address
        return hidden
