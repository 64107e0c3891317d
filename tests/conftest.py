import argparse
import contextlib
import gc
import os
import signal
import sys
import tempfile
from collections.abc import Generator, Iterator
from pathlib import Path

import pytest

import cocon as cocon  # how threads wait is set there, and torch reads it when it is imported

# isort: split
import torch

from cocon.registry.forms import rule_files
from cocon.text.messages import of_command
from tests import warm
from tests.browsers import browser as browser
from tests.browsers import tab as tab

REPOSITORY = Path(__file__).parent.parent
TESTS = REPOSITORY / "tests"
RULE_FILES = [*(REPOSITORY / "workflow" / "rules").glob("*.smk"), *map(Path, rule_files())]
QUICK = [line for line in (TESTS / "quick.txt").read_text().splitlines() if line and line[0] != "#"]


def part_of(file: Path) -> str:
    """Whether a test file is quick or slow."""
    return "quick" if any(file.is_relative_to(TESTS / line) for line in QUICK) else "slow"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--part", choices=["quick", "slow"], help="only these test files, see tests/quick.txt")


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """The files of the other part are not even imported, unless the command line names them."""
    if collection_path.match("test_*.py") and config.option.part not in (None, part_of(collection_path)):
        return True
    return None


def pytest_configure(config: pytest.Config) -> None:
    """Ctrl-C interrupts, also where a shell started the tests in its background, with SIGINT ignored.

    The processes of a parallel run share one fork server, see tests/warm.py.
    """
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        signal.signal(signal.SIGINT, signal.default_int_handler)
    # Some containers set it. Every process would compile its modules again, longer than most tests take.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    sys.dont_write_bytecode = False
    # Tables follow the terminal's width, which readline exports behind the back of os.environ.
    os.environ.pop("COLUMNS", None)
    os.unsetenv("COLUMNS")
    os.environ["COCON_PRELOAD"] = "0"  # workflows use the server below, and start none of their own
    # Default weights come from their wheels: tests ask no other server.
    os.environ["COCON_PACKAGE_INDEX_ONLY"] = "1"
    if "COCON_GPU_LOCKS" not in os.environ or hasattr(config, "workerinput"):  # made-up GPUs are nobody's
        locks = tempfile.TemporaryDirectory(ignore_cleanup_errors=True)
        os.environ["COCON_GPU_LOCKS"] = locks.name
        config.add_cleanup(locks.cleanup)
    if config.pluginmanager.has_plugin("hypothesispytest"):  # conda's environments lack it
        _repeatable_examples()
    if sys.platform == "linux" and not hasattr(config, "workerinput"):
        stack = contextlib.ExitStack()
        os.environ[warm.FOLDER] = str(stack.enter_context(warm.programs(REPOSITORY)))
        config.add_cleanup(stack.close)


def _repeatable_examples() -> None:
    """Hypothesis draws the same examples in every run, and a busy machine fails none."""
    from hypothesis import HealthCheck, settings

    untimed = settings(deadline=None, suppress_health_check=[HealthCheck.too_slow])
    settings.register_profile("repeatable", untimed, derandomize=True, database=None, max_examples=50)
    settings.load_profile("repeatable")


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup() -> None:
    """Random weights and inputs depend neither on the run nor on the tests before."""
    torch.default_generator.manual_seed(0)


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """All modules and tests stay: no need to search them for garbage, now or later."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Whole workflows first: they take minutes, and other files fill the other processes meanwhile."""
    items.sort(key=lambda item: item.get_closest_marker("e2e") is None)


def pytest_sessionfinish(session: pytest.Session) -> None:
    """A run that has skipped all its tests has tested nothing, so it fails like one that found none."""
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    if hasattr(session.config, "workerinput") or session.exitstatus != pytest.ExitCode.OK or not reporter:
        return
    if "skipped" in reporter.stats and "passed" not in reporter.stats:
        reporter.write_line("\nAll tests were skipped, for the reasons below.", red=True)
        session.exitstatus = pytest.ExitCode.NO_TESTS_COLLECTED


# Read when Triton is imported, which torchvision does: without a GPU its kernels run in its interpreter.
if not torch.cuda.is_available():
    os.environ["TRITON_INTERPRET"] = "1"


@pytest.fixture(scope="session")
def repository() -> Path:
    return REPOSITORY


@pytest.fixture(scope="module")
def warm_python() -> Iterator[None]:
    """What the code under test starts with ``sys.executable -m`` is forked too, see tests/warm.py."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("sys.executable", str(warm.folder() / "python"))
        yield


@pytest.fixture
def as_program(capsys: pytest.CaptureFixture[str]) -> Iterator[None]:
    """Messages are shown, as while a command runs."""
    with of_command(argparse.Namespace(), "a test", []):
        yield


@pytest.fixture(scope="session")
def shared_data() -> Path:
    """Real clips (clips/<data set>/<class>/*) and official split lists (splits/<data set>/*)."""
    path = Path(os.environ.get("COCON_SHARED_DATA", REPOSITORY.parent / "shared" / "data"))
    if not (path / "clips").is_dir():
        pytest.skip(f"no real clips in {path}; COCON_SHARED_DATA can name another folder")
    return path
