"""The cost of views."""

import pytest

from cocon.classifiers.costs import cost_of, view_sets

ALL = ("rgb", "flow", "mask", "pose", "skeleton", "xclip", "dinov2")


def test_a_network_is_paid_once() -> None:
    assert cost_of(["pose", "skeleton"]) == cost_of(["skeleton"]) == 0.2
    assert cost_of(["mask", "pose", "skeleton"]) == cost_of(["mask"]) == 0.26
    assert cost_of(ALL) == cost_of(ALL, framing="persons") == pytest.approx(0.94)


def test_crops_that_follow_persons_need_their_keypoints_and_published_models_do_not() -> None:
    assert cost_of(["flow"], framing="persons") == cost_of(["flow", "pose"]) > cost_of(["flow"])
    assert cost_of(["xclip"], framing="persons") == cost_of(["xclip"])


def test_an_unknown_published_model_is_dear() -> None:
    assert cost_of(["vit_base"]) >= cost_of(["xclip"])


def test_sets_take_all_views_that_their_networks_give() -> None:
    assert view_sets(["rgb", "pose", "skeleton"]) == [
        ("rgb",),
        ("pose", "skeleton"),
        ("rgb", "pose", "skeleton"),
    ]
    assert view_sets(["rgb", "skeleton"], framing="persons") == [("skeleton",), ("rgb", "skeleton")]


def test_the_mask_of_what_moves_is_cheap_and_trained_views_need_it() -> None:
    assert cost_of(["rgb"], framing="mask") == cost_of(["rgb", "mask"], framing="mask") == 0.08
