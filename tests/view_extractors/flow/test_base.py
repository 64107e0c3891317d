import itertools

import numpy as np
import pytest
import torch

from cocon.config.schema import FlowExtraction
from cocon.shards.codecs import decode
from tests.view_extractors.flow.frames import stored_by
from view_extractors.flow.base import FlowExtractor, bytes_to_flow, flow_to_bytes, rescale_flow, stored_bytes


class Constant(FlowExtractor):
    """Every pair moves by (2, -1), plus the pair's number in u."""

    backend = "constant"

    def start(self, height, width):
        super().start(height, width)
        self.pairs = []

    def flows(self, pictures):
        flows = []
        for first, second in itertools.pairwise(pictures):
            self.pairs.append((first, second))
            flows.append(np.broadcast_to(np.float32([2 + len(self.pairs), -1]), (*first.shape, 2)))
        return np.stack(flows)


def run(count, cuts=(), **settings):
    """The extractor, and the flow that it stores of so many frames."""
    extractor = Constant(FlowExtraction(bound=10, **settings))
    return extractor, bytes_to_flow(stored_by(extractor, frames(count), cuts), 10)


def frames(count):
    return [np.full((40, 60, 3), 20 * i, np.uint8) for i in range(count)]


def test_zero_is_128_halves_go_to_the_even_byte_and_the_bound_clips():
    flow = np.float32([[[0, -0.1], [0.5, 1.5], [-0.5, 63.5], [127, -127], [200, -200]]]) * np.float32(2 / 127)
    expected = [[[128, 128], [128, 130], [128, 192], [255, 1], [255, 1]]]
    assert flow_to_bytes(flow, 2).tolist() == expected
    assert stored_bytes(torch.from_numpy(flow).permute(2, 0, 1)[None], (1, 5), 2).tolist() == [expected]
    np.testing.assert_allclose(bytes_to_flow(np.uint8([128, 255, 1]), 2), [0, 2, -2], atol=1e-6)


SHRINKING = [((48, 64), (24, 32)), ((240, 320), (150, 200)), ((61, 97), (20, 32)), ((97, 61), (96, 60))]
OTHERS = [((1, 9), (1, 9)), ((7, 1), (3, 1)), ((2, 3), (1, 2)), ((40, 50), (75, 94)), ((100, 100), (33, 33))]


@pytest.mark.parametrize(("source", "target"), SHRINKING + OTHERS)
def test_the_bytes_of_torch_are_those_of_the_cpu(source, target):
    flow_B2HW = np.random.default_rng(0).normal(0, 3, (3, 2, *source)).astype(np.float32)
    found = stored_bytes(torch.from_numpy(flow_B2HW), target, 4.7).numpy()
    scaled = np.stack([rescale_flow(flow, target) for flow in flow_B2HW.transpose(0, 2, 3, 1)])
    assert found.dtype == np.uint8
    # Only what lies within rounding of a half may fall to the other side.
    assert np.abs(found - (128 + 127 * np.clip(scaled.astype(np.float64) / 4.7, -1, 1))).max() < 0.501


def test_rounding_error_is_at_most_half_a_step():
    flow = np.random.default_rng(0).uniform(-5, 5, (9, 9, 2)).astype(np.float32)
    assert np.abs(bytes_to_flow(flow_to_bytes(flow, 5), 5) - flow).max() <= 0.5 * 5 / 127 + 1e-6


def test_rescaling_scales_the_vectors_per_axis():
    flow = np.full((10, 40, 2), [4.0, 3.0], np.float32)
    scaled = rescale_flow(flow, (20, 20))
    np.testing.assert_allclose(scaled, np.broadcast_to([2.0, 6.0], (20, 20, 2)))


@pytest.mark.parametrize("cuts", [[], [1, 2, 3], [3]])
def test_last_frame_repeats_and_batches_do_not_matter(cuts):
    extractor, flows = run(4, cuts, short_side=40)
    assert len(flows) == 4
    np.testing.assert_allclose([flow.mean(axis=(0, 1))[0] for flow in flows], [3, 4, 5, 5], atol=0.05)
    np.testing.assert_array_equal(flows[2], flows[3])
    assert [(a.mean(), b.mean()) for a, b in extractor.pairs] == [(0, 20), (20, 40), (40, 60)]


def test_one_frame_has_zero_flow():
    _, flows = run(1, short_side=20)
    np.testing.assert_array_equal(flows, np.zeros((1, 20, 30, 2)))


def test_computed_at_one_size_and_stored_at_another():
    extractor, flows = run(2, short_side=20, compute_short_side=10)
    assert extractor.pairs[0][0].shape == (10, 15)
    assert flows[0].shape == (20, 30, 2)
    np.testing.assert_allclose(flows[0].mean(axis=(0, 1)), [6, -2], atol=0.05)


def test_videos_do_not_leak_into_each_other():
    extractor, _ = run(3, short_side=20)
    extractor.start(40, 60)
    assert extractor.process(frames(1)) == []
    (last,) = extractor.finish()
    np.testing.assert_array_equal(decode(extractor.store(last), 2), np.full((20, 30, 2), 128))
