"""Machines that people have, with a torch that pretends to be on them."""

import json
import re
import sys
import warnings
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
import torch

from cocon.cli import main
from cocon.config.schema import Pretraining
from cocon.errors import ConfigError
from cocon.machine.gpu import builds, cards, check, choice
from cocon.machine.gpu.builds import diagnose
from cocon.machine.gpu.cards import Card
from cocon.machine.gpu.check import Precision, Verdict, compare, verdict_of
from cocon.machine.gpu.choice import Survey, ask_torch, choose_device, find_gpus
from cocon.training.switches import Switches
from tests.machine.gpu import driver

NO_KERNEL = "CUDA error: no kernel image is available for execution on the device"
CARD = Card(0, "RTX", 8 << 30, "8.6")


def forget() -> None:
    """As a new process."""
    for cached in (ask_torch, find_gpus, choice.warn_once, verdict_of):
        cached.cache_clear()
    Precision.half = True


@pytest.fixture(autouse=True)
def machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """One without a sign of a GPU; its folder stands for /dev, /sys and the path."""
    for name in ("CUDA_VISIBLE_DEVICES", "CUDA_DEVICE_ORDER", "SLURM_JOB_ID", "COCON_GPU_CHECK"):
        monkeypatch.setenv(name, "")  # so that it is restored
        monkeypatch.delenv(name)
    monkeypatch.setenv("COCON_CACHE", str(tmp_path / "cache"))
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(cards, "_DEVICE_FILES", tmp_path)
    for name in ("_PCI", "_WSL", "_ROCM"):
        monkeypatch.setattr(cards, name, tmp_path / name)
    monkeypatch.setattr(torch.cuda, "is_available", lambda: False)
    monkeypatch.setattr(torch.cuda, "set_device", Mock())
    forget()
    yield tmp_path
    forget()


def with_cards(patch: pytest.MonkeyPatch, *capabilities: tuple[int, int]) -> None:
    """torch sees a card for each, and has the kernels of its build for CUDA 13."""
    properties = [
        SimpleNamespace(name="RTX", total_memory=8 << 30, major=major, minor=minor, uuid=f"{letter}1234")
        for letter, (major, minor) in zip("abcd", capabilities, strict=False)
    ]
    patch.setattr(torch.cuda, "is_available", lambda: True)
    patch.setattr(torch.cuda, "device_count", lambda: len(properties))
    patch.setattr(torch.cuda, "get_device_properties", properties.__getitem__)
    patch.setattr(torch.cuda, "get_arch_list", lambda: ["sm_75", "sm_80", "sm_90a", "compute_120"])


def answering(patch: pytest.MonkeyPatch, **answer: object) -> Mock:
    patch.setattr(check, "answer_of", asked := Mock(return_value=answer))
    return asked


@pytest.mark.parametrize(
    ("version", "capability", "cuda", "error", "reason", "cure"),
    [
        (
            "535.183.01",
            (8, 6),
            "13.0",
            "",
            "driver is 535.183.01, .* needs 580",
            r"`.* -m pip .*\+cu126 .*/cu126`",
        ),
        ("470.256", (7, 5), "13.0", "", "needs 580", "update NVIDIA's driver to 580 or newer"),
        ("570.86", (12, 0), "13.0", "", "needs 580", "update NVIDIA's driver to 580 or newer"),
        ("580.65", (6, 1), "13.0", NO_KERNEL, "no kernels for compute capability 6.1", "`.* -m pip .*cu126`"),
        ("470.256", (7, 0), "13.0", "", "needs 580", "update .* 525 or newer, and `.* -m pip .*cu126`"),
        ("580.65", (12, 0), "12.6", NO_KERNEL, "compute capability 12.0", "`.* -m pip .*cu130`"),
        ("470.256", (3, 7), "13.0", "", "needs 580", "torch .* has no build for this card.*"),
        ("580.65", (8, 9), None, "", "a build without CUDA", "`.* -m pip .*cu130`"),
        ("", (), "13.0", "none", r"driver does not answer \(none\)", "install driver 580 .*--gpus all.*"),
        ("580.65", (8, 9), "13.0", "unknown error", "^unknown error$", "look at `nvidia-smi`.*"),
    ],
)
def test_reason_and_cure(
    version: str, capability: tuple[int, ...], cuda: str | None, error: str, reason: str, cure: str
) -> None:
    found = diagnose(
        Card(name="card", driver=version, capability=".".join(map(str, capability))), "2.13.0", cuda, error
    )
    assert re.search(reason, found[0])
    assert re.fullmatch(cure, found[1])


