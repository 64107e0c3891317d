"""The memory and the time that jobs declare, by their data and their device.

On one machine, a job declares its estimate, so that as many run at once as fit. A cluster kills a job that
exceeds what it has declared, so there it never asks for less than a generous default. The arguments of the
methods are the wildcards of the rules, which :mod:`cocon.workflow` describes.
"""

import math
from collections.abc import Sequence
from functools import cache

from cocon.config.schema.jobs import GpuJob, Job
from cocon.planning import memory, typical
from cocon.planning.sharing import Sharing
from cocon.registry.forms import CLIPS
from cocon.registry.published_models import published_model
from cocon.registry.views import shards_of
from cocon.workflow.project import Project
from cocon.workflow.stages.resources import Gpus

#: The least that a job of tables, and any other job without a key of its own, asks of a cluster.
_TABLES_MB = 2000
_OTHERS_MB = 4000
#: Converting a pretrained model holds its weights this many times.
_COPIES_OF_MODEL = 3
#: What the model's export and the report's pictures add to their features.
_DELIVERY_MB = 500
#: The maps that the student is taught on.
_TEACHING_MB = 600
#: Up to this many videos, a job that reads them all gets its basic time.
_BASIC_VIDEOS = 50_000
#: A job asks for at least this many times its typical duration.
_TIME_MARGIN = 2


