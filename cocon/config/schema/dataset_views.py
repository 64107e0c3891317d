"""The views of one data set, by their kind and their use: ``config.views_of(dataset).encoded``.

A view is computed from the video, as flow is, or from an *observed* file beside it: a second video, a track
or a sensor. It is *encoded* if we train an encoder for it, and *frozen* if its features need none.

The data set's model may not use a view that its ``model_views`` leave out, or that is ``training_only``.
Lists that end in ``_in_training`` have these views too.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Protocol

from cocon.config.schema.datasets import Dataset
from cocon.config.schema.observed import ObservedView
from cocon.config.schema.recipe import Recipe
from cocon.registry.forms import CLIPS
from cocon.registry.published_models import is_student
from cocon.registry.views import MOBILENET, SKELETON, STATISTICS, TAUGHT_VIEWS, view_named


class _Config(Protocol):
    """What the views depend on, of :class:`cocon.config.schema.config.Config`."""

    @property
    def views(self) -> Sequence[str]: ...
    @property
    def datasets(self) -> Mapping[str, Dataset]: ...
    def views_of(self, dataset: str) -> DatasetViews: ...
    def observed_of(self, dataset: str) -> Mapping[str, ObservedView]: ...
    def recipe_of(self, dataset: str) -> Recipe: ...
    def trained_on(self, dataset: str) -> str: ...
    def pretrains_itself(self, dataset: str) -> bool: ...
    def is_taught(self, dataset: str) -> bool: ...


class DatasetViews:
    """The names of a data set's views. Each property gives a new list.

    Args:
        config: the configuration.
        dataset: the name of the data set.
        swept: its views, if it is a variant in a sweep of views.
    """

    def __init__(self, config: _Config, dataset: str, swept: Collection[str] | None) -> None:
        self._config = config
        self._dataset = dataset
        self._section = config.datasets[dataset]
        self._swept = swept

    # By where they come from

    @property
    def of_video(self) -> list[str]:
        """The views of its videos; none if it has only tracks or sensors.

        These are the top-level views that the data set lists too, or all of them if it lists none of them.
        Precomputed ones need not be listed. A variant of a sweep of views has exactly the swept ones.
        """
        top_level = self._config.views
        if self._swept:
            return [view for view in top_level if view in self._swept]
        if any(view.files is None for view in self._section.observed.values()):
            return []
        chosen = [view for view in top_level if view in self._section.views] or top_level
        return [view for view in top_level if view in chosen or view in self._section.precomputed]

    @property
    def of_video_in_model(self) -> list[str]:
        """The views of its videos that its model may use."""
        return self._in_model(self.of_video)

    @property
    def extracted_for_others(self) -> list[str]:
        """The views that it lacks, and extracts only for other data sets that read its shards."""
        config = self._config
        readers = [name for name, section in config.datasets.items() if section.shards_of == self._dataset]
        read = {view for name in readers for view in config.views_of(name).of_video}
        return [view for view in config.views if view in read and view not in self.of_video]

    @property
    def observed(self) -> list[str]:
        """The views of the second videos, tracks and sensors that its model may use."""
        return self._computed_from(self._in_model(self._config.observed_of(self._dataset)))

    @property
    def observed_in_training(self) -> list[str]:
        """The views of all its second videos, tracks and sensors."""
        return self._computed_from(self._config.observed_of(self._dataset))

    @property
    def published(self) -> dict[str, str]:
        """The source of each pretrained model that its model uses or learns from, by view."""
        sources = self._section.published_views
        if self._section.published_teachers and self._config.is_taught(self._dataset):
            return sources
        return {view: sources[view] for view in self._in_model(sources)}

    # By how their features are computed

    @property
    def encoded(self) -> list[str]:
        """The views of its model that have an encoder."""
        return _with_encoder([*self.of_video_in_model, *self.observed])

    @property
    def encoded_in_training(self) -> list[str]:
        """All views that have an encoder."""
        return _with_encoder([*self.of_video, *self.observed_in_training])

    @property
    def frozen(self) -> list[str]:
        """The views of its model without an encoder: statistics, pretrained models and the student's."""
        return self._frozen(self.of_video_in_model, self.observed, self._in_model(self.published))

    @property
    def frozen_in_training(self) -> list[str]:
        """All views without an encoder."""
        return self._frozen(self.of_video, self.observed_in_training, list(self.published))

    @property
    def classified(self) -> list[str]:
        """The views of its model, with and without an encoder."""
        return [*self.encoded, *self.frozen]

    @property
    def classified_in_training(self) -> list[str]:
        """All views, with and without an encoder."""
        return [*self.encoded_in_training, *self.frozen_in_training]

    # Views that help the model

    @property
    def only_for_pretraining(self) -> list[str]:
        """The views of the video, and the names under ``observed``, that only pretrain its encoders."""
        config = self._config
        source = config.trained_on(self._dataset)
        pretrained = [*config.views_of(source).of_video, *config.observed_of(source)]
        used = self._in_model([*self.of_video, *self._section.observed])
        return [name for name in pretrained if name not in used]

    @property
    def teaching(self) -> list[str]:
        """The views that the model may not use, but that are classified beside its own.

        They serve one of two ends. They help to give a model its pseudo-labels. Or, if a model of clips has
        no encoder and learns the weights of its views, their accuracies are compared with the model's.
        """
        learns_weights = self._config.recipe_of(self._dataset).evaluation.ensemble_views == "weighted"
        is_compared = learns_weights and self._section.form == CLIPS and not self.encoded
        if self._section.is_multi_label or not (self._config.is_taught(self._dataset) or is_compared):
            return []
        used = self.classified
        return [view for view in self.classified_in_training if view not in used]

    @property
    def teacher_of_student(self) -> str:
        """The view that teaches its student, ``mobilenet``, where to look; "" if none does.

        Poses teach it more than masks do. The student of recordings stays untaught. So does one that all
        folds would share, since each clip is tested in one of them.
        """
        if self._section.form != CLIPS or not is_student(self.published.get(MOBILENET, "")):
            return ""
        if getattr(self._section, "folds", None) and not self._config.pretrains_itself(self._dataset):
            return ""
        return next((view for view in ("pose", "mask") if view in self.of_video), "")

    # The rows of a table of results, each of which is a pretraining or a user's checkpoint

    def of_row(self, pretraining: str) -> list[str]:
        """Return the encoded views that a row has: all, unless it is a checkpoint."""
        return [view for view in self.encoded if self._row_has(pretraining, view)]

    def row_has_all(self, pretraining: str) -> bool:
        """Return whether a row has an encoder of every view. Only then can its ensembles be compared."""
        return all(self._row_has(pretraining, view) for view in self.encoded_in_training)

    def _row_has(self, pretraining: str, view: str) -> bool:
        checkpoints = self._section.checkpoints
        return pretraining not in checkpoints or view in checkpoints[pretraining]

    def _in_model(self, names: Iterable[str]) -> list[str]:
        return list(filter(self._section.model_may_use, names))

    def _computed_from(self, observed: Iterable[str]) -> list[str]:
        return [view for name in observed for view in self._section.views_of(name)]

    def _frozen(self, of_video: list[str], observed: list[str], published: list[str]) -> list[str]:
        """Return the views without an encoder that follow from these views."""
        has_skeleton = self._config.recipe_of(self._dataset).evaluation.skeleton and "pose" in of_video
        skeleton = [SKELETON] if has_skeleton else []
        statistics = [view for view in observed if view.endswith(STATISTICS)]
        taught = TAUGHT_VIEWS if MOBILENET in published and self.teacher_of_student else ()
        return [*skeleton, *statistics, *published, *taught]


def _with_encoder(views: Iterable[str]) -> list[str]:
    return [view for view in views if view_named(view).is_encoded]
