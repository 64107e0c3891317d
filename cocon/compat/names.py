"""Former names of commands, options, classes and modules. They still work, with a warning."""

import sys
import warnings
from collections.abc import Callable, Sequence
from importlib import import_module
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from pkgutil import resolve_name
from types import ModuleType
from typing import Any

COMMANDS = {
    "linear": ["evaluate", "--protocol", "linear"],
    "retrieval": ["evaluate", "--protocol", "retrieval"],
}
"""Former commands of ``cocon``, with the arguments that replace them."""

OPTIONS = {("finetune", "--preset"): "--protocol"}
"""The current name of each renamed option, by command and former name."""

NAMES = {
    "cocon.datasets.labels": {
        "check_one_label": "cocon.datasets.labels.rows.check_one_label",
        "combined_labels": "cocon.datasets.labels.cells.combined_labels",
        "doubtful_labels": "cocon.datasets.labels.doubts.doubtful_labels",
    },
    "cocon.timelines.classifier.classifier": {"InstantClassifier": "StepClassifier"},
    "cocon.timelines.features.components": {"Instants": "StepFeatures"},
    "cocon.evaluation.summary": {
        "format_cells": "cocon.evaluation.summary_text.format_cells",
        "format_summary": "cocon.evaluation.summary_text.format_summary",
        "notes_of_training": "cocon.evaluation.training_notes.notes_of_training",
        "notes_on": "cocon.evaluation.training_notes.notes_on",
        "read_lines": "cocon.evaluation.training_notes.read_lines",
    },
    "cocon.losses.clip_vectors": {"Clips": "ClipVectors"},
    "cocon.models.encoder": {"Encoder": "EncoderNetwork"},
    "cocon.registry.pretrainings": {"Pretraining": "PretrainingMethod"},
    "cocon.video": {"Video": "VideoReader"},
    "view_extractors.base": {"Network": "SharedNetwork"},
}
"""Renamed classes and functions by module, as former name and current name; a moved one's is in full."""

