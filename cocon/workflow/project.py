"""A project: its configuration, its videos, and where each file of a run lies."""

import os
import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path
from typing import Any

from cocon.classifiers.timelines.files import EVALUATION
from cocon.config.keys_read import Document
from cocon.config.schema import EACH, Config, DemoDataset
from cocon.datasets.splits import ANY
from cocon.files import sha256_of
from cocon.registry.pretrainings import RANDOM, STAGE1, start_of
from cocon.registry.views import shards_of, view_named
from cocon.shards.signals import SHARD
from cocon.workflow.jobs import GIVEN_ENCODERS, Inputs, Job, Records, cli_options
from cocon.workflow.lists import VideoLists


@dataclass(frozen=True)
class Paths:
    """The files of all data sets; with wildcards in braces, the same methods give the rules' patterns."""

    config: Config

    def dataset(self, dataset: str = "{dataset}") -> str:
        """The folder of a data set's results."""
        return f"{self.config.results}/{dataset}"

    def run(self, dataset: str = "{dataset}", run: str = "{run}") -> str:
        """The beginning of all paths of one training of a data set's encoders; ``run`` ends in a slash."""
        return f"{self.dataset(dataset)}/{run}"

    def run_of(self, seed: int) -> str:
        """The wildcard ``run`` of a seed: repetitions with other seeds lie in folders of their own."""
        return "" if seed == self.config.seed else f"seed{seed}/"

    def seed_of(self, run: str) -> int:
        """The seed of a run."""
        seed, _ = _parts(run)
        return int(seed) if seed else self.config.seed

    def run_for(self, dataset: str, pretraining: str, split: str, seed: int | None = None) -> str:
        """The run whose encoders are evaluated on a split.

        Where every split has encoders of its own, those of the first one lie where they always do. Random
        ones are the same for all.

        Args:
            dataset: that is evaluated.
            pretraining: of the encoders.
            split: that they are evaluated on.
            seed: of a repetition; None: the configuration's.
        """
        settings = self.config.datasets[dataset]
        run = "" if seed is None else self.run_of(seed)
        own = settings.pretrain_split == EACH and self.config.trained_on(dataset) == dataset
        if not own or settings.encoders or pretraining == RANDOM or split == settings.first_split:
            return run
        return f"{run}split{split}/"

    def pretrained_on(self, dataset: str, run: str) -> str:
        """What the encoders of a run are pretrained on: a split, ``common`` or ``all``."""
        settings = self.config.datasets[dataset]
        return settings.pretrained_on(_parts(run)[1] or settings.first_split)

    def received(self, dataset: str = "{dataset}") -> str:
        """The receipt of the download of a public data set."""
        return f"{self.dataset(dataset)}/received.json"

    def manifest(self, dataset: str = "{dataset}", suffix: str = "") -> str:
        """The table of the videos, with labels; see :meth:`Project.table_suffix`."""
        return f"{self.dataset(dataset)}/manifest{suffix}.csv"

    def training_videos(self, dataset: str = "{dataset}", suffix: str = "") -> str:
        """The same table, made again for another reason: pretraining does not depend on labels."""
        return f"{self.dataset(dataset)}/pretraining{suffix}.csv"

    def among_results(self, dataset: str, view: str, shard: str) -> str:
        """Where a shard is, or would be without ``shard_storage``."""
        return f"{self.dataset(dataset)}/shards/{view}/{shard}.h5"

    def shard(self, dataset: str = "{dataset}", view: str = "{view}", shard: str = "{shard}") -> str:
        """A shard: among the results, or a query of the storage."""
        root = self.config.shard_storage or self.config.results
        return f"{root}/{dataset}/shards/{view}/{shard}.h5"

    def shards(self, dataset: str, view: str) -> list[str]:
        """All shards of one view of a data set, its own or those of another one."""
        if view in self.config.observed_of(dataset):
            return [self.shard(dataset, view, SHARD)]
        owner = self.config.owner_of_shards(dataset)
        return [
            self.shard(owner, view, f"{number:05d}") for number in range(self.config.shard_count(dataset))
        ]

    def all_shards(self, dataset: str) -> list[str]:
        """All shards of all trained views."""
        return self.shards_read(dataset, self.config.encoded_views_of(dataset, in_training=True))

    def views_read(self, dataset: str, views: Iterable[str]) -> list[str]:
        """The stored views that reading some views opens: pose for the skeleton, and what crops follow."""
        stored = list(map(shards_of, views))
        followed = self.config.recipe_of(dataset).clip.follows
        if followed and any(view_named(view).is_picture for view in stored):
            stored.append(followed)
        return list(dict.fromkeys(stored))

    def shards_read(self, dataset: str, views: Iterable[str]) -> list[str]:
        """All shards that reading some views opens."""
        return [shard for view in self.views_read(dataset, views) for shard in self.shards(dataset, view)]

    def download(self, dataset: str = "{dataset}", view: str = "{view}") -> str:
        """The receipt of a pretrained model, which itself lies in the cache."""
        return f"{self.dataset(dataset)}/downloads/{view}.json"

    def one_pass(self, dataset: str = "{dataset}", shard: str = "{shard}") -> str:
        """An empty file that tells the jobs of a shard's views that the pass for all of them is done."""
        return f"{self.dataset(dataset)}/shards/.one_pass_{shard}"

    def backend_check(
        self, dataset: str = "{dataset}", view: str = "{view}", backend: str = "{backend}"
    ) -> str:
        """Return the empty file that tells the extractions that a backend has passed its check."""
        return f"{self.dataset(dataset)}/.checked_{view}_{backend}"

    def encoder(self, dataset: str, run: str, pretraining: str, view: str) -> str:
        """Return an encoder of a data set: one that is trained here, or one that was given."""
        if pretraining != RANDOM and (folder := self.config.datasets[dataset].encoders):
            return str(folder / pretraining / f"{view}.safetensors")
        return f"{self.run(dataset, run)}pretrain/{pretraining}/{view}.safetensors"

    def encoders(self, dataset: str, run: str, pretraining: str, views: Sequence[str]) -> list[str]:
        """The encoders of several views."""
        return [self.encoder(dataset, run, pretraining, view) for view in views]

    def trainings(self, dataset: str) -> str:
        """The folder of the encoders that are evaluated on a data set, with the logs of their trainings."""
        return str(
            self.given_encoders(dataset) or f"{self.dataset(self.config.trained_on(dataset))}/pretrain"
        )

    def given_encoders(self, dataset: str) -> Path | None:
        """Return the folder of the encoders that are evaluated on a data set, if they are given."""
        return self.config.datasets[self.config.trained_on(dataset)].encoders

    def start(self, dataset: str, run: str, pretraining: str) -> list[str]:
        """The encoders that stage 2 of a preset starts from."""
        views = self.config.encoded_views_of(dataset, in_training=True)
        return self.encoders(dataset, self.start_run(run, pretraining), start_of(pretraining), views)

    def start_run(self, run: str, pretraining: str) -> str:
        """The run of the encoders that stage 2 starts from; random ones are the same for all splits."""
        return self.run_of(self.seed_of(run)) if start_of(pretraining) == RANDOM else run

    def log(self, dataset: str, run: str, pretraining: str, view: str) -> str:
        """The log of a training; in stage 1 every view has one of its own."""
        name = f"{view}.log.jsonl" if pretraining == STAGE1 else "log.jsonl"
        return f"{self.run(dataset, run)}pretrain/{pretraining}/{name}"

    def features(self, dataset: str, run: str, pretraining: str, view: str = "{view}") -> str:
        """Features of a data set's videos."""
        return f"{self.run(dataset, run)}features/{pretraining}/{view}.h5"

    def all_features(self, dataset: str, run: str, pretraining: str) -> list[str]:
        """The features of all trained views by one pretraining."""
        return [self.features(dataset, run, pretraining, view) for view in self.config.views_of(dataset)]

    def instants(self, dataset: str = "{dataset}", view: str = "{view}", encoders: str = "") -> str:
        """Features of every time step; ``encoders`` is ``<run><pretraining>/``, or empty for the model's."""
        return f"{self.dataset(dataset)}/instants/{encoders}{view}.npz"

    def event_table(self, dataset: str = "{dataset}") -> str:
        """The annotated time of untrimmed recordings, with their background."""
        return f"{self.dataset(dataset)}/events.csv"

    def events(self, dataset: str = "{dataset}") -> str:
        """The accuracy of timelines; their classifiers lie beside it."""
        return f"{self.dataset(dataset)}/events/{EVALUATION}"

    def evaluation(self, dataset: str, run: str, pretraining: str) -> str:
        """The folder of metrics and scores of one encoder."""
        return f"{self.run(dataset, run)}evaluation/{pretraining}"

    def metrics(self, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str) -> str:
        """One row of the summary."""
        return f"{self.evaluation(dataset, run, pretraining)}/{view}/{protocol}_split{split}.json"

    def scores(self, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str) -> str:
        """The scores of every test video, next to the metrics."""
        return f"{self.evaluation(dataset, run, pretraining)}/{view}/{protocol}_split{split}.npz"

    def relations(self, dataset: str, run: str, pretraining: str, split: str) -> str:
        """The relations of the classes in each view."""
        return f"{self.evaluation(dataset, run, pretraining)}/relations_split{split}.json"

    def neighbours(self, dataset: str, run: str, pretraining: str, split: str) -> str:
        """How alike the videos of a class are in each view."""
        return f"{self.evaluation(dataset, run, pretraining)}/neighbours_split{split}.json"

    def frame_size(self, dataset: str = "{dataset}", split: str = "{split}") -> str:
        """What follows from the size of the frames alone."""
        return f"{self.dataset(dataset)}/evaluation/frame_size_split{split}.json"

    def summary(self, dataset: str = "{dataset}") -> str:
        """All metrics of a data set."""
        return f"{self.dataset(dataset)}/summary.json"

    def audit(self, dataset: str = "{dataset}") -> str:
        """Near duplicates and likely label errors of a data set."""
        return f"{self.dataset(dataset)}/audit.json"

    def scores_of_shards(self, dataset: str = "{dataset}") -> str:
        """The views of a demo against the truth."""
        return f"{self.dataset(dataset)}/scores.json"

    def scores_of_backends(self, dataset: str = "{dataset}") -> str:
        """Every installed backend against the truth."""
        return f"{self.dataset(dataset)}/backends.json"

    def truth(self, dataset: str) -> str:
        """The folder with the truth from the renderer of a demo."""
        return f"{self._root(dataset)}/truth"

    def pairs(self, dataset: str) -> str:
        """The table of a demo's videos with two persons in a frame."""
        return f"{self._root(dataset)}/two_persons/videos.csv"

    def _root(self, dataset: str) -> Path:
        """The folder that a demo is rendered into."""
        settings = self.config.datasets[dataset]
        assert isinstance(settings, DemoDataset), dataset
        return settings.root

    def truth_figures(self, dataset: str) -> list[str]:
        """What the report of a demo compares with the truth: its views, and every backend on request."""
        settings = self.config.datasets[dataset]
        if not isinstance(settings, DemoDataset) or self.config.views_of(dataset) == ["rgb"]:
            return []
        backends = [self.scores_of_backends(dataset)] if settings.compare_backends else []
        return [self.scores_of_shards(dataset), *backends]


