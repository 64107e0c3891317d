"""A Grid Engine (SGE) for tests: Debian's daemons, with everything they write in one folder.

They would listen on every address, so they get a network of their own, which has only the loopback.
"""

import os
import re
import shutil
import subprocess
from pathlib import Path

from tests.slurm.cluster import wait_until

PROGRAMS = ("sge_qmaster", "sge_execd", "qsub", "unshare", "nsenter", "ip", "setpriv")
SHARED = Path("/usr/share/gridengine")
#: Each command of qconf that adds something, with the keys in which it differs from qconf's template.
OBJECTS = {
    "-ap smp": {"slots": "99"},
    "-aq main": {"hostlist": "localhost", "slots": "8", "pe_list": "smp", "load_thresholds": "NONE"},
    "-msconf": {"schedule_interval": "0:0:2"},
    "-me global": {"complex_values": "gpu=2"},
}


def why_not() -> str:
    """Why there can be no Grid Engine on this machine; empty if there can."""
    if missing := [name for name in PROGRAMS if shutil.which(name) is None]:
        return f"no {', '.join(missing)}: make test-slurm installs it on Debian, for root"
    is_refused = subprocess.run(["unshare", "--net", "--uts", "true"], capture_output=True).returncode
    return "a network of its own takes root" if is_refused else ""


def with_values(text: str, values: dict[str, str]) -> str:
    """A file of Grid Engine with other values for some keys."""
    for key, value in values.items():
        text = re.sub(rf"^{key}\s.*$", f"{key} {value}", text, flags=re.M)
    return text


class GridEngine:
    """One host with eight slots and two GPUs, which are only counted."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.daemons: list[subprocess.Popen[bytes]] = []
        self.environment = os.environ | {"SGE_ROOT": str(folder), "SGE_CELL": "default"}
        self.environment["PATH"] = f"{folder / 'commands'}{os.pathsep}{os.environ['PATH']}"

    def ask(self, *command: str, **variables: str) -> str:
        """What a command prints that must succeed."""
        environment = self.environment | variables
        done = subprocess.run(command, capture_output=True, text=True, timeout=120, env=environment)
        assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
        return done.stdout

    def jobs(self) -> dict[str, str]:
        """The state of each job in the queue, such as qw or r, by its number."""
        rows = map(str.split, self.ask("qstat").splitlines()[2:])
        return {row[0]: row[4] for row in rows}

    def start(self) -> None:
        """Start everything; returns when jobs can be submitted."""
        self._write()
        ready = self.folder / "ready"
        network = f"hostname localhost && ip link set lo up && touch {ready} && exec sleep infinity"
        self._daemon("unshare", "--net", "--uts", "sh", "-c", network)
        wait_until(ready.exists, "the network")
        inside = f"nsenter --target {self.daemons[0].pid} --net --uts"
        for name in ("qsub", "qstat", "qdel", "qconf", "qmod"):
            script = self.folder / "commands" / name
            script.write_text(f'#!/bin/sh\nexec {inside} {shutil.which(name)} "$@"\n')
            script.chmod(0o755)
        tools = "/usr/lib/gridengine"
        self.ask(f"{tools}/spoolinit", "berkeleydb", "libspoolb", str(self.folder / "database"), "init")
        self.ask(f"{tools}/spooldefaults", "configuration", str(self.folder / "configuration"))
        self.ask(f"{tools}/spooldefaults", "complexes", str(SHARED / "util/resources/centry"))
        self.ask(f"{tools}/spooldefaults", "usersets", str(SHARED / "util/resources/usersets"))
        self.ask(f"{tools}/spooldefaults", "managers", "root")
        self._daemon(*inside.split(), "sge_qmaster")
        add_host = ["qconf", "-as", "localhost"]
        options = {"capture_output": True, "env": self.environment}
        wait_until(lambda: subprocess.run(add_host, **options).returncode == 0, "sge_qmaster", 300)  # type: ignore[call-overload]
        self._daemon(*inside.split(), "sge_execd")
        self._edit("-mc", "$ a gpu gpu INT <= YES JOB 0 0")
        for command, values in OBJECTS.items():
            self._edit(command, ";".join(rf"s/^{key}\s.*/{key} {value}/" for key, value in values.items()))

    def stop(self) -> None:
        """Delete all jobs, stop all daemons."""
        try:
            if jobs := self.jobs():
                self.ask("qdel", *jobs)
                wait_until(lambda: not self.jobs(), "the jobs to end")
        finally:
            for daemon in reversed(self.daemons):
                daemon.kill()
                daemon.wait()

    def _edit(self, command: str, script: str) -> None:
        """Run a command of qconf with sed as its editor. It tells an edit by the second of the file."""
        editor = self.folder / "editor"
        editor.write_text(f"#!/bin/sh\nsleep 1\nsed -i '{script}' \"$1\"\n")
        editor.chmod(0o755)
        self.ask("qconf", *command.split(), EDITOR=str(editor))

    def _daemon(self, *command: str) -> None:
        with (self.folder / f"daemon-{len(self.daemons)}.log").open("wb") as log:
            environment = self.environment | {"SGE_ND": "1"}  # stay in the foreground
            words = ["setpriv", "--pdeathsig", "KILL", *command]
            self.daemons.append(subprocess.Popen(words, env=environment, stdout=log, stderr=log))

    def _write(self) -> None:
        common = self.folder / "default/common"
        for folder in (common, *(self.folder / name for name in ("commands", "database", "master", "host"))):
            folder.mkdir(parents=True)
        for name in ("bin", "lib", "util", "utilbin"):
            (self.folder / name).symlink_to(f"/var/lib/gridengine/{name}")
        (common / "act_qmaster").write_text("localhost\n")
        places = {"spooling_params": f"{self.folder}/database", "qmaster_spool_dir": f"{self.folder}/master"}
        bootstrap = with_values((SHARED / "default-bootstrap").read_text(), places | {"admin_user": "none"})
        (common / "bootstrap").write_text(bootstrap)
        values = {"execd_spool_dir": f"{self.folder}/host", "min_uid": "0", "min_gid": "0"}
        values |= {"administrator_mail": "none", "login_shells": "none", "load_report_time": "00:00:05"}
        configuration = with_values((SHARED / "default-configuration").read_text(), values)
        (self.folder / "configuration").write_text(configuration)
