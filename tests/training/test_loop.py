"""The training loop with a problem whose gradients can be written down."""

from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple
from unittest.mock import DEFAULT, Mock, create_autospec

import pytest
import torch
from torch import Tensor, nn
from torch.utils.data import Dataset

from cocon.config.schema import Training
from cocon.errors import CoConError
from cocon.evaluation.finetune import ClassifierTrainer
from cocon.training import checkpoints as module
from cocon.training import switches
from cocon.training.best_epoch import BestEpoch, load_best
from cocon.training.log import Reporter, Row
from cocon.training.loop import Callback, Loop
from cocon.training.schedule import Schedule
from cocon.training.state import RunState
from cocon.training.step_values import StepValues, TrainingDivergedError
from tests.training.small import silent_context


class Points(NamedTuple):
    video_id: Any
    x: Tensor
    y: Tensor


class Line(Dataset[Points]):
    """Noisy points near y = x . (1, 2, 3)."""

    def __init__(self, count: int) -> None:
        generator = torch.Generator().manual_seed(0)
        self.x = torch.randn(count, 3, generator=generator)
        self.y = self.x @ torch.tensor([1.0, 2.0, 3.0]) + 0.1 * torch.randn(count, generator=generator)

    def __len__(self) -> int:
        return len(self.x)

    def __getitem__(self, key: tuple[int, int]) -> Points:
        return Points(str(key[1]), self.x[key[1]], self.y[key[1]])


class Fit(Loop[Points]):
    training_step = ClassifierTrainer.training_step

    def compute_loss(self, batch: Points, number: int) -> dict[str, Tensor]:
        self.seed_globally("noise", self.epoch, number)
        with self.autocast():
            predicted = self.model(batch.x).squeeze(1).float()
        noise = 0.01 * torch.randn_like(batch.y)
        return {"loss": (predicted - batch.y + noise).square().mean(), "size": torch.tensor(1.0)}

    def evaluate(self) -> Row:
        with torch.no_grad():
            return {"validation/loss": self.module(torch.eye(3)).square().mean().item()}


@pytest.fixture
def fit(tmp_path: Path) -> Any:
    def make(
        count: int = 20, batch: int = 4, accumulate: int = 1, rate: float = 0.05, **settings: Any
    ) -> Fit:
        torch.manual_seed(0)
        epochs, callbacks = settings.pop("epochs", 3), settings.pop("callbacks", ())
        chosen = Training(**settings)
        state = RunState(tmp_path / "state", {"run": "test", "batch": batch}, keep=chosen.keep_checkpoints)
        return Fit(
            silent_context(state),
            nn.Linear(3, 1, bias=False),
            Line(count),
            settings=chosen,
            section="test",
            batch_size=batch,
            accumulate=accumulate,
            schedule=Schedule("constant", rate, epochs),
            callbacks=callbacks,
        )

    return make


def numbers(rows: list[Row]) -> list[Row]:
    keys = ("epoch", "step", "loss", "gradient_norm", "learning_rate", "validation/loss")
    return [{key: row[key] for key in keys} for row in rows]


def test_accumulated_gradients_are_those_of_the_large_batch(fit: Any, monkeypatch: Any) -> None:
    """Where the loss is a mean over clips; here without noise, which is drawn per batch."""
    monkeypatch.setattr(torch, "randn_like", torch.zeros_like)
    large, small = fit(24, batch=12), fit(24, batch=4, accumulate=3)
    rows, others = large.fit(), small.fit()
    large.state.remove()
    for row, other in zip(rows, others, strict=True):
        assert row["step"] == other["step"]
        for key in ("loss", "gradient_norm"):
            assert row[key] == pytest.approx(other[key], rel=1e-5)
    torch.testing.assert_close(large.module.weight, small.module.weight)


def test_what_is_left_makes_a_smaller_step_with_its_own_mean(fit: Any) -> None:
    """Five batches by twos: three steps an epoch, the last with the gradient of one batch."""
    trainer = fit(20, batch=4, accumulate=2, epochs=1)
    assert trainer.steps == 3
    sizes, norms = [], []
    take_step = trainer.training_step

    def step(window: list[Points]) -> StepValues:
        sizes.append(len(window))
        before = trainer.module.weight.detach().clone()
        values: StepValues = take_step(window)
        alone = torch.stack([_gradient(before, batch) for batch in window]).mean(0)
        norms.append((values.read()["gradient_norm"], alone.norm().item()))
        return values

    trainer.training_step = step
    (row,) = trainer.fit()
    assert sizes == [2, 2, 1]
    assert row["step"] == 3
    assert [a for a, _ in norms] == pytest.approx([b for _, b in norms], rel=0.02)  # but for the noise


