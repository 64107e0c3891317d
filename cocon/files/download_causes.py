"""Tells why a connection failed, and the way round it.

Downloads go through urllib, the hub's client and pip. Each has errors of its own, and pip only prints them.
All repeat the words of OpenSSL and of the operating system, so a cause is recognised by these words.
"""

import contextlib
import os
import re
import urllib.request
from collections.abc import Iterator
from typing import NamedTuple
from urllib.parse import urlsplit

_CERTIFICATE = re.compile(r"certificate verify failed:? ?([^(\n]*)|UnknownIssuer")
_PROXY_WANTS_LOGIN = re.compile(r"Proxy Authentication Required|(?:Error:?|failed:) 407\b", re.IGNORECASE)
_PROXY_REFUSES = re.compile(r"(?:Tunnel connection failed|ProxyError): (\d{3})\b")
_PROXY_IS_UNUSABLE = re.compile(r"Unknown scheme for proxy|SOCKS|unknown url type: socks")
_HOST_OF_PIP = re.compile(r"(HTTPS?)ConnectionPool\(host='([\w.-]+)'")
_TLS = re.compile(r"\[SSL: (\w+)\]")
#: What can happen on the way to the first host, which is the proxy if there is one.
_NO_CONNECTION = {
    "cannot be found by its name": re.compile(
        r"gaierror|getaddrinfo failed|name resolution|Name or service not known|nodename nor servname"
    ),
    "refuses the connection": re.compile(r"ConnectionRefusedError|Connection refused|actively refused"),
    "cannot be reached from this network": re.compile(r"[Nn]etwork is unreachable|No route to host"),
    "does not answer": re.compile(r"Timeout|timed out"),
}


class Cause(NamedTuple):
    """Why a download failed, as a clause, and what the user can do about it."""

    problem: str
    way_round: str


def chain(error: BaseException | None) -> Iterator[BaseException]:
    """Yield an error and the errors that led to it, also those that a library has hidden."""
    seen = []
    while error is not None and error not in seen:
        seen.append(error)
        yield error
        error = error.__cause__ or error.__context__


def cause_of(failure: BaseException | str, url: str, *, variable: str = "SSL_CERT_FILE") -> Cause | None:
    """Return the cause of a failed connection, or None if it is not a known one.

    Args:
        failure: the error, or what a program has printed.
        url: the address that was asked.
        variable: the environment variable from which the client takes its certificates.
    """
    url = _last_address(failure) or url
    if not isinstance(failure, str):
        failure = "\n".join(f"{type(error).__name__}: {error}" for error in chain(failure))
    if match := _CERTIFICATE.search(failure):
        return _bad_certificate((match[1] or "").strip(" .'\""), variable)
    if "SSLCertVerificationError" in failure:  # macOS and Windows have checked it, and use other words
        return _bad_certificate("", variable)
    if _PROXY_IS_UNUSABLE.search(failure) and (cause := _unusable_proxy()):
        return cause
    host = urlsplit(url).hostname or "the host"
    proxy = _proxy_for(url)
    if proxy and (cause := _fault_of_proxy(failure, proxy, host)):
        return cause
    if match := _TLS.search(failure):
        return Cause(
            f"the encrypted connection fails ({match[1]})",
            "check whether the address, and that of a proxy, should begin with http:// or https://",
        )
    for problem, words in _NO_CONNECTION.items():
        if not words.search(failure):
            continue
        if proxy:
            return Cause(f"the proxy {proxy} {problem}", "correct or unset https_proxy and http_proxy")
        return Cause(
            f"{host} {problem}",
            "try again later; check the network, and set https_proxy if it needs a proxy",
        )
    return None


def _last_address(failure: BaseException | str) -> str:
    """Return the address at which pip or the hub's client has failed, after redirects; empty if unknown."""
    if isinstance(failure, str):
        match = _HOST_OF_PIP.search(failure)
        return f"{match[1].lower()}://{match[2]}" if match else ""
    for error in chain(failure):
        with contextlib.suppress(RuntimeError):  # an error of httpx that has no request
            if request := getattr(error, "request", None):
                return str(request.url)
    return ""


def _bad_certificate(reason: str, variable: str) -> Cause:
    problem = "it has a certificate that is not trusted" + (f": {reason}" if reason else "")
    if "expired" in reason or "not yet valid" in reason:
        return Cause(problem, "check this computer's date; if that is right, the host needs a new one")
    if "mismatch" in reason:
        return Cause(problem, "another host has answered: log in to the network in a browser, if it asks")
    if (chosen := os.environ.get(variable)) and not os.path.exists(chosen):
        return Cause(problem, f"correct {variable}: there is no {chosen}")
    return Cause(
        problem,
        f"if your organisation inspects connections, set {variable} to a PEM file with its certificate",
    )


def _fault_of_proxy(failure: str, proxy: str, host: str) -> Cause | None:
    if _PROXY_WANTS_LOGIN.search(failure):
        return Cause(
            f"the proxy {proxy} asks for a login", f"set https_proxy to http://USER:PASSWORD@{proxy}"
        )
    if match := _PROXY_REFUSES.search(failure):
        return Cause(
            f"the proxy {proxy} does not connect to it ({match[1]})",
            f"ask the proxy's administrator to allow {host}, or name it in no_proxy",
        )
    return None


def _unusable_proxy() -> Cause | None:
    """Name the proxy of another kind than HTTP. The hub's client fails even at one that it would not use."""
    proxies = urllib.request.getproxies()
    for scheme in ("https", "http", "all"):
        proxy = proxies.get(scheme, "")
        if "://" in proxy and not proxy.lower().startswith(("http://", "https://")):
            variable = f"{scheme}_proxy"
            return Cause(
                f"the proxy {_host_and_port(proxy)} in {variable} is not an HTTP proxy",
                f"unset {variable} and {variable.upper()}, or set them to http://HOST:PORT",
            )
    return None


def _proxy_for(url: str) -> str:
    """Return the host and port of the proxy for an address, without its password; or an empty string."""
    address = urlsplit(url)
    proxies = urllib.request.getproxies()
    proxy = proxies.get(address.scheme or "https") or proxies.get("all", "")
    if not proxy or (address.netloc and urllib.request.proxy_bypass(address.netloc)):
        return ""
    return _host_and_port(proxy)


def _host_and_port(proxy: str) -> str:
    return proxy.split("://")[-1].rpartition("@")[2].rstrip("/")
