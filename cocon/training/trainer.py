"""The steps of a pretraining. :meth:`Trainer.training_step` augments, encodes and gives the loss.

``step.py`` then updates the weights, and ``loop.py`` runs the epochs. The probe, the warning of collapse, the
choice of the best epoch and the updates of plugins are callbacks, each in a file of its own.
"""

import contextlib
import math
from collections.abc import Sequence
from functools import partial, reduce

import torch
from torch import Tensor

from cocon.config.schema import Pretraining, Stage
from cocon.data.augmentation import Augmenter, to_network_input
from cocon.data.clips import ClipDataset, Clips, crop_size, joined_without_views
from cocon.data.loader import clip_bytes, number_of_workers, steps_per_epoch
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
from cocon.training.validation import ValidationBatches
from cocon.training.view_networks import ViewNetworks, prepare_networks


class Trainer(Loop[Clips]):
    """Trains the networks of one or several views without labels.

    A loss may contrast more clips than fit into the memory, and then takes several batches. With 64 clips,
    batches of 16 and two processes, there are 4 ``contrasted_batches``. The first process has those at the
    ``positions`` 0 and 1, and the second those at 2 and 3.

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

    module: ViewNetworks  # holds all ``networks``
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
        self._cache: GradientCache | None = None

        contrasted_clips = stage.contrasted_clips(world.size)
        self.contrasted_batches = contrasted_clips // stage.batch_size
        per_process = self.contrasted_batches // world.size
        self.positions = range(world.rank * per_process, (world.rank + 1) * per_process)
        steps = steps_per_epoch(len(train), contrasted_clips, accumulate=stage.accumulate)
        self.stage1_epochs = settings.stage1.whole_epochs(steps)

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
            batches_per_loss=per_process,
            workers=number_of_workers(settings.workers, world.device, batch_bytes),
            per_video=train.per_video,
            runs=_recording_runs(train, stage.batch_size, loss.recordings_per_batch),
            stage_name=stage_name,
            callbacks=[PluginUpdates(loss.plugin_terms.values()), *callbacks],
        )

    # ------------------------------------------------------------------------------------ a step

    def training_step(self, batches: Sequence[Clips], loss_index: int) -> dict[str, Tensor]:
        """Return the ``loss`` of the batches that are contrasted together, and the values to log."""
        if len(batches) == 1:
            (batch,) = batches
            inputs = self.augment(batch, loss_index, self.positions[0])
            if self.loss.plugin_encodes:
                return self._loss_with_encoding_plugin(batch, inputs, loss_index)
            outputs = self.encode(inputs)
        else:  # as with the paper's batch on one or two GPUs
            batch = joined_without_views(batches)
            outputs = self.augment_and_encode_in_turn(batches, loss_index)
        return self.compute_loss(batch, outputs, loss_index)

    def augment(self, batch: Clips, loss_index: int, position: int) -> dict[str, Tensor]:
        """Return the augmented clips x_BNCKHW by view, on the device, and seed the dropout that follows."""
        self.seed_globally("network", self.epoch, loss_index, position)
        generator = self.generator_for("augmentation", self.epoch, loss_index, position)
        return self.augmenter.batch(batch.views, self.world.device, generator)

    def encode(self, inputs: dict[str, Tensor]) -> Outputs:
        """Return the features z_BNDSS and the predictions p_BPDSS of each view."""
        with self.autocast():
            outputs: Outputs = self.model(inputs)
        return outputs

    def augment_and_encode_in_turn(self, batches: Sequence[Clips], loss_index: int) -> Outputs:
        """Return what :meth:`encode` gives for several batches, in the memory of one, by gradient caching."""
        augmentations = [
            partial(self.augment, batch, loss_index, position)
            for position, batch in zip(self.positions, batches, strict=True)
        ]
        self._cache = GradientCache(self.networks, augmentations, self.autocast)
        return self._cache.forward(self.module.predicted_blocks)

    def compute_loss(self, batch: Clips, outputs: Outputs, loss_index: int) -> dict[str, Tensor]:
        """Return the ``loss``, its unweighted terms and, in training, the statistics of the features."""
        if self.loss.plugin_terms:  # all processes compute them on the same rows, so all must draw alike
            self.seed_globally("terms", self.epoch, loss_index)
        result = self.loss(
            outputs,
            batch.video_id,
            # CoCLR mines positives after the epochs of stage 1, and keeps training clips in its queue.
            mining=self.epoch >= self.stage1_epochs,
            keep=self.model.training,
            # These are empty unless there are sensors, second cameras or long recordings.
            present=batch.present,
            measures=batch.measures,
            recordings=batch.recordings,
        )
        values = {"loss": result.total, **result.terms}
        if self.model.training:
            values |= batch_statistics({view: z_BNDSS for view, (z_BNDSS, _) in outputs.items()})
        return values

    def backward(self, loss: Tensor) -> None:
        """Add the gradient to the weights. A cache encodes its batches again, to reach the encoders."""
        super().backward(loss)
        if self._cache is not None:
            self._cache.backward()
            self._cache = None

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
        held_out = ValidationBatches(clips, self.batch_size, self.contrasted_batches, self.positions)
        values_by_loss = []
        for loss_index, batches in enumerate(held_out.by_loss(self.workers, pin=self.switches.pinned)):
            if self.has_plugins:  # they may draw masks in evaluation too
                self.seed_globally("validation", loss_index, held_out.taken_positions[0])
            with alone() if held_out.are_too_few else contextlib.nullcontext():
                values_by_loss.append(self.validation_step(batches, loss_index))
        rows = [torch.stack([*values.values()]).double() for values in values_by_loss]
        means = self.world.mean(reduce(torch.add, rows) / len(rows))
        return dict(zip(values_by_loss[0], means.tolist(), strict=True))

    def validation_step(self, batches: Sequence[Clips], loss_index: int) -> dict[str, Tensor]:
        """Return the loss and the terms of batches that are contrasted together, without augmentation."""
        if self.loss.plugin_encodes:
            (batch,) = batches  # it allows no gradient caching
            return self._loss_with_encoding_plugin(batch, self._plain_inputs(batch), loss_index)
        outputs = [self.encode(self._plain_inputs(batch)) for batch in batches]
        return self.compute_loss(joined_without_views(batches), concatenate_outputs(outputs), loss_index)

    def _plain_inputs(self, batch: Clips) -> dict[str, Tensor]:
        """Return the clips x_BNCKHW by view, on the device and without augmentation."""
        return {
            view: to_network_input(x.to(self.world.device, non_blocking=True), view, self.clip)
            for view, x in batch.views.items()
        }

    # ----------------------------------------------------------------------------------- plugins

    def _loss_with_encoding_plugin(
        self, batch: Clips, inputs: dict[str, Tensor], loss_index: int
    ) -> dict[str, Tensor]:
        """Return the values of :meth:`compute_loss` if a plugin's term calls the encoders itself."""
        outputs = self.encode(inputs) if self.loss.reads_outputs(len(inputs)) else {}
        with self.autocast():
            # A weight that was cast for a pass under no_grad would be reused without its gradient.
            torch.set_autocast_cache_enabled(False)
            of_inputs = self.loss.batch_terms(inputs, batch.video_id, batch.present)
        values = {"loss": of_inputs.total, **of_inputs.terms}
        if outputs:
            values |= self.compute_loss(batch, outputs, loss_index)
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