def _gradient(weight: Tensor, batch: Points) -> Tensor:
    return 2 * ((batch.x @ weight[0] - batch.y)[:, None] * batch.x).mean(0)


def resumed_after_each_step(make: Callable[[], Fit], whole: Fit) -> Iterator[Fit]:
    """Finished runs that died without a word, after each step of a whole one in turn."""
    for dies in range(1, whole.steps * whole.epochs):
        whole.state.remove()
        trainer = make()
        trainer.training_step = Mock(wraps=trainer.training_step, side_effect=[DEFAULT] * dies + [SystemExit])
        with pytest.raises(SystemExit):
            trainer.fit()
        resumed = make()
        resumed.fit()
        yield resumed


@pytest.mark.parametrize("accumulate", [1, 2])
def test_resumed_at_any_step_is_uninterrupted(fit: Any, monkeypatch: Any, accumulate: int) -> None:
    """A checkpoint after every step, and the run dies without a word after each of them in turn."""
    monkeypatch.setattr(module, "perf_counter", iter(range(0, 10**9, 3600)).__next__)
    whole = fit(accumulate=accumulate)
    rows = whole.fit()
    for resumed in resumed_after_each_step(lambda: fit(accumulate=accumulate), whole):
        assert numbers(resumed.rows) == numbers(rows)
        assert torch.equal(resumed.module.weight, whole.module.weight)


@pytest.mark.usefixtures("short_epochs_are_saved")
def test_a_chosen_checkpoint(fit: Any) -> None:
    whole = fit(keep_checkpoints=9)
    rows = whole.fit()
    first = min(whole.state.folder.glob("step_*"))
    again = fit(keep_checkpoints=9)
    assert numbers(again.fit(first)) == numbers(rows)
    assert len(list(whole.state.folder.glob("step_*"))) == 3


def test_clipping_bounds_what_adam_sees(fit: Any) -> None:
    trainer = fit(clip_gradient=0.5, epochs=1, batch=20)
    (row,) = trainer.fit()
    assert row["gradient_norm"] > 0.5
    assert trainer.module.weight.grad.norm().item() == pytest.approx(0.5, rel=1e-3)


def test_half_precision_scales_its_loss_and_keeps_the_scale(fit: Any) -> None:
    trainer = fit(amp="fp16")
    trainer.scaler = torch.amp.GradScaler("cpu", init_scale=2.0**40)  # overflows, so steps are left out
    rows = trainer.fit()
    assert trainer.scaler.get_scale() < 2.0**40
    assert all(row["loss"] < 100 for row in rows)
    newest = trainer.state.newest()
    assert trainer.state.load(newest)["scaler"]["scale"] == trainer.scaler.get_scale()


@pytest.mark.parametrize("changed", [{"channels_last_3d": True}, {"amp": "bf16"}])
def test_a_checkpoint_of_other_switches_is_resumed_and_the_log_says_so(
    fit: Any, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture, changed: dict[str, Any]
) -> None:
    """A run is the same on another device; here its settings are told by hand what another would choose."""
    monkeypatch.setattr(module, "_APART", 0.0)
    monkeypatch.setattr(switches, "_has_bf16", lambda device: True)
    fit(epochs=2).fit()
    resumed = fit(epochs=3, **changed)
    resumed.reporter = Reporter("test")
    caplog.set_level("INFO")
    assert len(resumed.fit()) == 3
    assert f"test: computing with {resumed.switches}" in caplog.messages
    expected = f"made with float32, and the training continues with {resumed.switches}: the result"
    assert expected in caplog.text


def test_the_state_of_another_implementation_of_adam_is_taken_over(fit: Any) -> None:
    """What a GPU has saved names the fused one; the step counts are tensors in both."""
    fused, usual = fit(), fit()
    fused.optimiser = torch.optim.Adam(fused.parameters, fused=True)
    for trainer in (fused, usual):
        trainer.training_step([next(iter(trainer.loader))]).read()
    state = fused.optimiser.state_dict()
    assert state["param_groups"][0]["fused"]
    usual.load_optimiser(state)
    assert not usual.optimiser.param_groups[0]["fused"]
    usual.training_step([next(iter(usual.loader))]).read()
    assert usual.optimiser.state_dict()["state"][0]["step"] == 2


