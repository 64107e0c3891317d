import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from cocon.machine import forked_usage, preloader
from cocon.machine.host import available_cores
from cocon.registry.commands import all_commands
from tests import warm

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="jobs are forked on Linux only")

#: runs its argument; the server imports it, and what it is asked to with a second argument
JOB = """import os, signal, sys, time
if __name__ == "__main__":
    exec(sys.argv[1])
"""
SERVER = """from cocon.machine.preloader import serve
serve(lambda command: [exec(code) for code in ("import colorsys", *command[2:])])
"""
IS_FORKED = "print('colorsys' in sys.modules)"
#: runs `cocon lease --help`, and prints how many jobs were forked for it
COUNT_FORKS = """
from cocon.machine.forked_usage import forked_for
with forked_for(os.getpid()) as forked:
    os.system("cocon lease --help")
print(len(forked))
"""
WAITS = "print(os.getpid(), flush=True); time.sleep(60)"


@pytest.fixture
def job(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """A client."""
    (tmp_path / "job.py").write_text(JOB)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    with preloader.server(["-c", SERVER], {"job": "job"}) as folder:
        yield folder / "job"
    assert not folder.exists()


def output(*command: object) -> str:
    return subprocess.run(list(map(str, command)), capture_output=True, text=True, check=True).stdout.strip()


def started(job: Path, code: str = WAITS) -> tuple[subprocess.Popen[bytes], int]:
    """The client, and the process of its job."""
    client = subprocess.Popen([job, code], stdout=subprocess.PIPE)
    assert client.stdout
    with client.stdout:
        return client, int(client.stdout.readline())


def state(process: int) -> str:
    try:
        return Path(f"/proc/{process}/stat").read_text().rpartition(") ")[2][0]
    except OSError:
        return "gone"


def eventually(holds: Callable[[], bool]) -> bool:
    return any(holds() or time.sleep(0.05) for _ in range(600))


def test_a_job_has_the_folder_environment_and_files_of_its_client(job: Path, tmp_path: Path) -> None:
    assert job.parent.stat().st_mode & 0o077 == 0
    with (tmp_path / "open").open("w") as file:
        code = f"{IS_FORKED}; print(os.getcwd(), os.environ['A'], input()); os.write({file.fileno()}, b'x')"
        done = subprocess.run(
            [job, code], cwd=tmp_path, env=os.environ | {"A": "ä b"}, pass_fds=[file.fileno()],
            input="in\n", capture_output=True, text=True,
        )  # fmt: skip
    assert (done.returncode, done.stdout, done.stderr) == (0, f"True\n{tmp_path} ä b in\n", "")
    assert (tmp_path / "open").read_text() == "x"


@pytest.mark.parametrize(
    ("code", "status", "said"),
    [("sys.exit(75)", 75, ""), ("sys.exit('no')", 1, "no"), ("1 / 0", 1, "Zero"), ("os.abort()", -6, "")],
)
def test_the_client_ends_as_the_job_does(
    job: Path, tmp_path: Path, code: str, status: int, said: str
) -> None:
    done = subprocess.run([job, code], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == status
    assert said in done.stderr


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGUSR1])
def test_a_signal_reaches_the_job(job: Path, number: int) -> None:
    client, _ = started(job, f"signal.signal({number}, lambda number, _: sys.exit(number)); {WAITS}")
    client.send_signal(number)
    assert client.wait() == number


def test_a_job_stops_continues_and_dies_with_its_client(job: Path) -> None:
    client, process = started(job)
    for number, expected in {signal.SIGTSTP: "T", signal.SIGCONT: "S", signal.SIGKILL: "gone"}.items():
        client.send_signal(number)
        assert eventually(lambda: state(process) == expected and state(client.pid) in (expected, "Z"))  # noqa: B023
    client.wait()