def test_the_cure_for_condas_torch_is_never_pip(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    prefix = tmp_path / "environment"
    (prefix / "conda-meta").mkdir(parents=True)
    (prefix / "conda-meta/pytorch-2.10.0-cpu.json").touch()
    monkeypatch.setattr(sys, "prefix", str(prefix))
    card = Card(name="RTX", driver="570.1", capability="8.9")
    assert f"conda install --prefix {prefix}" in diagnose(card, "2.10.0", None, "")[1]
    prefix.with_suffix(".yaml").touch()
    assert diagnose(card, "2.10.0", "13.0", "")[1].startswith(f"delete {prefix}, and run")
    assert diagnose(Card(driver="470.2"), "2.10.0", "12.9", "")[1].endswith("driver to 525 or newer")


def test_in_a_trial_a_check_that_could_not_run_has_not_passed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("COCON_GPU_CHECK", raising=False)
    monkeypatch.setattr(choice, "ask_torch", Mock(return_value=Survey((CARD,))))
    monkeypatch.setattr(torch.cuda, "current_device", lambda: 0)
    monkeypatch.setattr(check, "verdict_of", Mock(return_value=Verdict("flow", skipped="out of memory")))
    with pytest.raises(ConfigError, match="flow could not be checked: out of memory"):
        choice.describe_machine("flow")


def test_the_cure_keeps_torchvision_and_its_torch_together(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(builds, "version", {"torch": "2.14.1+cu130", "torchvision": "0.29.1"}.get)
    _, cure = diagnose(Card(driver="580.65", capability="7.0"), "2.14.1", "13.0", NO_KERNEL)
    assert " -m pip install torch==2.14.1+cu126 torchvision==0.29.1+cu126 --index-url " in cure


def test_the_builds_are_those_of_the_pinned_torch(repository: Path) -> None:
    assert f"\ntorch=={builds.TORCH}\n" in (repository / "requirements.txt").read_text()
    if torch.__version__.startswith(builds.TORCH):
        for cuda, (low, high) in builds.BUILDS.items():
            codes = torch.cuda.PYTORCH_RELEASES_CODE_CC["{}.{}".format(*cuda)]["x86_64"]
            assert (low, int(high)) == (min(codes) / 10, max(codes) // 10)


def test_an_old_driver_is_one_warning_or_an_error(
    machine: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    driver.install(machine, [driver.card(0, name="Tesla T4", driver="535.183.01")])
    monkeypatch.setattr(torch.version, "cuda", "13.0")
    monkeypatch.setattr(torch.cuda, "is_available", lambda: warnings.warn("too old", stacklevel=1))
    assert [choose_device("auto", part) for part in ("flow", "training")] == ["cpu", "cpu"]
    (line,) = caplog.messages
    assert line.startswith("the GPU Tesla T4 cannot be used: its driver is 535.183.01")
    assert f"the CPU is used instead. To use it: `{sys.executable} -m pip install" in line
    with pytest.raises(ConfigError, match="Tesla T4 cannot be used: its driver"):
        choose_device("cuda", "flow")


@pytest.mark.parametrize("survey", [ask_torch.__wrapped__, find_gpus.__wrapped__])
def test_a_card_without_a_driver_is_named_unless_it_is_hidden(
    machine: Path, monkeypatch: pytest.MonkeyPatch, survey: Callable[[], Survey]
) -> None:
    assert survey() == Survey()
    (card := machine / "_PCI" / "0000:01:00.0").mkdir(parents=True)
    (card / "vendor").write_text("0x10de\n")
    (card / "class").write_text("0x030200\n")
    monkeypatch.setattr(torch.version, "cuda", "13.0")
    assert "driver does not answer" in survey().problem
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "")
    assert survey() == Survey()


def test_a_card_without_kernels_is_passed_over_and_a_process_opens_only_its_own(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with_cards(monkeypatch, (6, 1), (8, 6), (12, 1))
    asked = answering(monkeypatch, apart=0.0)
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "4,GPU-b,7")
    assert choose_device("auto", "training", rank=1) == "cuda:2"
    torch.cuda.set_device.assert_called_once_with(2)
    assert [call.args[1] for call in asked.call_args_list] == [["training", "cuda:2"]]
    assert "no kernels for compute capability 6.1; the other GPUs are used" in ask_torch().warning
    ask_torch().hide_unusable()
    assert cards.visible_devices() == ["GPU-b", "7"]


def test_a_process_without_a_lease_takes_the_emptiest_sound_card_and_stays_there(
    machine: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with_cards(monkeypatch, (8, 6), (8, 6), (8, 6))
    driver.install(machine, [driver.card(0, free=100), driver.card(1, free=5000), driver.card(2)])
    monkeypatch.setattr(check, "answer_of", lambda _, words, __: {"fault": "NaN" * (words[1] == "cuda:2")})
    assert choose_device("cuda", "flow") == "cuda:1"
    driver.install(machine, [driver.card(0), driver.card(1, free=100), driver.card(2, free=100)])
    assert choose_device("cuda", "flow") == "cuda:1"


def test_a_machine_without_a_sign_of_a_gpu_does_not_import_torch(
    machine: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    asked = answering(monkeypatch, cards=[], problem="", cure="")
    monkeypatch.delitem(sys.modules, "torch")
    monkeypatch.setattr(choice, "ask_torch", pytest.fail)
    assert (find_gpus(), choose_device("auto", "flow"), asked.call_count) == (Survey(), "cpu", 0)
    driver.install(machine, [driver.card(0)])  # as on Windows, which has no device files
    find_gpus.__wrapped__()
    assert asked.call_count == 1


def test_a_pass_lasts_as_long_as_card_and_driver(monkeypatch: pytest.MonkeyPatch) -> None:
    asked = answering(monkeypatch, apart=0.0)
    calls = []
    uses = [
        (580, "a", "never"),
        (580, "a", "if slower"),
        (580, "b", "never"),
        (590, "a", "never"),
        (590, "a", "always"),
    ]
    for version, identity, again in uses:
        forget()
        verdict_of("flow", replace(CARD, identity=identity, driver=f"{version}.1"), again)
        calls.append(asked.call_count)
    assert calls == [1, 1, 2, 3, 4]


@pytest.mark.parametrize(
    "first", [{"fault": "launch failure"}, {"slower": ["no headers"]}, {"skipped": "busy"}]
)
def test_what_has_gone_wrong_is_tried_again_by_the_next_run(
    monkeypatch: pytest.MonkeyPatch, first: dict
) -> None:
    answering(monkeypatch, **first)
    verdict_of("flow", CARD)
    forget()
    answering(monkeypatch, apart=0.0)
    assert replace(verdict_of("flow", CARD), subject="") == Verdict(apart=0.0)


def test_a_part_that_fails_runs_on_the_cpu_or_is_an_error(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    with_cards(monkeypatch, (8, 6))
    answering(monkeypatch, fault="it is wrong")
    assert choose_device("auto", "flow") == "cpu"
    assert (
        f"TV-L1 flow on the GPU {CARD} fails its check: it is wrong; it runs on another GPU or" in caplog.text
    )
    with pytest.raises(ConfigError, match="fails its check: it is wrong"):
        choose_device("cuda", "flow")
    monkeypatch.setenv("COCON_GPU_CHECK", "0")
    assert choose_device("cuda", "training") == "cuda:0"


def test_a_card_that_fails_in_half_precision_computes_in_float32(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture, capsys: pytest.CaptureFixture[str]
) -> None:
    def trial(device: torch.device) -> list[list[float]]:
        return [[float("nan") if device.type == "cuda" and Precision.half else 1.0]]

    monkeypatch.setattr(sys, "argv", ["trials", "training", "cuda:0"])
    monkeypatch.setattr(check, "set_up", Mock())
    check.serve({"training": trial})
    answering(monkeypatch, **json.loads(capsys.readouterr().out))
    forget()
    with_cards(monkeypatch, (8, 6))
    assert choose_device("cuda", "training") == "cuda:0"
    assert "fails in half precision: its result is not finite; it computes in float32" in caplog.text
    assert Switches.of(Pretraining(), torch.device("cuda")).amp == "off"


def test_a_job_keeps_to_its_share_of_the_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(torch.cuda, "mem_get_info", lambda _: (60, 80))
    monkeypatch.setattr(torch.cuda, "memory_reserved", lambda _: 10)
    monkeypatch.setattr(torch.cuda, "memory_allocated", lambda _: 4)
    assert choice.free_memory("cuda") == 66
    monkeypatch.setenv("COCON_JOBS_PER_GPU", "4")
    assert choice.free_memory("cuda") == 16


@pytest.mark.parametrize(
    ("on_gpu", "expected"),
    [
        ([[3.0, 4.0], [1.0]], Verdict(apart=0.0)),
        ([[3.0, 4.0], [0.0]], Verdict(apart=1.0, fault="its result differs from the CPU's by 100%")),
        ([[3.0, 4.0], [float("nan")]], Verdict(fault="its result is not finite")),
        (RuntimeError("cuDNN error\nmore"), Verdict(fault="cuDNN error")),
        (torch.OutOfMemoryError("full"), Verdict(skipped="full")),
    ],
)
def test_results_are_compared_with_the_cpus(on_gpu: object, expected: Verdict) -> None:
    assert compare(Mock(side_effect=[[[3.0, 4.0], [1.0]], on_gpu]), "cuda:0") == expected


@pytest.mark.parametrize(
    ("program", "fault", "skipped"),
    [("import os; os.abort()", "Abort", ""), ("import no_such", "", "no_such")],
)
def test_a_crash_is_a_fault_and_a_missing_package_is_none(
    machine: Path, monkeypatch: pytest.MonkeyPatch, program: str, fault: str, skipped: str
) -> None:
    (machine / "view_extractors").mkdir()
    (machine / "view_extractors/__init__.py").write_text(program)
    monkeypatch.chdir(machine)  # for a core dump
    monkeypatch.setenv("PYTHONPATH", str(machine))
    verdict = verdict_of("flow", CARD)
    assert (fault in verdict.fault, skipped in verdict.skipped) == (True, True)
    assert bool(verdict.fault) == bool(fault)
    assert not list(machine.glob("cache/gpu/*.json"))


def test_the_command_prints_every_verdict(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    verdicts = [{"apart": 2e-4, "slower": ["no Triton"]}, {"skipped": "no weights"}, *[{"fault": "NaN"}] * 3]
    survey = {"cards": [vars(CARD)], "problem": "", "cure": ""}
    monkeypatch.setattr(check, "answer_of", Mock(side_effect=[survey, *verdicts]))
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "0")
    assert main(["gpu"]) == 2
    said = capsys.readouterr()
    assert f"torch {check.version_of('torch')}" in said.out
    assert f"GPU 0: {CARD}\n  TV-L1 flow: ok, 2e-04 from the CPU\n    no Triton\n" in said.out
    assert "not tried: no weights" in said.out
    assert "a training step: FAILED: NaN" in said.out
    assert said.err.startswith("cocon gpu: 3 checks failed")


def test_without_a_gpu_the_command_advises_no_setting(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["gpu"]) == 2
    said = capsys.readouterr().err
    assert "there is no CUDA device" in said
    assert "CoCon uses the CPU by itself" in said
    assert "set device" not in said


@pytest.mark.parametrize(
    ("is_wsl", "visible", "limits", "count"),
    [(True, "", {}, 2), (False, "", {}, 0), (False, "0,1,2", {}, 2), (False, "0,1", {"gpu": 1}, 1)],
    ids=["WSL", "no device", "a card that does not work", "the user's limit"],
)
def test_a_dry_run_counts_the_gpus_that_the_run_will_use(
    machine: Path, monkeypatch: pytest.MonkeyPatch, is_wsl: bool, visible: str, limits: dict, count: int
) -> None:
    from cocon.wiring import machine as wiring
    from cocon.wiring.run import Run

    if visible:
        monkeypatch.setenv("CUDA_VISIBLE_DEVICES", visible)
    if is_wsl:
        (machine / "_WSL").touch()
    cards = (Card(0, "RTX", 2**33, "8.6"), Card(1, "RTX", 2**33, "8.6"))
    monkeypatch.setattr(wiring, "find_gpus", lambda: Survey(cards))
    monkeypatch.setattr(wiring, "plans_for_cluster", lambda workflow: False)
    workflow = Mock(global_resources=limits, **{"resource_settings.cores": 8})
    workflow.deployment_settings.deployment_method = set()
    dry_run = wiring.Machine(Run(workflow, Mock(config=Mock(device="auto", container=None)), str))
    dry_run.count_gpus(ask_torch=False)
    assert dry_run.gpus.of_run == count
    assert dry_run.gpus.cores_per_gpu == (8 // count if count else 0)


@pytest.mark.parametrize(("visible", "count"), [("0,1", 6), ("", 0)])
def test_an_allocation_has_the_gpus_of_all_its_nodes(
    monkeypatch: pytest.MonkeyPatch, visible: str, count: int
) -> None:
    from cocon.wiring.machine import Machine
    from cocon.wiring.run import Run

    monkeypatch.setenv("SLURM_JOB_ID", "7")
    monkeypatch.setenv("SLURM_JOB_NUM_NODES", "3")
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", visible)
    assert Machine(Run(Mock(), Mock(), str)).gpus.here == count
