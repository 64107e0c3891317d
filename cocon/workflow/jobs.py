"""Each job of the workflow: what its result depends on, and the options of its command.

The methods have the names of the rules, and their arguments those of the wildcards. What a result depends on
is written beside the results (:mod:`cocon.workflow.records`); keys have the names that they have in the
configuration. Of the files that a job reads nothing is said here: a newer one makes Snakemake repeat the job.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Sequence
from functools import cache
from typing import Any

from cocon.config.config_files import merged
from cocon.config.keys_read import (
    Document,
    clip_settings,
    network_settings,
    pooling,
    pretraining_settings,
    protocol_settings,
    shown_in_report,
    values_of,
)
from cocon.config.schema import Config, Finetune
from cocon.datasets.splits import ANY
from cocon.versions import STAGES, extraction_version, version_of
from cocon.workflow.ablations import Ablations
from cocon.workflow.evaluated import Cell, cells_of, paper_cells, setting_of
from cocon.workflow.job import Job, changed_keys, chosen_keys, given
from cocon.workflow.lists import VideoLists, identity_of_table, said_by_shard
from cocon.workflow.passes import backend_of, passes, settings_of_extraction
from cocon.workflow.paths import ENSEMBLE, Paths, split_of_part
from cocon.workflow.running import max_failed_fraction, pretraining_runs, protocol_runs

_SOURCE = {"videos", "lists", "archives", "from_archives"}
_RENDERED = {"train_subjects", "test_subjects", "validation_subjects", "takes", "frames", "size", "seed"}
_RENDERED |= {"truth_flow_every"}
_NONE: Document = {}


class Jobs:
    """The jobs of a configuration.

    Args:
        config: the configuration.
        lists: the videos of its data sets.
    """

    def __init__(self, config: Config, lists: VideoLists) -> None:
        self.config = config
        self.lists = lists
        self.paths = Paths(config)
        self.ablations = Ablations(config, lists)
        self.identity = cache(lists.identity)

    def _job(
        self,
        paths: str | Sequence[str],
        title: str,
        depends: Document,
        said: Callable[[], Document] = dict,
        /,
        **options: Any,
    ) -> Job:
        """The job that makes some files, with the options of its command."""
        paths = [paths] if isinstance(paths, str) else paths
        results = tuple(os.path.relpath(path, self.config.results) for path in paths)
        return Job(results, depends, given(**options), title, said)

    # --------------------------------------------------------------------------- videos and tables

    def render(self, dataset: str) -> Job:
        """The videos of a demo."""
        section, file = self.config.datasets[dataset], str(self.lists.videos(dataset)[0].path)
        depends = {"version": STAGES["render"], "datasets": chosen_keys(section, _RENDERED)}
        options, title = given(settings=changed_keys(section)), f"videos of {dataset}"
        return Job((f"{dataset}/rendered",), depends, options, title, file=file)

    def render_pairs(self, dataset: str) -> Job:
        """The videos with two persons in a frame, of a demo."""
        section, table = self.config.datasets[dataset], self.paths.pairs(dataset)
        depends = {"version": STAGES["pairs"], "datasets": chosen_keys(section, {"seed"})}
        options = given(settings=changed_keys(section), root=os.path.dirname(table))
        return Job((f"{dataset}/pairs",), depends, options, f"pairs of {dataset}", file=table)

    def get(self, dataset: str) -> Job:
        """The videos of a public data set: where they come from, and where they go."""
        section = self.config.datasets[dataset]
        depends = {"version": STAGES["get"], "datasets": chosen_keys(section, _SOURCE)}
        path = f"{self.paths.dataset(dataset)}/received.json"
        return self._job(path, f"videos of {dataset}", depends, settings=changed_keys(section))

    def index(self, dataset: str, part: str = "") -> Job:
        """The table of a data set's videos, or the part of it for a split."""
        split = split_of_part(part)
        return self._table(self.paths.manifest(dataset, part), dataset, split, labels=split != ANY)

    def index_for_pretraining(self, dataset: str, part: str = "") -> Job:
        """The same without the labels of test videos; it depends on labels only where they choose
        encoders."""
        split, path = split_of_part(part), self.paths.training_videos(dataset, part)
        job = self._table(path, dataset, split, labels=False, for_pretraining=bool(split))
        if self.config.recipe_of(dataset).pretraining.reads_labels:
            job.depends["labels"] = self.lists.training_labels(dataset, split)
        return job

    def _table(self, path: str, dataset: str, split: str, *, labels: bool, **options: Any) -> Job:
        """A table of videos, limited to a split or not."""
        videos = self.lists.table(dataset, labels=labels, split=split)
        return self._job(
            path,
            f"table of {dataset}",
            {"version": STAGES["index"], "videos": videos},
            lambda: {"videos": identity_of_table(path, labels=labels, split=split)},
            settings=changed_keys(self.config.datasets[dataset]),
            expect=self.identity(dataset),
            split=split,
            **options,
        )

    # ----------------------------------------------------------------------------------- extraction

    def extract(self, dataset: str, shard: str, view: str = "") -> Job:
        """A shard of one view; without a view, or with one of them, of the pass that gives mask and pose."""
        recipe = self.config.recipe_of(dataset)
        alone = (view,) in passes(recipe, self.config.views_of(dataset))
        views = [view] if alone else ["mask", "pose"]
        paths = [self.paths.among_results(dataset, each, shard) for each in views]
        return self._job(
            paths,
            f"{' and '.join(views)} of {dataset}",
            {
                "version": {each: extraction_version(each, backend_of(recipe, each)) for each in views},
                "extraction": recipe.extraction.in_use(views),
                "videos": self.lists.members(dataset, int(shard)),
            },
            lambda: merged(*map(said_by_shard, paths)),
            fps=recipe.extraction.fps or None,
            max_failed_fraction=max_failed_fraction(self.config, dataset),
            device=self.config.device,
            settings=settings_of_extraction(self.config, dataset, views[-1]),
        )

    def listing(self, dataset: str, shard: str) -> list[str]:
        """The options of the command that lists the videos of a shard."""
        return given(
            settings=changed_keys(self.config.datasets[dataset]),
            shard=shard,
            shards=self._shard_count(dataset),
            expect=self.lists.expected(dataset, int(shard)),
        )

    def _shard_count(self, dataset: str) -> int:
        """Shards per view of the data set that a data set reads."""
        return self.config.datasets[self.config.owner_of_shards(dataset)].shards

    def score_shards(self, dataset: str) -> Job:
        """The extracted views of a demo against the truth."""
        path, depends = self.paths.scores_of_shards(dataset), {"version": STAGES["scores"]}
        return self._job(path, f"scores of {dataset}", depends, truth=self.paths.truth(dataset))

    def score_backends(self, dataset: str) -> Job:
        """Every installed backend against the truth."""
        path, depends = self.paths.scores_of_backends(dataset), {"version": STAGES["backends"]}
        truth, pairs = self.paths.truth(dataset), os.path.dirname(self.paths.pairs(dataset))
        where: Document = {"truth": truth, "two_persons": pairs, "device": self.config.device}
        return self._job(path, f"backends on {dataset}", depends, **where)

    # ----------------------------------------------------------------------------------- pretraining

    def initialise(self, dataset: str, run: str, view: str) -> Job:
        """The encoder of a view before any training; its file says which clips it is for."""
        recipe, seed = self.config.recipe_of(dataset), self.paths.seed_of(run)
        depends = {
            "version": STAGES["initialise"],
            **clip_settings(recipe.clip, [view]),
            **network_settings(recipe.network, [view]),
            "seed": seed,
        }
        settings = {"clip": changed_keys(recipe.clip), "network": changed_keys(recipe.network)}
        path = self.paths.encoder(dataset, run, "random", view)
        return self._job(path, f"random encoders of {dataset}", depends, seed=seed, settings=settings)

    def pretrain_stage1(self, dataset: str, run: str, view: str) -> Job:
        """An encoder of stage 1."""
        return self._pretraining(dataset, run, "stage1", "cpc", [view])

    def pretrain_stage2(self, dataset: str, run: str, pretraining: str) -> Job:
        """The encoders of stage 2."""
        return self._pretraining(dataset, run, "stage2", pretraining, self.config.views_of(dataset))

    def _pretraining(self, dataset: str, run: str, stage: str, preset: str, views: list[str]) -> Job:
        recipe, seed = self.config.recipe_of(dataset), self.paths.seed_of(run)
        split = self.paths.pretrained_on(dataset, run)
        processes = getattr(self.config.jobs, f"pretrain_{stage}").processes
        depends = {
            "version": STAGES["pretrain"],
            **pretraining_settings(recipe, stage, preset, sorted(views), processes),
            **pooling(recipe, preset, views),
            "views": sorted(views),  # their order in the configuration changes nothing
            "split": split,
            "seed": seed,
            "processes": processes,
        }
        learning = {name: changed_keys(getattr(recipe, name)) for name in ("clip", "network", "pretraining")}
        name = stage if stage == "stage1" else preset
        return self._job(
            self.paths.log(dataset, run, name, views[0]),
            f"encoders by {name} of {dataset}",
            depends,
            stage=stage,
            preset=preset,
            views=views,
            split=split,
            seed=seed,
            device=self.config.device,
            settings=merged(learning, pretraining_runs(self.config, dataset, stage)),
            state=f"{self.paths.run(dataset, run)}pretrain/.state",
            shard_count=self._shard_count(dataset),
        )

    # ------------------------------------------------------------------------------------ evaluation

    def features(self, dataset: str, run: str, pretraining: str, view: str) -> Job:
        """The features of a view."""
        recipe, job = self.config.recipe_of(dataset), self.config.jobs.features
        return self._job(
            self.paths.features(dataset, run, pretraining, view),
            f"features of {dataset}",
            {"version": STAGES["features"], **self._clips(dataset, view)},
            settings={"clip": changed_keys(recipe.clip)},
            device=self.config.device,
            workers=job.workers,
            batch_size=job.batch_size,
            amp=job.amp,
            shard_count=self._shard_count(dataset),
        )

    def _clips(self, dataset: str, view: str) -> Document:
        """What an encoder sees, the data set that it was trained on, and the one whose shards are read."""
        return {
            **clip_settings(self.config.recipe_of(dataset).clip, [view], without={"predicted_blocks"}),
            "encoders of": self.config.trained_on(dataset),
            "shards of": self.config.owner_of_shards(dataset),
        }

    def evaluate_features(
        self, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str
    ) -> Job:
        """The metrics of a view by its features."""
        return self._evaluation(dataset, Cell(run, pretraining, view, protocol, split))

    def finetune(self, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str) -> Job:
        """The metrics of a protocol that trains on frames."""
        clip = changed_keys(self.config.recipe_of(dataset).clip)
        return self._evaluation(
            dataset,
            Cell(run, pretraining, view, protocol, split),
            self._clips(dataset, view),
            {"clip": clip, **protocol_runs(self.config, dataset, protocol)},
            state=f"{self.paths.run(dataset, run)}evaluation/.state",
            device=self.config.device,
            shard_count=self._shard_count(dataset),
        )

    def ensemble(self, dataset: str, run: str, pretraining: str, protocol: str, split: str) -> Job:
        """The metrics of all views together."""
        evaluation, views = self.config.recipe_of(dataset).evaluation, self.config.views_of(dataset)
        weights = {view: weight for view, weight in evaluation.ensemble.items() if view in views}
        chosen: Document = {"ensemble": weights}
        if evaluation.fuses_features(protocol):
            chosen["ensemble_views"] = evaluation.ensemble_views
        cell = Cell(run, pretraining, ENSEMBLE, protocol, split)
        return self._evaluation(dataset, cell, {"evaluation": chosen}, chosen)

    def _evaluation(
        self, dataset: str, cell: Cell, depends: Document = _NONE, more: Document = _NONE, **options: Any
    ) -> Job:
        """The metrics of a protocol; what is given is added to what all of them depend on and get."""
        evaluation, seed = self.config.recipe_of(dataset).evaluation, self.paths.seed_of(cell.run)
        kind, section = evaluation.kind(cell.protocol), evaluation.section(cell.protocol)
        read: Document = {"bootstrap": evaluation.bootstrap}
        settings = dict(read)
        if cell.view != ENSEMBLE or evaluation.fuses_features(cell.protocol):
            read[kind] = protocol_settings(section)
            settings[kind] = changed_keys(section, {"like"})
        trained = STAGES["ensemble" if cell.view == ENSEMBLE else "finetune"]
        version = trained if isinstance(section, Finetune) else version_of(kind)
        return self._job(
            self.paths.metrics(dataset, *cell),
            f"{cell.protocol} of {dataset}",
            merged({"version": version, "kind": kind, "seed": seed, "evaluation": read}, depends),
            protocol=kind,
            name=cell.protocol,
            split=cell.split,
            seed=seed,
            settings=merged(settings, more),
            **options,
        )

    def relations(self, dataset: str, run: str, pretraining: str, split: str) -> Job:
        """The relations of the classes in each view."""
        section, seed = self.config.recipe_of(dataset).evaluation.relations, self.paths.seed_of(run)
        read = {"evaluation": {"relations": values_of(section)}}
        return self._job(
            self.paths.relations(dataset, run, pretraining, split),
            f"relations of {dataset}",
            {"version": STAGES["relations"], **read, "seed": seed},
            seed=seed,
            settings={"relations": changed_keys(section)},
        )

    def neighbours(self, dataset: str, run: str, pretraining: str, split: str) -> Job:
        """How alike the videos of a class are in each view."""
        seed, path = self.paths.seed_of(run), self.paths.neighbours(dataset, run, pretraining, split)
        depends = {"version": STAGES["neighbours"], "seed": seed}
        return self._job(path, f"neighbours of {dataset}", depends, seed=seed)

    def frame_size(self, dataset: str, split: str) -> Job:
        """What follows from the size of the frames alone."""
        path, depends = self.paths.frame_size(dataset, split), {"version": STAGES["frame_size"]}
        view, shards = self.config.views_of(dataset)[0], self._shard_count(dataset)
        return self._job(path, f"frame sizes of {dataset}", depends, view=view, shard_count=shards)

    # ------------------------------------------------------------------------------ tables and pages

    def summary(self, dataset: str) -> Job:
        """All metrics of a data set, and the setting in which published figures can be compared with them."""
        cells = cells_of(self.paths, dataset, self.lists.splits(dataset))
        more = {"seen": self.lists.seen(dataset), "encoders": self.paths.trainings(dataset)}
        return self._summary(self.paths.summary(dataset), dataset, cells, **more)

    def paper_cells(self, dataset: str) -> Job:
        """The cells of the paper's table that belong to a data set."""
        cells = paper_cells(self.paths, dataset, self.lists.splits(dataset))
        return self._summary(f"{self.paths.dataset(dataset)}/paper.json", dataset, cells)

    def _summary(self, path: str, dataset: str, cells: Iterable[Cell], **options: Any) -> Job:
        setting = setting_of(self.config, dataset).model_dump(mode="json", exclude_defaults=True)
        metrics = sorted(cell.name for cell in cells)
        depends = {"version": STAGES["summary"], "setting": setting, "metrics": metrics}
        return self._job(path, f"summary of {dataset}", depends, setting=setting, **options)

    def reproduce_paper(self) -> Job:
        """The paper's table."""
        return Job(("paper.json",), {"version": STAGES["summary"], "datasets": list(self.config.paper)})

    def compare(self, dataset: str, ablation: str) -> Job:
        """The table of an ablation."""
        metrics = sorted(cell.name for cell in self.ablations.cells(ablation))
        return self._job(
            f"{self.paths.dataset(dataset)}/ablation_{ablation}.json",
            f"ablation {ablation}",
            {"version": STAGES["ablation"], "metrics": metrics},
            metrics=self.ablations.metrics(ablation),
            relations=self.ablations.relations(ablation),
            neighbours=self.ablations.neighbours(ablation),
            sizes=self.ablations.frame_sizes(ablation),
            seen=self.ablations.seen(ablation),
        )

    def curves(self, dataset: str, ablation: str) -> Job:
        """The figure of an ablation's trainings."""
        path, logs = f"{self.paths.dataset(dataset)}/ablation_{ablation}.svg", self.ablations.logs(ablation)
        named = [os.path.relpath(log, self.config.results) for log in logs]
        depends = {"version": STAGES["curves"], "logs": named}
        return self._job(path, f"curves of {ablation}", depends, logs=logs)

    def page(self, dataset: str) -> Job:
        """The report: all of the recipe that any result of a data set depends on."""
        section, views = self.config.datasets[dataset], self.config.views_of(dataset)
        settings = {
            "kind": section.kind,
            "recipe_name": section.recipe,
            "recipe": shown_in_report(self.config.recipe_of(dataset), views),
            "seed": self.config.seed,
        }
        return self._job(
            f"{self.paths.dataset(dataset)}/report.html",
            f"page of {dataset}",
            {"version": STAGES["report"], **settings},
            views=views,
            title=dataset,
            encoders=self.paths.trainings(dataset),
            shard_count=self._shard_count(dataset),
            settings={**settings, "device": self.config.device},
        )

    def export(self, dataset: str, pretraining: str) -> Job:
        """Encoders for others."""
        path, depends = f"{self.paths.dataset(dataset)}/export/{pretraining}", {"version": STAGES["export"]}
        shards = self._shard_count(dataset)
        return self._job(path, f"export of {dataset}", depends, dataset=dataset, shard_count=shards)