def test_snakemakes_benchmark_has_the_figures_of_the_job(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    from snakemake import benchmark

    from cocon.wiring.patches.benchmarks import count_forked_jobs

    (tmp_path / "job.py").write_text(JOB)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    count_forked_jobs()
    large = "kept = b'x' * 200 * 2**20\nwhile time.process_time() < 0.3: pass"
    with preloader.server(["-c", SERVER], {"cocon": "job"}) as folder:
        monkeypatch.setenv("PATH", str(folder), prepend=os.pathsep)
        shells = [
            subprocess.Popen(["sh", "-c", 'read go; cocon "$0" && true', code], stdin=subprocess.PIPE)
            for code in (f"os.execvp('cocon', ['cocon', {large!r}])", "pass")  # as `cocon lease` does
        ]
        with benchmark.benchmarked(shells[0].pid) as first, benchmark.benchmarked(shells[1].pid) as second:
            for shell in shells:
                shell.communicate(b"\n")
    assert 200 <= first.max_rss < 300
    assert first.cpu_time >= 0.3
    assert 5 < second.max_rss < 100, "a job at the same time is another rule's"
    row = dict(zip(first.get_header(), first.to_tsv(False).split("\t"), strict=True))
    assert (row["max_vms"], row["max_uss"], row["max_pss"]) == ("-", "-", "-")


@pytest.mark.thorough
def test_the_memory_of_a_job_includes_its_workers(job: Path) -> None:
    work = "kept = b'x' * 100 * 2**20; time.sleep(3)"
    output(job, f"worker = os.fork(); {work}; worker and os.wait()")
    assert json.loads((job.parent / forked_usage.FILE).read_text())["memory"] > 200


@pytest.mark.parametrize(
    ("variables", "threads"),
    [
        ({"OMP_NUM_THREADS": "1"}, 1),
        ({"OMP_NUM_THREADS": "3"}, 3),
        ({"OMP_NUM_THREADS": "1", "OPENBLAS_NUM_THREADS": "2"}, 2),
        ({}, available_cores()),
    ],
)
def test_a_job_has_its_own_number_of_blas_threads(
    job: Path, monkeypatch: pytest.MonkeyPatch, variables: dict[str, str], threads: int
) -> None:
    for name in ("OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS", "MKL_NUM_THREADS"):
        monkeypatch.setenv(name, variables.get(name, ""))
    code = (
        f"{IS_FORKED}; import numpy, threadpoolctl; x = numpy.ones((500, 500)); "
        "print((x @ x).mean(), threadpoolctl.threadpool_info()[0]['num_threads'])"
    )
    assert output(job, code, "import numpy").split() == ["True", "500.0", str(min(threads, 64))]


@pytest.mark.thorough
def test_no_command_ends_the_forking_by_its_imports(monkeypatch: pytest.MonkeyPatch) -> None:
    """A library that starts a thread when it is imported would, and runs and tests would only be slow."""
    monkeypatch.setenv("PATH", str(warm.folder()), prepend=os.pathsep)
    for command in all_commands():
        with forked_usage.forked_for(os.getpid()) as forked:
            output("cocon", command, "-h")
        assert forked, command


def test_a_failed_import_in_the_server_is_left_to_the_job(job: Path) -> None:
    assert output(job, IS_FORKED, "import no_such_module") == "True"


def test_a_server_that_is_started_early_is_the_workflows(tmp_path: Path) -> None:
    code = (
        "import os, shutil; from cocon.machine import host, preloader; "
        "preloader.preload_jobs(['index', 'no_such_command']); first = shutil.which('cocon'); "
        "host.put_commands_on_path(); preloader.preload_jobs(); assert shutil.which('cocon') == first"
    )
    environment = {name: value for name, value in os.environ.items() if name != "SLURM_JOB_ID"}
    environment |= {"COCON_PRELOAD": "", "CUDA_VISIBLE_DEVICES": ""}
    said = subprocess.check_output([sys.executable, "-c", code + COUNT_FORKS], cwd=tmp_path, env=environment)
    assert said.split()[-1] == b"1"


def test_expected_commands_are_imported_before_any_request(tmp_path: Path) -> None:
    code = "import os; from cocon.machine import preloader as p; "
    code += "p.import_command = lambda command: os.mkdir(os.path.join(os.environ['NOTES'], command[1])); "
    code += "p.serve(print, ['index', 'events'])"
    with preloader.server(["-c", code], {}, NOTES=str(tmp_path)):
        deadline = time.monotonic() + 60
        while not (tmp_path / "events").exists() and time.monotonic() < deadline:
            time.sleep(0.02)
        assert sorted(os.listdir(tmp_path)) == ["events", "index"]


def test_once_the_server_has_a_thread_jobs_start_by_themselves(job: Path) -> None:
    thread = "import threading, time; threading.Thread(target=time.sleep, args=(60,)).start()"
    assert [output(job, IS_FORKED, thread), output(job, IS_FORKED)] == ["False", "False"]


@pytest.mark.parametrize(
    "setting", [{}, {"COCON_PRELOAD": "0"}, {"CUDA_VISIBLE_DEVICES": "0"}, {"SLURM_JOB_ID": "1"}]
)
def test_cocon_is_forked_unless_that_is_unsafe(tmp_path: Path, setting: dict[str, str]) -> None:
    code = (
        "import os; from cocon.machine import host, preloader; host.put_commands_on_path(); "
        f"preloader.preload_jobs(){COUNT_FORKS}"
    )
    usual = {"COCON_PRELOAD": "", "CUDA_VISIBLE_DEVICES": ""}
    environment = {name: value for name, value in os.environ.items() if name != "SLURM_JOB_ID"}
    done = subprocess.run(
        [sys.executable, "-c", code], cwd=tmp_path, env=environment | usual | setting, capture_output=True
    )
    assert b"usage: cocon lease" in done.stdout
    assert int(done.stdout.split()[-1]) == (0 if setting else 1)


def test_a_lease_gives_the_server_only_the_extractions_of_our_python(tmp_path: Path) -> None:
    for name in ("cocon", "view-extractors", "python"):
        (tmp_path / name).write_text(f'#!/bin/sh\necho {name} "$@"')
        (tmp_path / name).chmod(0o700)

    def leased(python: object) -> str:
        lease = [warm.folder() / "cocon", "lease", "--gpus", "0", "--"]
        return output("env", f"PATH={tmp_path}", *lease, python, "-m", "view_extractors", "extract")

    assert leased("python") == "python -m view_extractors extract"
    (tmp_path / forked_usage.FILE).touch()
    assert leased("python") == "view-extractors extract"
    assert leased(tmp_path / "python") == "python -m view_extractors extract"
