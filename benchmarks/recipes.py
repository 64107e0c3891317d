"""Which start and which loss are best for few videos? Variants of the recipe ``small``, paired.

    python -m benchmarks.recipes [--seeds 3] [--datasets ut] [VARIANT ...]

Trains every variant on the data sets of config/validation.yaml, and prints the accuracy of the ensemble with
its difference to the first variant; in brackets the 95 % interval over groups of videos. What is finished is
kept: after a change of a variant, delete its folders.
"""

import argparse
import subprocess
import sys
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from cocon.config import PROGRAM, merged
from cocon.config.load import load_config
from cocon.config.schema import Config, Loss
from cocon.datasets.manifest import read_manifest
from cocon.datasets.splits import evaluated_splits
from cocon.evaluation.encode import encode_videos, labelled_ids
from cocon.evaluation.ensemble import best_views, fuse_features
from cocon.evaluation.features import Features, read_features, write_features
from cocon.evaluation.metrics import Task
from cocon.evaluation.paired import Hits, compare, hits_of
from cocon.evaluation.splits import groups_in, labelled_split
from cocon.files import write_json
from cocon.registry.pretrainings import PAIRS, PRESETS, TERMS, PretrainingMethod, Term
from cocon.registry.views import VIEWS
from cocon.shards import ShardSet
from cocon.training.devices import World, world
from cocon.training.initialise import write_initial_encoders
from cocon.training.network_file import load_encoder
from cocon.training.pretrain import PretrainJob, PretrainSettings, pretrain
from cocon.workflow.project import Paths

SETS = PROGRAM / "config" / "validation.yaml"
BLOCKS = 8  # of a clip


def cosines_to_other_clips(h_MD: Tensor) -> Tensor:
    """(M, M - BLOCKS)."""
    clip_M = torch.arange(len(h_MD), device=h_MD.device) // BLOCKS
    return (h_MD @ h_MD.t())[clip_M[:, None] != clip_M].view(len(h_MD), -1)


def centred(a_MD: Tensor, b_MD: Tensor, _: Loss) -> Tensor:
    """One less the correlation of two views' cosines: making all alike gains nothing."""
    return 1 - torch.corrcoef(torch.stack([cosines_to_other_clips(h).flatten() for h in (a_MD, b_MD)]))[0, 1]


def taught(a_MD: Tensor, b_MD: Tensor, loss: Loss) -> Tensor:
    """Each view learns which other clips the other one ranks first; the teacher has no gradient.

    An instance teaches as much as it finds itself in the other view, so one that shows nobody hardly does.
    """

    def lesson(teacher: Tensor, pupil: Tensor) -> Tensor:
        tau = loss.contrast_temperature
        knows_M = (teacher @ pupil.detach().t() / tau).softmax(1).diagonal()
        ranked = (cosines_to_other_clips(teacher) / tau).softmax(1)
        errors_M = F.cross_entropy(cosines_to_other_clips(pupil) / tau, ranked, reduction="none")
        return (knows_M * errors_M).sum() / knows_M.sum()

    return (lesson(a_MD.detach(), b_MD) + lesson(b_MD.detach(), a_MD)) / 2


@dataclass(frozen=True)
class Variant:
    """A start, random or rendered, and so many steps of L_cmc and a cooperative term.

    ``changes`` are to the recipe's section ``pretraining``.
    """

    rendered: bool
    steps: int
    term: str = ""
    changes: dict[str, Any] = field(default_factory=dict)


#: what variants have unless they say otherwise
PLAIN = {
    "optimiser": "adam",
    "stage2": {"steps": 500},
    "loss": {"earned": 0},
    "augmentation": {f"{view}_flip": 0 for view in VIEWS if view != "rgb"},
}
FLIPS = {f"{view}_flip": 0.5 for view in VIEWS}
VARIANTS = {
    "cmc": Variant(False, 600),
    "random": Variant(False, 0),
    "flips": Variant(False, 600, changes={"augmentation": FLIPS}),
    "muon": Variant(False, 450, changes={"augmentation": FLIPS, "optimiser": "muon"}),
    "recipe": Variant(
        False, 450, "sync", {"augmentation": FLIPS, "optimiser": "muon", "loss": {"earned": 20}}
    ),
    "start": Variant(True, 0),
    "start_cmc": Variant(True, 200),
    "start_sync": Variant(True, 200, "sync", {"loss": {"cooperation": 10}}),
    "start_centred": Variant(True, 200, "centred"),
    "start_taught": Variant(True, 200, "taught"),
    "start_flips": Variant(True, 200, changes={"augmentation": FLIPS}),
    "start_zoom": Variant(True, 200, changes={"augmentation": FLIPS | {"resized_crop": list(VIEWS)}}),
    "start_warm": Variant(True, 200, changes={"loss": {"contrast_temperature": 0.2}}),
}


def preset_of(term: str) -> str:
    """The name of the pretraining with L_cmc and this term; it is entered into the tables."""
    if term:
        TERMS.setdefault(term, Term(f"benchmarks.recipes:{term}", term, "", PAIRS, weight=("cooperation",)))
    PRESETS[f"cmc+{term}"] = PretrainingMethod(term, "", terms=("cmc", term) if term else ("cmc",))
    return f"cmc+{term}"


