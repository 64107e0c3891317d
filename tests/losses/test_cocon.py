import math
from dataclasses import replace
from itertools import combinations, product

import pytest
import torch
import torch.nn.functional as F
from torch import Tensor

from cocon.config.schema import Loss
from cocon.errors import ConfigError
from cocon.losses.cocon import CoConLoss
from cocon.registry.pretrainings import PRESETS, TERMS, keys_read
from tests.losses.test_cpc import cpc_loss
from tests.losses.vectors import dot, instances, outputs

SETTINGS = Loss(temperature=0.1, cooperation=7.0, similarity=0.5)
VIDEOS = ["a", "a"]


def nce(anchors: list[list[float]], others: list[list[float]], temperature: float) -> float:
    """Mean over i of -log(exp(s_ii) / sum over j of exp(s_ij))."""
    total = 0.0
    for i, anchor in enumerate(anchors):
        scores = [dot(anchor, other) / temperature for other in others]
        total -= scores[i] - math.log(math.fsum(math.exp(score) for score in scores))
    return total / len(anchors)


def rows(x_BPDSS: Tensor) -> list[list[float]]:
    batch, blocks, _, height, width = map(range, x_BPDSS.shape)
    return [x_BPDSS[b, k, :, i, j].tolist() for b, k, i, j in product(batch, blocks, height, width)]


def less_their_mean(vectors: list[list[float]]) -> list[list[float]]:
    mean = [math.fsum(column) / len(vectors) for column in zip(*vectors, strict=True)]
    differences = [[x - m for x, m in zip(vector, mean, strict=True)] for vector in vectors]
    return [[x / math.hypot(*difference) for x in difference] for difference in differences]


def reference(batch: dict[str, tuple[Tensor, Tensor]], settings: Loss, preset: str) -> float:
    """The loss of the paper in plain Python: one number at a time."""
    total = 0.0
    if preset == "cocon_centred":
        return reference(batch, settings.model_copy(update={"centred": True}), "cocon")
    if preset in ("cpc", "cpc_sync", "cpc_sim", "cocon", "cocon_nce"):
        total += sum(nce(rows(p), rows(z[:, 3:]), settings.temperature) for z, p in batch.values())
    h = {view: instances(z.flatten(0, 1)) for view, (z, _) in batch.items()}
    if settings.centred:
        h = {view: less_their_mean(vectors) for view, vectors in h.items()}
    for a, b in combinations(h.values(), 2):
        every = [(i, j) for i in range(len(a)) for j in range(len(a))]
        contrast = 0.5 * sum(nce(*pair, settings.contrast_temperature) for pair in ((a, b), (b, a)))
        sync = sim = 0.0
        for i, j in every:
            difference = abs(dot(a[i], a[j]) - dot(b[i], b[j]))
            sync += (difference if settings.sync == "l1" else difference**2) / len(every)
            distance = 1 - dot(a[i], b[j])
            if i == j:
                sim += 0.5 * distance / len(a)
            else:
                sim += 0.5 * max(0.0, settings.margin - distance) / (len(every) - len(a))
        if settings.sim == "infonce" or preset == "cocon_nce":
            sim = contrast
        if preset in ("cpc_sync", "cocon", "cocon_nce", "cmc_sync"):
            total += settings.cooperation * sync
        if preset in ("cpc_sim", "cocon", "cocon_nce"):
            total += settings.cooperation * settings.similarity * sim
        if preset in ("cmc", "cmc_sync"):
            total += contrast
    return total


#: see test_nce.py and test_coclr.py
OF_CLIPS = ("nce", "coclr")
KINDS = [
    {},
    {"sync": "squared"},
    {"sim": "infonce", "contrast_temperature": 0.3},
    {"margin": 0.6},
    {"centred": True},
]


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("preset", [name for name in PRESETS if name not in OF_CLIPS])
def test_equals_the_slow_reference(preset: str, kind: dict[str, object]) -> None:
    torch.manual_seed(0)
    batch = outputs("rgb", "flow", "mask")
    settings = SETTINGS.model_copy(update=kind)
    total = CoConLoss(settings, preset)(batch).total
    assert total.item() == pytest.approx(reference(batch, settings, preset), rel=1e-12)


