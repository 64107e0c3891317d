"""How often a prediction would call sound clips unlike the training, and how often it notices faulty ones.

    python -m benchmarks.alarms results/videos

It reads the shards of a project of clips. Each training group is compared with the others, or with --test
the test clips with the training clips. Faults are made by multiplying tracks and channels.

Last run, on UTD-MHAD with --test: none of the 430 test clips got a warning, and every sensor file and
skeleton that was multiplied or divided by 9.81 got one.
"""

import argparse
import json
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from cocon.datasets.manifest import TEST, TRAIN, read_manifest, splits_of, videos_of
from cocon.inference.views.reference import Reference
from cocon.registry.views import PHOTOGRAPH, SIGNAL, view_named
from cocon.shards import ShardSet
from cocon.shards.signals import SignalShard

#: between g and m/s², and about between cm and mm
FACTOR = 9.81


def alarms(
    reference: Reference, pictures: Mapping[str, ShardSet], signals: Sequence[SignalShard], clip: str
) -> Iterator[tuple[str, bool]]:
    """Yield whether a clip gets a warning: in each view, with each fault, and as it is in any view."""
    sound = {"pictures": bool(reference.about_pictures(pictures, clip, is_clip=True))}
    if PHOTOGRAPH in pictures and pictures[PHOTOGRAPH].has(clip):
        sound["length"] = bool(reference.about_length(pictures[PHOTOGRAPH].videos[clip].frames, 0))
    for shard in signals:
        if clip not in shard.videos:
            continue
        name = view_named(shard.view).origin
        signal = shard.signal(clip)
        sound[name] = bool(reference.about_signal(name, signal, shard.measures))
        for fault, factor in {"larger": FACTOR, "smaller": 1 / FACTOR}.items():
            faulty = replace(signal, values_NPD=signal.values_NPD * factor)
            yield f"{name}, {fault}", bool(reference.about_signal(name, faulty, shard.measures))
    yield from sound.items()
    yield "any view", any(sound.values())


def main() -> None:
    """Print the shares of the clips with a warning, as JSON."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("project", type=Path, help="results/<name>")
    parser.add_argument("--test", action="store_true", help="compare the test clips of the first split")
    args = parser.parse_args()
    folder = args.project / "shards"
    cameras = [path for path in folder.iterdir() if view_named(path.name).content == "photograph"]
    pictures = {path.name: ShardSet.of_folder(path) for path in cameras}
    signals = [SignalShard(folder, path.name) for path in folder.glob(f"*{SIGNAL}")]

    videos = read_manifest(args.project / "manifest.csv")
    split = splits_of(videos)[0]
    training = videos_of(videos, split, TRAIN)
    folds = defaultdict(set)
    for video in videos_of(videos, split, TEST) if args.test else training:
        folds[TEST if args.test else video.group].add(video.id)
    outcomes = defaultdict(list)
    for held_out in folds.values():
        reference = Reference.fit(pictures.values(), signals, {video.id for video in training} - held_out)
        for clip in held_out:
            for case, has_alarm in alarms(reference, pictures, signals, clip):
                outcomes[case].append(has_alarm)
    shares = {case: round(float(np.mean(flags)), 4) for case, flags in sorted(outcomes.items())}
    print(json.dumps({"clips": len(outcomes["any view"]), **shares}))


if __name__ == "__main__":
    main()
