from dataclasses import asdict

import pytest

from cocon.config.schema import Tvl1PresetParameters
from view_extractors.flow.tvl1.scheme import scheme_of


@pytest.mark.parametrize("given", [{"warps": 9}, {"epsilon": 0}, {"lambda_": 0.1, "scales": 3}])
@pytest.mark.parametrize("preset", ["exact", "fast"])
def test_options_replace_the_presets_numbers_and_leave_the_others(preset, given):
    usual = asdict(scheme_of(Tvl1PresetParameters(preset=preset)))
    assert asdict(scheme_of(Tvl1PresetParameters(preset=preset, **given))) == usual | given


@pytest.mark.parametrize("size", [(1, 1), (2, 300), (15, 15)])
def test_small_pictures_have_one_level(size):
    assert scheme_of(Tvl1PresetParameters()).sizes(*size) == [size]


def test_levels_shrink_to_no_less_than_sixteen_pixels():
    scheme = scheme_of(Tvl1PresetParameters(scales=9, scale_step=0.5))
    assert scheme.sizes(64, 100) == [(64, 100), (32, 50), (16, 25)]


def test_coarser_levels_have_more_iterations_and_warps():
    scheme = scheme_of(Tvl1PresetParameters(iterations=10, warps=4, scale_step=0.5))
    assert [scheme.iterations_at(level) for level in range(3)] == [10, 20, 40]
    assert [scheme.warps_at(level) for level in range(3)] == [4, 8, 8]
