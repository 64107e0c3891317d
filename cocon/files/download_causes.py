"""Tells why a connection failed, and the way round it.

Downloads go through urllib, the hub's client and pip. Each has errors of its own, and pip only prints them.
All repeat the words of OpenSSL and of the operating system, so a cause is recognised by these words.
"""

import re
import urllib.request
from collections.abc import Iterator
from typing import NamedTuple
from urllib.parse import urlsplit


class Cause(NamedTuple):
    """Why a download failed, as a clause, and what the user can do about it."""

    problem: str
    way_round: str


_CAUSES = {
    "certificate verify failed|UnknownIssuer|SSLCertVerificationError": Cause(
        "it has a certificate that is not trusted",
        "check this computer's date; if your organisation inspects connections, set SSL_CERT_FILE and "
        "PIP_CERT to a PEM file with its certificate",
    ),
    r"Proxy Authentication Required|(Error:?|failed:) 407\b": Cause(
        "the proxy asks for a login", "set https_proxy to http://USER:PASSWORD@HOST:PORT"
    ),
    r"(Tunnel connection failed|ProxyError): \d{3}\b": Cause(
        "the proxy does not connect to it",
        "ask the proxy's administrator to allow the host and those that it redirects to, or set no_proxy",
    ),
    "Unknown scheme for proxy|SOCKS|unknown url type: socks": Cause(
        "a proxy is not an HTTP proxy", "unset all_proxy and https_proxy, or set them to http://HOST:PORT"
    ),
}
#: What can happen on the way to the first host, which is the proxy if there is one.
_NO_CONNECTION = {
    "gaierror|getaddrinfo|name resolution|service not known|nodename nor": "cannot be found by its name",
    "ConnectionRefusedError|Connection refused|actively refused": "refuses the connection",
    "[Nn]etwork is unreachable|No route to host": "cannot be reached from this network",
    "Timeout|timed out": "does not answer",
}


def chain(error: BaseException | None) -> Iterator[BaseException]:
    """Yield an error and the errors that led to it, also those that a library has hidden."""
    seen = []
    while error is not None and error not in seen:
        seen.append(error)
        yield error
        error = error.__cause__ or error.__context__


def cause_of(failure: BaseException | str, url: str) -> Cause | None:
    """Return why a connection to ``url`` failed, given the error or what a program printed; or None."""
    if not isinstance(failure, str):
        failure = "\n".join(f"{type(error).__name__}: {error}" for error in chain(failure))
    for words, cause in _CAUSES.items():
        if re.search(words, failure):
            return cause
    for words, problem in _NO_CONNECTION.items():
        if not re.search(words, failure):
            continue
        if _has_proxy(url):
            return Cause(f"the proxy {problem}", "correct or unset https_proxy and http_proxy")
        return Cause(
            f"the host {problem}",
            "try again later; check the network, and set https_proxy if it needs a proxy",
        )
    return None


def _has_proxy(url: str) -> bool:
    address = urlsplit(url)
    is_set = urllib.request.getproxies().keys() & {address.scheme or "https", "all"}
    return bool(is_set) and not urllib.request.proxy_bypass(address.netloc)