class Project:
    """A configuration with the videos of its data sets and the paths of its results.

    Args:
        config: the configuration.
        look: whether to check that the videos exist, see :class:`~cocon.workflow.lists.VideoLists`.
    """

    def __init__(self, config: Config, look: bool = True) -> None:
        self.config = config
        self.lists = VideoLists(config, look)
        self.paths = Paths(config)
        self.records = Records(config.results)
        self._checksum = cache(sha256_of)

    def job(
        self,
        paths: str | Sequence[str],
        title: str,
        inputs: Inputs,
        depends: Document,
        read_provenance: Callable[[], Document] = dict,
        /,
        **options: Any,
    ) -> Job:
        """The job that makes some files, with the options of its command as ``cli_options`` takes them."""
        paths = [paths] if isinstance(paths, str) else paths
        results = tuple(os.path.relpath(path, self.config.results) for path in paths)
        job = Job(results, inputs, depends, cli_options(**options), title, read_provenance)
        if given := self._given_encoders(job):
            return replace(job, depends={**depends, GIVEN_ENCODERS: sorted(map(self._checksum, given))})
        return job

    def _given_encoders(self, job: Job) -> list[Path]:
        """Return the encoders among a job's inputs that were trained elsewhere."""
        files = job.inputs.get("encoder") or job.inputs.get("encoders")
        if not files:
            return []
        folder = self.paths.given_encoders(job.dataset)
        paths = map(Path, [files] if isinstance(files, str) else files)
        return [path for path in paths if path.parent.parent == folder and path.is_file()]

    def manifest(self, dataset: str, split: str = ANY) -> str:
        """The table that an evaluation reads: of its split, or, for features, of the videos of any split."""
        return self.paths.manifest(dataset, self.table_suffix(dataset, split))

    def table_suffix(self, dataset: str, split: str) -> str:
        """In the name of the table that results of a split depend on; empty: of all splits together."""
        if not self.lists.splits_independent(dataset):
            return ""
        return f"_split{split}" if split.isdecimal() else f"_{split}"


def _parts(run: str) -> tuple[str, str]:
    """The seed and the split in the wildcard ``run``; empty what it does not have."""
    found = re.fullmatch(r"(?:seed(\d+)/)?(?:split(\w+)/)?", run)
    assert found, run
    return found[1] or "", found[2] or ""


def split_of_suffix(suffix: str) -> str:
    """The split (or ``common``, ``all``, ``any``) that a table with this suffix is limited to."""
    return suffix.removeprefix("_").removeprefix("split")
