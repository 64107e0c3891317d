"""Says in plain words why a network stream cannot be read, and never with its address."""

import errno
import http.client
import re
import socket
import ssl
from contextlib import ExitStack
from urllib.parse import urlsplit

import av

from cocon.files.addresses import Address
from cocon.video.opening import VideoError
from cocon.video.whole import error_text

_ESCAPING = "in a password, write / as %2F, ? as %3F, # as %23 and % as %25"
_PORTS = {"http": 80, "https": 443, "rtsp": 554, "rtsps": 322}
#: Seconds to wait for a server to name its kinds of authentication.
_TIMEOUT = 5.0
#: The algorithms of Digest that FFmpeg has, in the spelling that it needs (libavformat/httpauth.c).
_DIGESTS = ("MD5", "MD5-sess")
_ALGORITHM = re.compile(r'algorithm="?([\w-]{1,20})', re.IGNORECASE | re.ASCII)
_SCHEME = re.compile(r"[\w-]{1,20}", re.ASCII)


def no_video() -> VideoError:
    """Return the error for content in which there is no video."""
    return VideoError("it sends something else than video", "give the address of the stream, not of a page")


def lacks_protocol(name: str) -> VideoError:
    """Return the error for a protocol that cannot be read here."""
    return VideoError(
        f"PyAV cannot read the protocol {name} here",
        "give the camera's RTSP address, or relay the stream as RTSP, for example with MediaMTX or go2rtc",
    )


def explained(error: Exception, address: Address) -> VideoError:
    """Return an error of FFmpeg in plain words. If the login has failed, the server is asked why."""
    if isinstance(error, av.error.HTTPUnauthorizedError):
        return _refused_login(address)
    if isinstance(error, av.error.HTTPForbiddenError):
        return VideoError(
            "it forbids access",
            f"check USER:PASSWORD@HOST, and that this user may watch and is not locked out; {_ESCAPING}",
        )
    if isinstance(error, av.error.ProtocolNotFoundError):
        return lacks_protocol(address.partition(":")[0])
    if isinstance(error, av.error.InvalidDataError):
        return no_video()
    reason = error_text(error)
    if isinstance(error, av.error.ExitError):
        reason = "it does not answer"
    elif getattr(error, "errno", None) == errno.EIO:  # also for an unknown host
        reason = "the connection has failed"
    return VideoError(reason, f"check the address, and that the camera is on; {_ESCAPING}")


def _refused_login(address: Address) -> VideoError:
    way_round = "set the camera's authentication to Digest with MD5 alone, or to Basic"
    hint = f"write USER:PASSWORD@HOST; {_ESCAPING}"
    challenges = _challenges(address)
    if lacking := _lacking_authentication(challenges):
        return VideoError(f"it asks for authentication by {lacking}, which FFmpeg lacks", way_round)
    if "@" not in address.with_secrets:
        return VideoError("it asks for a user and a password", hint)
    if not challenges:
        return VideoError(
            "it refuses the login", f"{hint}; if both are right, {way_round}, since FFmpeg lacks SHA-256"
        )
    return VideoError("the user or the password is wrong", hint)


def _lacking_authentication(challenges: list[str]) -> str:
    """Return the kind of authentication at which FFmpeg fails, given a server's offers; empty if none."""
    schemes = [scheme[0] for challenge in challenges if (scheme := _SCHEME.match(challenge))]
    digests = [challenge for challenge in challenges if challenge.lower().startswith("digest")]
    if digests:  # FFmpeg takes the last one, even if it could answer another offer
        algorithms = _ALGORITHM.findall(digests[-1])
        return f"Digest with {algorithms[-1]}" if algorithms and algorithms[-1] not in _DIGESTS else ""
    if not schemes or "basic" in map(str.lower, schemes):
        return ""
    return schemes[0]


def _challenges(address: Address) -> list[str]:
    """Return the headers WWW-Authenticate of the answer to a request without a login; none if that fails.

    FFmpeg does not hand them on.
    """
    try:
        parts = urlsplit(address.with_secrets)
        host = parts.netloc.rpartition("@")[2]
        target = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
        request = f"GET {target} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n"
        if parts.scheme.startswith("rtsp"):
            request = f"DESCRIBE {parts.scheme}://{host}{target} RTSP/1.0\r\nCSeq: 1\r\n\r\n"
        with ExitStack() as opened:
            server = (parts.hostname, parts.port or _PORTS[parts.scheme])
            connection = opened.enter_context(socket.create_connection(server, _TIMEOUT))
            if parts.scheme.endswith("s"):
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
                context.check_hostname = False  # as with FFmpeg, since cameras sign their own certificates
                context.verify_mode = ssl.CERT_NONE
                connection = opened.enter_context(context.wrap_socket(connection, server_hostname=server[0]))
            connection.sendall(request.encode())
            answer = opened.enter_context(connection.makefile("rb"))
            answer.readline(1024)  # the status
            return http.client.parse_headers(answer).get_all("WWW-Authenticate", [])
    except (OSError, ValueError, KeyError, http.client.HTTPException):
        return []
