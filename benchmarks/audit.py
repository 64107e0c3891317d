"""How often are the findings of the audit right, and how much does it find?

    python -m benchmarks.audit RESULTS [--seeds 5] [--features VIEW=FILE ...]

RESULTS is ``results/<name>`` of a project of clips. Nothing is extracted or trained.

copies
    Every tenth training video is re-encoded, and rescaled, darkened, mirrored or trimmed, and joins the test.
same scene
    A pair counts as right if it is of one ``group``; the other pairs are printed, to be looked at. It is
    measured on all splits, also with grey and with dark frames. Their recall is low where a group is a whole
    film, so it is also measured on a split at random, which divides the clips of single scenes.
labels
    5 % of the videos get another class at random. A dispute of any other label counts as false. The features
    are those that the project's audit has read, unless others are given.

The last line is one JSON object.

Last run, on JHMDB: all of 66 planted copies were found, and no false one. Of the videos named for a shared
scene, 80 % came from the source video of a training clip, and these were 25 % of all such videos. About 60 %
of the exchanged labels were found, and about half of the flagged labels were wrong.
"""

import argparse
import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import cycle
from pathlib import Path

import cv2
import numpy as np

from cocon.commands.arguments import parse_inputs
from cocon.datasets.copies import FRAMES, find_copies, signature
from cocon.datasets.labelled_split import Split, labelled_split
from cocon.datasets.manifest import read_manifest, splits_of
from cocon.datasets.scenes import colour_histogram
from cocon.evaluation.duplicates import spaced_frames
from cocon.evaluation.label_quality import held_out_probabilities, label_issues
from cocon.evaluation.same_scene import Scenes
from cocon.evaluation.settings import EnsembleSettings
from cocon.features.clips.table import Features, read_views
from cocon.files import read_json
from cocon.shards import ShardSet

