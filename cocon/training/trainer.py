"""The pretraining loop: networks of one or several views and a preset of the CoCon loss."""

import contextlib
import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial, reduce
from itertools import chain, islice
from time import perf_counter
from typing import Literal, cast

import torch
from torch import Tensor, nn

from cocon.config.schema import Clip, Pretraining, Stage
from cocon.data.augmentation import Augmenter, to_network_input
from cocon.data.clips import ClipDataset, Clips, Key, crop_size
from cocon.data.loader import Loader, clip_bytes, fixed_batches, number_of_workers, steps_per_epoch
from cocon.data.observed import targets_key
from cocon.data.order import RecordingRuns, recording_names
from cocon.data.training_videos import BestEpochVideos
from cocon.losses.clip_vectors import ClipQueue, module_name
from cocon.losses.cocon import CoConLoss, LossTerms
from cocon.losses.plugin import PluginTerm
from cocon.machine.distributed import alone
from cocon.machine.host_to_device import sent
from cocon.machine.threads import divided_threads, parallel_networks
from cocon.models.network import ViewNetwork
from cocon.models.plugin import has_plugins
from cocon.registry.pretrainings import TERMS
from cocon.registry.views import view_named
from cocon.training.collapse import (
    advice,
    batch_statistics,
    collapse_warning,
    collapsed_views,
    terms_at_chance,
)
from cocon.training.gradient_cache import GradientCache, Outputs, concatenate_outputs, refusal_of_caching
from cocon.training.log import GROUP_KNN, PROBE_SECONDS, UNTRAINED, Row
from cocon.training.loop import Loop, RunContext
from cocon.training.muon import Muon, put_taps_before_channels
from cocon.training.news import as_news
from cocon.training.parameter_groups import parameter_groups
from cocon.training.probe import Features, choice, curves, encoded
from cocon.training.probe_plan import ProbePlan
from cocon.training.schedule import Schedule
from cocon.training.seeds import derived_seed
from cocon.training.step import in_groups
from cocon.training.switches import Switches
from cocon.training.sync_norm import synchronised

#: default number of measurements for the best epoch
_CHOICES = 20
#: batches over which the loss at chance is averaged, where it differs between them
_CHANCE_BATCHES = 32


class ViewNetworks(nn.Module):
    """The networks of all views in one module, which DDP wraps.

    Args:
        networks: the networks by view.
        predicted_blocks: number of blocks that each predicts; 0 if the loss reads no predictions.
        queue: past clips for the loss, held here so that checkpoints include it; None: no queue.
        side_by_side: whether each encoder may run in a thread of its own; not with DDP or torch.compile.
        terms: the terms of plugins, whose weights are trained and resumed with the networks.
    """

    def __init__(
        self,
        networks: dict[str, ViewNetwork],
        predicted_blocks: int,
        queue: ClipQueue | None,
        side_by_side: bool = False,
        terms: Sequence[PluginTerm] = (),
    ) -> None:
        super().__init__()
        self.by_view = nn.ModuleDict({module_name(view): network for view, network in networks.items()})
        self.predicted_blocks = predicted_blocks
        self.queue = queue
        self.terms = nn.ModuleList(terms)
        self.side_by_side = side_by_side

    def forward(self, inputs: dict[str, Tensor]) -> dict[str, tuple[Tensor, Tensor]]:
        """Return the features z_BNDSS and the predictions p_BPDSS of each view's input x_BNCKHW."""
        networks = {view: cast(ViewNetwork, self.by_view[module_name(view)]) for view in inputs}
        if self.side_by_side:
            features = parallel_networks(
                [network.encode for network in networks.values()], [*inputs.values()]
            )
        elif _encoders_may_be_random(networks.values()):
            # All encoders draw before any aggregator, as they do with gradient caching.
            features = [networks[view](x, 0)[0] for view, x in inputs.items()]
        else:
            return {view: networks[view](x, self.predicted_blocks) for view, x in inputs.items()}
        # The aggregators run in this thread, in order: their dropout draws from one generator.
        return {
            view: (z, network.predict(z, self.predicted_blocks))
            for (view, network), z in zip(networks.items(), features, strict=True)
        }


def _encoders_may_be_random(networks: Iterable[ViewNetwork]) -> bool:
    """Return whether any encoder is a plugin's; ours have no dropout."""
    return any(network.settings.entry.part for network in networks)