@pytest.mark.parametrize("preset", list(PRESETS))
def test_total_is_the_weighted_sum_of_the_terms(preset: str) -> None:
    torch.manual_seed(0)
    batch = outputs("rgb", "flow", "mask")
    result = CoConLoss(SETTINGS, preset)(batch, VIDEOS)
    weights = {"cpc": 1, "cmc": 1, "nce": 1, "coclr": 1, "sync": 7, "sim": 7 * 0.5, "accuracy": 0}
    expected = sum(weights[name.split("/")[0]] * value for name, value in result.terms.items())
    assert {name.split("/")[0] for name in result.terms} - {"accuracy"} == set(PRESETS[preset].terms)
    torch.testing.assert_close(result.total, expected)


@pytest.mark.parametrize("preset", list(PRESETS))
def test_gradients_are_those_of_finite_differences(preset: str) -> None:
    torch.manual_seed(0)
    batch = outputs("rgb", "mask", batch=4)
    loss = CoConLoss(SETTINGS.model_copy(update={"temperature": 0.5, "sync": "squared"}), preset)

    def total(rgb_z: Tensor, rgb_p: Tensor, mask_z: Tensor, mask_p: Tensor) -> Tensor:
        return loss({"rgb": (rgb_z, rgb_p), "mask": (mask_z, mask_p)}, ["a", "a", "b", "b"]).total

    leaves = [x.requires_grad_() for pair in batch.values() for x in pair]
    direction = [torch.randn_like(x) for x in leaves]
    gradients = torch.autograd.grad(total(*leaves), leaves, allow_unused=True)
    slope = sum((g * d).sum() for g, d in zip(gradients, direction, strict=True) if g is not None)
    ahead, behind = (
        total(*(x + step * d for x, d in zip(leaves, direction, strict=True))) for step in (1e-6, -1e-6)
    )
    torch.testing.assert_close(slope, (ahead - behind).detach() / 2e-6, rtol=1e-6, atol=1e-8)


def test_collapsed_networks_are_at_chance_and_only_sync_is_content() -> None:
    """All features alike, in every view: L_sync cannot tell, which is why it needs the other terms."""
    alike = F.normalize(torch.ones(2, 5, 6, 2, 2, dtype=torch.float64), dim=2)
    batch = dict.fromkeys(("rgb", "flow"), (alike, alike[:, :2]))
    terms = CoConLoss(SETTINGS, "cocon")(batch).terms
    contrast = CoConLoss(SETTINGS, "cmc")(batch).terms["cmc/rgb-flow"]
    assert terms["sync/rgb-flow"].item() == pytest.approx(0, abs=1e-15)
    assert terms["sim/rgb-flow"].item() == pytest.approx(0.5)
    assert terms["cpc/rgb"].item() == pytest.approx(math.log(2 * 2 * 2 * 2))
    assert contrast.item() == pytest.approx(math.log(2 * 5))


def test_terms_have_names_and_no_gradient() -> None:
    batch = outputs("rgb", "flow")
    for z, p in batch.values():
        z.requires_grad_()
        p.requires_grad_()
    result = CoConLoss(SETTINGS, "cocon")(batch)
    of_views = ["cpc/rgb", "accuracy/rgb", "cpc/flow", "accuracy/flow"]
    assert list(result.terms) == [*of_views, "sync/rgb-flow", "sim/rgb-flow"]
    assert result.total.requires_grad
    assert not any(term.requires_grad for term in result.terms.values())


def test_order_of_the_views_does_not_change_a_bit() -> None:
    batch = outputs("rgb", "flow", "mask", "pose")
    loss = CoConLoss(SETTINGS, "cocon")
    first, second = loss(batch), loss(dict(reversed(batch.items())))
    assert first.total.item() == second.total.item()
    assert list(first.terms) == list(second.terms)


