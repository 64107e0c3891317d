"""Machines that people have, with a torch that pretends to be on them."""

import re
import sys
import warnings
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
import torch

from cocon.cli import main
from cocon.errors import ConfigError
from cocon.machine import gpu, gpu_check, gpu_driver, gpu_lease
from cocon.machine.gpu import Card, Survey, ask_torch, choose_device, find_gpus
from cocon.machine.gpu_check import Verdict, compare, verdict_of
from cocon.machine.gpu_driver import Hardware, diagnose

NO_KERNEL = "CUDA error: no kernel image is available for execution on the device"
CARD = Card(0, "RTX", 8 << 30, "8.6")


def forget() -> None:
    """As a new process."""
    for cached in (ask_torch, gpu._ask_new_process, gpu.warn_once, verdict_of):
        cached.cache_clear()


@pytest.fixture(autouse=True)
def machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """One without a sign of a GPU; its folder stands for /dev, /sys and the path."""
    for name in ("CUDA_VISIBLE_DEVICES", "CUDA_DEVICE_ORDER", "SLURM_JOB_ID", "COCON_GPU_CHECK"):
        monkeypatch.setenv(name, "")  # so that it is restored
        monkeypatch.delenv(name)
    monkeypatch.setenv("COCON_CACHE", str(tmp_path / "cache"))
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(gpu_lease, "_DEVICE_FILES", tmp_path)
    for name in ("_PCI", "_MODULE", "_WSL", "_ROCM"):
        monkeypatch.setattr(gpu_driver, name, tmp_path / name)
    monkeypatch.setattr(torch.cuda, "is_available", lambda: False)
    monkeypatch.setattr(torch.cuda, "set_device", Mock())
    forget()
    yield tmp_path
    forget()


def with_cards(patch: pytest.MonkeyPatch, *errors: Exception | None) -> None:
    """torch sees a card for each, and its first kernel there raises that."""
    card = SimpleNamespace(name="RTX", total_memory=8 << 30, major=8, minor=6)
    patch.setattr(torch.cuda, "is_available", lambda: True)
    patch.setattr(torch.cuda, "device_count", lambda: len(errors))
    patch.setattr(torch.cuda, "get_device_properties", lambda _: card)
    patch.setattr(gpu, "_run_a_kernel", Mock(side_effect=errors))


def answering(patch: pytest.MonkeyPatch, **answer: object) -> Mock:
    patch.setattr(gpu_check, "answer_of", asked := Mock(return_value=answer))
    return asked


@pytest.mark.parametrize(
    ("driver", "capability", "cuda", "error", "reason", "cure"),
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
    driver: str, capability: tuple[int, ...], cuda: str | None, error: str, reason: str, cure: str
) -> None:
    found = diagnose(Hardware("card", driver, capability), "2.13.0", cuda, error)
    assert re.search(reason, found[0])
    assert re.fullmatch(cure, found[1])


