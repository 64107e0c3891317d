"""The steps of a pretraining. :meth:`Trainer.training_step` augments a batch, encodes it, and gives its loss.

If a loss contrasts more clips than fit into the memory, as the paper's does on one GPU,
:meth:`Trainer.cached_forward_backward` does the same for several batches by gradient caching.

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
from cocon.losses.cocon import CoConLoss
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

    Suppose that a loss contrasts 64 clips, and that two processes each fit 16 into their memory. Then there
    are 4 ``contrasted_batches``, at the *positions* 0 to 3, and each process has 2 ``batches_per_loss``.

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
    settings: Pretraining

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
        self.clip = train.clip
        self.validation = validation
        self.augmenter = Augmenter(settings.augmentation, self.clip)
        contrasted_clips = stage.contrasted_clips(world.size)
        self.contrasted_batches = contrasted_clips // stage.batch_size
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
        inputs = self.augment(batch, number, position=self.world.rank)
        if self.loss.has_terms_that_encode:
            return self._loss_with_terms_that_encode(batch, inputs, number)
        outputs = self.encode(inputs)
        return self.compute_loss(batch, outputs, number)

    def augment(self, batch: Clips, number: int, position: int) -> dict[str, Tensor]:
        """Return the augmented clips x_BNCKHW by view, on the device, and seed the dropout that follows.

        The random numbers depend on the batch's position, and not on the process that takes it.
        """
        self.seed_globally("network", self.epoch, number, position)
        generator = self.generator_for("augmentation", self.epoch, number, position)
        return self.augmenter.batch(batch.views, self.world.device, generator)

    def encode(self, inputs: dict[str, Tensor]) -> Outputs:
        """Return the features z_BNDSS and the predictions p_BPDSS of each view."""
        with self.autocast():
            outputs: Outputs = self.model(inputs)
        return outputs

    def compute_loss(self, batch: Clips, outputs: Outputs, number: int) -> dict[str, Tensor]:
        """Return the ``loss``, its unweighted terms and, in training, the statistics of the features."""
        if self.loss.plugin_terms:  # all processes compute them on the same rows, so all must draw alike
            self.seed_globally("terms", self.epoch, number)
        loss = self.loss(
            outputs,
            batch.video_id,
            mining=self.epoch >= self.mines_from,
            keep=self.model.training,
            present=batch.present,
            measures=batch.measures,
            recordings=batch.recordings,
        )
        values = {"loss": loss.total, **loss.terms}
        if self.model.training:
            values |= batch_statistics({view: z_BNDSS for view, (z_BNDSS, _) in outputs.items()})
        return values

    # -------------------------------------------------------------------------- gradient caching

    def forward_backward(self, batches: Sequence[Clips], number: int, loss_count: int) -> dict[str, Tensor]:
        """Compute one loss and its gradient, by :meth:`training_step` if it has a single batch."""
        if len(batches) == 1:
            return super().forward_backward(batches, number, loss_count)
        return self.cached_forward_backward(batches, number, loss_count)

    def cached_forward_backward(
        self, batches: Sequence[Clips], number: int, loss_count: int
    ) -> dict[str, Tensor]:
        """Compute the loss of several batches and its gradient, in the memory of one batch.

        The cache augments and encodes each batch twice: first for the features that the loss needs, and then
        to pass their gradient on to the encoders.
        """
        augmentations = [
            partial(self.augment, batch, number, position)
            for position, batch in zip(self._positions(), batches, strict=True)
        ]
        cache = GradientCache(self.networks, augmentations, self.autocast)
        outputs = cache.forward(self.module.predicted_blocks)
        values = self.compute_loss(joined_without_views(batches), outputs, number)
        self.scaler.scale(values["loss"] / loss_count).backward()
        cache.backward()
        return values

    def _positions(self) -> range:
        """Return the positions of this process's batches among all that are contrasted together."""
        first = self.world.rank * self.batches_per_loss
        return range(first, first + self.batches_per_loss)

    # ------------------------------------------------------------------- the optimiser and threads

    def make_optimiser(self) -> torch.optim.Optimizer:
        """Return the optimiser that ``pretraining.optimiser`` names."""
        if self.settings.optimiser == "adam":
            return super().make_optimiser()
        decay = self.settings.weight_decay, self.settings.decoupled_weight_decay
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
        if self.loss.has_terms_that_encode:
            (batch,) = batches  # they allow no gradient caching
            return self._loss_with_terms_that_encode(batch, self._plain_inputs(batch), number)
        outputs = [self.encode(self._plain_inputs(batch)) for batch in batches]
        return self.compute_loss(joined_without_views(batches), concatenate_outputs(outputs), number)

    def _plain_inputs(self, batch: Clips) -> dict[str, Tensor]:
        """Return the clips x_BNCKHW by view, on the device and without augmentation."""
        return {
            view: to_network_input(x.to(self.world.device, non_blocking=True), view, self.clip)
            for view, x in batch.views.items()
        }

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

    # ----------------------------------------------------------------------------------- plugins

    def _loss_with_terms_that_encode(
        self, batch: Clips, inputs: dict[str, Tensor], number: int
    ) -> dict[str, Tensor]:
        """Return the values of :meth:`compute_loss` if a plugin's term calls the encoders itself."""
        outputs = self.encode(inputs) if self.loss.reads_outputs(len(inputs)) else {}
        with self.autocast():
            # A weight that was cast for a pass under no_grad would be reused without its gradient.
            torch.set_autocast_cache_enabled(False)
            of_inputs = self.loss.batch_terms(inputs, batch.video_id, batch.present)
        values = {"loss": of_inputs.total, **of_inputs.terms}
        if outputs:
            values |= self.compute_loss(batch, outputs, number)
            values["loss"] = of_inputs.total + values["loss"]
        return values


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
