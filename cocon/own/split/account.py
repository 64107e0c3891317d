"""Says what the groups of a data set are, and stops a run whose groups leave nothing to test."""

from collections import Counter
from collections.abc import Sequence

from cocon.config.schema import FolderDataset
from cocon.datasets.known.files import whole_id
from cocon.datasets.manifest import TEST, TRAIN, Video
from cocon.errors import DatasetError
from cocon.own.folder.unlisted import NEARLY_ALL
from cocon.own.split.grouping import CONTENT, joining_files
from cocon.own.split.names import SUBFOLDER, Names, Rank, reading_in_words
from cocon.registry.forms import CLIPS
from cocon.text.words import counted, listed


def groups_in_words(videos: Sequence[Video]) -> str:
    """Return a line on what the groups are, with an example; "" unless CoCon has guessed them."""
    guessed = [video for video in videos if video.grouped_by]
    if not guessed:
        return ""
    sizes = Counter(group for group, _ in {(video.group, whole_id(video)) for video in guessed})
    readings = _readings(guessed)
    line = "Every file is a group of its own"
    if joined := [video for video in guessed if sizes[video.group] > 1]:
        example = max(
            joined, key=lambda video: (bool(video.label), len(video.grouped_by), video.id != video.group)
        )
        shared = " or ".join(map(reading_in_words, readings)) or "a scene or their footage"
        place = f"{whole_id(example)} is in '{example.group}', one of {len(sizes):,}"
        line = f"Files that share {shared} are one group: {place}"
    names = _names(guessed)
    for reading in (reading for reading, rank in names.readings().items() if rank == Rank.INDIVIDUAL):
        pairs = {
            (part, video.group) for part, video in zip(names.parts(reading), guessed, strict=True) if part
        }
        if 1 < len(dict(pairs)) < len(pairs) and reading not in readings:
            risk = f"One {reading[:-1]} may be both trained on and tested"
            return f"{line}. {risk}; --group-by '{reading}' prevents that."
    return f"{line}. --group-by or a column 'group' changes that."


def readings_to_keep(videos: Sequence[Video]) -> list[str]:
    """Return the readings that the settings get.

    Subfolders and running numbers alone are not worth keeping, since later files may have better names.
    """
    readings = _readings(videos)
    if not set(readings) - {SUBFOLDER}:
        return []
    ranks = _names(videos).readings()
    return readings if any(ranks.get(reading, Rank.COUNTER) < Rank.COUNTER for reading in readings) else []


def refuse_without_test(settings: FolderDataset, videos: Sequence[Video]) -> None:
    """Raise DatasetError if CoCon's groups leave no test, although two classes have several clips."""
    used = [video for video in videos if video.is_dealt and video.splits["1"] in (TRAIN, TEST)]
    sizes = Counter(video.label for video in used if video.label)
    is_labelled = sizes.total() >= NEARLY_ALL * len(used) and sum(size > 1 for size in sizes.values()) > 1
    if settings.form != CLIPS or not is_labelled or any(video.splits["1"] == TEST for video in used):
        return
    groups = {
        label: sorted({video.group for video in used if video.label == label}) for label in sorted(sizes)
    }
    reading = [f"{label}: {counted(sizes[label], 'clip')} in {listed(groups[label], 3)}" for label in groups]
    if pairs := [f"{a.id} = {b.id}" for a, b in joining_files(settings, videos)]:
        reading.insert(0, f"copies or shared files: {listed(pairs, 3, quoted=False)}")
    raise DatasetError(
        "\n    ".join(["no clip can be tested, since no group can be spared:", *reading[:8]]),
        "correct the folders, remove the copies, or name the groups in a column 'group'; to train without a "
        "test, give --table a table whose column 'split' says 'train'",
    )


def _names(videos: Sequence[Video]) -> Names:
    return Names(list(map(whole_id, videos)), {video.label for video in videos})


def _readings(videos: Sequence[Video]) -> list[str]:
    return list(
        dict.fromkeys(reading for video in videos for reading in video.grouped_by if reading != CONTENT)
    )