#: a function that alters frames, ``uint8`` (T, H, W, 3)
Change = Callable[[np.ndarray], np.ndarray]
COPIES: tuple[Change, ...] = (
    lambda x: np.stack([cv2.resize(f, None, fx=0.7, fy=0.7, interpolation=cv2.INTER_AREA) for f in x]),
    lambda x: (0.8 * x).astype(np.uint8),
    lambda x: x[:, :, ::-1],
    lambda x: x[len(x) // 5 :],
)
LIGHTS: dict[str, Change] = {
    "as stored": lambda x: x,
    "grey": lambda x: x.mean(3, keepdims=True).astype(np.uint8).repeat(3, 3),
    "dark": lambda x: x // 6,
}
EXCHANGED = 0.05


@dataclass
class Count:
    """Counts the videos that the audit names, those it names rightly, and those it should name."""

    named: int = 0
    right: int = 0
    true: int = 0

    def add(self, verdicts: Sequence[bool], true: int) -> None:
        """Count one run: whether each named video is right, and how many should have been named."""
        self.named += len(verdicts)
        self.right += sum(verdicts)
        self.true += true

    def figures(self) -> dict[str, float | None]:
        """Return the counts with precision and recall, which are None where undefined."""
        denominators = {"precision": self.named, "recall": self.true}
        return vars(self) | {
            name: round(self.right / n, 3) if n else None for name, n in denominators.items()
        }


def copies(shards: ShardSet, split: Split) -> Count:
    """Add altered copies of training videos to the test set, and count how many the audit finds."""

    def frames(video: str) -> np.ndarray:
        return shards.read(video, range(min(FRAMES, shards.videos[video].frames)))

    train, test = ({video: signature(frames(video)) for video in part} for part in (split.train, split.test))
    originals = {f"copy of {video}": video for video in list(train)[::10]}
    for (name, video), change in zip(originals.items(), cycle(COPIES)):
        coded = (cv2.imencode(".jpg", f, [cv2.IMWRITE_JPEG_QUALITY, 60])[1] for f in change(frames(video)))
        test[name] = signature(np.asarray(cv2.imdecode(data, cv2.IMREAD_COLOR)) for data in coded)
    named = {video for video, *_ in find_copies(test, train)}
    return Count(len(named), len(named & originals.keys()), len(originals))


def scenes_in(shards: ShardSet, ids: Sequence[str], light: Change) -> Scenes:
    """Build the scene matcher for some videos, with ``light`` applied to their frames."""

    def frames(video: str) -> np.ndarray:
        return light(spaced_frames(shards, video))

    return Scenes({video: colour_histogram(list(frames(video))) for video in ids}, frames)


def shared_scenes(scenes: Scenes, splits: Sequence[Split], groups: Mapping[str, str]) -> Count:
    """Count the test videos that share a scene with training videos; print the matches across groups."""
    count = Count()
    for split in splits:
        matches = scenes.shared(split.test, split.train)
        training_groups = {groups[video] for video in split.train}
        across_groups = {
            video: match for video, match in matches.items() if groups[video] != groups[match.video]
        }
        count.add(
            [video not in across_groups for video in matches],
            sum(groups[v] in training_groups for v in split.test),
        )
        for video, match in across_groups.items():
            print(f"  two groups, by {'details' if match.confirmed else 'colours'}: {video} {match.video}")
    return count


def at_random(split: Split) -> Split:
    """Return a split of the same videos that tests a random quarter, ignoring their groups."""
    labels = {**split.train, **split.test}
    rng = np.random.default_rng(0)
    test = {video: label for video, label in labels.items() if rng.random() < 0.25}
    return replace(split, train={v: label for v, label in labels.items() if v not in test}, test=test)


def exchanged(split: Split, seed: int) -> tuple[Split, set[str]]:
    """Return the split with some labels made wrong, and the ids of those videos."""
    labels = {**split.train, **split.test}
    rng = np.random.default_rng(seed)
    classes = len(split.classes)
    wrong = rng.choice(list(labels), round(EXCHANGED * len(labels)), replace=False).tolist()
    labels |= {video: int(labels[video] + rng.integers(1, classes)) % classes for video in wrong}
    train, test = ({video: labels[video] for video in part} for part in (split.train, split.test))
    return replace(split, train=train, test=test), set(wrong)


def wrong_labels(
    split: Split, groups: Mapping[str, str], features: Mapping[str, Features], seeds: int
) -> dict[str, Count]:
    """Count the labels that the audit disputes, as given and after some were made wrong."""

    def disputed(split: Split) -> list[str]:
        settings = EnsembleSettings(ensemble_views="weighted")
        probabilities, _ = held_out_probabilities(split, groups, features, settings)
        return [issue.video for issue in label_issues(split, probabilities)]

    count = Count()
    for seed in range(seeds):
        changed, wrong = exchanged(split, seed)
        count.add([video in wrong for video in disputed(changed)], len(wrong))
    return {"labels, as given": Count(len(disputed(split))), "labels, exchanged": count}


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("results", type=Path)
    parser.add_argument("--seeds", type=int, default=5, help="draws of the exchanged labels")
    parser.add_argument("--features", nargs="+", default=[], metavar="VIEW=FILE")
    options = parser.parse_args()
    manifest = options.results / "manifest.csv"
    shards = ShardSet.of_folder(options.results / "shards/rgb", None)
    files = parse_inputs(options.features, "--features")
    if not files:
        audited_files = read_json(options.results / "made/audit.json.json")["with"]["features"]
        files = {Path(file).stem: options.results.parent / file for file in audited_files}
    videos = [video for video in read_manifest(manifest) if video.label and shards.videos[video.id].usable]
    groups = {video.id: video.group or video.id for video in videos}
    splits = [labelled_split(videos, name) for name in splits_of(videos)]
    features, _ = read_views(files, manifest, splits[0].name)
    figures = {}

    def note(name: str, count: Count) -> None:
        figures[name] = count.figures()
        print(f"{name}: " + ", ".join(f"{key} {value}" for key, value in figures[name].items()), flush=True)

    for name, count in wrong_labels(splits[0], groups, features, options.seeds).items():
        note(name, count)
    note("copies", copies(shards, splits[0]))
    for name, light in LIGHTS.items():
        scenes = scenes_in(shards, list(groups), light)
        note(f"same scene, {name}", shared_scenes(scenes, splits, groups))
        if name == "as stored":
            note("same scene, split at random", shared_scenes(scenes, [at_random(splits[0])], groups))
    print(json.dumps(figures))


if __name__ == "__main__":
    main()
