"""What a run says and refuses before its first job, on machines with GPUs that torch describes."""

import logging
import os
from unittest.mock import Mock

import pytest

from cocon.errors import ConfigError
from cocon.machine.gpu import check
from cocon.machine.gpu.cards import Card, visible_devices
from cocon.machine.gpu.check import Verdict
from cocon.machine.gpu.choice import Survey
from cocon.planning import gpu_start
from cocon.planning.gpu_start import GpuWork, prepare_gpus
from cocon.training.memory import Footprint
from tests.workflow.conftest import config_with

FLOW = GpuWork("extract", {"dataset": "mine", "view": "flow"})
STAGE2 = GpuWork("pretrain_stage2", {"dataset": "mine"})
BROKEN = Survey((), "the GPU cannot be used: its driver is old", "update it")


def card_of(gibibytes: float, capability: str = "8.6") -> Survey:
    return Survey((Card(0, "RTX", int(gibibytes * 2**30), capability),))


def start(found: Survey, *work: GpuWork, device: str = "auto", gpus: int = 4, insists: bool = False) -> None:
    config = config_with(device=device, jobs={"pretrain_stage2": {"gpus": gpus}})
    project = Mock(config=config, **{"lists.videos.return_value": [], "insists_on_gpu.return_value": insists})
    log = Mock(wraps=logging.getLogger("test"))
    prepare_gpus(project, found, work, log)
    assert all(len(call.args) == 1 for call in log.mock_calls), "Snakemake would print the format"


@pytest.fixture(autouse=True)
def verdicts(monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture) -> Mock:
    """A clip of a view takes 0.25 GiB in bf16, 0.5 GiB in float32."""
    caplog.set_level(logging.INFO, "test")
    monkeypatch.setattr(os, "environ", {})
    monkeypatch.setattr(gpu_start, "footprint", lambda *_: Footprint(0, 2**29, 2**28))
    monkeypatch.setattr(check, "verdict_of", asked := Mock(return_value=Verdict(apart=0.0)))
    return asked


def test_jobs_lease_a_gpu_that_has_no_device_file(caplog: pytest.LogCaptureFixture, verdicts: Mock) -> None:
    persons = GpuWork("extract_persons", {"dataset": "mine"})
    published = GpuWork("extract", {"dataset": "mine", "view": "dinov2"})
    start(card_of(8), FLOW, persons, FLOW, published, STAGE2, GpuWork("model", {"dataset": "mine"}))
    assert caplog.messages == ["device: GPU RTX (8.0 GiB, compute capability 8.6)"]
    assert visible_devices(os.environ) == ["0"]
    assert [call.args[0] for call in verdicts.call_args_list] == ["flow", "persons", "published", "training"]


def test_a_gpu_that_cannot_be_used_is_named_and_hidden(caplog: pytest.LogCaptureFixture) -> None:
    start(BROKEN)
    assert caplog.messages == [f"{BROKEN.problem}; the CPU is used instead. To use it: update it"]
    assert os.environ["CUDA_VISIBLE_DEVICES"] == ""
    start(BROKEN, device="cuda")  # no job needs it
    with pytest.raises(ConfigError, match="its driver is old"):
        start(BROKEN, FLOW, device="cuda")


def test_a_failed_check_is_said_before_the_first_job(
    caplog: pytest.LogCaptureFixture, verdicts: Mock
) -> None:
    verdicts.side_effect = [Verdict(slower=["no Triton"]), *[Verdict("training", fault="NaN")] * 3]
    start(card_of(1), FLOW, STAGE2)  # on the CPU it fits
    assert caplog.messages[1] == "no Triton"
    assert caplog.messages[2].startswith("training fails its check: NaN; it runs on another GPU or the CPU")
    with pytest.raises(ConfigError, match="training fails its check"):
        start(card_of(8), STAGE2, device="cuda")
    with pytest.raises(ConfigError, match="training fails its check"):
        start(card_of(8), STAGE2, insists=True)


def test_cards_that_others_fill_are_not_opened(caplog: pytest.LogCaptureFixture, verdicts: Mock) -> None:
    start(Survey((Card(0, "A100", 80 << 30, "8.0", used=79 << 30),)), FLOW, STAGE2)
    assert ["a job waits for room" in message for message in caplog.messages] == [False, True]
    verdicts.assert_not_called()


def test_a_faulty_card_is_hidden_and_condemns_no_other(
    caplog: pytest.LogCaptureFixture, verdicts: Mock
) -> None:
    verdicts.side_effect = lambda part, card: Verdict(part, fault="crash" * (card.index == 1))
    start(Survey(tuple(Card(index, "RTX", 8 << 30, "8.6") for index in range(3))), FLOW, device="cuda")
    assert visible_devices(os.environ) == ["0", "2"]
    assert "flow fails its check: crash" in caplog.text


def test_a_training_that_cannot_fit_stops_the_run(caplog: pytest.LogCaptureFixture) -> None:
    fault = r"\.pretraining.stage2.batch_size: 16, training needs at least 8.0 GiB, and the GPU RTX has 6.0"
    with pytest.raises(ConfigError, match=fault) as error:
        start(card_of(6, "7.5"), FLOW, STAGE2)
    assert error.value.hint.startswith("lower it to 8, and write `global_batch_size: 64`")
    for gpus in (1, 4):  # it caches gradients, and holds one view at a time
        start(card_of(11, "7.5"), STAGE2, gpus=gpus)
    start(card_of(5), STAGE2)
    assert "at least 4.0 GiB, and the GPU RTX has 5.0 GiB; if it runs out of memory, lower" in caplog.text


def test_a_small_card_stops_a_run_only_if_a_training_needs_it() -> None:
    sizes = (2, 24, 24, 24)
    found = Survey(tuple(Card(index, "RTX", size << 30, "7.5") for index, size in enumerate(sizes)))
    start(found, STAGE2, gpus=2)
    with pytest.raises(ConfigError, match=r"the GPU RTX has 2\.0 GiB"):
        start(found, STAGE2, gpus=4)
