"""Shortens Snakemake's report of a user's error to a sentence and a hint. A bug keeps its traceback."""

import difflib
import logging
import re
import sys
import textwrap
from collections.abc import Callable, Collection

from cocon.config.under_snakemake import configfile_option
from cocon.errors import CoConError
from cocon.machine.exit_status import explain
from cocon.text.terminal import printable

#: how Snakemake begins an error: its class and place; of an input function, then the class of the cause
_HEADER = re.compile(
    r"\A(?P<outer>\w+(?:Error|Exception))(?: in (?:file|rule) [^\n]*)?:\n(?:Error:\n  (?P<cause>\w+):\n)?"
)
_TRAILER = re.compile(r"\n(?:Wildcards:|Traceback:|  File \").*", re.S)
#: the traceback of a failed command, which is hidden: Snakemake reports that job next, with its log
_FAILED_COMMAND = re.compile(r"\ARuleException:\nCalledProcessError")
_NO_RULE = re.compile(r"No rule to produce (\S+) \(.*", re.S)
#: the classes that are no bugs: Snakemake's for what it cannot plan, and ours
_USER_ERRORS = re.compile(
    r"WorkflowError|(Missing(Rule|Input|Output)|AmbiguousRule|IncompleteFiles|ProtectedOutput|Lock"
    r"|CreateCondaEnvironment)Exception|(CoCon|Config|Dataset|Shard|Asset|Checkpoint|Output)Error"
)
#: the ValueError with which Snakemake refuses the value of an option such as --config
_OPTION_ERROR = re.compile(
    r'\ATraceback.*snakemake/cli.py", line \d+, in parse_.*\nValueError: ([^\n]+)\s*\Z', re.S
)
#: the failure to create the environment of a backend that a light one can replace
_NO_ENVIRONMENT = re.compile(r"Could not create conda environment from [^\n]*(detectron2|mmpose)\.yml")
#: EPERM, ENOSYS or EOPNOTSUPP from the chmod that Snakemake calls on each of its records
_NO_PERMISSIONS = re.compile(
    r"Error recording metadata .*(Operation not (permitted|supported)|Function not implemented)"
)
_OTHER_DRIVE = (
    "Snakemake sets the permissions of its files, which a share or an exFAT disk may refuse; mount the "
    "drive as your own (the option uid), or work on another one and leave only the videos here"
)
_READ_ONLY = re.compile(r"Write-protected output files for rule .*?affected files:\s*([^\n]+).*", re.S)
_READ_ONLY_IN_WORDS = (
    "the run would replace \\1, which is read-only\n"
    "  hint: work on a writable copy of the results, or allow writing with `chmod -R u+w`"
)
_PREFIX = "error: "
_TRACEBACK = ("Traceback (most recent call last)", "  + Exception Group Traceback")


def sentence(text: str) -> str:
    """Return Snakemake's error message without the place in the rules, wildcards and traceback.

    One that is nothing but a traceback reports a bug, and stays whole.
    """
    if text.startswith(_TRACEBACK):
        return "\n".join(filter(None, text.splitlines()))
    return textwrap.dedent(_TRAILER.sub("", _HEADER.sub("", text))).strip().removeprefix(_PREFIX)


def _fault_of_system(error: BaseException | None) -> CoConError | None:
    """Return the sentence for an error such as a full disk, also if Snakemake has wrapped it in its own."""
    while error is not None:
        if explained := explain(error):
            return explained
        if isinstance(error, OSError) and error.strerror:
            return CoConError(f"the system reports an error: {error.strerror}")
        if isinstance(error, BaseExceptionGroup):
            error = error.exceptions[0]
        elif type(error).__module__.startswith("snakemake"):
            error = error.__cause__ or error.__context__
        else:
            return None
    return None


def _without_conda() -> str:
    option = configfile_option("light_backends.yaml")
    return f"to go on with the light backends, which need no conda, add `{option}`; finished work is kept"


class PlainErrors(logging.Filter):
    """Rewrites the errors that pass Snakemake's logger; with ``--verbose`` it logs their tracebacks besides.

    Args:
        targets: gives the names that a mistyped target is compared with.
    """

    def __init__(self, targets: Callable[[], Collection[str]] = tuple) -> None:
        super().__init__()
        self._targets = targets

    def install(self) -> None:
        """Add this filter to Snakemake's logger, replacing the one that a profile has installed."""
        from snakemake.logging import logger

        others = [other for other in logger.filters if not isinstance(other, PlainErrors)]
        # It comes first, because a filter of `cocon run` collects the errors and passes none on.
        logger.filters = [self, *others]
        # On a full disk, each line that Snakemake cannot add to its log file would print a traceback.
        logging.raiseExceptions = False

    def filter(self, record: logging.LogRecord) -> bool:
        """Shorten a record that reports a user's error, and return whether the record is shown."""
        if record.levelno < logging.ERROR:
            return True
        text = record.getMessage()
        if (match := _HEADER.match(text)) and _USER_ERRORS.fullmatch(match["cause"] or match["outer"]):
            record.msg = _PREFIX + _NO_RULE.sub(self._with_nearest, sentence(text))
            record.msg = _READ_ONLY.sub(_READ_ONLY_IN_WORDS, record.msg)
            if _NO_ENVIRONMENT.search(text):
                record.msg += f"\n  hint: {_without_conda()}"
            if _NO_PERMISSIONS.search(text):
                record.msg += f"\n  hint: {_OTHER_DRIVE}"
            record.args = ()
        elif match := _OPTION_ERROR.match(text):
            hint = "an option takes all words up to the next one as its values, so name the targets first"
            record.msg = f"{_PREFIX}{match[1]}\n  hint: {hint}"
            record.args = ()
        elif getattr(record, "exception", None) and (fault := _fault_of_system(sys.exception())):
            record.msg = _PREFIX + printable(fault, keep="\n")
            record.args = ()
        return not _FAILED_COMMAND.match(text)

    def _with_nearest(self, match: re.Match[str]) -> str:
        nearest = difflib.get_close_matches(match[1], self._targets(), n=1)
        hint = f"did you mean {nearest[0]}?" if nearest else "`snakemake --list-target-rules` lists all"
        return f"No rule to produce {match[1]} (it is no target and no result)\n  hint: {hint}"
