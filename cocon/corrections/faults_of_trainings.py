"""The corrections of how the encoders of plugins, and their methods, were pretrained."""

from cocon.corrections.correction import Correction, StoredResult
from cocon.registry.pretrainings import PRESETS
from cocon.registry.views import view_named


def is_pretraining(result: StoredResult) -> bool:
    """Return whether a result is the log of a pretraining, which stands for its encoders."""
    return result.name.endswith("log.jsonl") and "pretrain" in result.path.parts


def _has_frozen_weights(result: StoredResult) -> bool:
    """Up to 0.12.0, a weight without a gradient got one of zero, and so decayed."""
    if not (is_pretraining(result) and result.began_before("0.13.0")):
        return False
    network = result.config.recipe_of(result.dataset).network
    for view in result.made_with.get("views", ()):
        if network.of(view).entry.part:
            from cocon.models.encoder import build_encoder  # it imports torch

            encoder = build_encoder(view_named(view).channels, network.of(view))
            if not all(weight.requires_grad for weight in encoder.parameters()):
                return True
    return False


def _waited_for_another_term(result: StoredResult) -> bool:
    """Up to 0.14.0, the weight of L_sync grew as L_cmc fell, also in a plugin's method without that term."""
    method = PRESETS.get(result.path.parent.name)
    if not (is_pretraining(result) and method and method.part):
        return False
    return "earned" in method.fixed and bool(result.made_with.get("pretraining.loss.earned"))


CORRECTIONS = (
    Correction(
        "frozen_weights", "the frozen weights of the plugin's encoder have drifted", _has_frozen_weights
    ),
    Correction(
        "waited_for_another_term",
        "the plugin's method was trained without cooperation",
        _waited_for_another_term,
    ),
)
