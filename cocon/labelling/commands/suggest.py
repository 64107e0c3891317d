"""Choose the videos that are most useful to label, and write a page to label them on.

First come typical videos, then those that the classifier is unsure of. Of recordings, it chooses
excerpts. Give the table that the page saves to `cocon run --table`.

Examples:
    cocon suggest results/videos -n 20 --output label.html
    cocon suggest results/videos --output labels.csv
"""

import argparse
from pathlib import Path

from cocon.files import output_file
from cocon.text.terminal import aligned, printable, say


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("results", type=Path, metavar="RESULTS", help="results/<name> of a project")
    add("-n", type=int, default=20, help="number of videos or excerpts (default 20)")
    about = ".html for a page, or .csv for a table of all videos that begins with them. Default: the terminal"
    add("--output", type=output_file, metavar="FILE", help=about)
    about = "the project's shards, if they are not in results/<name>/shards"
    add("--shards", type=Path, metavar="FOLDER", help=about)


def run(args: argparse.Namespace) -> None:
    """Print the suggestions, or write them and say how to go on."""
    from cocon.labelling.suggestions import suggest

    suggestions = suggest(args.results, args.n, args.output, shards=args.shards)
    if not args.output:
        rows = [["video", "start", "end", "split", "reason"]]
        for video, start, end, split, reason in suggestions:
            times = ["" if time is None else f"{time:.3f}" for time in (start, end)]
            rows.append([printable(video), *times, split, reason])
        say(aligned(rows))
        return
    summary = f"{args.output}: {len(suggestions):,} to label"
    tested = sum(suggestion.split == "test" for suggestion in suggestions)
    if tested:
        summary += f", with {tested:,} drawn at random for the test"
    say(summary)
    if args.output.suffix.lower() == ".html":
        say("Open it in a browser, label, and save. Then: cocon run VIDEOS --table labels.csv")
    else:
        say(f"Fill in the labels of its first rows. Then: cocon run VIDEOS --table {args.output}")
