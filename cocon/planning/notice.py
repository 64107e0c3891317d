"""The estimate that opens the first run of a public data set: downloads, disk, time, stages and settings."""

import math
import shlex
import shutil
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path

from cocon.config.advised_commands import with_settings_files
from cocon.config.schema import Config, Recipe
from cocon.datasets.listing import Listing
from cocon.datasets.public.get import has_own_copy, room_needed
from cocon.datasets.registry import is_part, source
from cocon.errors import OutputError
from cocon.evaluation import authors_code
from cocon.evaluation.paper import TESTED_ON
from cocon.evaluation.paper_differences import paper_differences, splits_seen_in_pretraining
from cocon.files.folders import nearest_existing
from cocon.files.hub import is_cached
from cocon.files.weights import WEIGHTS
from cocon.planning import memory
from cocon.planning.costs import Measured
from cocon.planning.stages import PARTIAL_TARGETS, PlannedJobs, stages_of_target, total_hours
from cocon.planning.typical import GPU_TFLOPS
from cocon.registry.backends import backend_named
from cocon.registry.published_models import published_model
from cocon.text.terminal import aligned, roughly, size_in_words
from cocon.text.words import counted
from cocon.workflow.backend_choice import conda_python, explain_choice
from cocon.workflow.stages.downloads import is_awaited, new_to
from cocon.workflow.stages.extraction import backend_of, weights_of

#: A run does not start without room for this share of the estimated results.
_REQUIRED_SHARE = 0.5
_MORE_ROOM = "make room, or use another disk: `--config results=FOLDER`, and a link in place of data/"
#: From this many hours on, a smaller target is suggested.
_LONG_RUN_HOURS = 36
#: Continues a row of the notice below the beginning of its text.
_NEXT_LINE = "\n" + " " * 12
#: bytes of a backend's conda environment, most of them torch and CUDA; its packages are about half as large
_ENVIRONMENT_BYTES = 6_000_000_000
#: The titles of the stages in the order of a run, by the first word of their jobs' row in a plan.
_STAGE_TITLES = {
    "extract": "extract views",
    "pretrain_stage1": "pretrain each view",
    "pretrain_stage2": "pretrain all views",
    "teach": "teach mobilenet",
    "features": "evaluate features",
    "evaluate_features": "evaluate features",
    "finetune": "fine-tune",
}


