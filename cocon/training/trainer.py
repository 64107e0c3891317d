"""The steps of a pretraining. Begin with :meth:`Trainer.training_step`, which ``loop.py`` calls.

``step.py`` has the methods that it inherits for accumulating gradients and updating the weights. The probe,
the warning of collapse and the choice of the best epoch are callbacks, each in a file of its own. What
plugins add to the loss is in ``plugin_trainer.py``.
"""

import contextlib
import itertools
import math
from collections.abc import Sequence
from functools import partial

import torch
from torch import Tensor

from cocon.config.schema import Pretraining, Stage
from cocon.data.augmentation import Augmenter, to_network_input
from cocon.data.clips import ClipDataset, Clips, joined_without_views
from cocon.data.cropping import crop_size
from cocon.data.order import RecordingRuns
from cocon.data.training_videos import steps_per_epoch
from cocon.losses.cocon import CoConLoss
from cocon.machine.threads import divided_threads
from cocon.models.network import ViewNetwork
from cocon.training.collapse import batch_statistics
from cocon.training.devices import World
from cocon.training.gradient_cache import GradientCache, MakeInputs, Pass, check_caching
from cocon.training.log import Row
from cocon.training.loop import Callback, Loop, RunContext
from cocon.training.memory import footprint_of, room_for_activations
from cocon.training.muon import Muon
from cocon.training.parameter_groups import parameter_groups
from cocon.training.schedule import Schedule
from cocon.training.step import Part
from cocon.training.step_values import StepValues
from cocon.training.switches import Switches
from cocon.training.validation import validate
from cocon.training.view_networks import Outputs, ViewNetworks, prepare_networks


