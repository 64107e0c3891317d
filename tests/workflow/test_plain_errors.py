"""Errors as Snakemake 9 logs them, and as they are shown."""

import logging

import pytest

from cocon.workflow.plain_errors import PlainErrors

IN_A_FUNCTION = (
    'InputFunctionException in rule eval_a in file "/a/targets.smk", line 9:\nError:\n  {}\nWildcards:\n\n'
    'Traceback:\n  File "/a/common.smk", line 5, in call'
)
NO_RULE = "MissingRuleException:\nNo rule to produce {} (if you use input functions make sure that ...)."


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
