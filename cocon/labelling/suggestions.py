"""One round of suggestions for a project."""

import os
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from itertools import compress
from pathlib import Path
from typing import NamedTuple

import numpy as np

from cocon.datasets.copies import find_copies, sketch, stored_signature
from cocon.datasets.manifest import TEST, TRAIN, Video, splits_of
from cocon.datasets.splits import sorted_by_hash
from cocon.datasets.unlabelled import FEWEST_TESTED
from cocon.errors import CoConError, ConfigError, DatasetError
from cocon.files import write_json
from cocon.files.checked import as_type, read_object
from cocon.labelling.choice import RANDOM, SKIPPED, TEST_EVERY, most_useful
from cocon.labelling.events.excerpts import EXCERPT_SECONDS, ExcerptChooser
from cocon.labelling.events.marking_page import table_to_mark, write_marking_page
from cocon.labelling.events.playback import stored_pictures
from cocon.labelling.page import write_page
from cocon.labelling.pool import Pool, pool_of, read_views
from cocon.labelling.saved_labels import read_with_saved_labels
from cocon.own.known.set_aside import read_set_aside
from cocon.own.tables.label_table import LabelTable, name_of
from cocon.own.tables.table_owner import SUGGESTED, project_cell
from cocon.registry.views import PHOTOGRAPH, SIGNAL
from cocon.shards import ShardSet
from cocon.shards.signals import SignalShard
from cocon.timelines.marking.saved_marks import read_with_saved_marks
from cocon.video.blank import is_blank
from cocon.workflow.records.store import read

#: Length of an excerpt in a table, s. Its row gets one class, so it is shorter than on the page.
_ROW_SECONDS = 2.4
#: nearest videos that a suggestion is compared with frame by frame
_NEAREST = 3
#: cosine of features that only copies reach
_SAME = 0.999


class Suggestion(NamedTuple):
    """A video, or an excerpt of one, to label.

    Attributes:
        video: its path below the folder of videos, as in the table.
        start: when the excerpt begins, s; None: the whole video.
        end: when it ends, s.
        split: ``train``, or ``test`` for one that was drawn at random.
        reason: ``typical``, ``unsure``, ``random``, or ``skipped`` before.
    """

    video: str
    start: float | None
    end: float | None
    split: str
    reason: str


def suggest(
    results: str | os.PathLike[str],
    n: int = 20,
    output: str | os.PathLike[str] | None = None,
    *,
    shards: str | os.PathLike[str] | None = None,
) -> list[Suggestion]:
    """Return the videos of a project, or excerpts of its recordings, whose labels would teach most.

    None has a label, is a test video, or is a copy of such a video or of another suggestion. While the
    project has too few test videos for an accuracy, a quarter is drawn at random for the test. The
    suggestions stay the same until there are more labels; those that were skipped come last from then on.

    Args:
        results: ``results/<name>`` of a finished ``cocon run``.
        n: how many; there are fewer if the unlabelled videos run out.
        output: a ``.html`` page to label them on, or a ``.csv`` table of all videos that begins with them.
        shards: the project's shards, if they are not in ``results/<name>/shards``.

    Raises:
        CoConError: the folder is no finished project, nothing is left to label, or ``output`` has another
            suffix or is a table that is there already.
    """
    folder = Path(results)
    path = None if output is None else Path(output)
    _check(folder, n, path)
    shard_folder = Path(shards) if shards else folder / "shards"
    if (folder / "instants").is_dir():
        return _suggest_excerpts(folder, n, path, shard_folder)
    return _suggest_clips(folder, n, path, shard_folder)


def _suggest_excerpts(results: Path, count: int, output: Path | None, shards: Path) -> list[Suggestion]:
    """Choose excerpts of a project's recordings, and write the page or the table."""
    recordings = read_with_saved_marks(results, output)
    groups = {name: group for name, group in recordings.groups.items() if name not in recordings.test_only}
    seconds = _ROW_SECONDS if output and _is_table(output) else EXCERPT_SECONDS
    skipped = _read_skipped(results, len(recordings.events))
    chooser = ExcerptChooser(recordings.features, groups, seconds, read_set_aside(results))
    excerpts = chooser.choose(recordings.events, count, skipped)
    if not excerpts:
        raise DatasetError(
            "all training data is labelled, so there is nothing to suggest",
            "add recordings; or, if unmarked time was not watched, run `cocon run FOLDER --unmarked unknown`",
        )
    if output and _is_table(output):
        table_to_mark(recordings, excerpts).write(output)
    elif output:
        write_marking_page(output, results.resolve().name, recordings, excerpts, shards)
    rows = [recordings.row(excerpt.recording, excerpt.span, "", excerpt.split) for excerpt in excerpts]
    _write_history(results, {row.id: len(recordings.events) for row in rows} | skipped)
    return [_suggestion(row, excerpt.reason) for row, excerpt in zip(rows, excerpts, strict=True)]


