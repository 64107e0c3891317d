"""Write the manifest of a dataset, or of one shard.

Examples:
    cocon index --settings dataset.json --output manifest.csv
    cocon index --settings dataset.json --shard 0 --shards 4 --output part.csv
"""

import argparse
import logging

from cocon.config.load import parse_settings
from cocon.config.schema import AnyDataset, Dataset
from cocon.datasets.equal_files import with_copies_marked
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.identity import as_text, members_of, states_of, table_of, tracked
from cocon.datasets.known.original_times import results_around, use_original_states
from cocon.datasets.manifest import Video, glance, write_manifest
from cocon.datasets.precomputed import with_precomputed
from cocon.datasets.registry import listing_of
from cocon.datasets.shard_lists import read_shard_list
from cocon.datasets.splits import limited_to
from cocon.errors import DatasetError
from cocon.files import output_file
from cocon.registry.forms import CLIPS

log = logging.getLogger(__name__)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon index``."""
    add = parser.add_argument
    add("--settings", required=True, help="the dataset's section of config.yaml, as JSON")
    add("--output", type=output_file, required=True, help="the manifest, a CSV file")
    add("--shard", type=int, metavar="K", help="list part K of the videos (from 0); default: all")
    add("--shards", type=int, default=1, metavar="N", help="of N parts, assigned by id (default 1)")
    add(
        "--second-video",
        metavar="NAME",
        help="list the files of this extra modality (key `observed`) instead",
    )
    add("--sample", type=int, metavar="N", help="list only N videos whose files exist, evenly spaced")
    add("--split", help="assign train and test by this split only, or by common, all, any")
    add(
        "--for-pretraining",
        action="store_true",
        help="leave out labels of videos that encoders are tested on; of recordings, list time ranges",
    )
    add("--events", action="store_true", help="write the annotated time of untrimmed recordings instead")
    add(
        "--expect",
        metavar="ID",
        help="fingerprint of the videos and their files from the planning of the run",
    )


def run(args: argparse.Namespace) -> None:
    """Read the official lists (or the table) and write the manifest.

    Raises:
        DatasetError: the lists are wrong, or not those that ``--expect`` identifies.
    """
    settings = parse_settings(args.settings, AnyDataset).root
    results = results_around(args.output)
    use_original_states(args.output)
    if results and args.shard is not None and args.expect:
        planned = read_shard_list(results, args.shard, args.second_video or "")
        if planned is not None and _are_as_planned(planned, settings, args):
            _write(planned, settings, args)
            return

    # Tracks and sensors beside the videos change only the split, and their many files take time to check.
    needed = {name: view for name, view in settings.observed.items() if not view.files or view.is_video}
    needs_all = settings.form != CLIPS or args.shard is None
    listing = listing_of(settings if needs_all else settings.model_copy(update={"observed": needed}))
    what = "the dataset"
    videos = listing.videos
    if args.shard is not None:
        stored = with_precomputed(listing.stored, settings.precomputed)
        videos = [video for video in stored if video.shard(args.shards) == args.shard]
        what = f"shard {args.shard} of {args.shards}"
    if args.second_video:
        if args.second_video not in listing.second_videos:
            raise DatasetError(f"the settings have no videos under observed.{args.second_video}")
        videos = listing.second_videos_to_extract(settings, args.second_video, videos)
    if args.expect and not _are_as_planned(videos, settings, args):
        raise DatasetError(
            f"the list of videos or one of their files changed after the run was planned ({what})",
            "run the same command again; it plans with the new list",
        )
    if args.events:
        listing.write_events(args.output)
        return
    if args.for_pretraining:
        videos = listing.rows_for_pretraining(settings, videos)
    _write(videos, settings, args)


def _are_as_planned(videos: list[Video], settings: Dataset, args: argparse.Namespace) -> bool:
    """Return whether some videos and their present files have the fingerprint of ``--expect``."""
    reading = reading_of(settings, args.second_video or "")
    files = states_of(videos, reading) if tracked(settings) else None
    identity = table_of(videos, files, labels=True) if args.shard is None else members_of(videos, files)
    return as_text(identity) == str(args.expect)


def _write(videos: list[Video], settings: Dataset, args: argparse.Namespace) -> None:
    """Write the manifest of some videos, with the facts of their files."""
    if args.split:
        videos = limited_to(videos, args.split)
    if args.sample:
        present = [video for video in videos if video.path.exists()]
        videos = present[:: max(1, len(present) // args.sample)][: args.sample]
    # Untracked files are not checked: there may be hundreds of thousands on a network, and after a copy
    # their times would contradict a later shard's. The few files of a shard are: those already missing do
    # not count as failures of its extraction.
    checks_files = tracked(settings) or args.shard is not None
    with reading_of(settings, args.second_video or "").applied():
        facts = {video.id: glance(video.path) for video in videos} if checks_files else {}
        if settings.own and settings.form == CLIPS and args.shard is None and not args.for_pretraining:
            videos = with_copies_marked(videos, facts, several=settings.is_multi_label)
    write_manifest(args.output, videos, facts)
    labels = {video.label for video in videos if video.label}
    log.info("%s: %s videos, %d classes", args.output, f"{len(videos):,}", len(labels))
