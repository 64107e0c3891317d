"""The project's programs, in processes forked from one that has imported them.

A command that trains spends seconds on its imports, more than a test gives it to do. :func:`programs` makes
a folder with ``cocon``, ``view-extractors``, ``snakemake`` and ``python`` that behave like the real ones:
arguments, working folder, environment, open files, signals and exit status are the caller's. Snakemake finds
the others beside itself, so the jobs of a workflow are as warm as it is. conftest.py makes it for all tests::

    subprocess.run([warm.folder() / "snakemake", "--cores", "2", "eval_mine"], ...)

This file is also the server, and the program behind each of them, which is why it imports so little.
"""

import contextlib
import json
import os
import signal
import socket
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NoReturn

MODULES = {"cocon": "cocon", "view-extractors": "view_extractors", "snakemake": "snakemake"}
#: names the folder of this run of the tests
FOLDER = "COCON_TESTS_WARM"
#: imported before the first request for one of them: what they import once they know what to do
NEEDED = {
    "snakemake": (
        "snakemake.cli",
        "snakemake.report.html_reporter",
        "snakemake.executors.local",
        "snakemake.executors.dryrun",
        "cocon.commands.summary",
        "cocon.workflow.former",
        "cocon.workflow.tables",
    ),
    "cocon": (
        "cocon.evaluation.finetune",
        "cocon.evaluation.ensemble",
        "cocon.export.write",
        "cocon.renderer.pairs",
        "cocon.report.build",
        "cocon.training.initialise",
        "cocon.training.pretrain",
        "sklearn.linear_model",
        "torch._dynamo",  # the first optimiser imports it
    ),
    "view_extractors": ("view_extractors.cli",),
}
SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGUSR1)


def folder() -> Path:
    """The folder of programs for all tests; without one, that of the real programs."""
    return Path(os.environ.get(FOLDER, Path(sys.executable).parent))


@contextlib.contextmanager
def programs(folder: Path, project: Path) -> Iterator[Path]:
    """A folder of programs that work until the block ends.

    Args:
        folder: an empty one with a short path, as it gets a socket.
        project: the clone whose code they run.
    """
    import subprocess

    python = sys.executable
    for name in (*MODULES, "python"):
        command = f'{python} -I -S {__file__} {folder}/socket {name} {python} "$@"'
        (folder / name).write_text(f"#!/bin/sh\nexec {command}\n")
        (folder / name).chmod(0o755)
    # Of several threads, only the one that forks lives on.
    one_thread = dict.fromkeys(("OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS"), "1")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f"{folder}/socket")
        listener.listen(100)
        server = subprocess.Popen(
            [python, "-P", __file__, str(listener.fileno()), str(folder / "python")],
            env=os.environ | one_thread | {"PYTHONPATH": str(project)},
            pass_fds=[listener.fileno()],
            stdin=subprocess.PIPE,
        )
    try:
        yield folder
    finally:
        server.communicate()  # the end of its input is its end, also when this process is killed


def call(address: str, name: str, python: str, arguments: list[str]) -> int:
    """Let the server run a program as this process would; returns its exit status, negative for a signal."""
    if name == "python":
        if arguments[:1] != ["-m"] or arguments[1] not in MODULES.values():
            os.execv(python, [python, *arguments])
        name, arguments = arguments[1], arguments[2:]
    files = [int(number) for number in os.listdir("/proc/self/fd")]
    files = [
        number for number in files if os.path.exists(f"/proc/self/fd/{number}")
    ]  # not that of the listing
    request = {
        "module": MODULES.get(name, name),
        "arguments": arguments,
        "folder": os.getcwd(),
        "environment": dict(os.environ),
        "files": files,
        "ignored": [number for number in SIGNALS if signal.getsignal(number) is signal.SIG_IGN],
    }
    text = json.dumps(request).encode()
    with socket.socket(socket.AF_UNIX) as server:
        server.connect(address)
        socket.send_fds(server, [len(text).to_bytes(8)], files)
        server.sendall(text)
        for number in set(SIGNALS) - set(request["ignored"]):
            signal.signal(number, lambda number, _: server.sendall(bytes([number])))
        return int(server.makefile().readline())