def _suggest_clips(results: Path, count: int, output: Path | None, shards: Path) -> list[Suggestion]:
    """Choose clips of a project, and write the page or the table."""
    pictures = stored_pictures(shards)
    videos, answered = read_with_saved_labels(results, output)
    label_count = sum(bool(video.label) for video in videos)
    skipped = _read_skipped(results, label_count)
    pool = pool_of(videos, read_views(results))
    chosen = choose(videos, pool, count, pictures, skipped, read_set_aside(results))
    suggested = [video for video, _ in chosen]
    if not suggested:
        raise DatasetError(
            "each clip without a label looks like a copy of a labelled one, so there is nothing to suggest",
            "add other clips without a label, and run `cocon run` again",
        )
    table = LabelTable.of(videos, suggested, project_cell(results))
    if output and _is_table(output):
        table.write(output)
    elif output:
        signals = [SignalShard(shards, folder.name) for folder in sorted(shards.glob(f"*{SIGNAL}"))]
        are_drawn = all(any(video.id in shard.videos for shard in signals) for video in suggested)
        if pictures is None and not are_drawn:
            raise ConfigError(
                "the project has no shards with frames to show", "use --output next.csv, or --shards"
            )
        write_page(output, results.resolve().name, table, suggested, pictures or signals, answered=answered)
    _write_history(results, {video.id: label_count for video in suggested} | skipped)
    return [_suggestion(video, reason) for video, reason in chosen]


def _is_table(output: Path) -> bool:
    return output.suffix.lower() == ".csv"


def _suggestion(video: Video, reason: str) -> Suggestion:
    start, end = video.span or (None, None)
    return Suggestion(name_of(video), start, end, TEST if reason == RANDOM else TRAIN, reason)