MODULES = {
    "cocon.assets": "cocon.files.assets",
    "cocon.backends": "cocon.registry.backends",
    "cocon.classifiers.timelines": "cocon.timelines.classifier",
    "cocon.classifiers.timelines.matching": "cocon.timelines.evaluation.matching",
    "cocon.classifiers.timelines.transitions": "cocon.timelines.compat.transitions",
    "cocon.boundary": "cocon.machine.exit_status",
    "cocon.compat.timelines": "cocon.timelines.compat",
    "cocon.compat.timelines.classifier": "cocon.timelines.compat.classifier",
    "cocon.compat.timelines.decoding": "cocon.timelines.compat.decoding",
    "cocon.compat.timelines.transitions": "cocon.timelines.compat.transitions",
    "cocon.compat.defaults": "cocon.config.compat.defaults",
    "cocon.compat.marks": "cocon.config.compat.defaults",
    "cocon.config.compat.marks": "cocon.config.compat.defaults",
    "cocon.compat.records": "cocon.workflow.compat.records",
    "cocon.compat.releases": "cocon.config.compat.releases",
    "cocon.compat.rules": "cocon.wiring.patches.rule_names",
    "cocon.workflow.compat.rules": "cocon.wiring.patches.rule_names",
    "cocon.workflow.cluster": "cocon.wiring.patches.cluster",
    "cocon.config.config_files": "cocon.config.load",
    "cocon.config.defaults": "cocon.config.compat.defaults",
    "cocon.config.json_schema": "cocon.config.manual",
    "cocon.config.selection": "cocon.config.keys_read",
    "cocon.data.batches": "cocon.data.loader",
    "cocon.data.cache": "cocon.data.clips",
    "cocon.data.colour": "cocon.data.augmentation",
    "cocon.data.crops": "cocon.data.clips",
    "cocon.data.network_input": "cocon.data.augmentation",
    "cocon.data.sampling": "cocon.data.clips",
    "cocon.data.selection": "cocon.data.training_videos",
    "cocon.datasets.archives": "cocon.datasets.public.archives",
    "cocon.datasets.availability": "cocon.datasets.findings",
    "cocon.datasets.checks": "cocon.datasets.findings",
    "cocon.datasets.copies": "cocon.datasets.own.copies",
    "cocon.datasets.folder": "cocon.datasets.own.folder",
    "cocon.datasets.folder_table": "cocon.datasets.own.folder_table",
    "cocon.datasets.folds": "cocon.datasets.splits",
    "cocon.datasets.get": "cocon.datasets.public.get",
    "cocon.datasets.hmdb51": "cocon.datasets.public.hmdb51",
    "cocon.datasets.kinetics400": "cocon.datasets.public.kinetics400",
    "cocon.datasets.likely_files": "cocon.datasets.own.likely_files",
    "cocon.datasets.ranges": "cocon.datasets.own.ranges",
    "cocon.datasets.recordings": "cocon.datasets.own.recordings",
    "cocon.datasets.scenes": "cocon.datasets.own.scenes",
    "cocon.datasets.source": "cocon.datasets.published",
    "cocon.datasets.ucf101": "cocon.datasets.public.ucf101",
    "cocon.datasets.unlabelled": "cocon.datasets.own.unlabelled",
    "cocon.datasets.untrimmed": "cocon.timelines.recordings",
    "cocon.datasets.untrimmed.background": "cocon.timelines.recordings.background",
    "cocon.datasets.untrimmed.budget": "cocon.timelines.recordings.budget",
    "cocon.datasets.untrimmed.events": "cocon.timelines.recordings.events",
    "cocon.datasets.untrimmed.listing": "cocon.timelines.recordings.listing",
    "cocon.datasets.untrimmed.pieces": "cocon.datasets.chunks",
    "cocon.datasets.own.untrimmed": "cocon.timelines.recordings",
    "cocon.datasets.own.untrimmed.pieces": "cocon.datasets.chunks",
    "cocon.datasets.untrimmed.recording": "cocon.timelines.recordings.recording",
    "cocon.datasets.untrimmed.rows": "cocon.timelines.recordings.rows",
    "cocon.datasets.untrimmed.unmarked": "cocon.timelines.recordings.unmarked",
    "cocon.datasets.video_facts": "cocon.datasets.check",
    "cocon.distributed": "cocon.machine.distributed",
    "cocon.download": "cocon.files.download",
    "cocon.encoders": "cocon.registry.encoders",
    "cocon.evaluation.ablation_table": "cocon.evaluation.ablation",
    "cocon.evaluation.classifier_file": "cocon.evaluation.classifier",
    "cocon.evaluation.classifier_trainer": "cocon.evaluation.finetune",
    "cocon.evaluation.compared": "cocon.evaluation.metrics",
    "cocon.evaluation.costs": "cocon.classifiers.costs",
    "cocon.evaluation.encode": "cocon.features.clips.encode",
    "cocon.evaluation.features": "cocon.features.clips.table",
    "cocon.evaluation.frame_size": "cocon.evaluation.linear",
    "cocon.evaluation.frozen": "cocon.features.clips.frozen",
    "cocon.evaluation.neighbours": "cocon.evaluation.relations",
    "cocon.evaluation.predict": "cocon.evaluation.classifier",
    "cocon.evaluation.published": "cocon.evaluation.paper",
    "cocon.evaluation.reuse": "cocon.features.clips.reuse",
    "cocon.evaluation.ridge": "cocon.classifiers.clips.ridge",
    "cocon.evaluation.scaling": "cocon.classifiers.clips.scaling",
    "cocon.evaluation.score_file": "cocon.evaluation.scores",
    "cocon.evaluation.selection": "cocon.features.clips.selection",
    "cocon.evaluation.self_training": "cocon.classifiers.clips.self_training",
    "cocon.evaluation.skeleton": "cocon.features.skeleton",
    "cocon.evaluation.splits": "cocon.datasets.labelled_split",
    "cocon.evaluation.view_choice": "cocon.classifiers.clips.view_choice",
    "cocon.evaluation.weighting": "cocon.classifiers.clips.weighting",
    "cocon.evaluation.windows": "cocon.features.clips.encode",
    "cocon.events": "cocon.timelines.classifier",
    "cocon.events.annotated": "cocon.timelines.classifier.annotated",
    "cocon.events.classifier": "cocon.timelines.classifier.classifier",
    "cocon.events.decoding": "cocon.timelines.classifier.decoding",
    "cocon.events.encode": "cocon.timelines.features.encode",
    "cocon.events.evaluation": "cocon.timelines.evaluation.result",
    "cocon.events.files": "cocon.timelines.classifier.files",
    "cocon.events.fit": "cocon.timelines.classifier.fit",
    "cocon.events.instants": "cocon.timelines.features.components",
    "cocon.events.intervals": "cocon.timelines.classifier.intervals",
    "cocon.events.metrics": "cocon.timelines.evaluation.metrics",
    "cocon.events.silhouette": "cocon.timelines.features.silhouette",
    "cocon.events.summary": "cocon.timelines.evaluation.summary",
    "cocon.events.tracks": "cocon.timelines.features.tracks",
    "cocon.events.train": "cocon.timelines.evaluation.protocol",
    "cocon.events.tuning": "cocon.timelines.classifier.tuning",
    "cocon.export.encoder": "cocon.inference.encoder",
    "cocon.former_names": "cocon.compat.names",
    "cocon.inference.card": "cocon.inference.saved_model.card",
    "cocon.inference.config": "cocon.inference.saved_model.config",
    "cocon.inference.extraction": "cocon.inference.views.extraction",
    "cocon.inference.features": "cocon.inference.views.features",
    "cocon.inference.kept_pieces": "cocon.inference.views.kept_chunks",
    "cocon.inference.views.kept_pieces": "cocon.inference.views.kept_chunks",
    "cocon.inference.model": "cocon.inference.saved_model.load",
    "cocon.inference.model_copy": "cocon.inference.saved_model.copy",
    "cocon.inference.progress": "cocon.text.progress",
    "cocon.inference.published": "cocon.inference.views.published",
    "cocon.inference.result": "cocon.inference.outputs.result",
    "cocon.inference.results": "cocon.inference.outputs.results",
    "cocon.inference.resume": "cocon.inference.outputs.resume",
    "cocon.inference.scores": "cocon.timelines.prediction.scores",
    "cocon.inference.scores_file": "cocon.inference.outputs.scores_file",
    "cocon.inference.search": "cocon.inference.retrieval.search",
    "cocon.inference.search_file": "cocon.inference.retrieval.in_file",
    "cocon.inference.search_hits": "cocon.inference.retrieval.hits",
    "cocon.inference.search_index": "cocon.inference.retrieval.index",
    "cocon.inference.search_project": "cocon.inference.retrieval.in_project",
    "cocon.inference.search_query": "cocon.inference.retrieval.query",
    "cocon.inference.text": "cocon.features.text",
    "cocon.inference.timeline_files": "cocon.inference.outputs.timeline_files",
    "cocon.inference.times": "cocon.inference.views.times",
    "cocon.inference.worker": "cocon.inference.views.worker",
    "cocon.inference.write": "cocon.inference.saved_model.write",
    "cocon.labelling.table": "cocon.datasets.own.label_table",
    "cocon.loading": "cocon.files.checked",
    "cocon.locks": "cocon.files.locks",
    "cocon.losses.cross_entropy": "cocon.losses.cpc",
    "cocon.messages": "cocon.text.messages",
    "cocon.model": "cocon.inference",
    "cocon.model.timeline": "cocon.inference.timeline",
    "cocon.models.predictor": "cocon.models.network",
    "cocon.patterns": "cocon.text.brace_paths",
    "cocon.planning.report": "cocon.planning.document",
    "cocon.pretrainings": "cocon.registry.pretrainings",
    "cocon.protocols": "cocon.registry.protocols",
    "cocon.renderer.progress": "cocon.text.progress",
    "cocon.report.heatmap": "cocon.report.charts",
    "cocon.shards.dct": "cocon.compat.dct",
    "cocon.shards.file_state": "cocon.shards.format",
    "cocon.shards.header": "cocon.shards.format",
    "cocon.shards.heatmaps": "cocon.shards.codecs",
    "cocon.shards.parameters": "cocon.shards.compare",
    "cocon.shards.sparse": "cocon.shards.assemble",
    "cocon.shards.spool": "cocon.shards.assemble",
    "cocon.shards.verify": "cocon.shards.reader",
    "cocon.tables": "cocon.text.tables",
    "cocon.terminal": "cocon.text.terminal",
    "cocon.timelines.marking.coverage": "cocon.labelling.events.coverage",
    "cocon.timelines.marking.excerpts": "cocon.labelling.events.excerpts",
    "cocon.timelines.marking.marking_page": "cocon.labelling.events.marking_page",
    "cocon.timelines.marking.playback": "cocon.labelling.events.playback",
    "cocon.tracks": "cocon.video.tracks",
    "cocon.training.best": "cocon.training.state",
    "cocon.training.checkpoint": "cocon.training.network_file",
    "cocon.training.context": "cocon.training.loop",
    "cocon.training.divergence": "cocon.training.step_values",
    "cocon.training.pretrain_job": "cocon.training.pretrain",
    "cocon.training.saving": "cocon.training.state",
    "cocon.training.settings": "cocon.training.pretrain",
    "cocon.transfer": "cocon.machine.host_to_device",
    "cocon.video.times": "cocon.video.decoder",
    "cocon.views": "cocon.registry.views",
    "cocon.weights": "cocon.files.weights",
    "cocon.words": "cocon.text.words",
    "cocon.workers": "cocon.machine.workers",
    "cocon.workflow.former": "cocon.workflow.compat.records",
    "cocon.workflow.ignored": "cocon.config.ignored",
    "cocon.workflow.paper": "cocon.workflow.stages.evaluated",
    "cocon.workflow.paths": "cocon.workflow.project",
    "cocon.workflow.ablations": "cocon.workflow.stages.ablations",
    "cocon.workflow.backend_check": "cocon.workflow.checks.backend_check",
    "cocon.workflow.backend_choice": "cocon.workflow.setup.backend_choice",
    "cocon.workflow.backups": "cocon.workflow.records.backups",
    "cocon.workflow.chooser": "cocon.workflow.setup.chooser",
    "cocon.workflow.downloads": "cocon.workflow.stages.downloads",
    "cocon.workflow.encoders": "cocon.workflow.stages.encoders",
    "cocon.workflow.evaluated": "cocon.workflow.stages.evaluated",
    "cocon.workflow.evaluation": "cocon.workflow.stages.evaluation",
    "cocon.workflow.extraction": "cocon.workflow.stages.extraction",
    "cocon.workflow.fit": "cocon.workflow.setup.fit",
    "cocon.workflow.form_jobs": "cocon.workflow.stages.form_jobs",
    "cocon.workflow.given_encoders": "cocon.workflow.stages.given_encoders",
    "cocon.workflow.gpu_start": "cocon.workflow.checks.gpu_start",
    "cocon.workflow.input_folders": "cocon.workflow.stages.input_folders",
    "cocon.workflow.lists": "cocon.workflow.records.lists",
    "cocon.workflow.locks": "cocon.workflow.checks.locks",
    "cocon.workflow.model": "cocon.workflow.stages.model",
    "cocon.workflow.new_project": "cocon.workflow.setup.new_project",
    "cocon.workflow.new_settings": "cocon.workflow.setup.new_settings",
    "cocon.workflow.observed": "cocon.workflow.stages.observed",
    "cocon.workflow.one_pass": "cocon.workflow.stages.one_pass",
    "cocon.workflow.paper_differences": "cocon.evaluation.paper_differences",
    "cocon.workflow.prerequisites": "cocon.workflow.checks.prerequisites",
    "cocon.workflow.readings": "cocon.workflow.stages.readings",
    "cocon.workflow.recipe_choice": "cocon.workflow.setup.recipe_choice",
    "cocon.workflow.resources": "cocon.workflow.stages.resources",
    "cocon.workflow.rounds": "cocon.workflow.records.rounds",
    "cocon.workflow.shared_paths": "cocon.workflow.stages.shared_paths",
    "cocon.workflow.subjects": "cocon.datasets.own.subjects",
    "cocon.workflow.tables": "cocon.workflow.stages.tables",
    "cocon.workflow.training_data": "cocon.workflow.stages.training_data",
    "cocon.workflow.trial": "cocon.workflow.checks.trial",
    "cocon.workflow.wildcards": "cocon.workflow.stages.wildcards",
    "view_extractors.arguments": "view_extractors.registry",
    "view_extractors.flow.storing": "view_extractors.flow.base",
    "view_extractors.flow.tvl1.iteration": "view_extractors.flow.tvl1.loops",
    "view_extractors.flow.tvl1.queue": "view_extractors.flow.tvl1.on_gpu",
    "view_extractors.flow.tvl1.warping": "view_extractors.flow.tvl1.loops",
    "view_extractors.networks.tflite_operators": "view_extractors.networks.tflite",
    "view_extractors.networks.weights": "cocon.files.weights",
    "view_extractors.pipeline.console": "view_extractors.pipeline.progress",
    "view_extractors.pipeline.costs": "view_extractors.pipeline.estimate",
    "view_extractors.pipeline.gpu_memory": "view_extractors.pipeline.stages",
    "view_extractors.pipeline.inputs": "view_extractors.pipeline.run",
    "view_extractors.pipeline.overview": "view_extractors.cli",
    "view_extractors.pipeline.rendered": "view_extractors.pipeline.estimate",
    "view_extractors.pipeline.threads": "view_extractors.pipeline.stages",
    "view_extractors.pipeline.work_item": "view_extractors.pipeline.stages",
    "view_extractors.run": "view_extractors.pipeline.run",
    "view_extractors.scoring.several": "view_extractors.scoring.score",
    "view_extractors.scoring.truth": "view_extractors.scoring.score",
}
"""The current name of each moved module, by its former name."""


