"""Warns of the values on a command line that a later use of the same option replaces.

The last value counts, as in most programs, since scripts append options to override their own defaults.
"""

import argparse
import logging
import shlex
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

log = logging.getLogger(__name__)


class AppendByKey(argparse._AppendAction):
    """Collects values such as ``NAME=HZ``, of which the command reads only the last one for each name.

    ``key`` returns that name, given the first word after the option; or None if the value replaces nothing.
    """

    def __init__(self, *args: Any, key: Callable[[str], str | None] = str, **options: Any) -> None:
        super().__init__(*args, **options)
        self.key = key


class Use(NamedTuple):
    """One use of an option, as typed. It replaces the earlier uses of that option with the same ``key``."""

    option: str
    words: Sequence[str]
    key: str = ""
    takes_list: bool = False

    def __str__(self) -> str:
        return shlex.join([self.option, *self.words])


def warn_of_replaced(uses: Sequence[Use]) -> None:
    """Log a warning for each use whose value a later one replaces."""
    last_uses = {(use.option, use.key): use for use in uses}
    for use in uses:
        last = last_uses[use.option, use.key]
        is_kept = set(use.words) <= set(last.words) if use.takes_list else use.words == last.words
        if not is_kept:
            advice = f"; to use both, write all values after one {use.option}" if use.takes_list else ""
            log.warning("%s is ignored, since %s follows%s", use, last, advice)


def uses_of_options(parser: argparse.ArgumentParser, arguments: Sequence[str]) -> list[Use]:
    """Return the uses of options that can replace each other, in arguments that the parser has accepted.

    A second parser with the same options reads them, so the first may also be another program's.
    """
    recorder = argparse.ArgumentParser(add_help=False, allow_abbrev=parser.allow_abbrev)
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for position, word in enumerate(arguments):
                if word in action.choices:
                    return uses_of_options(action.choices[word], arguments[position + 1 :])
        elif action.option_strings:
            recorder.add_argument(*action.option_strings, action=_Record, dest="uses", original=action)
    recorded, _ = recorder.parse_known_args(arguments, argparse.Namespace(uses=[]))
    return list(recorded.uses)


class _Record(argparse.Action):
    """Takes the same words as the ``original`` action, and notes them as a :class:`Use`."""

    def __init__(self, option_strings: Sequence[str], dest: str, original: argparse.Action) -> None:
        super().__init__(option_strings, dest, nargs=original.nargs)
        self.original = original

    def __call__(
        self,
        parser: argparse.ArgumentParser,
        namespace: argparse.Namespace,
        values: str | Sequence[str] | None,
        option_string: str | None = None,
    ) -> None:
        words = [values] if isinstance(values, str) else list(values or ())
        option = self.option_strings[0]
        if isinstance(self.original, AppendByKey):
            key = self.original.key(words[0])
            if key is not None:
                namespace.uses.append(Use(option, words, key))
        elif not isinstance(self.original, argparse._AppendAction):
            namespace.uses.append(Use(option, words, takes_list=self.nargs in ("+", "*")))
