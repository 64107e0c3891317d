"""Lays out the help of a command: its usage, its purpose, two examples, and then its options.

argparse's own layout takes twice the lines, and depends on the version of Python.
"""

import argparse
import inspect
import re
import textwrap
from collections.abc import Callable, Iterator

#: Every command has these options, so its help only names them, in one line.
_COMMON = ("--help", "--verbose", "--quiet", "--plugin")
#: The column in which the help of an option begins.
_COLUMN = 23
_EXAMPLES = re.compile(r"^Examples:\n(?: .*\n?)+", re.M)


def described_by(docstring: str | None) -> str:
    """Return the part of a docstring that is help. What follows its examples is for developers."""
    text = inspect.cleandoc(docstring or "").replace("``", "`")
    examples = _EXAMPLES.search(text)
    return text[: examples.end()].rstrip() if examples else text


def subcommands(parser: argparse.ArgumentParser) -> dict[str, argparse.ArgumentParser]:
    """Return the parsers of a command's subcommands, by name."""
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            return action.choices
    return {}


def help_of(
    parser: argparse.ArgumentParser, width: int, shows: Callable[[argparse.Action], bool] = lambda _: True
) -> str:
    """Return a command's help, with the arguments that ``shows`` accepts, and without the common options."""
    parts = [_filled(f"usage: {parser.usage or _usage(parser)}", width, "    ")]
    parts += _paragraphs(described_by(parser.description), width)
    groups: dict[str, list[str]] = {}
    for group in parser._action_groups:
        is_untitled = group in (parser._positionals, parser._optionals)
        for action in filter(shows, arguments_of(group)):
            groups.setdefault("arguments" if is_untitled else str(group.title), []).append(
                entry(action, width)
            )
    parts += ["\n".join([f"{title.capitalize()}:", *entries]) for title, entries in groups.items()]
    return "\n\n".join([*parts, *_paragraphs(parser.epilog or "", width)])


def common_options(parser: argparse.ArgumentParser) -> str:
    """Return the line that names the options of every command."""
    common = [action for action in parser._actions if set(action.option_strings).intersection(_COMMON)]
    return "Also: " + "; ".join(map(_invocation, common))


def arguments_of(group: argparse._ArgumentGroup) -> Iterator[argparse.Action]:
    """Yield the arguments of a group that have a line in the help. Each subcommand counts as one."""
    for action in group._group_actions:
        if action.help == argparse.SUPPRESS or set(action.option_strings).intersection(_COMMON):
            continue
        yield from action._choices_actions if isinstance(action, argparse._SubParsersAction) else [action]


def entry(action: argparse.Action, width: int) -> str:
    """Return the lines of one argument: how it is typed, and its help."""
    typed = f"  {_invocation(action)}"
    indent = " " * _COLUMN
    about = (action.help or "") % vars(action)
    if len(typed) + 2 > _COLUMN:
        return f"{typed}\n{_filled(indent + about, width, indent)}".rstrip()
    return _filled(typed.ljust(_COLUMN) + about, width, indent)


def _usage(parser: argparse.ArgumentParser) -> str:
    """Return how a command is typed with the arguments that it cannot do without."""
    operands = [_invocation(action) for action in parser._actions if not action.option_strings]
    needed = [action for action in parser._actions if action.option_strings and action.required]
    options = [f"{action.option_strings[0]} {_values(action, lists_choices=False)}" for action in needed]
    return " ".join([parser.prog, *operands, *options, "[options]"])


def _invocation(action: argparse.Action) -> str:
    """Return how an argument is typed, such as ``-k, --top-k K``."""
    return f"{', '.join(action.option_strings)} {_values(action)}".strip()


def _values(action: argparse.Action, *, lists_choices: bool = True) -> str:
    if action.nargs == 0:
        return ""
    if isinstance(action.metavar, tuple):
        return " ".join(action.metavar)
    choices = f"{{{','.join(map(str, action.choices))}}}" if action.choices and lists_choices else ""
    name = action.metavar or choices or action.dest.upper()
    forms = {argparse.ONE_OR_MORE: f"{name} ...", argparse.ZERO_OR_MORE: f"[{name} ...]"}
    return forms.get(str(action.nargs), name)


def _paragraphs(text: str, width: int) -> list[str]:
    """Return the paragraphs of a text. Prose is filled to the width, and indented lines stay as they are."""
    return [
        paragraph if "\n " in paragraph else _filled(paragraph.replace("\n", " "), width)
        for paragraph in text.strip().split("\n\n")
        if paragraph
    ]


def _filled(text: str, width: int, indent: str = "") -> str:
    return textwrap.fill(
        text, width, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False
    )
