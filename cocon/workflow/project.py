"""A project: its configuration, its videos, and where each file of a run lies."""

import os
import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path
from typing import Any

from cocon.config.keys_read import Document
from cocon.config.schema import EACH, Config, DemoDataset
from cocon.datasets.splits import ANY
from cocon.files import sha256_of
from cocon.registry.forms import CLIPS, code_or, form_named
from cocon.registry.pretrainings import RANDOM, STAGE1, start_of
from cocon.registry.views import MOBILENET, VIEWS, shards_of
from cocon.shards.signals import SHARD
from cocon.workflow.jobs import GIVEN_ENCODERS, Inputs, IsForced, Job, cli_options
from cocon.workflow.records.copies import Contents
from cocon.workflow.records.lists import VideoLists
from cocon.workflow.records.store import Records
from cocon.workflow.records.times import ResultTimes


@dataclass(frozen=True)
class Paths:
    """Builds the paths of all results.

    Called with wildcards in braces, which are the defaults, a method returns the pattern of a rule. The
    arguments are the wildcards that :mod:`cocon.workflow` describes. In particular, ``run`` is "" or a
    subfolder such as ``seed1/split2/``.
    """

    config: Config

    def dataset(self, dataset: str = "{dataset}") -> str:
        """Return the folder of a data set's results."""
        return f"{self.config.results}/{dataset}"

    def owner(self, dataset: str, make_job: Callable[..., Job], *wildcards: str) -> str:
        """Return the data set in whose folder the result of a job lies; only sweeps share results."""
        return dataset

    def run(self, dataset: str = "{dataset}", run: str = "{run}") -> str:
        """Return the folder of one set of encoders and their evaluations, with a final slash."""
        return f"{self.dataset(dataset)}/{run}"

    def run_of(self, seed: int) -> str:
        """Return the ``run`` of a seed; every seed but the configured one has a subfolder."""
        return "" if seed == self.config.seed else f"seed{seed}/"

    def seed_of(self, run: str) -> int:
        """Return the seed of a run."""
        seed, _ = _parts(run)
        return int(seed) if seed else self.config.seed

    def run_for(self, dataset: str, pretraining: str, split: str, seed: int | None = None) -> str:
        """Return the run whose encoders are evaluated on a split.

        Where every split has encoders of its own, only the later splits have subfolders. All splits share
        the random encoders, and checkpoints.

        Args:
            dataset: the data set that is evaluated.
            pretraining: how the encoders were trained.
            split: the split that they are evaluated on.
            seed: the seed of a repetition, or None for the configured one.
        """
        settings = self.config.datasets[dataset]
        run = "" if seed is None else self.run_of(seed)
        trains_per_split = settings.pretrain_split == EACH and self.config.trained_on(dataset) == dataset
        if (
            not trains_per_split
            or settings.encoders
            or pretraining in (RANDOM, *settings.checkpoints)
            or split == settings.first_split
        ):
            return run
        return f"{run}split{split}/"

    def pretrained_on(self, dataset: str, run: str) -> str:
        """Return what the encoders of a run are pretrained on: a split, ``common`` or ``all``."""
        settings = self.config.datasets[dataset]
        return settings.pretrained_on(_parts(run)[1] or settings.first_split)

    def received(self, dataset: str = "{dataset}") -> str:
        """Return the receipt for the download of a public data set."""
        return f"{self.dataset(dataset)}/received.json"

    def manifest(self, dataset: str = "{dataset}", suffix: str = "") -> str:
        """Return the table of videos with labels; :meth:`Project.table_suffix` gives the suffix."""
        return f"{self.dataset(dataset)}/manifest{suffix}.csv"

    def training_videos(self, dataset: str = "{dataset}", suffix: str = "") -> str:
        """Return the table of videos for pretraining, which is not rewritten when labels change."""
        return f"{self.dataset(dataset)}/pretraining{suffix}.csv"

    def among_results(self, dataset: str, view: str, shard: str) -> str:
        """Return where a shard lies, or would lie without ``shard_storage``."""
        return f"{self.dataset(dataset)}/shards/{view}/{shard}.h5"

    def shard(self, dataset: str = "{dataset}", view: str = "{view}", shard: str = "{shard}") -> str:
        """Return the path of a shard, or its address in ``shard_storage``."""
        root = self.config.shard_storage or self.config.results
        return f"{root}/{dataset}/shards/{view}/{shard}.h5"

    def shards(self, dataset: str, view: str) -> list[str]:
        """Return all shards of a view, which may belong to another data set."""
        owner = self.config.owner_of_shards(dataset)
        if view in self.config.stored_signals_of(dataset):
            return [self.shard(owner, view, SHARD)]
        return [
            self.shard(owner, view, f"{number:05d}") for number in range(self.config.shard_count(dataset))
        ]

    def all_shards(self, dataset: str) -> list[str]:
        """Return the shards of all views that are trained."""
        return self.shards_read(dataset, self.config.views_of(dataset).encoded_in_training)

    def views_read(self, dataset: str, views: Iterable[str]) -> list[str]:
        """Return the stored views that are needed to read some views.

        The skeleton needs pose, for example, and cropped frames need the view that locates the subject.
        """
        stored = list(map(shards_of, views))
        followed = self.config.recipe_of(dataset).clip.follows
        if followed and any(view in VIEWS for view in stored):
            stored.append(followed)
        return list(dict.fromkeys(stored))

    def shards_read(self, dataset: str, views: Iterable[str]) -> list[str]:
        """Return all shards that are needed to read some views."""
        return [shard for view in self.views_read(dataset, views) for shard in self.shards(dataset, view)]

    def download(self, dataset: str = "{dataset}", view: str = "{view}") -> str:
        """Return the receipt for a pretrained model; the model itself lies in the cache."""
        return f"{self.dataset(dataset)}/downloads/{view}.json"

    def one_pass(self, dataset: str = "{dataset}", shard: str = "{shard}") -> str:
        """Return the empty file that marks the end of the pass over all views of a shard."""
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

    def imported(self, dataset: str = "{dataset}", name: str = "{pretraining}", view: str = "{view}") -> str:
        """Return the encoder that is made of one of a data set's ``checkpoints``."""
        return f"{self.dataset(dataset)}/imported/{name}/{view}.safetensors"

    def encoders(self, dataset: str, run: str, pretraining: str, views: Sequence[str]) -> list[str]:
        """Return the encoders of several views."""
        return [self.encoder(dataset, run, pretraining, view) for view in views]

    def trainings(self, dataset: str) -> str:
        """Return the folder with the encoders that are evaluated on a data set, and their logs."""
        return str(
            self.given_encoders(dataset) or f"{self.dataset(self.config.trained_on(dataset))}/pretrain"
        )

    def given_encoders(self, dataset: str) -> Path | None:
        """Return the folder of the encoders that are evaluated on a data set, if they are given."""
        return self.config.datasets[self.config.trained_on(dataset)].encoders

    def start(self, dataset: str, run: str, pretraining: str) -> list[str]:
        """Return the encoders that stage 2 starts from."""
        views = self.config.views_of(dataset).encoded_in_training
        if folder := self.config.datasets[dataset].start_from:
            return [str(folder / f"{view}.safetensors") for view in views]
        return self.encoders(dataset, self.start_run(run, pretraining), start_of(pretraining), views)

    def start_run(self, run: str, pretraining: str) -> str:
        """Return the run of the encoders that stage 2 starts from; all splits share the random ones."""
        return self.run_of(self.seed_of(run)) if start_of(pretraining) == RANDOM else run

    def log(self, dataset: str, run: str, pretraining: str, view: str) -> str:
        """Return the log of a training; in stage 1, every view has its own."""
        name = f"{view}.log.jsonl" if pretraining == STAGE1 else "log.jsonl"
        return f"{self.run(dataset, run)}pretrain/{pretraining}/{name}"

    def student(self, dataset: str = "{dataset}", run: str = "{run}") -> str:
        """Return the distilled network of ``mobilenet``, which has a keypoint head."""
        return f"{self.run(dataset, run)}pretrain/taught/{MOBILENET}.onnx"

    def distillation_log(self, dataset: str = "{dataset}", run: str = "{run}") -> str:
        """Return the training log of :meth:`student`."""
        return f"{self.run(dataset, run)}pretrain/taught/log.jsonl"

    def features(self, dataset: str, run: str, pretraining: str, view: str = "{view}") -> str:
        """Return the file with the features of all clips in one view. No seed changes a checkpoint's."""
        if view in self.config.datasets[dataset].checkpoints.get(pretraining, ()):
            run = ""
        return f"{self.run(dataset, run)}features/{pretraining}/{view}.h5"

    def all_features(self, dataset: str, run: str, pretraining: str) -> list[str]:
        """Return the feature files of all trained views."""
        views = self.config.views_of(dataset).of_row(pretraining)
        return [self.features(dataset, run, pretraining, view) for view in views]

    def evaluation(self, dataset: str, run: str, pretraining: str) -> str:
        """Return the folder with the metrics and scores of one pretraining."""
        return f"{self.run(dataset, run)}evaluation/{pretraining}"

    def metrics(self, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str) -> str:
        """Return the file with the metrics for one row of the summary."""
        return f"{self.evaluation(dataset, run, pretraining)}/{view}/{protocol}_split{split}.json"

    def scores(self, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str) -> str:
        """Return the file with the scores of every test video, which lies beside the metrics."""
        return self.metrics(dataset, run, pretraining, view, protocol, split).removesuffix(".json") + ".npz"

    def classifier(
        self, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str
    ) -> str:
        """Return the classifier that a protocol trains on frames."""
        return f"{self.evaluation(dataset, run, pretraining)}/{view}/{protocol}_split{split}.safetensors"

    def relations(self, dataset: str, run: str, pretraining: str, split: str) -> str:
        """Return the file that says which classes are similar in each view."""
        return f"{self.evaluation(dataset, run, pretraining)}/relations_split{split}.json"

    def neighbours(self, dataset: str, run: str, pretraining: str, split: str) -> str:
        """Return the file that says how similar the videos of a class are in each view."""
        return f"{self.evaluation(dataset, run, pretraining)}/neighbours_split{split}.json"

    def copies(self, dataset: str = "{dataset}") -> str:
        """Return the audit of the frames alone, which tells ablations the copies among the test clips."""
        return f"{self.dataset(dataset)}/evaluation/copies.json"

    def frame_size(self, dataset: str = "{dataset}", split: str = "{split}") -> str:
        """Return the file with the baseline that classifies videos by their frame size."""
        return f"{self.dataset(dataset)}/evaluation/frame_size_split{split}.json"

    def summary(self, dataset: str = "{dataset}") -> str:
        """Return the file with all metrics of a data set."""
        return f"{self.dataset(dataset)}/summary.json"

    def audit(self, dataset: str = "{dataset}") -> str:
        """Return the file that lists near duplicates and likely label errors."""
        return f"{self.dataset(dataset)}/audit.json"

    def scores_of_shards(self, dataset: str = "{dataset}") -> str:
        """Return the file that compares the views of a demo with the ground truth."""
        return f"{self.dataset(dataset)}/scores.json"

    def scores_of_backends(self, dataset: str = "{dataset}") -> str:
        """Return the file that compares every installed backend with the ground truth."""
        return f"{self.dataset(dataset)}/backends.json"

    def truth(self, dataset: str) -> str:
        """Return the folder with the ground truth of a rendered demo."""
        return f"{self._root(dataset)}/truth"

    def pairs(self, dataset: str) -> str:
        """Return the table of a demo's videos with two persons in a frame."""
        return f"{self._root(dataset)}/two_persons/videos.csv"

    def _root(self, dataset: str) -> Path:
        """Return the folder that a demo is rendered into."""
        settings = self.config.datasets[dataset]
        assert isinstance(settings, DemoDataset), dataset
        return settings.root

    def truth_figures(self, dataset: str) -> list[str]:
        """Return the comparisons with the ground truth that the report of a demo shows."""
        settings = self.config.datasets[dataset]
        has_truth = {"flow", "mask", "pose"}.intersection(self.config.views_of(dataset).of_video)
        if not isinstance(settings, DemoDataset) or not has_truth:
            return []
        backends = [self.scores_of_backends(dataset)] if settings.compare_backends else []
        return [self.scores_of_shards(dataset), *backends]


