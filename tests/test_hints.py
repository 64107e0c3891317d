"""Every option that a message advises is one of the commands that show it, and its commands can be typed.

``tests/timelines/annotations/test_advice.py`` and ``tests/inference/test_predict.py`` follow
hints to their results.
"""

import argparse
import ast
import gzip
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest
from snakemake.cli import get_argument_parser

import cocon.cli
import view_extractors.cli
from cocon.registry.commands import all_commands
from tests.conftest import REPOSITORY
from tests.test_documented_commands import wrong_with

#: the commands that show the messages of some files; the longest beginning of a path counts, and a module of
#: ``cocon/commands`` speaks for its own command
SHOWN_BY = {
    "cocon/": "run",
    "cocon/timelines/annotations/": "run predict embed",
    "cocon/timelines/annotations/rates.py": "run predict",
    "cocon/cli.py": "predict",
    "cocon/own/tables/columns.py": "run predict embed",
    "cocon/datasets/listing.py": "index",
    "cocon/datasets/ranges.py": "run predict",  # embed reads no tracks, so it never advises --rate
    "cocon/datasets/public/": "data",
    "cocon/own/tables/time_columns.py": "run predict embed",
    "cocon/evaluation/fuse_files.py": "ensemble",
    "cocon/evaluation/paper_table/": "table",
    "cocon/export/": "export",
    "cocon/features/clips/": "features",
    "cocon/files/written.py": "run predict embed",
    "cocon/inference/": "predict",
    "cocon/inference/retrieval/": "search",
    "cocon/inference/views/published.py": "embed",
    "cocon/labelling/": "suggest",
    "cocon/machine/gpu/errors.py": "predict embed search",
    "cocon/planning/": "plan",
    "cocon/planning/notice.py": "run",
    "cocon/planning/size.py": "run",
    "cocon/report/view_painter.py": "shards",
    "cocon/signals/": "run predict",
    "cocon/timelines/marking/": "suggest",
    "cocon/timelines/prediction/": "predict",
    "cocon/own/partners/given_views.py": "run predict",
    "cocon/own/tables/video_table.py": "predict embed",
    "cocon/training/": "pretrain",
    "view_extractors/": "view-extractors",
    "view_extractors/scoring/check.py": "run",
}
OPTION = re.compile(r"(?<![\w(-])--[a-z][a-z-]*[a-z](?![\w{-])")
#: a command with its arguments, up to the end of its quotation or line
COMMAND = re.compile(r"\b(?:cocon (\w+)|view-extractors) [^`\n]*")
#: options of other programs, and variables of CSS
FOREIGN = re.compile(
    r"\b(conda install|conda env|docker|sleap-convert|sbatch|squeue|pip|wsl|snakemake) |"
    r"--index-url|--nodes|--signal|-per-node|--series:|: var\("
)
#: these also name a classifier and a kind of file, wherever those are spoken of
NAMES = {"--fast", "--per-window"}


def texts(node: ast.AST) -> Iterator[str]:
    """The strings below a node, without docstrings and the help of options and keys."""
    match node:
        case ast.Expr(value=ast.Constant()) | ast.keyword(arg="help" | "description" | "usage"):
            return
        case ast.Constant(value=str(text)):
            yield text
        case ast.JoinedStr(values=parts):
            yield "".join(str(part.value) if isinstance(part, ast.Constant) else "1" for part in parts)
        case _:
            for child in ast.iter_child_nodes(node):
                yield from texts(child)


@cache
def messages() -> list[tuple[str, str]]:
    files = [path for name in ("cocon", "view_extractors") for path in (REPOSITORY / name).rglob("*.py")]
    return [
        (str(path.relative_to(REPOSITORY)), text)
        for path in files
        if "--" in (source := path.read_text())
        for text in texts(ast.parse(source))
        if " " in text.strip()
        and not text.startswith(" --")
        and OPTION.search(text)
        and not FOREIGN.search(text)
    ]


def options_in(parser: argparse.ArgumentParser) -> Iterator[str]:
    for action in parser._actions:
        yield from action.option_strings
        for own in action.choices.values() if isinstance(action, argparse._SubParsersAction) else ():
            yield from options_in(own)


@cache
def options_of(command: str) -> set[str]:
    if command == "view-extractors":
        return set(options_in(view_extractors.cli.build_parser()))
    passed_on = options_in(get_argument_parser()) if command == "run" else ()
    return {*options_in(cocon.cli.build_parser(command)), *passed_on}


def commands_of(file: str) -> list[str]:
    if "/commands/" in file and Path(file).stem in all_commands():
        return [Path(file).stem]
    return SHOWN_BY[max(filter(file.startswith, SHOWN_BY), key=len)].split()


def test_every_option_in_a_message_is_one_of_its_command() -> None:
    assert len(messages()) > 100
    unknown = []
    for file, text in messages():
        parts = [(found[1] or "view-extractors", found[0]) for found in COMMAND.finditer(text)]
        parts += [(command, COMMAND.sub("", text)) for command in commands_of(file)]
        for command, part in parts:
            unknown += [(file, command, o) for o in set(OPTION.findall(part)) - options_of(command) - NAMES]
    assert unknown == []


def test_every_quoted_command_can_be_typed() -> None:
    quoted = [
        (file, re.sub(r"\bN\b", "1", command))
        for file, text in messages()
        for command in re.findall(r"`(cocon [a-z][^`]* --[^`]*)`", text)
    ]
    assert quoted
    assert [(file, command) for file, command in quoted if wrong_with(command)] == []


def test_a_command_without_the_option_says_where_columns_are_named(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("t.csv").write_text("video,Verhalten,split\na.mp4,rear,train")
    command = ["index", "--output", "m.csv", "--settings"]
    settings = "kind: folder, recipe: small, shards: 1, videos: ., table: t.csv"
    assert cocon.cli.main([*command, f"{{{settings}}}"]) == 2
    assert re.search("--column label=Verhalten .* the key `columns`", capsys.readouterr().err)
    assert cocon.cli.main([*command, f"{{{settings}, columns: {{label: Verhalten}}}}"]) == 0


def test_the_status_of_shards_needs_no_path_in_a_project(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    (folder := Path("results/a/shards")).mkdir(parents=True)
    (folder / "0.h5").write_bytes(gzip.decompress((REPOSITORY / "tests/shards/version_2.h5.gz").read_bytes()))
    assert cocon.cli.main(["shards", "show", "--status"]) == 0
    Path("results/b/shards").mkdir(parents=True)
    assert cocon.cli.main(["shards", "show", "--status"]) == 2
    assert "add results/a/shards or results/b/shards" in capsys.readouterr().err