def test_a_gradient_that_is_no_number_stops(fit: Any) -> None:
    trainer = fit()
    trainer.module.weight.register_hook(lambda grad: grad * torch.inf)
    with pytest.raises(
        TrainingDivergedError, match=r"gradient is not finite in epoch 1, step 1 .*: \d+, \d+"
    ):
        trainer.fit()


def test_a_step_is_read_when_the_next_one_is_under_way(fit: Any, monkeypatch: Any) -> None:
    """So a GPU has work while the host waits; the last one of an epoch is read before it is measured."""
    course: list[tuple[str, int]] = []
    trainer = fit(epochs=2)
    take_step, read, evaluate = trainer.training_step, StepValues.read, trainer.evaluate

    def launched(window: list[Points]) -> StepValues:
        course.append(("launched", trainer.step + 1))
        return take_step(window)

    def noted(values: StepValues) -> dict[str, float]:
        course.append(("read", int(values.place.split()[-1])))
        return read(values)

    def measured() -> Row:
        course.append(("measured", trainer.step))
        return evaluate()

    monkeypatch.setattr(StepValues, "read", noted)
    trainer.training_step, trainer.evaluate = launched, measured
    trainer.fit()
    pairs = [entry for step in range(2, 6) for entry in (("launched", step), ("read", step - 1))]
    assert course == 2 * [("launched", 1), *pairs, ("read", 5), ("measured", 5)]


@pytest.mark.parametrize("step", [1, 3, 5, 6])
def test_the_step_that_diverged_is_named_and_nothing_after_it_is_kept(
    fit: Any, monkeypatch: Any, step: int
) -> None:
    """Of 5 steps in an epoch, with a checkpoint after each; the next step may be under way by then."""
    monkeypatch.setattr(module, "perf_counter", iter(range(0, 10**9, 3600)).__next__)
    trainer = fit(keep_checkpoints=99)
    take_step, taken = trainer.training_step, list[list[str]]()

    def poisoned(window: list[Points]) -> StepValues:
        taken.append([name for batch in window for name in batch.video_id])
        if len(taken) == step:
            window = [batch._replace(y=batch.y * torch.nan) for batch in window]
        return take_step(window)

    trainer.training_step = poisoned
    place = f"epoch {1 + (step - 1) // 5}, step {1 + (step - 1) % 5} "
    with pytest.raises(TrainingDivergedError, match=f"loss is not finite in {place}") as error:
        trainer.fit()
    assert error.value.message.endswith(f"videos of the batch: {', '.join(taken[step - 1])}")
    assert len(taken) <= step + 1
    saved = [trainer.state.load(path) for path in trainer.state.folder.glob("step_*")]
    assert len(saved) == step - 1
    assert all(content["module"]["weight"].isfinite().all() for content in saved)


@pytest.mark.usefixtures("short_epochs_are_saved")
def test_a_validation_loss_that_is_no_number_stops(fit: Any) -> None:
    trainer = fit(callbacks=[BestEpoch()])
    trainer.evaluate = lambda: {"validation/loss": torch.nan if trainer.epoch else 1.0}
    with pytest.raises(TrainingDivergedError, match="validation loss is not finite after epoch 2"):
        trainer.fit()
    assert load_best(trainer) == 1


def test_waiting_for_data_is_told_once(fit: Any, caplog: Any, monkeypatch: Any) -> None:
    trainer = fit()
    trainer.reporter = Reporter("test")
    loads, steps = (
        create_autospec(Line.__getitem__, side_effect=Line.__getitem__),
        Mock(wraps=trainer.training_step),
    )
    trainer.training_step = steps
    monkeypatch.setattr(Line, "__getitem__", loads)
    monkeypatch.setattr(
        "cocon.training.meter.perf_counter", lambda: 0.9 * loads.call_count / 4 + 0.02 * steps.call_count**2
    )
    rows = trainer.fit()
    assert [row["data_share"] for row in rows] == pytest.approx([4.5 / 5, 4.5 / 6, 4.5 / 7])
    assert rows[0]["clips_per_second"] == pytest.approx(4, abs=1e-2)
    (warning,) = caplog.messages
    assert warning.startswith("test: 90% of the epoch was spent waiting for data")
    assert "more jobs.finetune.workers " in warning


