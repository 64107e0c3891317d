"""The client of :mod:`cocon.machine.preloader`: ``preloader_client.py SOCKET PYTHON MODULE ARGUMENT...``.

It has the server run ``PYTHON -m MODULE ARGUMENT...`` with this process's folder, environment and open files,
passes signals on, and ends as the job does. Without a server it runs that command itself. It is started for
every job, without site-packages, and so imports little.
"""

import contextlib
import marshal
import os
import signal
import socket
import sys

SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGUSR1, signal.SIGTSTP, signal.SIGCONT)


def call(address: str, python: str, module: str, *arguments: str) -> None:
    """Run the job, and exit."""
    # One of the listed files is the listing itself, which is closed by now.
    files = [int(name) for name in os.listdir("/proc/self/fd") if os.path.exists(f"/proc/self/fd/{name}")]
    ignored = [int(number) for number in SIGNALS if signal.getsignal(number) is signal.SIG_IGN]
    request = marshal.dumps(
        (os.getpid(), [module, *arguments], os.getcwd(), dict(os.environ), files, ignored)
    )
    server = socket.socket(socket.AF_UNIX)

    def forward(number: int, _: object) -> None:
        with contextlib.suppress(OSError):  # the job has ended
            server.sendall(bytes([number]))
        if number == signal.SIGTSTP:
            os.kill(os.getpid(), signal.SIGSTOP)

    signal.signal(signal.SIGINT, signal.SIG_IGN if signal.SIGINT in ignored else signal.SIG_DFL)
    accepted = b""
    with contextlib.suppress(OSError):
        server.connect(address)
        socket.send_fds(server, [len(request).to_bytes(8)], files)
        server.sendall(request)
        accepted = server.recv(1)
    if not accepted:
        os.execv(python, [python, "-P", "-m", module, *arguments])
    blocked = signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
    for number in SIGNALS:
        if number not in ignored:
            signal.signal(number, forward)
    server.sendall(b"\0")  # the job starts only now, so never both there and here
    signal.pthread_sigmask(signal.SIG_SETMASK, blocked)
    status = int(server.makefile().readline() or -signal.SIGKILL)
    if status < 0:
        with contextlib.suppress(OSError):  # SIGKILL has no handler
            signal.signal(-status, signal.SIG_DFL)
        os.kill(os.getpid(), -status)
    os._exit(status)


if __name__ == "__main__":
    call(*sys.argv[1:])
