"""Write one table for a paper, whose rows are the methods of one or several targets.

Name a row or a column by its words, such as linear/rgb. A title may follow after a colon.

Examples:
    cocon table results/hmdb51*/summary.json --published --output table.tex
    cocon table ablation_a.json --columns 'retrieval/rgb/R@{1,5}' --rows cpc cocon:Ours
"""

import argparse
from collections.abc import Sequence
from pathlib import Path

from cocon.errors import ConfigError
from cocon.evaluation.ablation import AblationResult
from cocon.evaluation.ablation_tables import notes_of
from cocon.evaluation.paper_table.inputs import read_input
from cocon.evaluation.paper_table.layout import Wishes, paper_table
from cocon.evaluation.text_table import as_text
from cocon.files import output_file, write_text
from cocon.text.latex import as_latex
from cocon.text.markdown import as_markdown
from cocon.text.terminal import say


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("results", nargs="+", type=Path, metavar="JSON", help="summary.json, paper.json, ablation_*.json")
    add("--rows", nargs="+", default=[], metavar="WORDS", help="the rows, in this order; default: all")
    add("--columns", nargs="+", default=[], metavar="WORDS", help="the columns, in this order; default: all")
    add("--reference", default="", metavar="WORDS", help="give each row its paired difference to this one")
    add("--intervals", action="store_true", help="give these differences their 95 %% intervals")
    add("--published", action="store_true", help="add the published figures of the same setting")
    add("--output", action="append", default=[], type=output_file, help="a .tex or .md; may be repeated")


def run(args: argparse.Namespace) -> None:
    """Print the table, and write it."""
    for path in args.output:
        if path.suffix not in (".tex", ".md"):
            raise ConfigError(f"a table cannot be written as {path.name}", "end its name with .tex or .md")
    if args.intervals and not args.reference:
        raise ConfigError("--intervals are those of the differences to a row", "name it with --reference")
    wishes = Wishes(args.rows, args.columns, args.reference, args.intervals, args.published)
    latex = [path for path in args.output if path.suffix == ".tex"]
    markdown = [path for path in args.output if path.suffix == ".md"]
    results = [read_input(path, needs_hits=bool(args.reference)) for path in args.results]
    say(write_table(results, wishes, latex, markdown))


def write_table(
    ablations: Sequence[AblationResult], wishes: Wishes, latex: Sequence[Path], markdown: Sequence[Path]
) -> str:
    """Write the table of some ablations to files of both formats, and return it for the terminal."""
    table = paper_table(ablations, wishes)
    notes = list(dict.fromkeys(note for ablation in ablations for note in notes_of(ablation)))
    for path in latex:
        write_text(path, as_latex(table, path.stem.removeprefix("ablation_"), notes))
    for path in markdown:
        write_text(path, as_markdown(table, notes))
    return "\n\n".join(filter(None, [as_text(table), "\n".join(notes)]))