class Project:
    """A configuration with the videos of its data sets and the paths of its results.

    Args:
        config: the configuration.
        look: whether to check that the videos exist, see :class:`~cocon.workflow.records.lists.VideoLists`.

    Attributes:
        times: tells when the content of each result was made.
        has_gpu: tells whether the jobs of this run get GPUs, which is unknown until the planning begins.
        is_forced: likewise tells what the command line repeats.
        contents: gives the names by content of a data set's videos.
        checksum: gives the SHA-256 of a file, which it reads only once.
    """

    def __init__(self, config: Config, look: bool = True) -> None:
        self.config = config
        self.lists = code_or(form_named(CLIPS).lists, VideoLists)(config, look)
        self.paths = Paths(config)
        self.records = Records(config.results)
        self.times = ResultTimes(config.results)
        self.has_gpu: Callable[[], bool] = lambda: False
        self.is_forced: IsForced = lambda rules, files: False
        self.contents = cache(lambda dataset: Contents(config.results / config.original_of(dataset)))
        self.checksum = cache(sha256_of)

    def insists_on_gpu(self, dataset: str) -> bool:
        """Return whether a GPU that cannot be used stops a data set's jobs, for the CPU would take months.

        That holds for public data sets, unless their recipe is the one for CPUs or the trial is off.
        """
        section = self.config.datasets[dataset]
        return section.published and section.recipe != "small" and self.config.jobs.extract.trial

    def device_of(self, dataset: str) -> str:
        """Return the ``--device`` of a data set's jobs that use a GPU where there is one."""
        return "cuda" if self.has_gpu() and self.insists_on_gpu(dataset) else self.config.device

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
        """Build a :class:`Job`.

        Args:
            paths: its main outputs.
            title: what messages call them.
            inputs: the files that it reads, by kind.
            depends: the settings that its outputs depend on.
            read_provenance: recovers these settings from outputs that have no record.
            **options: the options of its command, as :func:`cli_options` takes them.
        """
        paths = [paths] if isinstance(paths, str) else paths
        results = tuple(os.path.relpath(path, self.config.results) for path in paths)
        job = Job(results, inputs, depends, cli_options(**options), title, read_provenance)
        if "videos" in depends and job.dataset in self.config.datasets:
            job = replace(job, rows=form_named(self.config.datasets[job.dataset].form).rows)
        if given := self._given_encoders(job):
            return replace(job, depends={**depends, GIVEN_ENCODERS: sorted(map(self.checksum, given))})
        return job

    def _given_encoders(self, job: Job) -> list[Path]:
        """Return the encoders among a job's inputs that were trained elsewhere."""
        if job.inputs.get("start") and self.config.datasets[job.dataset].start_from:
            return [path for path in map(Path, job.inputs["start"]) if path.is_file()]
        files = job.inputs.get("encoder") or job.inputs.get("encoders")
        if not files:
            return []
        folder = self.paths.given_encoders(job.dataset)
        paths = map(Path, [files] if isinstance(files, str) else files)
        return [path for path in paths if path.parent.parent == folder and path.is_file()]

    def manifest(self, dataset: str, split: str = ANY) -> str:
        """Return the table of videos for evaluating a split; by default, for computing features."""
        return self.paths.manifest(dataset, self.table_suffix(dataset, split))

    def table_suffix(self, dataset: str, split: str) -> str:
        """Return the suffix in the name of a split's table, or "" if all splits share one table."""
        if not self.lists.splits_independent(dataset):
            return ""
        return f"_split{split}" if split.isdecimal() else f"_{split}"


def _parts(run: str) -> tuple[str, str]:
    """Return the seed and the split that a ``run`` names; a missing one is ""."""
    match = re.fullmatch(r"(?:seed(\d+)/)?(?:split(\w+)/)?", run)
    assert match, run
    return match[1] or "", match[2] or ""


def split_of_suffix(suffix: str) -> str:
    """Return the split (or ``common``, ``all``, ``any``) of a table with this suffix."""
    return suffix.removeprefix("_").removeprefix("split")
