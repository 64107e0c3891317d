"""Show what takes the disk, and with --delete, delete files that no result depends on.

Examples:
    cocon clean
    cocon clean --delete states videos
"""

import argparse
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path

from cocon.errors import ConfigError
from cocon.files.assets import cache_folder
from cocon.text.terminal import aligned, say, size_in_words
from cocon.text.words import listed
from cocon.workflow.checks.locks import SHARED, RunLocks
from cocon.workflow.disk.spare import KINDS, delete
from cocon.workflow.disk.usage import OTHER, PARTS, bytes_by_part, bytes_of, datasets_in, files_below
from cocon.workflow.watch.journal import State, read_runs
from cocon.workflow.watch.status import at_work

_CHEAP = [name for name, kind in KINDS.items() if kind.is_cheap]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    about = f"what to delete: {', '.join(KINDS)}; without a name, {listed(_CHEAP, quoted=False)}"
    parser.add_argument("--delete", nargs="*", choices=KINDS, metavar="KIND", help=about)
    about = "the setting `results`, if you have changed it; default: %(default)s"
    parser.add_argument("--results", type=Path, default=Path("results"), metavar="FOLDER", help=about)


def run(args: argparse.Namespace) -> None:
    """Print the sizes, or delete."""
    datasets = datasets_in(args.results)
    if not datasets or not Path(".snakemake").is_dir():
        raise ConfigError(
            f"no run in this folder has results in {args.results}",
            "go to the folder in which you start your runs, and give --results if they write elsewhere",
        )
    runs = read_runs()
    # A run that was killed may have jobs on a cluster, also some that it could not note any more.
    orphaned = [run for run in runs[:1] if run.is_cluster and run.state == State.KILLED]
    used = {name for run in (*at_work(runs), *orphaned) for name in (*run.datasets, SHARED)}
    if args.delete is None:
        say("\n\n".join([_usage(datasets), *_offers(_spare(datasets, used, list(KINDS)))]))
    else:
        _delete(datasets, used, args.delete or _CHEAP)
    if busy := sorted({folder.name for folder in datasets} & used):
        say(f"A run is using {listed(busy, quoted=False)}, so these results and all downloads are left out.")


def _spare(datasets: Sequence[Path], used: set[str], kinds: Sequence[str]) -> dict[str, list[Path]]:
    free = [folder for folder in datasets if folder.name not in used]
    allowed = [name for name in kinds if not (KINDS[name].is_shared and used)]
    return {name: list(KINDS[name].find(free)) for name in allowed}


def _delete(datasets: Sequence[Path], used: set[str], kinds: Sequence[str]) -> None:
    """Delete under the locks of runs, so that none begins meanwhile. Those that a run has join ``used``."""
    locks = RunLocks(Path.cwd())
    with ExitStack() as stack:
        for name in sorted({SHARED, *(folder.name for folder in datasets)} - used):
            if not stack.enter_context(locks.locked_if_free(name)):
                used.add(name)
        spare = {name: files for name, files in _spare(datasets, used, kinds).items() if files}
        for name, files in spare.items():
            size = _size(bytes_of(files))
            delete(files)
            say(f"Deleted {size}: {KINDS[name].what}. So {KINDS[name].cost}.")
    if not spare:
        say("Nothing was deleted.")


def _usage(datasets: Sequence[Path]) -> str:
    parts = [*PARTS.values(), OTHER]
    rows = [["folder", "all", *parts]]
    for dataset in datasets:
        sizes = bytes_by_part(dataset)
        rows.append([str(dataset), _size(sizes.total()), *(_size(sizes[part]) for part in parts)])
    for folder in (*sorted(Path("data").glob("*/")), Path(".snakemake"), cache_folder()):
        if size := bytes_of(files_below(folder)):
            rows.append([str(folder), _size(size), *[""] * len(parts)])
    return aligned(rows)


def _offers(spare: Mapping[str, Sequence[Path]]) -> Iterator[str]:
    kinds = [name for name, files in spare.items() if files]
    if not kinds:
        yield "Nothing can be freed now."
        return
    lines = ["No result depends on these:"]
    for name in kinds:
        lines.append(f"  {name:<11}{_size(bytes_of(spare[name])):>8}  {KINDS[name].what}")
        lines.append(f"{'':<23}cost: {KINDS[name].cost}")
    yield "\n".join(lines)
    cheap = [name for name in kinds if name in _CHEAP]
    hints = [f"Add `--delete` to delete {listed(cheap, quoted=False)}."] if cheap else []
    hints += [f"Add `--delete {name}` to delete {name}." for name in kinds if name not in cheap]
    yield "\n".join(hints)


def _size(size: int) -> str:
    if not size:
        return ""
    return size_in_words(size) if size >= 1e6 else "<1 MB"
