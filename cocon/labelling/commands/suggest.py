"""Choose the videos that are most useful to label, and write a page to label them on.

First come typical videos that cover the set, then those that the classifier is unsure of.
While there are too few test videos, a quarter is drawn at random and kept for the test.
Of long recordings, tracks and sensors it chooses excerpts, whose events you mark on a timeline.
"""

import argparse
from pathlib import Path

from cocon.files import output_file
from cocon.text.terminal import aligned, printable, say

_EXAMPLE = """a round of labelling:
  cocon run videos/
  cocon suggest results/videos -n 20 --output label.html
  cocon run videos/ --table labels.csv"""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    parser.formatter_class = argparse.RawDescriptionHelpFormatter
    parser.epilog = _EXAMPLE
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

    found = suggest(args.results, args.n, args.output, shards=args.shards)
    if not args.output:
        rows = [["video", "start", "end", "split", "reason"]]
        for video, start, end, split, reason in found:
            times = ["" if time is None else f"{time:.3f}" for time in (start, end)]
            rows.append([printable(video), *times, split, reason])
        say(aligned(rows))
        return
    summary = f"{args.output}: {len(found):,} to label"
    tested = sum(suggestion.split == "test" for suggestion in found)
    if tested:
        summary += f", of which {tested:,} are random, for the test"
    say(summary)
    if args.output.suffix.lower() == ".html":
        say("Open it in a browser, label, and save. Then: cocon run VIDEOS --table labels.csv")
    else:
        say(f"Fill in the labels of its first rows. Then: cocon run VIDEOS --table {args.output}")
