"""The steps of a pretraining. :meth:`Trainer.training_step` takes a batch from its bytes to its loss.

``step.py`` then updates the weights, and ``loop.py`` runs the epochs. The probe, the warning of collapse, the
choice of the best epoch and the updates of plugins are callbacks, each in a file of its own.
"""

import contextlib
import math
from collections.abc import Sequence
from functools import partial, reduce
from itertools import chain

import torch
from torch import Tensor

from cocon.config.schema import Pretraining, Stage
from cocon.data.augmentation import Augmenter, to_network_input
from cocon.data.clips import ClipDataset, Clips, Key, crop_size, joined_without_views
from cocon.data.loader import Loader, clip_bytes, fixed_batches, number_of_workers, steps_per_epoch
from cocon.data.order import RecordingRuns
from cocon.losses.cocon import CoConLoss, LossTerms
from cocon.machine.distributed import alone
from cocon.machine.threads import divided_threads
from cocon.models.network import ViewNetwork
from cocon.training.collapse import batch_statistics
from cocon.training.gradient_cache import GradientCache, Outputs, check_caching, concatenate_outputs
from cocon.training.log import Row
from cocon.training.loop import Callback, Loop, RunContext
from cocon.training.muon import Muon
from cocon.training.parameter_groups import parameter_groups
from cocon.training.plugin_updates import PluginUpdates
from cocon.training.schedule import Schedule
from cocon.training.step import in_groups
from cocon.training.view_networks import ViewNetworks, prepare_networks


