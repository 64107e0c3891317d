"""Under ``snakemake`` too, a user's error is a sentence and a hint; a bug keeps its traceback."""

import difflib
import logging
import re
import textwrap
from collections.abc import Callable, Collection

#: how Snakemake begins an error: its class and place; of an input function, then the class of the cause
_BEFORE = re.compile(
    r"\A(?P<outer>\w+(?:Error|Exception))(?: in (?:file|rule) [^\n]*)?:\n(?:Error:\n  (?P<cause>\w+):\n)?"
)
_AFTER = re.compile(r"\n(?:Wildcards:|Traceback:|  File \").*", re.S)
#: of a job whose command failed; Snakemake reports that job next, with its log
_FAILED_COMMAND = re.compile(r"\ARuleException:\nCalledProcessError")
_NO_RULE = re.compile(r"No rule to produce (\S+) \(.*", re.S)
#: the classes that are no bugs: Snakemake's for what it cannot plan, and ours
_OF_USERS = re.compile(
    r"WorkflowError|(Missing(Rule|Input|Output)|AmbiguousRule|IncompleteFiles|ProtectedOutput|Lock"
    r"|CreateCondaEnvironment)Exception|(CoCon|Config|Dataset|Shard|Asset|Checkpoint|Output)Error"
)
#: of Snakemake's parsers of options such as --config, which raise a ValueError
_OF_AN_OPTION = re.compile(
    r'\ATraceback.*snakemake/cli.py", line \d+, in parse_.*\nValueError: ([^\n]+)\s*\Z', re.S
)
_PREFIX = "error: "


def sentence(text: str) -> str:
    """What Snakemake says of an error, without the place in the rules, wildcards and traceback."""
    return textwrap.dedent(_AFTER.sub("", _BEFORE.sub("", text))).strip().removeprefix(_PREFIX)


class PlainErrors(logging.Filter):
    """Rewrites the errors that pass Snakemake's logger; with ``--verbose`` it logs their tracebacks besides.

    Args:
        targets: gives the names that a mistyped target is compared with.
    """

    def __init__(self, targets: Callable[[], Collection[str]] = tuple) -> None:
        super().__init__()
        self._targets = targets

    def install(self) -> None:
        """Filter Snakemake's logger, in place of an earlier filter: the profiles install the first."""
        from snakemake.logging import logger

        logger.filters = [each for each in logger.filters if not isinstance(each, PlainErrors)]
        logger.addFilter(self)

    def filter(self, record: logging.LogRecord) -> bool:
        """Whether a record is shown; an error of a user is shortened on the way."""
        if record.levelno < logging.ERROR:
            return True
        text = record.getMessage()
        if (found := _BEFORE.match(text)) and _OF_USERS.fullmatch(found["cause"] or found["outer"]):
            record.msg, record.args = _PREFIX + _NO_RULE.sub(self._with_nearest, sentence(text)), ()
        elif found := _OF_AN_OPTION.match(text):
            hint = "an option takes all words up to the next one as its values, so name the targets first"
            record.msg, record.args = f"{_PREFIX}{found[1]}\n  hint: {hint}", ()
        return not _FAILED_COMMAND.match(text)

    def _with_nearest(self, found: re.Match[str]) -> str:
        nearest = difflib.get_close_matches(found[1], self._targets(), n=1)
        hint = f"did you mean {nearest[0]}?" if nearest else "`snakemake --list-target-rules` lists all"
        return f"No rule to produce {found[1]} (it is no target and no result)\n  hint: {hint}"
