"""Choose the videos that are most useful to label, and write a page to label them on.

First come typical videos that cover the set, then those that the classifier is unsure of.
While there are too few test videos, a quarter is drawn at random and kept for the test.
Of long recordings, tracks and sensors it chooses excerpts, whose events you mark on a timeline.
"""

import argparse
from pathlib import Path

from cocon.files import output_file
from cocon.text.terminal import aligned, printable, say

_RULES = """the test:
  The encoders must not have seen the test. So a project that begins without test videos sets a quarter of
  its groups aside before it pretrains, and the random videos come from these groups. They are still searched
  and self-trained on, and one that you label for training counts as a new training clip. A project of
  recordings sets aside a quarter of its groups or, with fewer than four, a quarter of each recording.

several tables, and corrections:
  This command reads the project's table, and the tables that were saved in the working folder or beside
  --output. The next page saves the labels of all of them, and so does --output all.csv. Your last answer
  counts, and the command names what it corrects. A page that was made before an edit knows nothing of it.
  To withdraw an answer, empty its label and keep the row; a deleted row comes back from any other table.
  Marks of recordings that have vanished from the table, as when another save has overwritten it, are written
  into joined_labels_1.csv. Delete that file if you have removed them on purpose.

marks of recordings:
  On the page, Del removes the clicked event, and Z undoes a change. If two people have marked the same time,
  the later answer counts. If their tables have no class in common, as when one marks only grooming and the
  other only rearing, both answers count. Two people who correct the same proposals agree more than they
  would on their own.
  A browser may save your latest marks under a new name, such as labels (1).csv. If the project's table lacks
  these marks, `cocon run` stops and names a table that has them all. To go on without those marks, move that
  file into another folder.

answers in the browser:
  A new page also saves the answers that the browser still has and that were never saved. It leaves out a
  save that this command has not seen, and an answer that the table contradicts, unless you choose "Add them".
  Firefox keeps answers by the path of the page, so give every round the same --output.

a saved table lacks the columns that CoCon does not read, and has these of its own, which you leave alone:
  accepted_at      when the row was answered, which decides between two tables; a clip's label that you have
                   written by hand gets the time of its file, and an event that no page has marked has none
  accepted_label   the label as it was saved; if label differs, the row is dated by the file's last change,
                   or in a run's folder of tables directly after the answer that it changes
  carried_over     marks the rows of recordings from earlier rounds, which are no second opinion
  cocon_project    keeps the table out of other projects with the same names of videos, unless you give it
                   to `cocon run` as its table"""
_EXAMPLE = """a round of labelling:
  cocon run videos/
  cocon suggest results/videos -n 20 --output label.html
  cocon run videos/ --table labels.csv"""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    parser.epilog = f"{_RULES}\n\n{_EXAMPLE}"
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
