"""Supervised training: fine-tunes the whole network, or trains a linear layer on a frozen one.

The protocols (CoCon's own, section 4 of the paper, those of DPC, MemDPC and CoCLR, and one for few videos)
differ in their settings only, see docs/evaluation.md.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from cocon.config import flat, merged
from cocon.config.keys_read import clip_settings, defaults_of, probe_settings, training_settings
from cocon.config.schema import Clip, Finetune
from cocon.data.cropping import check_crop, crop_size
from cocon.data.framing import shards_of_box
from cocon.data.signal_clips import open_view
from cocon.data.training_videos import steps_per_epoch
from cocon.datasets.few_labels import with_labels
from cocon.datasets.manifest import VALIDATION, Video, dataset_name, read_manifest, videos_of
from cocon.errors import ConfigError
from cocon.evaluation.classifier import ClassifierInfo, class_probabilities, save_classifier
from cocon.evaluation.convergence import CONVERGED, has_converged
from cocon.evaluation.finetuned import evaluate_classifier
from cocon.evaluation.labelled_clips import LabelledClip, LabelledClips, augment_clips
from cocon.evaluation.metrics import Result, Task
from cocon.evaluation.probe_head import refit_head, start_from_probe
from cocon.evaluation.settings import FinetuneSettings
from cocon.features.clips.encode import usable_videos
from cocon.files import check_output, fingerprint, sha256_of
from cocon.machine.threads import divided_threads
from cocon.models.classifier import Classifier
from cocon.models.foreign import clip_for
from cocon.registry.protocols import PROTOCOLS
from cocon.shards import ShardSet
from cocon.shards.compare import common_parameters, read_with
from cocon.training.devices import World
from cocon.training.log import Reporter, Row, finish_log
from cocon.training.loggers import Loggers, Run, run_name
from cocon.training.loop import Loop, RunContext
from cocon.training.muon import Muon
from cocon.training.network_file import load_network, normalisations
from cocon.training.parameter_groups import parameter_groups
from cocon.training.schedule import Schedule, depends_on_length
from cocon.training.seeds import derived_seed
from cocon.training.source_code import training_code
from cocon.training.state import RunState
from cocon.training.step_values import StepValues
from cocon.training.switches import Switches
from cocon.versions import STAGES

#: The validation videos are classified at most so often, and always after the last epoch.
_POINTS_OF_CURVE = 20
_LEAST_PROBABILITY = 1e-30  # its logarithm is finite in float32


class ClassifierTrainer(Loop[LabelledClip]):
    """Trains a classifier; the loop itself is :class:`Loop`.

    Args:
        context: The device, seed, state and loggers of the run, which has a single process.
        classifier: Maps x_BNCKHW to logits (B, classes). It is on its device, and is trained in place.
        clips: Training clips.
        settings: Optimiser and schedule.
        section: Name of these settings below ``evaluation``, for hints.
        balanced: Whether every class weighs the same in the loss, instead of every clip.
        validation: The class number of each video of the validation curve, which changes no weight.
    """

    def __init__(
        self,
        context: RunContext,
        classifier: Classifier,
        clips: LabelledClips,
        settings: Finetune,
        *,
        section: str,
        balanced: bool = False,
        validation: Mapping[str, int] | None = None,
    ) -> None:
        self.classifier = classifier
        self.validation = validation or {}
        self.clips = clips
        self.labelling = settings
        batch_size = min(settings.batch_size, len(clips))
        device = context.world.device
        self._weights_C = None
        if balanced:
            sizes_C = torch.bincount(torch.tensor(list(clips.labels.values())))
            mean_size = len(clips) / sizes_C.count_nonzero()
            self._weights_C = (mean_size / sizes_C.clamp(min=1)).to(device)
        switches = Switches.of(settings, device)
        switches.apply(classifier, device)
        switches.compile(classifier)
        steps = steps_per_epoch(len(clips), batch_size, accumulate=settings.accumulate)
        super().__init__(
            context,
            classifier,
            clips,
            settings=settings,
            section=f"evaluation.{section}",
            schedule=Schedule(
                settings.schedule,
                settings.learning_rate,
                settings.whole_epochs(steps),
                warmup_epochs=settings.warmup(steps),
                milestones=settings.milestones,
            ),
            batch_size=batch_size,
            accumulate=settings.accumulate,
        )

    def threads(self) -> AbstractContextManager[None]:
        """Return a context in which small operations get one thread, while another loads the next batch."""
        clip = self.clips.clip
        pixels = self.batch_size * clip.frames * crop_size(clip, self.clips.view) ** 2
        return divided_threads(self.world.device, pixels)

    def make_optimiser(self) -> torch.optim.Optimizer:
        """Build the optimiser, with a parameter group for each learning rate.

        The first group has the scheduled learning rate.
        """
        settings = self.labelling
        backbone_factors = dict.fromkeys(self.classifier.backbone(), settings.backbone_rate)
        groups = parameter_groups(self.classifier, backbone_factors)
        rate = settings.learning_rate
        decay = settings.weight_decay
        if settings.optimiser == "muon":
            return Muon(groups, rate, decay)
        fused = self.switches.fused or None
        if settings.optimiser == "sgd":
            return torch.optim.SGD(
                groups, lr=rate, momentum=settings.momentum, weight_decay=decay, fused=fused
            )
        return torch.optim.Adam(groups, lr=rate, weight_decay=decay, fused=fused)

    def training_step(self, batches: list[LabelledClip]) -> StepValues:
        """Take one step of the optimiser, and return the loss and the accuracy."""
        self.optimiser.zero_grad()
        values = []
        for part in self.parts_of(batches):
            with self.accumulating(part):
                values.append(self.compute_loss(part.batches[0], part.number))
                self.backward(values[-1]["loss"], part)
        return self.update_weights(values, batches)

    def compute_loss(self, batch: LabelledClip, number: int) -> dict[str, Tensor]:
        """Return the cross-entropy and the accuracy on a batch of augmented training clips."""
        device = self.world.device
        self.seed_globally("classifier", self.epoch, number)  # the dropout
        generator = self.generator_for("labelled clips", self.epoch, number)
        x_u8_BTCHW = batch.frames.to(device, non_blocking=True)
        x_BNCKHW = augment_clips(
            x_u8_BTCHW,
            self.clips.view,
            self.clips.clip,
            self.labelling.jitter,
            generator,
            self.classifier.mirror,
            as_authors=self.classifier.as_authors,
        )
        labels_B = torch.as_tensor(batch.label).to(device, non_blocking=True)
        with self.autocast():
            logits_BC = self.model(x_BNCKHW)
        accuracy = (logits_BC.argmax(1) == labels_B).float().mean()
        smoothing = self.labelling.label_smoothing
        if self._weights_C is None:
            loss = F.cross_entropy(logits_BC.float(), labels_B, label_smoothing=smoothing)
        else:
            # torch's own `weight` is normalised per batch, and most batches lack the rare class.
            losses_B = F.cross_entropy(
                logits_BC.float(), labels_B, label_smoothing=smoothing, reduction="none"
            )
            loss = (self._weights_C[labels_B] * losses_B).mean()
        return {"loss": loss, "accuracy/train": accuracy}

    def evaluate(self) -> Row:
        """Return the loss and the accuracy on the validation videos, if they are due in this epoch."""
        epochs_left = self.epochs - self.epoch - 1
        if not self.validation or epochs_left % math.ceil(self.epochs / _POINTS_OF_CURVE):
            return {}
        probabilities_NC = class_probabilities(
            self.classifier,
            self.clips.shards,
            list(self.validation),
            self.clips.clip,
            device=self.world.device,
            batch_size=self.batch_size,
            workers=self.labelling.workers,
        )
        labels_N = np.array(list(self.validation.values()))
        of_true_class_N = probabilities_NC[np.arange(len(labels_N)), labels_N]
        return {
            "validation/loss": -float(np.log(of_true_class_N.clip(min=_LEAST_PROBABILITY)).mean()),
            "validation/accuracy": float((probabilities_NC.argmax(1) == labels_N).mean()),
        }


@dataclass(frozen=True)
class FinetuneJob:
    """The arguments of ``cocon finetune``.

    Attributes:
        manifest: The table of videos.
        shards: Folder with one folder of shards per view.
        view: The view to train and test on.
        checkpoint: The encoder to start from.
        split: Name of the split.
        output: The ``.json`` of metrics. Scores (.npz), log (.log.jsonl) and classifier (.safetensors) get
            its name.
        state: Folder for the states of unfinished runs.
        settings: The settings of the protocol and the clip.
        seed: The seed of everything random.
        protocol: Selects the section of the settings.
        name: Name of the row in the table; empty: the protocol.
        shard_count: Shards of the view; None: all that are there.
        validation_role: The role that the videos of the validation curve have in the manifest.
    """

    manifest: Path
    shards: Path
    view: str
    checkpoint: Path
    split: str
    output: Path
    state: Path
    settings: FinetuneSettings
    seed: int
    protocol: str = "finetune"
    name: str = ""
    shard_count: int | None = None
    validation_role: str = VALIDATION

    @property
    def row(self) -> str:
        """Name of the row in the table."""
        return self.name or self.protocol

    @property
    def section(self) -> Finetune:
        """The settings of the protocol."""
        section = self.settings.of(self.protocol)
        assert isinstance(section, Finetune), self.protocol
        return section


def finetune(job: FinetuneJob, device: torch.device) -> Result:
    """Train a classifier and test it; raises as :func:`train_classifier` and ``evaluate_classifier`` do."""
    for suffix in (".json", ".npz"):
        check_output(job.output.with_suffix(suffix))
    with _trained(job, device) as classifier:
        return evaluate_classifier(
            classifier,
            manifest=job.manifest,
            shards=job.shards,
            shard_count=job.shard_count,
            view=job.view,
            split=job.split,
            settings=job.section,
            output=job.output,
            device=device,
        )


def train_classifier(job: FinetuneJob, device: torch.device) -> Path:
    """Train a classifier, write it and its log, and return its file. The same call resumes a stopped run.

    Raises:
        CheckpointError: The encoder is missing, something else or of another view.
        ConfigError: Frames are smaller than the crop.
        DatasetError: Too few videos or classes, see `Split.available`.
        OutputError: A result could not be written in the end.
        ShardError: The shards are missing or damaged, or hold other videos than the manifest.
        TrainingInterruptedError: After a signal, with the state saved.
        TrainingDivergedError: The loss is not finite.
        CoConError: Another process is training the same run.
    """
    with _trained(job, device) as classifier:
        return classifier


@contextmanager
def _trained(job: FinetuneJob, device: torch.device) -> Iterator[Path]:
    """Yield the file of the trained classifier. The checkpoints stay unless the block succeeds."""
    settings = job.section
    balanced = job.settings.balance_classes
    output = job.output.with_suffix(".safetensors")
    log = job.output.with_suffix(".log.jsonl")
    check_output(output)
    check_output(log)
    network, info = load_network(job.checkpoint, view=job.view)
    clip = clip_for(network.encoder, job.settings.clip or info.clip)
    shards = open_view(job.shards, job.view, job.shard_count)
    videos = read_manifest(job.manifest)
    shards.check_videos(videos)
    videos, split = with_labels(videos, job.split, job.settings.labels, job.seed)
    train, test = split.available(set(usable_videos(shards, [*split.train, *split.test])))
    infos = shards.videos
    for video in test:  # frames smaller than the crop are refused before training starts
        check_crop(infos[video].height, infos[video].width, clip, shards.view)

    task = Task(dataset_name(job.manifest), info.pretraining, job.view, job.row, job.split, job.seed)
    labels = {video: split.train[video] for video in train}
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(derived_seed(job.seed, "classifier", job.view))
        classifier = Classifier(
            network,
            len(split.classes),
            settings.dropout,
            head=settings.head,
            inner_stages=clip.pooling == "inner",
            frozen=settings.backbone_rate == 0,
            mirror=job.settings.mirror,
            as_authors=settings.as_authors,
        ).to(device)
        cache_bytes = settings.cache_megabytes * 2**20
        clips = LabelledClips(
            shards, labels, clip, seed=job.seed, cache_bytes=cache_bytes, as_authors=classifier.as_authors
        )
        if settings.head == "probe":
            Switches.of(settings, device).apply(classifier, device)  # they hold for its loader too
            start_from_probe(classifier, clips, shards, settings, device, balanced=balanced)
    # A stored description that lacks a key was trained with this value of it.
    unrecorded = training_settings(type(settings)())
    state = RunState(
        job.state,
        _description(job, clip, shards, labels, split.classes),
        settings.keep_checkpoints,
        defaults_of() | flat(unrecorded, "finetune."),
        extendable=[] if depends_on_length(settings.schedule, settings.milestones) else ["finetune"],
        code=training_code("finetune", [network.settings]),
        in_float32=settings.amp == "off",
    )
    with state.locked():
        reporter = Reporter(f"{job.row} {info.pretraining} {job.view} split {job.split}")
        run = Run(run_name(reporter.name, job.manifest, log, job.seed), state.key, log, state.description)
        context = RunContext(World(device), job.seed, state, reporter, Loggers(run, settings.loggers))
        validation = _validation_labels(job, videos, split.classes, shards, clip)
        trainer = ClassifierTrainer(
            context,
            classifier,
            clips,
            settings,
            section=job.protocol,
            balanced=balanced,
            validation=validation,
        )
        rows = trainer.fit()
        if settings.head == "probe" and settings.refit:
            groups = {video.id: video.group for video in videos}
            refit_head(classifier, clips, shards, settings, device, groups)
        rows[-1][CONVERGED] = has_converged(settings, rows[-1]["accuracy/train"], labels.values())
        finish_log(log, rows)
        followed = common_parameters(shards_of_box(shards, clip.follows).shards) if clip.follows else {}
        trained = ClassifierInfo(
            task,
            split.classes,
            settings.head,
            info.network,
            clip,
            common_parameters(shards.shards),
            followed,
            PROTOCOLS[job.protocol].geometric,
            classifier.mirror,
            classifier.as_authors,
        )
        save_classifier(output, classifier, trained)
        yield output
        state.finish()


def _validation_labels(
    job: FinetuneJob, videos: Sequence[Video], classes: Sequence[str], shards: ShardSet, clip: Clip
) -> dict[str, int]:
    """Return the class number of each validation video that the classifier can be asked about."""
    numbers = {name: number for number, name in enumerate(classes)}
    labels = {}
    for video in videos_of(videos, job.split, job.validation_role, labelled=True):
        if video.label not in numbers or not shards.has(video.id):
            continue
        stored = shards.videos[video.id]
        with suppress(ConfigError):  # a curve is no reason to refuse the training
            check_crop(stored.height, stored.width, clip, shards.view)
            labels[video.id] = numbers[video.label]
    return labels


def _description(
    job: FinetuneJob, clip: Clip, shards: ShardSet, labels: dict[str, int], classes: tuple[str, ...]
) -> dict[str, Any]:
    """Return everything that the trained classifier depends on. The entry ``run`` names its purpose."""
    infos = shards.videos
    pooling = probe_settings(clip) if job.section.head == "probe" else {}
    return {
        "run": {
            "protocol": job.row,
            "view": job.view,
            "split": job.split,
            "from": job.checkpoint.parent.name,
        },
        "version": STAGES["finetune"],
        "finetune": {"like": job.protocol, **training_settings(job.section)},
        **merged(clip_settings(clip, [job.view], without={"predicted_blocks"}), pooling),
        **normalisations([job.view]),
        **read_with({job.view: shards.shards}),
        **({} if job.settings.mirror else {"mirror": False}),  # a stored description leaves the default out
        **({"balance_classes": True} if job.settings.balance_classes else {}),
        "seed": job.seed,
        "encoder": sha256_of(job.checkpoint),
        "data": {
            "classes": len(classes),
            "labels": fingerprint([classes, labels]),
            "content": fingerprint([[video, infos[video].crc32] for video in labels]),
        },
    }