def check_caching(loss: CoConLoss, stage: Stage, stage_name: str, processes: int) -> None:
    """Raise a ConfigError if a stage caches gradients on so many processes, and a term needs the batch."""
    if loss.of_batch and stage.caches_gradients(processes):
        raise refusal_of_caching(TERMS[loss.of_batch[0]].part, "calls the encoders itself", stage_name)


class Trainer(Loop[Clips]):
    """Trains the networks of one or several views; the loop itself is :class:`Loop`.

    Args:
        context: the device, seed, checkpoints and logs of the run.
        networks: the networks by view; they are trained in place.
        train: training clips.
        validation: clips for the validation loss; None: none.
        stage: batch size and learning rate.
        epochs: the number of epochs.
        settings: the section ``pretraining``.
        loss: what is minimised; both sets of clips must have as many per video as it needs.
        probed: what the online probe measures, and when; None: there is none.
        choosing: videos that choose the best epoch; None: the validation loss does.
        stage_name: the key of ``stage``, for hints.
    """

    def __init__(
        self,
        context: RunContext,
        networks: dict[str, ViewNetwork],
        train: ClipDataset,
        validation: ClipDataset | None,
        *,
        stage: Stage,
        epochs: int,
        settings: Pretraining,
        loss: CoConLoss,
        probed: ProbePlan | None = None,
        choosing: BestEpochVideos | None = None,
        stage_name: str = "stage2",
    ) -> None:
        world = context.world
        check_caching(loss, stage, stage_name, world.size)
        self.networks = networks
        self.pretraining = settings
        self.clip = train.clip
        self.train = train
        batch_bytes = stage.batch_size * clip_bytes(self.clip, networks)
        workers = number_of_workers(settings.workers, world.device, batch_bytes)
        contrasted_clips = stage.contrasted_clips(world.size)
        self.contrasted_batches = contrasted_clips // stage.batch_size  # of all processes
        is_plain_cpu = world.device.type == "cpu" and self.contrasted_batches == 1 and not settings.compile
        # Threads would draw from torch's generator in any order.
        self.side_by_side = (
            is_plain_cpu and not loss.of_batch and not _encoders_may_be_random(networks.values())
        )
        self.predicted_blocks = self.clip.predicted_blocks if loss.predicts else 0
        with torch.random.fork_rng(devices=[]):
            torch.default_generator.manual_seed(derived_seed(context.seed, "initialise terms"))
            self.terms = loss.build_plugin_terms(networks)
        module = ViewNetworks(networks, self.predicted_blocks, loss.queue, self.side_by_side, self.terms)
        module.to(world.device)
        if settings.sync_batch_norm and world.size > 1:
            synchronised(module.by_view, world.device)
            for term in self.terms:
                if term.part.name in loss.of_batch:  # the others see the rows of all processes anyway
                    synchronised(term, world.device)
        for network in networks.values():
            Switches.of(settings, world.device).apply(network, world.device)
            if self.contrasted_batches > 1 and not loss.predicts:
                # Aggregator and predictor get no gradient; DDP would wait for it. A single process leaves
                # them out too, so that its checkpoints fit the optimiser of several.
                network.aggregator.requires_grad_(False)
                network.predictor.requires_grad_(False)
        # The code of a plugin may rely on contiguous weights.
        is_layout_free = settings.channels_last_3d is None and not has_plugins(module)
        if settings.optimiser == "muon" and world.device.type == "cpu" and is_layout_free:
            put_taps_before_channels(module)
        # The accuracy of a probe takes few values, so ties occur; then the later epoch wins.
        on_a_tie: Literal["first", "last"] = "first" if choosing is None else "last"
        steps = steps_per_epoch(len(train), contrasted_clips, accumulate=stage.accumulate)
        runs = None
        if loss.recordings_per_batch:
            runs = RecordingRuns(train.video_ids, math.ceil(stage.batch_size / loss.recordings_per_batch))
        super().__init__(
            context,
            module,
            train,
            settings=settings,
            section="pretraining",
            schedule=Schedule(
                settings.schedule,
                stage.learning_rate,
                epochs,
                minimum=settings.minimum_learning_rate,
                warmup_epochs=settings.warmup(steps),
                milestones=settings.milestones,
                factor=settings.plateau_factor,
                patience=settings.plateau_patience,
            ),
            batch_size=stage.batch_size,
            accumulate=stage.accumulate,
            batches_per_loss=self.contrasted_batches // world.size,
            workers=workers,
            per_video=train.per_video,
            runs=runs,
            stage=stage_name,
            keep_best=on_a_tie if settings.result == "best" else None,
        )
        self.loss = loss
        self._loss_number = 0  # of the current loss within its epoch or its validation
        self.validation = validation
        self.augment = Augmenter(settings.augmentation, self.clip)
        self.probed = probed
        self.choosing = choosing
        self._chance: Row | None = None
        # CoCLR trains for the epochs of both stages, and mines positives only in those of the second.
        self.mines_from = settings.stage1.whole_epochs(self.steps)
        self.chooses_every = settings.best_every or math.ceil(epochs / _CHOICES)

    def make_optimiser(self) -> torch.optim.Optimizer:
        """Return the optimiser that ``pretraining.optimiser`` names."""
        if self.pretraining.optimiser == "adam":
            return super().make_optimiser()
        decay = self.settings.weight_decay, self.pretraining.decoupled_weight_decay
        return Muon(parameter_groups(self.module), self.schedule.learning_rate, *decay)

    def after_step(self) -> None:
        """Let the terms of plugins update their teachers or prototypes, alike in all processes."""
        for term in self.terms:
            self.seed_globally("after step", term.part.name, self.epoch, self.step)
            term.after_step((self._global_step() + 1) / (self.epochs * self.steps))
        super().after_step()

    def threads(self) -> contextlib.AbstractContextManager[None]:
        """Return a context that gives each view a thread, where the encoders can run side by side."""
        side = max(crop_size(self.clip, view) for view in self.networks)
        parts = len(self.networks) if self.side_by_side else 1
        return divided_threads(self.world.device, self.batch_size * self.clip.frames * side**2, parts)

    def loss_of(self, batch: Clips, number: int) -> dict[str, Tensor]:
        """Augment a batch of clips on the device, and return its loss and the terms of it."""
        inputs = self._augmented(batch, number, self.world.rank)
        return self.compute_loss(inputs | self._targets([batch]), batch.video_id)

    def backward(self, batches: Sequence[Clips], number: int, losses: int) -> dict[str, Tensor]:
        """Add the gradient of one loss to the weights; several batches are joined by gradient caching."""
        self._loss_number = number
        if len(batches) == 1:
            return super().backward(batches, number, losses)
        inputs = [
            partial(self._augmented, batch, number, position)
            for position, batch in zip(self._own_positions(), batches, strict=True)
        ]
        videos = [video for batch in batches for video in batch.video_id]
        cache = GradientCache(self.networks, inputs, self.autocast)
        outputs = cache.forward(self.predicted_blocks)
        values = _summed([self._loss_of_outputs(outputs, videos, self._targets(batches))])
        self.scaler.scale(values["loss"] / losses).backward()
        cache.backward()
        return values

    def _own_positions(self) -> range:
        """Return the positions of this process's batches among all that are contrasted together."""
        first = self.world.rank * self.batches_per_loss
        return range(first, first + self.batches_per_loss)

    def _augmented(self, batch: Clips, number: int, position: int) -> dict[str, Tensor]:
        """Seed dropout and return the augmented inputs, alike in whichever process takes this position."""
        generator = self.seeded("network", "augmentation", self.epoch, number, position)
        return self.augment.batch(self._without_targets(batch.views), self.world.device, generator)

    def _without_targets(self, tensors: dict[str, Tensor]) -> dict[str, Tensor]:
        return {key: x for key, x in tensors.items() if key in self.networks}

    def _targets(self, batches: Sequence[Clips]) -> dict[str, Tensor]:
        """Return the targets of L_measures that the batches hold, concatenated and on the device."""
        keys = [key for key in map(targets_key, self.networks) if key in batches[0].views]
        return {
            key: sent(torch.cat([batch.views[key] for batch in batches]), self.world.device) for key in keys
        }

    def compute_loss(self, inputs: dict[str, Tensor], videos: Sequence[str]) -> dict[str, Tensor]:
        """Return the loss and its terms.

        Args:
            inputs: the network inputs x_BNCKHW by view, and any targets under their :func:`targets_key`.
            videos: the ids of the B clips' videos.
        """
        return self._all_terms([self._without_targets(inputs)], videos, inputs)

    def _all_terms(
        self, batches: Iterable[dict[str, Tensor]], videos: Sequence[str], targets: dict[str, Tensor]
    ) -> dict[str, Tensor]:
        """Return one loss and its terms, from the inputs of its batches; terms of the batch allow one."""
        outputs = []
        summands = []
        for inputs in batches:
            if self.loss.reads_outputs(len(inputs)) or not self.loss.of_batch:
                with self.autocast():
                    outputs.append(self.model(inputs))
            if self.loss.of_batch:
                with self.autocast():
                    # A weight that was cast for a pass under no_grad would be reused without its gradient.
                    torch.set_autocast_cache_enabled(False)
                    summands.append(self.loss.batch_terms(inputs, videos, self._present(videos)))
        if outputs:
            summands.append(self._loss_of_outputs(concatenate_outputs(outputs), videos, targets))
        return _summed(summands)

    def _present(self, videos: Sequence[str]) -> dict[str, list[bool]]:
        """Return, for each view that a video may lack, which of these videos have it."""
        clips = self.train if self.model.training else self.validation or self.train
        return clips.present(videos) if any(view_named(view).origin for view in self.networks) else {}

    def _loss_of_outputs(
        self, outputs: Outputs, videos: Sequence[str], targets: dict[str, Tensor]
    ) -> LossTerms:
        if self.terms:  # every process computes them on the same rows, so all must draw the same numbers
            self.seed_globally("terms", self.epoch, self._loss_number)
        mining = self.epoch >= self.mines_from
        measures = {view: targets[targets_key(view)] for view in outputs if targets_key(view) in targets}
        result = self.loss(
            outputs,
            videos,
            mining=mining,
            keep=self.model.training,
            present=self._present(videos),
            measures=measures,
            recordings=recording_names(videos),
        )
        if not self.model.training:
            return result
        statistics = batch_statistics({view: z_BNDSS for view, (z_BNDSS, _) in outputs.items()})
        return LossTerms(result.total, result.terms | statistics)

    def evaluate(self) -> Row:
        """Return the validation loss, if videos are held out, and the probes that are due in this epoch."""
        row: Row = {}
        if self.validation:
            row |= {f"validation/{name}": value for name, value in self.validate(self.validation).items()}
        row |= self._terms_at_chance()
        epoch = self.epoch + 1
        if self.probed and self.probed.is_due(self.rows, epoch, self.epochs, sum(self.seconds.values())):
            row |= self._probe(self.probed)
        if self.choosing and self.world.leads and (epoch == self.epochs or epoch % self.chooses_every == 0):
            row |= choice(self.choosing, self._features(self.networks, self.choosing.labels, self.clip))
        return row

    def after_epoch(self, row: Row) -> None:
        """Warn of the views that have collapsed in this epoch. After the last one, the findings do."""
        before = self._collapsed_after_warmup(self.rows[-2]) if len(self.rows) > 1 else []
        views = [view for view in self._collapsed_after_warmup(row) if view not in before]
        if views and row["epoch"] < self.epochs:
            warning = f"{collapse_warning(views)}; if they stay so, {advice(self.loss.preset)}"
            self.reporter.warn(as_news(row["epoch"], self.epochs, warning))

    def _collapsed_after_warmup(self, row: Row) -> list[str]:
        """Return the collapsed views of an epoch; none in the warm-up, when they have hardly learned.

        Random features of brief motions ignore the clip almost as those of blank frames do.
        """
        return collapsed_views(row) if row["epoch"] > self.schedule.warmup_epochs else []

    def _terms_at_chance(self) -> Row:
        """Return the terms at chance. They change only as a queue fills."""
        if self._chance is None or self.loss.queue is not None:
            videos = self._sample_videos()
            self._chance = terms_at_chance(
                self.loss, self.networks, self.train, self.order.batch_size, videos
            )
        return self._chance

    def _sample_videos(self) -> list[list[str]]:
        """Return the videos of the first batches, if the number of negatives depends on their recordings."""
        if not self.order.runs:
            return []
        batches = islice(replace(self.order), _CHANCE_BATCHES)  # a copy starts at the first epoch
        return [
            [self.train.video_ids[number // self.train.per_video] for _, number in keys] for keys in batches
        ]

    def selection_metric(self, row: Row) -> float | None:
        """Return the validation loss, or the error rate of the probe that chooses the best epoch."""
        if self.choosing is None:
            return super().selection_metric(row)
        accuracy = row.get(f"{GROUP_KNN}/mean")
        return None if accuracy is None else 1 - accuracy

    def probe(self) -> Row:
        """Return the measurements before the first step, which only a probe on request makes."""
        return self._probe(self.probed) if self.probed and self.probed.every else {}

    def _probe(self, plan: ProbePlan) -> Row:
        """Return the measurements of the online probe; only the leading process makes any."""
        if not self.world.leads:
            return {}
        began = perf_counter()
        row = self._curves(self.networks, plan) | self._untrained_accuracies(plan)
        return row | {PROBE_SECONDS: perf_counter() - began}

    def _untrained_accuracies(self, plan: ProbePlan) -> Row:
        """Return the linear probe of the untrained networks. It is measured once, and then repeated."""
        keys = {view: f"{UNTRAINED}/{view}" for view in self.networks}
        if earlier := next((row for row in self.rows if PROBE_SECONDS in row), None):
            return {key: earlier[key] for key in keys.values()}
        networks = {view: plan.untrained(view, self.seed).to(self.world.device) for view in self.networks}
        measured = self._curves(networks, plan)
        return {key: measured[f"linear/{view}"] for view, key in keys.items()}

    def _curves(self, networks: Mapping[str, ViewNetwork], plan: ProbePlan) -> Row:
        return curves(plan.videos, self._features(networks, plan.videos.labels, plan.clip))

    def _features(
        self, networks: Mapping[str, ViewNetwork], video_ids: Iterable[str], clip: Clip
    ) -> Features:
        """Return the features of the middle clip of each video."""
        clips = ClipDataset(self.train.shards, list(video_ids), clip, None, observed=self.train.observed)
        return encoded(networks, clips, self.batch_size, self.switches.amp)

    @torch.no_grad()
    def validate(self, clips: ClipDataset) -> dict[str, float]:
        """Return the mean loss and terms of held-out clips, in evaluation mode and without augmentation.

        All processes use the statistics of batch norm of the leading one, which are those that are stored.
        """
        world = self.world
        batch_values = []
        world.share(self.module.buffers())
        self.model.eval()
        # With fewer videos than batches, every process evaluates all of them in one batch.
        too_few = len(clips) < self.contrasted_batches
        positions = range(1) if too_few else self._own_positions()
        keys = self._validation_batches(clips, positions)
        workers = min(self.workers, len(keys))
        loader = Loader(clips, keys, workers=workers, pin=self.switches.pinned, once=True)
        for number, batches in enumerate(in_groups(loader, len(positions))):
            self._loss_number = number
            if self.has_plugins:  # they may draw masks in evaluation too
                self.seed_globally("validation", number, positions[0])
            inputs = map(self._validation_inputs, batches)
            videos = [video for batch in batches for video in batch.video_id]
            with alone() if too_few else contextlib.nullcontext():
                values = self._all_terms(inputs, videos, self._targets(batches))
            batch_values.append(torch.stack(list(values.values())).double())
        means = world.mean(reduce(torch.add, batch_values) / len(batch_values))
        return dict(zip(values, means.tolist(), strict=True))

    def _validation_batches(self, clips: ClipDataset, positions: range) -> list[list[Key]]:
        """Return the keys of the batches at these positions; those of one loss follow each other."""
        by_position = [
            fixed_batches(
                len(clips),
                self.batch_size,
                rank=position,
                size=self.contrasted_batches,
                per_video=clips.per_video,
            )
            for position in positions
        ]
        return list(chain.from_iterable(zip(*by_position, strict=True)))

    def _validation_inputs(self, batch: Clips) -> dict[str, Tensor]:
        return {
            view: to_network_input(x.to(self.world.device, non_blocking=True), view, self.clip)
            for view, x in self._without_targets(batch.views).items()
        }


def _summed(summands: Sequence[LossTerms]) -> dict[str, Tensor]:
    """Return the sum as ``loss``, and all terms by name."""
    values = {"loss": reduce(torch.add, (summand.total for summand in summands))}
    for summand in summands:
        values |= summand.terms
    return values