class Trainer(Loop[Clips]):
    """Trains the networks of one or several views without labels.

    Args:
        context: the device, seed, checkpoints and logs of the run.
        networks: the networks by view; they are trained in place.
        train: training clips.
        validation: clips for the validation loss; None: none.
        stage: batch size and learning rate.
        epochs: the number of epochs.
        settings: the section ``pretraining``.
        loss: what is minimised; both sets of clips must have as many per video as it needs.
        callbacks: what else is measured or done during the training.
        stage_name: the key of ``stage``, for hints.
    """

    module: ViewNetworks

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
        callbacks: Sequence[Callback] = (),
        stage_name: str = "stage2",
    ) -> None:
        world = context.world
        check_caching(loss, stage, stage_name, world.size)
        self.networks = networks
        self.loss = loss
        self.pretraining = settings
        self.clip = train.clip
        self.validation = validation
        self.augmenter = Augmenter(settings.augmentation, self.clip)
        contrasted_clips = stage.contrasted_clips(world.size)
        self.contrasted_batches = contrasted_clips // stage.batch_size  # of all processes
        steps = steps_per_epoch(len(train), contrasted_clips, accumulate=stage.accumulate)
        # CoCLR trains for the epochs of both stages, and mines positives only in those of the second.
        self.mines_from = settings.stage1.whole_epochs(steps)
        module = prepare_networks(context, networks, loss, settings, self.clip, self.contrasted_batches)
        batch_bytes = stage.batch_size * clip_bytes(self.clip, networks)
        super().__init__(
            context,
            module,
            train,
            settings=settings,
            section="pretraining",
            schedule=_schedule(settings, stage, epochs, steps),
            batch_size=stage.batch_size,
            accumulate=stage.accumulate,
            batches_per_loss=self.contrasted_batches // world.size,
            workers=number_of_workers(settings.workers, world.device, batch_bytes),
            per_video=train.per_video,
            runs=_recording_runs(train, stage.batch_size, loss.recordings_per_batch),
            stage=stage_name,
            callbacks=[PluginUpdates(loss.plugin_terms.values()), *callbacks],
        )

    # ------------------------------------------------------------------------------------ a step

    def training_step(self, batch: Clips, number: int) -> dict[str, Tensor]:
        """Return the ``loss`` of a batch and the values to log; ``number`` counts the batches of an epoch."""
        inputs = self.augment(batch, number, self.world.rank)
        outputs = self.encode(inputs)
        return self.compute_loss(batch, inputs, outputs, number)

    def augment(self, batch: Clips, number: int, position: int) -> dict[str, Tensor]:
        """Return the augmented clips x_BNCKHW by view, on the device, and seed the dropout that follows.

        ``position`` is the batch's place among those that are contrasted together. The random numbers depend
        on it, and not on the process that takes it.
        """
        generator = self.seeded("network", "augmentation", self.epoch, number, position)
        return self.augmenter.batch(batch.views, self.world.device, generator)

    def encode(self, inputs: dict[str, Tensor]) -> Outputs:
        """Return the features z_BNDSS and the predictions p_BPDSS of each view, if any term reads them."""
        if self.loss.of_batch and not self.loss.reads_outputs(len(inputs)):
            return {}
        with self.autocast():
            outputs: Outputs = self.model(inputs)
        return outputs

    def compute_loss(
        self, batch: Clips, inputs: dict[str, Tensor], outputs: Outputs, number: int
    ) -> dict[str, Tensor]:
        """Return the ``loss``, its unweighted terms and, in training, the statistics of the features."""
        parts: list[LossTerms] = []
        if self.loss.of_batch:  # a plugin's term that encodes the inputs itself
            with self.autocast():
                # A weight that was cast for a pass under no_grad would be reused without its gradient.
                torch.set_autocast_cache_enabled(False)
                parts.append(self.loss.batch_terms(inputs, batch.video_id, batch.present))
        if outputs:
            if self.loss.plugin_terms:  # all processes compute them on the same rows, so all must draw alike
                self.seed_globally("terms", self.epoch, number)
            of_outputs = self.loss(
                outputs,
                batch.video_id,
                mining=self.epoch >= self.mines_from,
                keep=self.model.training,
                present=batch.present,
                measures=batch.measures,
                recordings=batch.recordings,
            )
            parts.append(of_outputs)

        values = {"loss": reduce(torch.add, [part.total for part in parts])}
        for part in parts:
            values |= part.terms
        if outputs and self.model.training:
            values |= batch_statistics({view: z_BNDSS for view, (z_BNDSS, _) in outputs.items()})
        return values

    def backward(self, batches: Sequence[Clips], number: int, losses: int) -> dict[str, Tensor]:
        """Add the gradient of one loss to the weights; several batches are joined by gradient caching."""
        if len(batches) == 1:
            return super().backward(batches, number, losses)
        augmentations = [
            partial(self.augment, batch, number, position)
            for position, batch in zip(self._positions(), batches, strict=True)
        ]
        cache = GradientCache(self.networks, augmentations, self.autocast)
        outputs = cache.forward(self.module.predicted_blocks)
        values = self.compute_loss(joined_without_views(batches), {}, outputs, number)
        self.scaler.scale(values["loss"] / losses).backward()
        cache.backward()
        return values

    def _positions(self) -> range:
        """Return the positions of this process's batches among all that are contrasted together."""
        first = self.world.rank * self.batches_per_loss
        return range(first, first + self.batches_per_loss)

    def make_optimiser(self) -> torch.optim.Optimizer:
        """Return the optimiser that ``pretraining.optimiser`` names."""
        if self.pretraining.optimiser == "adam":
            return super().make_optimiser()
        decay = self.settings.weight_decay, self.pretraining.decoupled_weight_decay
        return Muon(parameter_groups(self.module), self.schedule.learning_rate, *decay)

    def threads(self) -> contextlib.AbstractContextManager[None]:
        """Return a context that gives each view a thread, where the encoders can run side by side."""
        side = max(crop_size(self.clip, view) for view in self.networks)
        parts = len(self.networks) if self.module.side_by_side else 1
        return divided_threads(self.world.device, self.batch_size * self.clip.frames * side**2, parts)

    # -------------------------------------------------------------------------------- validation

    def evaluate(self) -> Row:
        """Return the validation loss and its terms, if videos are held out."""
        if not self.validation:
            return {}
        return {f"validation/{name}": value for name, value in self.validate(self.validation).items()}

    @torch.no_grad()
    def validate(self, clips: ClipDataset) -> dict[str, float]:
        """Return the mean loss and terms of held-out clips, in evaluation mode.

        All processes use the statistics of batch norm of the leading one, which are those that are stored.
        """
        self.world.share(self.module.buffers())
        self.model.eval()
        # With fewer videos than batches, every process evaluates all of them in one batch.
        too_few = len(clips) < self.contrasted_batches
        positions = range(1) if too_few else self._positions()
        keys = self._validation_keys(clips, positions)
        workers = min(self.workers, len(keys))
        loader = Loader(clips, keys, workers=workers, pin=self.switches.pinned, once=True)
        batch_values = []
        for number, batches in enumerate(in_groups(loader, len(positions))):
            if self.has_plugins:  # they may draw masks in evaluation too
                self.seed_globally("validation", number, positions[0])
            with alone() if too_few else contextlib.nullcontext():
                values = self.validation_step(batches, number)
            batch_values.append(torch.stack(list(values.values())).double())
        means = self.world.mean(reduce(torch.add, batch_values) / len(batch_values))
        return dict(zip(values, means.tolist(), strict=True))

    def validation_step(self, batches: Sequence[Clips], number: int) -> dict[str, Tensor]:
        """Return the loss and the terms of batches that are contrasted together, without augmentation."""
        outputs = []
        for batch in batches:
            inputs = {
                view: to_network_input(x.to(self.world.device, non_blocking=True), view, self.clip)
                for view, x in batch.views.items()
            }
            outputs.append(self.encode(inputs))
        # A term that reads the inputs allows a single batch only, so the last ones suffice.
        return self.compute_loss(joined_without_views(batches), inputs, concatenate_outputs(outputs), number)

    def _validation_keys(self, clips: ClipDataset, positions: range) -> list[list[Key]]:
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


def _schedule(settings: Pretraining, stage: Stage, epochs: int, steps: int) -> Schedule:
    """Return the learning rates of so many epochs, each of so many steps."""
    return Schedule(
        settings.schedule,
        stage.learning_rate,
        epochs,
        minimum=settings.minimum_learning_rate,
        warmup_epochs=settings.warmup(steps),
        milestones=settings.milestones,
        factor=settings.plateau_factor,
        patience=settings.plateau_patience,
    )


def _recording_runs(clips: ClipDataset, batch_size: int, recordings: int) -> RecordingRuns | None:
    """Return the order that fills each batch from so many recordings; None for 0, which means any number."""
    if not recordings:
        return None
    return RecordingRuns(clips.video_ids, math.ceil(batch_size / recordings))
