"""Every trial runs and repeats itself; one that failed on the CPU would be skipped on every GPU."""

import pytest
import torch

from cocon.files import assets
from cocon.machine.gpu.check import PARTS, compare, try_part
from cocon.training.trial import training
from view_extractors.gpu_trials import TRIALS


@pytest.mark.parametrize("part", PARTS)
def test_on_the_cpu(part: str) -> None:
    if part == "persons" and not assets.is_cached("movenet"):
        pytest.skip("MoveNet is not downloaded")
    assert compare((TRIALS | {"training": training})[part], "cpu").apart == pytest.approx(0, abs=1e-4)


@pytest.mark.thorough
def test_in_a_process_of_its_own() -> None:
    assert try_part("convolutions", "cpu").apart == 0


@pytest.mark.gpu
@pytest.mark.skipif(not torch.cuda.is_available(), reason="there is no GPU")
@pytest.mark.parametrize("part", PARTS)
def test_on_a_gpu(part: str) -> None:
    verdict = try_part(part, "cuda:0")
    assert (verdict.fault, verdict.half_fault) == ("", "")
    assert verdict.apart is not None or part == "persons", verdict.skipped
    if torch.version.cuda:  # the simulated GPU runs no fused kernels
        assert verdict.slower == []