def test_the_cure_for_condas_torch_is_never_pip(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    prefix = tmp_path / "environment"
    (prefix / "conda-meta").mkdir(parents=True)
    (prefix / "conda-meta/pytorch-2.10.0-cpu.json").touch()
    monkeypatch.setattr(sys, "prefix", str(prefix))
    card = Hardware("RTX", "570.1", (8, 9))
    assert f"conda install --prefix {prefix}" in diagnose(card, "2.10.0", None, "")[1]
    prefix.with_suffix(".yaml").touch()
    assert diagnose(card, "2.10.0", "13.0", "")[1].startswith(f"delete {prefix}, and run")
    assert diagnose(Hardware("T4", "470.2"), "2.10.0", "12.9", "")[1].endswith("driver to 525 or newer")


def test_in_a_trial_a_check_that_could_not_run_has_not_passed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("COCON_GPU_CHECK", raising=False)
    monkeypatch.setattr(gpu, "ask_torch", Mock(return_value=Survey((CARD,))))
    monkeypatch.setattr(torch.cuda, "current_device", lambda: 0)
    monkeypatch.setattr(gpu_check, "verdict_of", Mock(return_value=Verdict("flow", skipped="out of memory")))
    with pytest.raises(ConfigError, match="flow could not be checked: out of memory"):
        gpu.describe_machine("flow")


def test_the_cure_keeps_torchvision_and_its_torch_together(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(gpu_driver, "version", {"torch": "2.14.1+cu130", "torchvision": "0.29.1"}.get)
    _, cure = diagnose(Hardware("V100", "580.65", (7, 0)), "2.14.1", "13.0", NO_KERNEL)
    assert " -m pip install torch==2.14.1+cu126 torchvision==0.29.1+cu126 --index-url " in cure


def test_the_builds_are_those_of_the_pinned_torch(repository: Path) -> None:
    assert f"\ntorch=={gpu_driver.TORCH}\n" in (repository / "requirements.txt").read_text()
    if torch.__version__.startswith(gpu_driver.TORCH):
        for cuda, (low, high) in gpu_driver.BUILDS.items():
            codes = torch.cuda.PYTORCH_RELEASES_CODE_CC["{}.{}".format(*cuda)]["x86_64"]
            assert (low, high[0]) == (divmod(min(codes), 10), max(codes) // 10)


def test_an_old_driver_is_one_warning_or_an_error(
    machine: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    (machine / "nvidia0").touch()
    (machine / "nvidia-smi").write_text("#!/bin/sh\necho 'Tesla T4, 535.183.01, 7.5'\n")
    (machine / "nvidia-smi").chmod(0o700)
    monkeypatch.setattr(torch.version, "cuda", "13.0")
    monkeypatch.setattr(torch.cuda, "is_available", lambda: warnings.warn("too old", stacklevel=1))
    assert [choose_device("auto", part) for part in ("flow", "training")] == ["cpu", "cpu"]
    (line,) = caplog.messages
    assert line.startswith("the GPU Tesla T4 cannot be used: its driver is 535.183.01")
    assert f"the CPU is used instead. To use it: `{sys.executable} -m pip install" in line
    with pytest.raises(ConfigError, match="Tesla T4 cannot be used: its driver"):
        choose_device("cuda", "flow")


def test_a_card_without_a_driver_is_named_unless_it_is_hidden(
    machine: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert ask_torch.__wrapped__() == Survey()
    (card := machine / "_PCI" / "0000:01:00.0").mkdir(parents=True)
    (card / "vendor").write_text("0x10de\n")
    (card / "class").write_text("0x030200\n")
    monkeypatch.setattr(torch.version, "cuda", "13.0")
    assert "driver does not answer" in ask_torch.__wrapped__().problem
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "")
    assert ask_torch.__wrapped__() == Survey()


def test_a_card_without_kernels_is_passed_over_and_a_full_one_is_not(monkeypatch: pytest.MonkeyPatch) -> None:
    with_cards(monkeypatch, RuntimeError(NO_KERNEL), None, torch.OutOfMemoryError())
    answering(monkeypatch, apart=0.0)
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "4,GPU-a,7")
    assert [choose_device("auto", "training", rank) for rank in range(3)] == ["cuda:1", "cuda:2", "cuda:1"]
    assert str(ask_torch()) == "GPU 2 x RTX (8.0 GiB, compute capability 8.6)"
    assert "no kernels for compute capability 8.6; the other GPUs are used" in ask_torch().warning
    assert ask_torch().environment()["CUDA_VISIBLE_DEVICES"] == "GPU-a,7"


def test_a_machine_without_a_sign_of_a_gpu_is_asked_once(
    machine: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    asked = answering(monkeypatch, cards=[], problem="", cure="")

    def calls_of_two_runs() -> int:
        asked.reset_mock()
        for _ in range(2):
            forget()
            find_gpus()
        return asked.call_count

    assert [calls_of_two_runs(), calls_of_two_runs()] == [1, 0]
    (machine / "_WSL").touch()
    assert calls_of_two_runs() == 2
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "-1")
    assert calls_of_two_runs() == 0


def test_a_job_on_such_a_machine_does_not_import_torch(monkeypatch: pytest.MonkeyPatch) -> None:
    answering(monkeypatch, cards=[], problem="", cure="")
    find_gpus()
    monkeypatch.delitem(sys.modules, "torch")
    monkeypatch.setattr(gpu, "ask_torch", pytest.fail)
    assert choose_device("auto", "flow") == "cpu"


def test_a_verdict_lasts_as_long_as_card_and_driver(machine: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    asked, calls = answering(monkeypatch, apart=0.0), []
    for driver, card, again in [(580, "a", 0), (580, "a", 0), (580, "b", 0), (590, "a", 0), (590, "a", 1)]:
        (machine / "_MODULE").write_text(f"{driver}.1\n")
        forget()
        verdict_of("flow", 0, card, again=bool(again))
        calls.append(asked.call_count)
    assert calls == [1, 1, 2, 3, 4]


def test_a_part_that_fails_runs_on_the_cpu_or_is_an_error(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    with_cards(monkeypatch, None)
    answering(monkeypatch, fault="it is wrong")
    assert choose_device("auto", "flow") == "cpu"
    assert f"TV-L1 flow on the GPU {CARD} fails its check: it is wrong; it runs on the CPU" in caplog.text
    with pytest.raises(ConfigError, match="fails its check: it is wrong"):
        choose_device("cuda", "flow")
    monkeypatch.setenv("COCON_GPU_CHECK", "0")
    assert choose_device("cuda", "training") == "cuda:0"


@pytest.mark.parametrize(
    ("on_gpu", "expected"),
    [
        ([[3.0, 4.0], [1.0]], Verdict(apart=0.0)),
        ([[3.0, 4.0], [0.0]], Verdict(apart=1.0, fault="its result differs from the CPU's by 100%")),
        ([[3.0, 4.0], [float("nan")]], Verdict(fault="its result is not finite")),
        (RuntimeError("cuDNN error\nmore"), Verdict(fault="cuDNN error")),
        (torch.OutOfMemoryError("full"), Verdict(skipped="full", taken=True)),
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
    (machine / "faulty.py").write_text(program)
    monkeypatch.chdir(machine)  # for a core dump
    monkeypatch.setenv("PYTHONPATH", str(machine))
    monkeypatch.setitem(gpu_check.PARTS, "flow", gpu_check.Part("flow", "faulty"))
    verdict = verdict_of("flow", 0, "a")
    assert (fault in verdict.fault, skipped in verdict.skipped) == (True, True)
    assert bool(verdict.fault) == bool(fault) == bool(list(machine.glob("cache/gpu/*.json")))


def test_the_command_prints_every_verdict(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    verdicts = [{"apart": 2e-4, "slower": ["no Triton"]}, {"skipped": "no weights"}, *[{"fault": "NaN"}] * 3]
    survey = {"cards": [vars(CARD)], "problem": "", "cure": ""}
    monkeypatch.setattr(gpu_check, "answer_of", Mock(side_effect=[survey, *verdicts]))
    assert main(["gpu"]) == 2
    said = capsys.readouterr()
    assert f"torch {gpu_check.version_of('torch')}" in said.out
    assert f"GPU 0: {CARD}\n  TV-L1 flow: ok, 2e-04 from the CPU\n    no Triton\n" in said.out
    assert "not tried: no weights" in said.out
    assert "a training step: FAILED: NaN" in said.out
    assert said.err.startswith("cocon gpu: 3 checks failed")


@pytest.mark.parametrize(
    ("is_wsl", "visible", "limits", "count"),
    [(True, "", {}, 2), (False, "", {}, 0), (False, "0,1,2", {}, 2), (False, "0,1", {"gpu": 1}, 1)],
    ids=["WSL", "no device", "a card that does not work", "the user's limit"],
)
def test_a_dry_run_counts_the_gpus_that_the_run_will_use(
    machine: Path, monkeypatch: pytest.MonkeyPatch, is_wsl: bool, visible: str, limits: dict, count: int
) -> None:
    from cocon.wiring import machine as wiring

    if visible:
        monkeypatch.setenv("CUDA_VISIBLE_DEVICES", visible)
    if is_wsl:
        (machine / "_WSL").touch()
    cards = (gpu.Card(0, "RTX", 2**33, "8.6"), gpu.Card(1, "RTX", 2**33, "8.6"))
    monkeypatch.setattr(wiring, "find_gpus", lambda: gpu.Survey(cards))
    monkeypatch.setattr(wiring, "plans_for_cluster", lambda workflow: False)
    workflow = Mock(global_resources=limits, **{"resource_settings.cores": 8})
    workflow.deployment_settings.deployment_method = set()
    dry_run = wiring.Machine(workflow, Mock(config=Mock(device="auto", container=None)), str)
    dry_run.count_gpus(ask_torch=False)
    assert dry_run.gpus.of_run == count
    assert dry_run.gpus.cores_per_gpu == (8 // count if count else 0)