class Needs:
    """Tells the rules of a ``project`` the MB and the minutes of their jobs, on a machine with ``gpus``."""

    def __init__(self, project: Project, gpus: Gpus) -> None:
        self._project = project
        self._config = project.config
        self._gpus = gpus
        self.sharing = Sharing(gpus)
        self._classes = cache(self._count_classes)
        self._typical_seconds = cache(self._plan_seconds)

    def tables_mb(self, dataset: str) -> int:
        """Return the memory of a job that holds a row for each video."""
        return self._declared(memory.of_tables(self._videos(dataset)), _TABLES_MB)

    def scores_mb(self, dataset: str) -> int:
        """Return the memory of a job that holds the scores of all videos, but no features."""
        return self._declared(
            memory.of_classifier(self._videos(dataset), 0, self._classes(dataset)), _TABLES_MB
        )

    def summary_mb(self, dataset: str) -> int:
        """Return the memory of a summary, which reads features only where it compares pretrainings."""
        if self._config.compares_pretrainings(dataset):
            return self._declared(self._with_features(dataset), _OTHERS_MB)
        return self.scores_mb(dataset)

    def networks_mb(self, dataset: str) -> int:
        """Return the memory of a job that exports the encoders."""
        return self._declared(memory.of_networks(self._config, dataset), _OTHERS_MB)

    def download_mb(self, view: str) -> int:
        """Return the memory for downloading and converting a pretrained model."""
        size_mb = published_model(view).size / 1e6
        return math.ceil(memory.of_tables(0) + _COPIES_OF_MODEL * size_mb) if size_mb else _OTHERS_MB

    def extraction_mb(self, dataset: str, view: str = "pose") -> int:
        """Return the memory for extracting a view; the default stands for mask and pose together."""
        return self.pass_mb(dataset, [view], self._gpus.of_extraction(dataset, view))

    def pass_mb(self, dataset: str, views: Sequence[str], gpus: int = 0) -> int:
        """Return the memory for extracting some views in one pass."""
        estimate = memory.of_extraction(self._config.recipe_of(dataset), views, on_gpu=gpus > 0)
        return self._unless_set(self._config.jobs.extract, gpus, estimate)

    def pretraining_mb(self, dataset: str, stage: str, view: str = "") -> int:
        """Return the memory of a stage of pretraining on each of its nodes; by default for all views."""
        job = getattr(self._config.jobs, f"pretrain_{stage}")
        views = [view] if view else self._config.views_of(dataset).encoded_in_training
        loaders = self._gpus.loaders(self.sharing.of_pretraining(dataset, stage, view).threads, job.gpus)
        estimate = memory.of_pretraining(self._config, dataset, stage, views, self._videos(dataset), loaders)
        return self._unless_set(job, self._gpus.of_job(job.gpus), estimate)

    def finetuning_mb(self, dataset: str, protocol: str, view: str) -> int:
        """Return the memory of a protocol that trains on the frames of a view."""
        job = self._config.jobs.finetune
        videos = self._videos(dataset)
        loaders = self._gpus.loaders(self.sharing.of_finetuning(dataset, protocol, view).threads)
        estimate = memory.of_finetuning(self._config, dataset, protocol, view, videos, loaders)
        return self._unless_set(job, self._gpus.of_job(), estimate)

    def tried_finetuning_mb(self, dataset: str, training: str) -> int:
        """Return the memory of the smoke test of a protocol, which takes the views one by one."""
        return max(
            self.finetuning_mb(dataset, training, view) for view in self._config.views_of(dataset).of_video
        )

    def teaching_mb(self, dataset: str) -> int:
        """Return the memory for teaching the student, whose sample of frames has a fixed size."""
        return self._declared(memory.of_tables(self._videos(dataset)) + _TEACHING_MB, _TABLES_MB)

    def features_mb(self, dataset: str, view: str) -> int:
        """Return the memory for computing the features of a view, of clips or of time steps."""
        job = self._config.jobs.features
        gpus = self._gpus.of_features(view)
        loaders = self._gpus.loaders(self._gpus.threads_of_features(view)) if gpus else None
        if self._config.datasets[dataset].form == CLIPS:
            estimate = memory.of_features(self._config, dataset, view, self._videos(dataset), loaders)
        else:
            estimate = memory.of_features(self._config, dataset, shards_of(view), 0, loaders)
            estimate += self._videos(dataset) * memory.CHUNK_MB
        return self._unless_set(job, self._gpus.of_job(), estimate)

    def classifier_mb(self, dataset: str, view: str = "") -> int:
        """Return the memory of any protocol on the features of a view; by default, of all views."""
        estimate = self._with_features(dataset, view)
        if self._config.datasets[dataset].form == CLIPS:
            width = self._width(dataset, view)
            search = memory.of_search(self._videos(dataset), width, self._classes(dataset))
            estimate = max(estimate, search, self._with_probe(dataset, view))
        return self._declared(estimate, _OTHERS_MB)

    def report_mb(self, dataset: str) -> int:
        """Return the memory of a job that looks at the features and the frames of all videos."""
        return self._declared(self._with_features(dataset) + _DELIVERY_MB, _OTHERS_MB)

    def model_mb(self, dataset: str) -> int:
        """Return the memory for fitting the model, and for exporting its networks."""
        gpus = self._gpus.of_job()
        estimate = self._with_features(dataset) + _DELIVERY_MB + gpus * memory.CUDA_MB
        return self._unless_set(GpuJob(), gpus, estimate)

    def minutes(self, dataset: str, rule: str) -> int:
        """Return the time limit of ``extract`` or ``features``: the user's, or else one that suffices."""
        job: Job = getattr(self._config.jobs, rule)
        # Only a cluster reads it, and the estimate opens videos.
        if job.has_time_limit or not (self._gpus.cluster() and self._project.lists.look):
            return job.runtime_minutes
        return time_limit(self._typical_seconds(dataset, rule), job.runtime_minutes)

    def classifier_minutes(self, dataset: str, view: str = "", basic: int = 60) -> int:
        """Return the time limit of a job like that of :meth:`classifier_mb`; few videos get ``basic``."""
        videos = self._videos(dataset)
        generous = min(basic * videos // _BASIC_VIDEOS, self._config.jobs.features.runtime_minutes)
        seconds = typical.classifier_seconds(videos, self._width(dataset, view))
        return time_limit(seconds, max(basic, generous))

    def _declared(self, estimate: float, least_on_cluster: int) -> int:
        return max(math.ceil(estimate), least_on_cluster if self._gpus.cluster() else 0)

    def _unless_set(self, job: GpuJob, gpus: int, estimate: float) -> int:
        return job.memory_mb or self._declared(estimate, job.memory_with(gpus))

    def _with_features(self, dataset: str, view: str = "") -> float:
        """Return the memory for fitting the classifier that the recipe asks for."""
        videos = self._videos(dataset)
        if self._config.datasets[dataset].form != CLIPS:
            return memory.of_time_steps(videos)
        estimate = memory.of_classifier(videos, self._width(dataset, view), self._classes(dataset))
        if self._config.recipe_of(dataset).evaluation.ensemble_views == "weighted":
            return estimate
        return max(estimate, self._with_probe(dataset, view))

    def _with_probe(self, dataset: str, view: str) -> float:
        """Return the memory of a view's logistic regression; by default, of the widest view's."""
        views = [view] if view else self._config.views_of(dataset).classified_in_training
        width = max((self._width(dataset, name) for name in views), default=0)
        return memory.of_probe(self._videos(dataset), width, self._classes(dataset))

    def _width(self, dataset: str, view: str) -> int:
        views = [view] if view else self._config.views_of(dataset).classified_in_training
        return memory.width_of(self._config, dataset, views)

    def _videos(self, dataset: str) -> int:
        return len(self._project.lists.listing(dataset).stored)

    def _count_classes(self, dataset: str) -> int:
        return len({video.label for video in self._project.lists.videos(dataset)})

    def _plan_seconds(self, dataset: str, rule: str) -> float:
        """Return the typical time of the longest job of a rule."""
        from cocon.planning.size import Size  # imports OpenCV, which local runs need not wait for

        plan = Size(self._project, dataset).plan(self._gpus.of_job())
        planned = [jobs for stage in plan.stages() for jobs in stage if jobs.row.startswith(rule)]
        return max((jobs.seconds for jobs in planned), default=0.0)


def time_limit(seconds: float, least_minutes: int) -> int:
    """Return the minutes to ask of a cluster, given a job's typical duration."""
    return max(least_minutes, math.ceil(_TIME_MARGIN * seconds / 60))
