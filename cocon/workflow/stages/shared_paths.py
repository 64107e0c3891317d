"""Lets the variants of a sweep share every result that does not depend on the keys in which they differ.

Two jobs give the same result if they read the same files and depend on the same settings. Such a result has
one owner: the original data set, or else the variant with the fewest changes. All others use its file.
"""

from collections.abc import Callable
from typing import Any

from cocon.config.schema.config import SWEPT_VIEWS
from cocon.config.sweeps import subsets, variant_name
from cocon.registry.pretrainings import PRESETS, RANDOM, STAGE1
from cocon.registry.protocols import FRAMES, PROTOCOLS
from cocon.registry.views import ENSEMBLES
from cocon.workflow.jobs import Job
from cocon.workflow.project import Paths, Project
from cocon.workflow.stages import (
    ablations,
    checkpoints,
    encoders,
    evaluation,
    extraction,
    form_jobs,
    observed,
)

#: entries of a job's settings that only name data sets; its inputs say which files these stand for
_DATASET_NAMES = {"encoders of", "shards of"}


class SharedPaths(Paths):
    """The paths of a project's results, where those of a variant lie in the folder of their owner."""

    def __init__(self, project: Project) -> None:
        super().__init__(project.config)
        self._project = project
        self._owners: dict[tuple[Any, ...], str] = {}

    def manifest(self, dataset: str = "{dataset}", suffix: str = "") -> str:
        """Return the table of videos, which depends on no recipe."""
        return super().manifest(self.config.original_of(dataset), suffix)

    def training_videos(self, dataset: str = "{dataset}", suffix: str = "") -> str:
        """Return the owner's table of the videos to pretrain on."""
        return super().training_videos(self.owner(dataset, extraction.index_for_pretraining, suffix), suffix)

    def among_results(self, dataset: str, view: str, shard: str) -> str:
        """Return where the owner's shard would lie without ``shard_storage``."""
        return super().among_results(self._shard_owner(dataset, view), view, shard)

    def shard(self, dataset: str = "{dataset}", view: str = "{view}", shard: str = "{shard}") -> str:
        """Return the owner's shard."""
        return super().shard(self._shard_owner(dataset, view), view, shard)

    def encoder(self, dataset: str, run: str, pretraining: str, view: str) -> str:
        """Return the owner's encoder."""
        return super().encoder(self._encoder_owner(dataset, run, pretraining, view), run, pretraining, view)

    def imported(self, dataset: str = "{dataset}", name: str = "{pretraining}", view: str = "{view}") -> str:
        """Return the owner's encoder of a checkpoint."""
        return super().imported(self.owner(dataset, checkpoints.import_checkpoint, name, view), name, view)

    def log(self, dataset: str, run: str, pretraining: str, view: str) -> str:
        """Return the log of the owner's training."""
        return super().log(self._encoder_owner(dataset, run, pretraining, view), run, pretraining, view)

    def features(self, dataset: str, run: str, pretraining: str, view: str = "{view}") -> str:
        """Return the owner's features of clips."""
        owner = self.owner(dataset, evaluation.features, run, pretraining, view)
        return super().features(owner, run, pretraining, view)

    def metrics(self, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str) -> str:
        """Return the owner's metrics."""
        cell = (run, pretraining, view, protocol, split)
        return super().metrics(self.owner(dataset, _metrics_job, *cell), *cell)

    def classifier(
        self, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str
    ) -> str:
        """Return the owner's fine-tuned classifier."""
        cell = (run, pretraining, view, protocol, split)
        return super().classifier(self.owner(dataset, evaluation.finetune, *cell), *cell)

    def relations(self, dataset: str, run: str, pretraining: str, split: str) -> str:
        """Return the owner's relations of classes."""
        owner = self.owner(dataset, ablations.relations, run, pretraining, split)
        return super().relations(owner, run, pretraining, split)

    def neighbours(self, dataset: str, run: str, pretraining: str, split: str) -> str:
        """Return the owner's similarities within classes."""
        owner = self.owner(dataset, ablations.neighbours, run, pretraining, split)
        return super().neighbours(owner, run, pretraining, split)

    def _shard_owner(self, dataset: str, view: str) -> str:
        return self.owner(dataset, _shard_job, view)

    def _encoder_owner(self, dataset: str, run: str, pretraining: str, view: str) -> str:
        if pretraining == RANDOM:
            return self.owner(dataset, encoders.initialise, run, view)
        if pretraining == STAGE1:
            return self.owner(dataset, encoders.pretrain_stage1, run, view)
        if self.config.swept(dataset, SWEPT_VIEWS) and PRESETS[pretraining].keeps_views_apart:
            dataset = self._with_all_views(dataset)
        return self.owner(dataset, encoders.pretrain_stage2, run, pretraining)

    def _with_all_views(self, dataset: str) -> str:
        """Return the variant that has the data set's own views instead, if they include the swept ones."""
        original, changes = self.config.variants[dataset]
        other = variant_name(original, {key: value for key, value in changes.items() if key != SWEPT_VIEWS})
        has_views = set(self.config.views_of(dataset).of_video) <= set(
            self.config.views_of(original).of_video
        )
        return other if has_views and other in self.config.datasets else dataset

    def owner(self, dataset: str, make_job: Callable[..., Job], *wildcards: str) -> str:
        """Return the data set in whose folder the result of a job lies."""
        variant = self.config.variants.get(dataset)
        if variant is None:
            return dataset
        key = (dataset, make_job, wildcards)
        if key in self._owners:
            return self._owners[key]
        # Noted first, because building the job asks for the path of its own result.
        self._owners[key] = dataset
        wanted = _identity(make_job(self._project, dataset, *wildcards))
        for changes in subsets(variant.changes):
            candidate = variant_name(variant.original, changes)
            if candidate not in self.config.datasets:  # these changes are not valid without the others
                continue
            if _identity(make_job(self._project, candidate, *wildcards)) == wanted:
                self._owners[key] = candidate
                break
        return self._owners[key]


def _identity(job: Job) -> tuple[Any, ...]:
    """Return everything that decides the result of a job."""
    settings = {key: value for key, value in job.depends.items() if key not in _DATASET_NAMES}
    return settings, job.inputs


def _shard_job(project: Project, dataset: str, view: str) -> Job:
    """Return a job that stands for all shards of a view. It has no inputs: all variants have the same."""
    if view in project.config.stored_signals_of(dataset):
        return observed.extract_signals(project, dataset, view)
    first = extraction.extract(project, dataset, "00000", view)
    return Job(first.results, {}, first.depends)


def _metrics_job(
    project: Project, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str
) -> Job:
    """Return the job of whichever rule computes these metrics."""
    settings = project.config.recipe_of(dataset).evaluation
    if settings.reads_steps(protocol):
        return form_jobs.segmentation(project, dataset, run, pretraining, view, protocol, split)
    if view in ENSEMBLES:
        return evaluation.ensemble(project, dataset, run, pretraining, protocol, split, view)
    if PROTOCOLS[settings.kind(protocol)].reads == FRAMES:
        return evaluation.evaluate_finetuned(project, dataset, run, pretraining, view, protocol, split)
    return evaluation.evaluate_features(project, dataset, run, pretraining, view, protocol, split)