@dataclass(frozen=True)
class Trial:
    """One variant on one data set, with one seed."""

    config: Config
    dataset: str
    name: str
    seed: int

    @property
    def root(self) -> Path:
        """The results of the data set."""
        return Path(Paths(self.config).dataset(self.dataset))

    @property
    def folder(self) -> Path:
        """Its own encoders and features."""
        return self.root / "variants" / self.name / str(self.seed)

    def encoders(self, start: Path, process: World) -> Path:
        """The folder of its encoders, trained unless they exist."""
        if (other := self.config.trained_on(self.dataset)) != self.dataset:
            return replace(self, dataset=other).encoders(start, process)
        variant, recipe = VARIANTS[self.name], self.config.recipe_of(self.dataset)
        own = recipe.pretraining.model_dump(exclude_unset=True)
        own = merged(own, PLAIN, {"stage2": {"steps": variant.steps or 1}}, variant.changes)
        settings = PretrainSettings(clip=recipe.clip, network=recipe.network, pretraining=own)
        if not variant.rendered:
            start = self.folder / "random"
            write_initial_encoders(list(self.config.views), start, settings, self.seed)
        log = self.folder / "log.jsonl"
        if variant.steps and not log.exists():
            split = self.config.datasets[self.dataset].pretrain_split
            data = training_videos(self.config, self.dataset), self.root / "shards", split, self.config.views
            places = start, self.folder, log, self.folder / "state"
            pretrain(
                PretrainJob(*data, "stage2", preset_of(variant.term), *places, settings, self.seed), process
            )
        return self.folder if variant.steps else start

    def features(self, start: Path, process: World) -> dict[str, Features]:
        """By view, computed unless they exist."""
        files = {view: self.folder / f"{view}.h5" for view in self.config.views}
        if not all(file.exists() for file in files.values()):
            encoders, ids = (
                self.encoders(start, process),
                labelled_ids(read_manifest(self.root / "manifest.csv")),
            )
            for view, file in files.items():
                network, info = load_encoder(encoders / f"{view}.safetensors")
                shards = ShardSet.of_folder(self.root / "shards" / view)
                found = encode_videos(
                    network, shards, ids, info.clip, pretraining=self.name, device=process.device
                )
                write_features(file, found)
        return {view: read_features(file) for view, file in files.items()}


def training_videos(config: Config, dataset: str) -> Path:
    """The list that the workflow pretrains on."""
    part = "_all" if config.datasets[dataset].pretrain_split == "all" else ""
    return Path(Paths(config).training_videos(dataset, part))


def hits(config: Config, dataset: str, protocol: str, by_seed: list[dict[str, Features]]) -> Hits:
    """Which videos the ensemble is right about; in this process, as the workflow would need hundreds."""
    manifest, evaluation = Path(Paths(config).manifest(dataset)), config.recipe_of(dataset).evaluation
    videos, section, found = read_manifest(manifest), evaluation.section(protocol), {}
    for seed, tables in enumerate(by_seed):
        for name in evaluated_splits(config.datasets[dataset], videos):
            task, split = Task(dataset, "", "ensemble", protocol, name, seed), labelled_split(videos, name)
            views = best_views(
                protocol, task, split, groups_in(manifest), tables, evaluation.ensemble, section
            )
            chosen = {view: tables[view] for view in views}
            scores = fuse_features(protocol, task, split, chosen, evaluation.ensemble, section)
            found[seed, name] = scores.ids, scores.hits()
    return hits_of(found)


def print_rows(config: Config, dataset: str, features: dict[str, list[dict[str, Features]]]) -> None:
    """A row per protocol and name: accuracy, its range over seeds, and the difference to the first name."""
    groups, first = groups_in(Path(Paths(config).manifest(dataset))), next(iter(features))
    for protocol in ("linear", "retrieval"):
        found = {name: hits(config, dataset, protocol, by_seed) for name, by_seed in features.items()}
        for name, own in found.items():
            by_seed = np.mean([np.mean(list(split.values()), axis=0) for split in own.values()], axis=0)
            accuracy = f"{by_seed.mean():.1%} ({by_seed.min():.1%} to {by_seed.max():.1%})"
            gain = compare(first, own, found[first], groups, seed=0)
            interval = f"{gain.difference:+.1%} [{gain.low:+.1%}, {gain.high:+.1%}]" if name != first else ""
            print(f"{dataset:8} {protocol:10} {name:14} {accuracy}  {interval}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("variants", nargs="*", default=list(VARIANTS))
    parser.add_argument("--datasets", nargs="+", default=["people", "ut", "hockey"])
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument(
        "--start", type=Path, default=Path("results/start/encoders"), help="of rendered_start"
    )
    parser.add_argument("--results", type=Path, default=Path("results/recipes"))
    args = parser.parse_args()
    own = args.results / "place.json"
    write_json(own, {"results": str(args.results)})
    config = load_config(PROGRAM / "config.yaml", SETS, own)
    for dataset in args.datasets:
        paths, trained_on = Paths(config), config.trained_on(dataset)
        needed = [paths.manifest(dataset), training_videos(config, trained_on)]
        needed += [
            f for name in {dataset, trained_on} for view in config.views for f in paths.shards(name, view)
        ]
        if absent := [file for file in needed if not Path(file).exists()]:
            subprocess.run(
                [sys.executable, "-m", "cocon", "run", *absent, "--configfile", SETS, own], check=True
            )
        with world() as process:
            features = {
                name: [
                    Trial(config, dataset, name, seed).features(args.start, process)
                    for seed in range(args.seeds)
                ]
                for name in args.variants
            }
        print_rows(config, dataset, features)


if __name__ == "__main__":
    main()