def choose(
    videos: Sequence[Video],
    pool: Pool,
    count: int,
    pictures: ShardSet | None = None,
    skipped: Collection[str] = (),
    set_aside: Collection[str] = (),
) -> list[tuple[Video, str]]:
    """Return the clips to label, with the roles that they get and the reason for each.

    Args:
        videos: all of the project.
        pool: of these videos.
        count: how many, at most.
        pictures: in which copies are recognised; without them, only by equal features.
        skipped: ids that are taken only if the others run out.
        set_aside: ids that the encoders have not seen, so that they can be tested.
    """
    split = splits_of(videos)[0]
    is_useless = _useless(pool, pictures)
    taken_N = ~pool.candidates_N
    tested = list[int]()
    kept_groups: set[str] = set()

    def take(row: int) -> bool:
        """Take a row unless it is blank, taken, or a copy of one that is; return whether it was taken now."""
        if taken_N[row] or is_useless(row, np.flatnonzero(taken_N)):
            return False
        taken_N[row] = True
        return True

    lacking = FEWEST_TESTED - sum(bool(v.label) and v.splits.get(split) == TEST for v in videos)
    waiting = _waiting_groups(videos, split, set_aside)
    for row in _test_candidates(videos, pool, split, waiting):
        if len(tested) >= min(lacking, count // TEST_EVERY):
            break
        if pool.videos[row].id not in skipped and take(row):
            tested.append(row)
            kept_groups.add(pool.videos[row].group or pool.videos[row].id)

    open_groups = {video.group or video.id for video in compress(pool.videos, ~taken_N)}
    if lacking > 0 and open_groups - waiting:
        kept_groups |= waiting  # the next rounds need them

    known_N = np.array([bool(v.label) and v.splits.get(split) == TRAIN for v in pool.videos])
    learned_N = known_N | (pool.candidates_N & [(v.group or v.id) not in kept_groups for v in pool.videos])
    rows = np.flatnonzero(learned_N).tolist()
    useful = most_useful(
        pool.vectors_ND[rows],
        known_N[rows],
        None if pool.probabilities_NC is None else pool.probabilities_NC[rows],
        count - len(tested),
        lambda place: pool.videos[rows[place]].id not in skipped and take(rows[place]),
    )
    chosen = [(pool.videos[rows[place]], why) for place, why in useful]
    for row in rows:
        if len(chosen) + len(tested) < count and pool.videos[row].id in skipped and take(row):
            chosen.append((pool.videos[row], SKIPPED))
    # Spread among the others: who stops early has labelled some of both.
    for number, row in enumerate(tested):
        video = pool.videos[row]
        chosen.insert(
            TEST_EVERY * (number + 1) - 1, (replace(video, splits=video.splits | {split: TEST}), RANDOM)
        )
    return chosen


def _waiting_groups(videos: Sequence[Video], split: str, set_aside: Collection[str]) -> set[str]:
    """Return the groups that are set aside, and of which nothing has been learned."""
    trained = (video for video in videos if video.splits.get(split) == TRAIN)
    learned = {video.group or video.id for video in trained if video.label or video.id not in set_aside}
    return {video.group or video.id for video in videos if video.id in set_aside} - learned


def _test_candidates(videos: Sequence[Video], pool: Pool, split: str, waiting: set[str]) -> Iterator[int]:
    """Yield rows of the pool in random order, from the same quarter of the groups in every round.

    That is the ``waiting`` one, if there is any. Groups with a labelled training video are left out, so that
    no test video shares a person or a recording with one.
    """
    groups = sorted_by_hash({video.group or video.id for video in videos}, "test")
    kept = set(waiting or groups[: max(len(groups) // TEST_EVERY, len(groups) > 1)])
    kept -= {v.group or v.id for v in videos if v.label and v.splits.get(split) == TRAIN}
    rows = {
        v.id: row for row, v in enumerate(pool.videos) if pool.candidates_N[row] and (v.group or v.id) in kept
    }
    return (rows[video] for video in sorted_by_hash(rows, "test"))


def _useless(pool: Pool, pictures: ShardSet | None) -> Callable[[int, np.ndarray], bool]:
    """Return a function that says whether a row of the pool copies one of some others, or is blank."""
    signature_of = cache(stored_signature)

    def is_useless(row: int, others_K: np.ndarray) -> bool:
        cosines_K = (pool.vectors_ND @ pool.vectors_ND[row])[others_K]
        if cosines_K.max(initial=0) > _SAME:
            return True
        if pictures is None or pictures.view != PHOTOGRAPH:  # all masks without a person are equal
            return False
        nearest = others_K[np.argsort(-cosines_K)[:_NEAREST]].tolist()
        video = pool.videos[row].id
        others = [pool.videos[other].id for other in nearest]
        if is_blank(signature_of(pictures, video)):
            return True
        sketches = {name: sketch(signature_of(pictures, name)) for name in (video, *others)}
        return any(find_copies([video], others, sketches, partial(signature_of, pictures)))

    return is_useless


def _check(results: Path, count: int, output: Path | None) -> None:
    """Raise ConfigError if an argument of :func:`suggest` cannot be used."""
    if count < 1:
        raise ConfigError(f"{count} videos cannot be suggested", "ask for at least 1")
    if output and output.suffix.lower() not in (".csv", ".html"):
        raise ConfigError(f"{output}: unknown format", "use .html for a page, or .csv for a table")
    if output and _is_table(output) and output.exists():
        raise ConfigError(f"{output} already exists, and may hold labels", "choose another name")
    if not (results / "manifest.csv").is_file() and not (results / "instants").is_dir():
        raise ConfigError(
            f"{results} holds no results of a dataset",
            "give results/<name> after `cocon run VIDEOS` has ended",
        )
    if read(results / "model" / "model.json").get("multi_label"):
        raise ConfigError(
            "no clips are suggested for a project with several labels per clip",
            "label clips that are drawn at random, and those of the report's worst labels",
        )


def _read_skipped(results: Path, label_count: int) -> dict[str, int]:
    """Return the part of the history that was suggested when there were fewer labels than now."""
    with suppress(OSError, ValueError):  # without the file, skipped videos may come again
        history = as_type(dict[str, int], read_object(results / SUGGESTED))
        return {video: count for video, count in history.items() if count < label_count}
    return {}


def _write_history(results: Path, history: dict[str, int]) -> None:
    """Note by id how many labels there were when a video was first suggested, if that can be written."""
    with suppress(OSError, CoConError):
        write_json(results / SUGGESTED, history)