def in_module(module: str) -> Callable[[str], Any]:
    """Return a module-level ``__getattr__`` that resolves the former names listed in :data:`NAMES`."""

    def find(name: str) -> Any:
        if name not in NAMES[module]:
            raise AttributeError(f"module '{module}' has no attribute '{name}'")
        successor = NAMES[module][name]
        current_name = successor if "." in successor else f"{module}.{successor}"
        warnings.warn(f"{module}.{name} is the former name of {current_name}", FutureWarning, stacklevel=2)
        return resolve_name(current_name)

    return find


class FormerModules(MetaPathFinder, Loader):
    """Finds the modules of :data:`MODULES` by their former names; an entry of ``sys.meta_path``."""

    def find_spec(self, fullname: str, path: object = None, target: object = None) -> ModuleSpec | None:
        """Return a module specification for a former name, and None for any other."""
        return ModuleSpec(fullname, self) if fullname in MODULES else None

    def exec_module(self, module: ModuleType) -> None:
        """Warn, and register the current module under its former name."""
        name = module.__name__
        current_name = MODULES[module.__name__]
        warnings.warn(f"{name} is the former name of {current_name}", FutureWarning, stacklevel=2)
        sys.modules[name] = import_module(current_name)


def typed_today(arguments: Sequence[str]) -> tuple[list[str], list[str]]:
    """Replace the former names in a command line. Return the new arguments and a note per replacement."""
    updated = list(arguments)
    notes = []
    position = next((i for i, word in enumerate(updated) if not word.startswith("-")), len(updated))
    command = updated[position] if updated[position:] else ""
    if command in COMMANDS:
        updated[position : position + 1] = COMMANDS[command]
        notes.append(f"`cocon {command}` is called `cocon {' '.join(COMMANDS[command])}`")
    for i, word in enumerate(updated):
        name, equals, value = word.partition("=")
        if successor := OPTIONS.get((command, name)):
            updated[i] = successor + equals + value
            notes.append(f"the option {name} of `cocon {command}` is called {successor}")
    return updated, notes