@pytest.mark.parametrize("preset", [name for name in PRESETS if PRESETS[name].predicts])
def test_one_view_has_no_pair_terms(preset: str) -> None:
    batch = outputs("pose")
    result = CoConLoss(SETTINGS, preset)(batch)
    assert list(result.terms) == ["cpc/pose", "accuracy/pose"]
    z, p = batch["pose"]
    assert result.total.item() == pytest.approx(cpc_loss(p, z[:, 3:], 0.1)[0].item())


def test_cmc_compares_views_and_predicts_nothing() -> None:
    batch = outputs("rgb", "flow")
    leaves = {view: [x.requires_grad_() for x in pair] for view, pair in batch.items()}
    loss = CoConLoss(SETTINGS, "cmc")
    result = loss(batch)
    result.total.backward()
    assert list(result.terms) == ["cmc/rgb-flow"]
    assert all(z.grad is not None and p.grad is None for z, p in leaves.values())
    assert not loss.predicts


@pytest.mark.parametrize(
    "preset", [name for name in PRESETS if all(TERMS[term].between_views for term in PRESETS[name].terms)]
)
def test_what_only_compares_views_needs_two(preset: str) -> None:
    with pytest.raises(ConfigError, match=f"'{preset}' compares views"):
        CoConLoss(SETTINGS, preset)(outputs("rgb"), VIDEOS)


def test_half_precision_is_raised_even_under_autocast() -> None:
    batch = {view: (z.bfloat16(), p.bfloat16()) for view, (z, p) in outputs("rgb", "flow").items()}
    loss = CoConLoss(SETTINGS, "cocon")
    with torch.autocast("cpu", torch.bfloat16):
        low = loss(batch)
    exact = loss({view: (z.float(), p.float()) for view, (z, p) in batch.items()})
    assert low.total.dtype == torch.float32
    assert low.total.item() == exact.total.item()


def test_rejects_no_views_and_views_of_different_batches() -> None:
    loss = CoConLoss(SETTINGS, "cocon")
    with pytest.raises(ValueError, match="at least one view"):
        loss({})
    with pytest.raises(ValueError, match="same B and N"):
        loss(outputs("rgb") | outputs("flow", batch=3))


def test_unknown_preset_names_the_known_ones() -> None:
    with pytest.raises(ConfigError, match="cpc_sync"):
        CoConLoss(SETTINGS, "cocoon")


def test_a_term_of_an_unknown_kind_is_refused() -> None:
    with pytest.raises(ValueError, match="L_sync is of 'blocks', but the kinds are predictions"):
        replace(TERMS["sync"], of="blocks")


@pytest.mark.parametrize("like", ["sync", "measures"])
def test_a_term_without_an_equation_is_named(monkeypatch: pytest.MonkeyPatch, like: str) -> None:
    monkeypatch.setitem(TERMS, "new", TERMS[like])
    monkeypatch.setitem(PRESETS, "cocon", replace(PRESETS["cocon"], terms=("cpc", "new")))
    with pytest.raises(NotImplementedError, match="'new' is in TERMS, but has no case"):
        CoConLoss(SETTINGS, "cocon")(outputs("rgb", "flow"))


@pytest.mark.parametrize("preset", PRESETS)
def test_no_key_has_an_effect_that_a_training_would_not_get(preset: str) -> None:
    """A training gets the keys that its terms list. So published losses are the same with ``earned``."""
    batch, usual = outputs("rgb", "flow"), Loss().model_dump()
    others = {key: 2 * value or 20 for key, value in usual.items()}
    others |= {"sync": "squared", "sim": "infonce", "centred": True}
    read = keys_read(preset, usual)
    changed = Loss(**{key: value for key, value in others.items() if key not in read})
    assert CoConLoss(changed, preset)(batch, VIDEOS).total == CoConLoss(Loss(), preset)(batch, VIDEOS).total