def serve(listener: socket.socket) -> dict[str, Any]:
    """Fork a process for each request; returns the request, and only there. Ends with standard input."""
    import gc
    import importlib
    import select

    ended, wake = socket.socketpair()
    wake.setblocking(False)
    signal.set_wakeup_fd(wake.fileno(), warn_on_full_buffer=False)
    signal.signal(signal.SIGCHLD, lambda *_: None)
    running: dict[socket.socket, int] = {}
    while True:
        ready = select.select([0, listener, ended, *running], [], [])[0]
        for caller in running.keys() & ready:
            number = caller.recv(1)  # of a signal; nothing when the caller was killed
            os.kill(running[caller], number[0] if number else signal.SIGKILL)
        if ended in ready:
            ended.recv(1000)
            for caller, process in list(running.items()):
                found, status = os.waitpid(process, os.WNOHANG)
                if found:
                    del running[caller]
                    with caller, contextlib.suppress(BrokenPipeError):
                        caller.sendall(b"%d\n" % os.waitstatus_to_exitcode(status))
        if listener in ready:
            caller = listener.accept()[0]
            size, files, *_ = socket.recv_fds(caller, 8, 100)
            request = json.loads(caller.recv(int.from_bytes(size), socket.MSG_WAITALL))
            for module in NEEDED[request["module"]]:
                importlib.import_module(module)
            gc.set_threshold(50_000)  # they are short-lived
            gc.freeze()  # or the process would copy all of it
            process = os.fork()
            if process == 0:
                signal.set_wakeup_fd(-1)
                for each in (ended, wake, listener, caller, *running):
                    each.close()
                return request | {"files": dict(zip(request["files"], files, strict=True))}
            running[caller] = process
            for number in files:
                os.close(number)
        if 0 in ready:
            for process in running.values():
                os.kill(process, signal.SIGKILL)
            os._exit(0)


def become(request: dict[str, Any], python: str) -> NoReturn:
    """Be the program of a request."""
    import atexit
    import fcntl
    import runpy
    import threading

    os.setsid()
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    for number in SIGNALS:
        default = signal.default_int_handler if number == signal.SIGINT else signal.SIG_DFL
        signal.signal(number, signal.SIG_IGN if number in request["ignored"] else default)
    copies = {number: fcntl.fcntl(file, fcntl.F_DUPFD, 200) for number, file in request["files"].items()}
    for file in request["files"].values():
        os.close(file)
    for number, copy in copies.items():
        os.dup2(copy, number)
        os.close(copy)
    sys.stdin, sys.stdout, sys.stderr = open(0), open(1, "w"), open(2, "w", buffering=1)  # noqa: SIM115
    os.environ.clear()
    os.environ.update(request["environment"])
    os.chdir(request["folder"])
    sys.executable = python
    sys.argv = [request["module"], *request["arguments"]]
    status = 0
    try:
        runpy.run_module(request["module"], run_name="__main__", alter_sys=True)
    except SystemExit as end:
        status = end.code if isinstance(end.code, int) else int(end.code is not None)
    except BaseException:
        status = 1
        sys.excepthook(*sys.exc_info())
    # As the interpreter ends, but without freeing what was imported, which takes longer than most commands.
    threading._shutdown()
    atexit._run_exitfuncs()
    sys.stdout.flush()
    os._exit(status)


def main() -> None:
    if len(sys.argv) == 3:
        become(serve(socket.socket(fileno=int(sys.argv[1]))), sys.argv[2])
    status = call(*sys.argv[1:4], sys.argv[4:])
    if status < 0:
        signal.signal(-status, signal.SIG_DFL)
        os.kill(os.getpid(), -status)
    sys.exit(status)


if __name__ == "__main__":
    main()