@dataclass(frozen=True)
class Notice:
    """The estimate for the target ``<verb>_<dataset>``.

    Attributes:
        config: the configuration.
        verb: eval, extract, pretrain, model, export or ablation.
        dataset: name of the data set.
        cores: the number of cores that jobs may use; None if jobs go to a cluster.
        gpus: the number of GPUs that jobs may use on this machine.
        conda: where the environments of backends are created; None: they get none.
        listings: the lists that have been read, by data set.
        targets: those that the user has named, for an advised command.
        memory_mb: the memory that jobs may use on this machine; 0 if they go to a cluster.
    """

    config: Config
    verb: str
    dataset: str
    cores: int | None
    gpus: int
    conda: Path | None = None
    listings: Mapping[str, Listing] = field(default_factory=dict)
    targets: Sequence[str] = ()
    memory_mb: int = 0

    def lines(self) -> list[str]:
        """Return the text of the notice: a title, and one entry per topic."""
        source_name = self.config.trained_on(self.dataset)
        title = self._title_of_part(self.dataset)
        if source_name != self.dataset and self.verb not in PARTIAL_TARGETS:
            title += f", pretrained on {self._title_of_part(source_name)}"
        if self.verb == "ablation":
            title = f"Ablation on {self.dataset}: {title}"
        rows = {
            "download": self._download(),
            "disk": self._disk(),
            "device": self._device(),
            "memory": self._memory(),
            "time": self._time(),
            "stages": _NEXT_LINE.join(self._stage_lines()),
            "backends": _NEXT_LINE.join(self._backends()),
            "paper": _NEXT_LINE.join(self._differences_from_paper()),
            "warning": self._seen_test_videos(),
        }
        return [
            f"{title}, recipe {self.config.datasets[self.dataset].recipe}:",
            *(f"  {name + ':':<10}{text}" for name, text in rows.items() if text),
            *(f"  {line}" for line in self._smaller()),
        ]

    def check_room(self) -> None:
        """Stop a run that cannot fit.

        Raises:
            OutputError: a disk lacks the room for the downloads and for half of the estimated results.
        """
        whole = self._bytes_by_disk(1.0)
        for folder, needed in self._bytes_by_disk(_REQUIRED_SHARE).items():
            if needed > (free := shutil.disk_usage(folder).free):
                raise OutputError(
                    f"{self.dataset} needs about {size_in_words(whole[folder])} "
                    f"on the disk of {folder.resolve()}, "
                    f"where {size_in_words(free)} are free",
                    _MORE_ROOM,
                )

    @cached_property
    def _new_datasets(self) -> list[str]:
        return new_to(self.config, self.verb, self.dataset)

    @cached_property
    def _archives(self) -> dict[str, int]:
        """The bytes of the archives of each data set that the run has yet to get."""
        awaited = (name for name in self._new_datasets if is_awaited(self.config, name))
        awaited = (name for name in awaited if not has_own_copy(self.config.datasets[name]))
        downloads = {name: source(self.config.datasets[name].kind).download for name in awaited}
        return {name: download.size for name, download in downloads.items() if download}

    @cached_property
    def _unpacked(self) -> dict[Path, int]:
        """The bytes that those data sets need on disk, by folder."""
        awaited = (self.config.datasets[name] for name in self._archives)
        return {Path("data", settings.kind): room_needed(settings) for settings in awaited}

    @cached_property
    def _stages(self) -> list[list[PlannedJobs]]:
        """The planned jobs by stage, including those of other data sets that give shards or encoders."""
        unmeasured = {name: Measured() for name in self._new_datasets}
        target = f"{self.verb}_{self.dataset}"
        gpus = self.gpus or int(self._has_gpu)
        return list(stages_of_target(self.config, target, gpus, unmeasured, self.listings, self.cores))

    @cached_property
    def _hours(self) -> float | None:
        """The estimated hours; None on a cluster, or if a job needs more GPUs than there are."""
        if not self.cores or any(jobs.gpus > self.gpus for stage in self._stages for jobs in stage):
            return None
        return total_hours(self._stages, self.cores, self.gpus)

    def _weights(self) -> dict[Path, int]:
        return missing_weights(self.config, self._new_datasets)

    def _environments(self) -> int:
        """Return the bytes of the conda environments that have yet to be created."""
        if self.conda is None:
            return 0
        views = _views_of(self.config, self._new_datasets)
        backends = (backend_named(view, backend_of(recipe, view)) for recipe, view in views)
        named = self.config.interpreters
        packages = {
            backend.package for backend in backends if backend.environment and backend.name not in named
        }
        lacking = [name for name in packages if not conda_python(name, self.conda)]
        return _ENVIRONMENT_BYTES * len(lacking)

    def _title(self, dataset: str) -> str:
        return source(self.config.datasets[dataset].kind).title

    def _title_of_part(self, dataset: str) -> str:
        section = self.config.datasets[dataset]
        chosen = f" ({len(section.chosen_classes)} of its classes)" if is_part(section) else ""
        return self._title(dataset) + chosen

    def _download(self) -> str:
        datasets = self.config.datasets
        local_archives = [name for name in self._archives if getattr(datasets[name], "from_archives", ())]
        sizes = {
            self._title(name): size for name, size in self._archives.items() if name not in local_archives
        }
        sizes |= missing_models(self.config, [self.dataset])
        sizes |= {"weights": sum(self._weights().values()), "conda environments": self._environments() // 2}
        return itemised(sizes)

    def _bytes_by_disk(self, share: float) -> Counter[Path]:
        """Return the bytes needed on each disk, by a folder on it; estimated sizes count with ``share``."""
        jobs = [jobs for stage in self._stages for jobs in stage]
        elsewhere = PARTIAL_TARGETS["extract"] if self.config.shard_storage else ()
        needs = [(self.config.results, share * sum(j.bytes for j in jobs if not j.row.startswith(elsewhere)))]
        needs += self._unpacked.items()
        needs += self._weights().items()
        if self.conda and (size := self._environments()):
            needs.append((self.conda, share * size))
        disks: dict[int, Path] = {}
        bytes_by_disk: Counter[Path] = Counter()
        for path, needed in needs:
            folder = nearest_existing(path)
            bytes_by_disk[disks.setdefault(folder.stat().st_dev, folder)] += round(needed)
        return bytes_by_disk

    def _disk(self) -> str:
        disks = []
        warning = ""
        for folder, needed in self._bytes_by_disk(1.0).items():
            free = shutil.disk_usage(folder).free
            need = f"about {size_in_words(needed)} in {folder.resolve()}"
            disks.append(f"{need}, where {size_in_words(free)} are free")
            if needed > free:
                warning = f"{_NEXT_LINE}warning: that may not fit; {_MORE_ROOM}"
        return "; ".join(disks) + warning

    def _device(self) -> str:
        if self.cores is None:
            return "the nodes of the cluster"
        gpus = f"{self.gpus} GPU{'s' * (self.gpus > 1)}" if self.gpus else "no GPU"
        return f"{self.cores} CPU core{'s' * (self.cores > 1)}, {gpus}"

    def _memory(self) -> str:
        largest = max(
            (jobs for stage in self._stages for jobs in stage), key=lambda jobs: jobs.memory_mb, default=None
        )
        if not self.memory_mb or largest is None:
            return ""
        need = size_in_words(1e6 * largest.memory_mb)
        text = f"up to {need} for one job ({largest.row}), of {size_in_words(1e6 * self.memory_mb)}"
        if largest.memory_mb > self.memory_mb:
            text += f"{_NEXT_LINE}warning: {memory.MAY_NOT_FIT}"
        return text

    def _time(self) -> str:
        if self.verb == "ablation":
            return "estimated for all its trainings, with their disk, in a line of its own after any download"
        if self.cores and self._hours is None:
            command = with_settings_files(f"cocon plan {self.dataset} --cpus N --gpus N")
            return f"not estimated; `{command}` measures that of eval_{self.dataset}"
        speed = f" ({GPU_TFLOPS:g} TFLOP/s a GPU)" if self._has_gpu else ""
        if self._hours is None:
            return f"{self._time_on_cluster()}, at typical speeds{speed}"
        typical = f"roughly {roughly(3600 * self._hours)} at typical speeds{speed}"
        if self.config.jobs.extract.trial:
            return f"{typical}; a smoke test measures yours"
        measure = f"cocon plan {self.dataset} --cpus {self.cores}"
        if self.gpus:
            measure += f" --gpus {self.gpus}"
        return f"{typical}; `{with_settings_files(measure)}` measures yours"

    def _stage_lines(self) -> list[str]:
        """Name the stages of the target, which Snakemake can only list after the download."""
        if self.verb == "ablation":  # its trainings are not those of the plan
            return []
        table = [row for title in dict.fromkeys(_STAGE_TITLES.values()) if (row := self._stage_row(title))]
        before = ["download and unpack"] if self._archives else []
        if self.config.jobs.extract.trial:
            before.append("smoke test of every stage")
        lines = [", ".join(before), *aligned(table, left=2).splitlines()]
        if self.verb == "eval" and self.config.datasets[self.dataset].published:
            lines.append("summary and report")
        return list(filter(None, lines))

    def _stage_row(self, title: str) -> list[str]:
        """Return the title, content, number of jobs and time of a stage; nothing if the target lacks it."""
        stages = [[jobs for jobs in stage if _title_of(jobs) == title] for stage in self._stages]
        stages = list(filter(None, stages))
        planned = [jobs for stage in stages for jobs in stage]
        if not planned:
            return []
        content = ", ".join(dict.fromkeys(word for jobs in planned for word in _content_of(jobs)))
        if title == _STAGE_TITLES["finetune"]:  # a key of its own chooses these, which is easily overlooked
            pretrainings = self.config.recipe_of(self.dataset).evaluation.finetune_pretrainings
            content += f" of {', '.join(pretrainings)}"
        count = counted(sum(jobs.count for jobs in planned), "job")
        is_timed = self._hours is not None or self.cores is None
        time = roughly(3600 * total_hours(stages, self.cores, self.gpus)) if is_timed else ""
        return [title, content, count, time]

    def _time_on_cluster(self) -> str:
        """Return the time of each stage's longest job in turn, and the work of all jobs."""
        seconds = 3600 * total_hours(self._stages, None, self.gpus)
        planned = [jobs for stage in self._stages for jobs in stage]
        work = f"{math.ceil(sum(jobs.hours(gpu=False) for jobs in planned)):,} core hours"
        if gpu_hours := sum(jobs.hours(gpu=True) for jobs in planned):
            work += f" and {math.ceil(gpu_hours):,} GPU hours"
        return f"roughly {roughly(seconds)} if no job waits in the queue; {work} in all"

    @property
    def _has_gpu(self) -> bool:
        """Whether jobs get a GPU. On a cluster they ask for one, although the login node may have none."""
        return self.config.device != "cpu" if self.cores is None else self.gpus > 0

    def _backends(self) -> list[str]:
        targets = shlex.join(self.targets) or f"{self.verb}_{self.dataset}"
        return explain_choice(self.config, self.dataset, targets, has_gpu=self._has_gpu)

    def _differences_from_paper(self) -> list[str]:
        if self.verb == "extract" or self.config.datasets[self.dataset].kind not in TESTED_ON:
            return []
        if is_part(self.config.datasets[self.dataset]):
            return ["not comparable, because only some classes are chosen"]
        video_counts = {name: len(listing.videos) for name, listing in self.listings.items()}
        differences = paper_differences(self.config, self.dataset, video_counts)
        if not differences:
            return ["all settings are the paper's", *authors_code.in_brief()]
        if "finetune" not in self.config.recipe_of(self.dataset).evaluation.protocols:
            count = counted(len(differences), "difference")
            return [f"not comparable, because the paper fine-tunes; the report lists {count} in the settings"]
        return [*differences, *authors_code.in_brief()]

    def _seen_test_videos(self) -> str:
        splits = splits_seen_in_pretraining(self.config, self.dataset)
        if not splits or self.verb in PARTIAL_TARGETS:
            return ""
        noun = "splits" if len(splits) > 1 else "split"
        return f"pretraining includes test videos of {noun} {', '.join(splits)}, without their labels"

    def _smaller(self) -> Iterator[str]:
        """Suggest the data set's small variant, if it has one and this run takes days."""
        if self.verb == "ablation":  # its target is not named after a data set
            return
        twin = f"{self.dataset}_small"
        if (self._hours or 0) >= _LONG_RUN_HOURS and twin in self.config.datasets:
            time = Notice(self.config, self.verb, twin, self.cores, self.gpus)._hours
            takes = f" takes roughly {roughly(3600 * time)}" if time else " is far smaller"
            yield f"The target {self.verb}_{twin}{takes}, on {self._title(twin)} alone."


def _views_of(config: Config, datasets: Iterable[str]) -> list[tuple[Recipe, str]]:
    return [(config.recipe_of(name), view) for name in datasets for view in config.views_of(name).of_video]


def missing_weights(config: Config, datasets: Iterable[str]) -> dict[Path, int]:
    """Return the bytes of the weights that the views of some data sets need and the cache lacks, by path."""
    views = _views_of(config, datasets)
    needed = (WEIGHTS[name] for recipe, view in views for name in weights_of(recipe, view))
    return {file.path: file.megabytes * 10**6 for file in needed if not file.path.exists()}


def missing_models(config: Config, datasets: Iterable[str]) -> dict[str, int]:
    """Return the bytes of the pretrained models of some data sets that the cache lacks, by title."""
    models = [
        published_model(model) for name in datasets for model in config.views_of(name).published.values()
    ]
    return {model.title: model.size for model in models if model.size and not is_cached(model.view)}


def itemised(sizes: Mapping[str, int]) -> str:
    """Return the sum of some bytes and its parts in words, or "" if there are none."""
    parts = [f"{title} {size_in_words(size)}" for title, size in sizes.items() if size]
    return f"{size_in_words(sum(sizes.values()))} ({', '.join(parts)})" if len(parts) > 1 else "".join(parts)


def _title_of(jobs: PlannedJobs) -> str:
    return _STAGE_TITLES.get(jobs.row.split()[0], "")


def _content_of(jobs: PlannedJobs) -> list[str]:
    """Return the words that tell some jobs from others of their stage: their protocol, views or loss."""
    first, *others = jobs.name.split()
    if jobs.row == "evaluate_features":
        return [first]
    return [] if jobs.row == "features" else others