@pytest.mark.parametrize(("where", "resumed"), [("compute_loss", (1, 2)), ("step", (0, 0))])
def test_out_of_gpu_memory_names_the_key_and_keeps_whole_steps(fit: Any, where: str, resumed: Any) -> None:
    trainer = fit()
    owner = trainer if where == "compute_loss" else trainer.optimiser
    faults = [DEFAULT] * 7 + [torch.OutOfMemoryError("CUDA out of memory")]
    setattr(owner, where, Mock(wraps=getattr(owner, where), side_effect=faults))
    with pytest.raises(CoConError, match=r"(?s)the GPU.* is out of memory.*lower test.batch_size .* is 4;"):
        trainer.fit()
    again = fit()
    again._restore(None)
    assert (again.epoch, again.step) == resumed


def test_a_full_gpu_is_no_damaged_checkpoint(fit: Any) -> None:
    fit().fit()
    again = fit()
    again.optimiser.load_state_dict = Mock(side_effect=torch.OutOfMemoryError())
    with pytest.raises(CoConError, match="out of memory") as error:
        again.fit()
    assert "delete" not in str(error.value)


@pytest.mark.parametrize(
    ("seconds", "every", "saved"),
    [
        (1, 1, [5]),
        (30, 1, [2, 4, 5]),
        (59, 1, [2, 4, 5]),
        (60, 1, [1, 2, 3, 4, 5]),
        (30, 3, [3, 5]),
        (600, 2, [2, 4, 5]),
    ],
)
def test_short_epochs_share_a_checkpoint(
    fit: Any, monkeypatch: pytest.MonkeyPatch, seconds: int, every: int, saved: list[int]
) -> None:
    """Two are a minute apart or more, and the last epoch always has one."""
    trainer = fit(epochs=5, checkpoint_every=every, checkpoint_minutes=0, keep_checkpoints=9)
    monkeypatch.setattr(module, "perf_counter", lambda: seconds * trainer.epoch)
    trainer.fit()
    steps = sorted(int(path.stem.removeprefix("step_")) for path in trainer.state.folder.glob("step_*"))
    assert steps == [epoch * trainer.steps for epoch in saved]


FIGURES = [3.0, 1.0, 2.0, 1.0, 5.0]


def test_the_first_of_equal_epochs_is_the_best_also_when_resumed(
    fit: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A checkpoint after two epochs; the run dies without a word after each step in turn."""

    def made() -> Fit:
        trainer: Fit = fit(epochs=5, callbacks=[BestEpoch()])
        trainer.evaluate = lambda: {"validation/loss": FIGURES[trainer.epoch]}  # type: ignore[method-assign]
        monkeypatch.setattr(module, "perf_counter", lambda: 40 * trainer.epoch)
        return trainer

    whole = made()
    whole.fit()
    assert load_best(whole) == 2
    for resumed in resumed_after_each_step(made, whole):
        assert load_best(resumed) == 2
        assert torch.equal(resumed.module.weight, whole.module.weight)


def test_an_epoch_that_was_not_measured_is_not_the_best(fit: Any) -> None:
    trainer = fit(epochs=4, callbacks=[BestEpoch()])
    trainer.evaluate = lambda: {"validation/loss": 5.0} if trainer.epoch == 1 else {}
    trainer.fit()
    assert load_best(trainer) == 2


class StepCounter(Callback):
    """Counts the steps of a training, across its interruptions, and notes the rows that it is shown."""

    def __init__(self) -> None:
        self.steps = 0
        self.finished_rows: list[Row] = []

    def measure_start(self, loop: Loop[Any]) -> Row:
        return {"counted": self.steps}

    def on_step_end(self, loop: Loop[Any]) -> None:
        self.steps += 1

    def measure_epoch(self, loop: Loop[Any]) -> Row:
        return {"counted": self.steps}

    def on_epoch_end(self, loop: Loop[Any], row: Row) -> None:
        self.finished_rows.append(row)

    def on_save_checkpoint(self, loop: Loop[Any], checkpoint: dict[str, Any]) -> None:
        checkpoint["counted"] = self.steps

    def on_load_checkpoint(self, checkpoint: Mapping[str, Any]) -> None:
        self.steps = checkpoint["counted"]


def test_a_callback_adds_to_the_log_and_resumes_with_the_training(fit: Any) -> None:
    """An epoch has five steps. The second training continues the first for another epoch."""
    fit(epochs=2, callbacks=[StepCounter()]).fit()
    counter = StepCounter()
    rows = fit(epochs=3, callbacks=[counter]).fit()
    assert [(row["epoch"], row["counted"]) for row in rows] == [(0, 0), (1, 5), (2, 10), (3, 15)]
    assert counter.finished_rows == rows[-1:]