class Trainer(Loop[Clips]):
    """Trains the networks of one or several views without labels.

    The loss contrasts the clips of ``batches_per_loss`` batches from each process. That is one batch, unless
    it is to see more clips than batch norm does: for the paper's 64, one GPU takes four batches of 16.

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

    module: ViewNetworks  # all ``networks`` in one; ``model`` is the same, but may be wrapped in DDP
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

        contrasted_clips = stage.contrasted_clips(world.size)  # of all processes, such as 64
        contrasted_batches = contrasted_clips // stage.batch_size
        steps = steps_per_epoch(len(train), contrasted_clips, accumulate=stage.accumulate)
        module = prepare_networks(context, networks, loss, settings, self.clip, contrasted_batches)
        batches_per_loss = contrasted_batches // world.size
        self.cache = self._gradient_cache(world, settings, stage.batch_size, batches_per_loss)
        super().__init__(
            context,
            module,
            train,
            settings=settings,
            section="pretraining",
            schedule=_schedule(settings, stage, epochs, steps),
            batch_size=stage.batch_size,
            accumulate=stage.accumulate,
            batches_per_loss=batches_per_loss,
            caches_gradients=self.cache is not None,
            per_video=train.per_video,
            runs=_recording_runs(train, stage.batch_size, loss.recordings_per_batch),
            stage_name=stage_name,
            callbacks=callbacks,
        )
        # CoCLR mines positives only after as many epochs as stage 1 has.
        self.mining_starts_at = settings.stage1.whole_epochs(steps)

    # ------------------------------------------------------------------------------------ a step

    def training_step(self, batches: list[Clips]) -> StepValues:
        """Take one step of the optimiser, and return the loss and the other values to log."""
        if self.cache and not _in_lockstep(self.settings, self.world):
            values = self.cache.with_room(partial(self.gradient_of, batches), self.module)
        else:
            values = self.gradient_of(batches)
        return self.update_weights(values, batches)

    def gradient_of(self, batches: list[Clips]) -> list[dict[str, Tensor]]:
        """Give the weights the gradient of a step, and return the values of each of its losses."""
        self.optimiser.zero_grad()
        values = []
        for part in self.parts_of(batches):  # a single one, unless gradients are accumulated
            with self.accumulating(part):
                values.append(self.forward_backward(part))
        return values

    def forward_backward(self, part: Part[Clips]) -> dict[str, Tensor]:
        """Augment and encode the clips of one loss, compute it, and add its gradient to the weights."""
        inputs = [
            partial(self.augment, batch, part.number, position)
            for batch, position in zip(part.batches, self.positions, strict=True)
        ]
        values = self.forward(joined_without_views(part.batches), inputs, part.number, self.cache)
        self.backward(values["loss"], part)
        if self.cache:  # so far, the gradient has only reached the features
            self.cache.backward(inputs)
        return values

    def forward(
        self, clips: Clips, inputs: Sequence[MakeInputs], number: int, cache: GradientCache | None = None
    ) -> dict[str, Tensor]:
        """Return the values of one loss, in training or validation; see :meth:`ViewNetworks.forward`."""
        return self.compute_loss(clips, self.model(inputs, cache), number)

    def augment(self, batch: Clips, number: int, position: int) -> dict[str, Tensor]:
        """Return the augmented clips x_BNCKHW by view, on the device.

        The ``number`` of the loss in its epoch, and the ``position`` of the batch in that loss, seed the
        augmentation and the dropout that follows. So a second pass or a resumed run gets the same.
        """
        self.seed_globally("network", self.epoch, number, position)
        generator = self.generator_for("augmentation", self.epoch, number, position)
        return self.augmenter.batch(batch.views, self.world.device, generator)

    def compute_loss(self, batch: Clips, outputs: Outputs, number: int) -> dict[str, Tensor]:
        """Return the ``loss``, its unweighted terms and, in training, the statistics of the features.

        Our terms draw no random numbers, so only those of plugins need the ``number`` of the loss.
        """
        result = self.loss(
            outputs,
            # The rest is for other methods than the paper's, and for sensors and long recordings.
            batch.video_id,
            mining=self.epoch >= self.mining_starts_at,
            keep=self.model.training,
            present=batch.present,
            measures=batch.measures,
            recordings=batch.recordings,
        )
        values = {"loss": result.total, **result.terms}
        if self.model.training:
            values |= batch_statistics({view: z_BNDSS for view, (z_BNDSS, _) in outputs.items()})
        return values

    # ----------------------------------------------------------- the memory, optimiser and threads

    def _gradient_cache(
        self, world: World, settings: Pretraining, batch_size: int, batches: int
    ) -> GradientCache | None:
        """Return the cache for a loss with so many batches of this process; None if no process needs one."""
        has_plugins = any(network.settings.entry.part for network in self.networks.values())
        # The passes of a plugin are known to be repeatable only if it was tried with several batches.
        may_repeat_views = len(self.networks) > 1 and not has_plugins and not self.loss.plugin_encodes
        if batches == 1 and not (may_repeat_views and world.device.type == "cuda"):
            return None
        is_half = Switches.of(settings, world.device).amp != "off"
        kept = [] if has_plugins else self._fitting_passes(world.device, batch_size, batches, is_half)
        # DDP exchanges the gradients while it computes them, but only if all processes use it.
        if batches == 1 and world.size > 1 and all(world.gather(len(kept) == len(self.networks))):
            return None
        return GradientCache(self.networks, self.autocast, [] if _in_lockstep(settings, world) else kept)

    def _fitting_passes(
        self, device: torch.device, batch_size: int, batches: int, is_half: bool
    ) -> list[Pass]:
        """Return the passes of a loss whose activations fit into the memory together."""
        footprints = {
            view: footprint_of(view, self.clip, network.settings) for view, network in self.networks.items()
        }
        sizes = {view: batch_size * of_view.of_clip(is_half) for view, of_view in footprints.items()}
        room = room_for_activations(device, footprints.values(), max(sizes.values()))
        kept = []
        for batch, view in itertools.product(range(batches), sizes):
            if sizes[view] <= room:
                room -= sizes[view]
                kept.append(Pass(batch, view))
        return kept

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
        means = validate(self, self.validation, self.validation_step)
        return {f"validation/{name}": value for name, value in means.items()}

    def validation_step(self, batches: Sequence[Clips], number: int) -> dict[str, Tensor]:
        """Return the loss and the terms of batches that are contrasted together, without augmentation."""
        inputs = [partial(self.plain_inputs, batch) for batch in batches]
        return self.forward(joined_without_views(batches), inputs, number)

    def plain_inputs(self, batch: Clips) -> dict[str, Tensor]:
        """Return the clips x_BNCKHW by view, on the device and without augmentation."""
        return {
            view: to_network_input(x.to(self.world.device, non_blocking=True), view, self.clip)
            for view, x in batch.views.items()
        }


def _in_lockstep(settings: Pretraining, world: World) -> bool:
    """Return whether all processes must take the same passes, since their batch norms are synchronised."""
    return settings.sync_batch_norm and world.size > 1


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
