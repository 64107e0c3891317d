"""Errors as Snakemake 9 logs them, and as they are shown."""

import errno
import logging

import pytest
from snakemake.exceptions import format_exception_to_string

from cocon.workflow.plain_errors import PlainErrors, sentence
from tests.workflow.conftest import FEW_VIDEOS, REPOSITORY, Workflow, document_with

IN_A_FUNCTION = (
    'InputFunctionException in rule eval_a in file "/a/targets.smk", line 9:\nError:\n  {}\nWildcards:\n\n'
    'Traceback:\n  File "/a/common.smk", line 5, in call'
)
NO_RULE = "MissingRuleException:\nNo rule to produce {} (if you use input functions make sure that ...)."
FAILING_DISK = """
include: "{snakefile}"

def videos(wildcards):
    raise OSError(5, "Input/output error", "videos")

rule listing:
    input: videos
"""


def shown(text: str) -> str | None:
    record = logging.LogRecord("snakemake", logging.ERROR, "", 0, text, (), None)
    return record.getMessage() if PlainErrors(lambda: ["eval_hmdb51", "all"]).filter(record) else None


@pytest.mark.parametrize(
    ("logged", "plain"),
    [
        (
            IN_A_FUNCTION.format(
                "WorkflowError:\n    5 % are missing\n      hint: get them",
            ),
            "5 % are missing\n  hint: get them",
        ),
        (
            'ConfigError in file "/a/Snakefile", line 3:\nno such key\n  File "/a/b.py", line 1, in f',
            "no such key",
        ),
        ("WorkflowError:\nAt least one job did not complete.", "At least one job did not complete."),
    ],
)
def test_an_error_of_a_user_is_its_sentence(logged: str, plain: str) -> None:
    assert shown(logged) == f"error: {plain}"


def test_a_mistyped_target_gets_the_nearest_one() -> None:
    assert str(shown(NO_RULE.format("evl_hmdb51"))).endswith("hint: did you mean eval_hmdb51?")
    assert "--list-target-rules" in str(shown(NO_RULE.format("zzz")))


def test_a_bug_keeps_its_traceback() -> None:
    bug = IN_A_FUNCTION.format("KeyError: 'rgb'")
    assert shown(bug) == bug


def test_a_failed_command_is_left_to_the_report_of_its_job() -> None:
    assert shown('RuleException:\nCalledProcessError in file "/a/b.smk", line 3:\nCommand ...') is None


def test_an_option_that_has_taken_the_target(workflow) -> None:
    output = workflow.fail("-n", "--config", "seed=1", "eval_demo")
    assert "error: Invalid config definition" in output
    assert "name the targets first" in output
    assert "Traceback" not in output


def test_a_drive_without_permissions_is_named() -> None:
    logged = "WorkflowError:\nError recording metadata for finished job ({}). Please ensure write permissions"
    assert "exFAT" in shown(logged.format("[Errno 1] Operation not permitted"))
    assert "exFAT" not in shown(logged.format("[Errno 28] No space left on device"))


def shown_for(error: Exception) -> str:
    """Return what is shown of an error that ends Snakemake."""
    try:
        raise error
    except Exception:
        fields = {"msg": format_exception_to_string(error), "exception": type(error).__name__}
        record = logging.makeLogRecord({"levelno": logging.ERROR, **fields})
        assert PlainErrors().filter(record)
    return sentence(record.getMessage())


@pytest.mark.parametrize(
    ("error", "plain"),
    [
        (OSError(errno.ENOSPC, "", "made/a"), "made/a cannot be written: No space left on device\n  hint:"),
        (OSError(errno.EIO, "Input/output error", "a.mp4"), "a.mp4: Input/output error\n  hint: check"),
        (OSError(errno.ENOTCONN, "Not connected"), "the system reports an error: Not connected"),
        (MemoryError(), "not enough memory\n  hint:"),
        (ExceptionGroup("tasks", [OSError(errno.ESTALE, "Stale file handle", "a")]), "a: Stale file handle"),
    ],
)
def test_an_error_of_the_system_is_its_cause(error: Exception, plain: str) -> None:
    assert shown_for(error).startswith(plain)


def test_cocon_run_shows_the_whole_traceback_of_a_bug() -> None:
    lines = shown_for(KeyError("rgb")).splitlines()
    assert "in shown_for" in lines[1]
    assert lines[-1] == "KeyError: 'rgb'"


def test_an_error_of_the_system_within_the_planning_is_one_sentence(two_videos: Workflow) -> None:
    two_videos.snakefile = two_videos.folder / "Snakefile"
    two_videos.snakefile.write_text(FAILING_DISK.format(snakefile=REPOSITORY / "Snakefile"))
    two_videos.configure(document_with(FEW_VIDEOS, views=["rgb"]))
    output = two_videos.fail("-n", "listing")
    assert "error: videos: Input/output error\n  hint: check the disk" in output
    assert "Traceback" not in output
