"""The network of one view: encoder, aggregator and predictor. Views share nothing.

Source: CoCon (Rai et al. 2021, arXiv 2104.14764); dense predictive coding is
Han et al. 2019, arXiv 1909.04656.
"""

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from cocon.config.schema import Network
from cocon.errors import ConfigError
from cocon.models.conv_gru import ConvGRU
from cocon.models.encoder import EncoderNetwork, build_encoder
from cocon.registry.views import VIEWS, view_named


class Predictor(nn.Module):
    """The predictor phi: from the state of the aggregator to the features of the next block.

    Two 1x1 convolutions with a ReLU between them, written as linear layers on rows of locations.
    """

    def __init__(self, features: int) -> None:
        super().__init__()
        self.hidden = nn.Linear(features, features)
        self.output = nn.Linear(features, features)
        for layer in (self.hidden, self.output):
            nn.init.orthogonal_(layer.weight)
            nn.init.zeros_(layer.bias)

    def forward(self, h_RD: Tensor) -> Tensor:
        """State (R, D) to predicted features (R, D), L2-normalised over D."""
        prediction: Tensor = self.output(F.relu(self.hidden(h_RD)))
        return F.normalize(prediction, dim=1)


class ViewNetwork(nn.Module):
    """Encodes the blocks of a clip and predicts the last blocks from the first ones.

    Args:
        channels: channels of the view.
        settings: encoder, its shape, features and dropout of this view.
    """

    def __init__(self, channels: int, settings: Network) -> None:
        super().__init__()
        self.settings = settings
        self.encoder = build_encoder(channels, settings)
        self.aggregator = ConvGRU(settings.features, settings.dropout)
        self.predictor = Predictor(settings.features)

    def encode(self, x_BNCKHW: Tensor) -> Tensor:
        """Features z (B, N, D, S, S) of N blocks of K frames, L2-normalised over D at every location."""
        return encode_blocks(self.encoder, x_BNCKHW)

    def context(self, z_BNDSS: Tensor) -> Tensor:
        """The aggregator's state after all N blocks, (B, D, S, S), not normalised."""
        return aggregate_blocks(self.aggregator, z_BNDSS)

    def forward(self, x_BNCKHW: Tensor, predicted: int) -> tuple[Tensor, Tensor]:
        """Encode N blocks and predict the last P of them from the first N - P.

        Each prediction is fed back into the aggregator for the next one. The state is L2-normalised at
        the end of the context and after each prediction.

        Args:
            x_BNCKHW: network input, N blocks of K frames.
            predicted: P, 0 <= P < N; with 0 aggregator and predictor do not run.

        Returns:
            z (B, N, D, S, S) of all blocks and p (B, P, D, S, S), the predictions of the last P of them,
            both L2-normalised over D at every location.
        """
        z_BNDSS = self.encode(x_BNCKHW)
        return z_BNDSS, self.predict(z_BNDSS, predicted)

    def dropout_masks(self, z_BNDSS: Tensor) -> Tensor | None:
        """Draw the dropout that :meth:`predict` would draw, as factors (N - 1, B S S, D); None without any.

        The masks of several batches can be concatenated like their rows, and each batch keeps its own.
        """
        if not (self.training and self.aggregator.dropout):
            return None
        clips, blocks, features, height, width = z_BNDSS.shape
        ones_RD = z_BNDSS.new_ones(clips * height * width, features)
        return torch.stack([F.dropout(ones_RD, self.aggregator.dropout, True) for _ in range(blocks - 1)])

    def predict(self, z_BNDSS: Tensor, predicted: int, masks: Tensor | None = None) -> Tensor:
        """The predictions (B, P, D, S, S) of :meth:`forward`, from the features of all blocks.

        ``masks`` are those of :meth:`dropout_masks`; by default the aggregator draws its own.
        """
        if not predicted:
            return z_BNDSS[:, :0].detach()
        seen = z_BNDSS.shape[1] - predicted
        of_context, *of_steps = (
            [None] * predicted if masks is None else masks.split([seen] + [1] * (predicted - 1))
        )
        state = F.normalize(self.aggregator(_to_rows(z_BNDSS[:, :seen]), None, of_context), dim=1)
        predictions = [self.predictor(state)]
        for of_step in of_steps:
            state = F.normalize(self.aggregator(predictions[-1][None], state, of_step), dim=1)
            predictions.append(self.predictor(state))
        return torch.stack([_to_maps(rows, z_BNDSS) for rows in predictions], dim=1)


def build_network(view: str, settings: Network) -> ViewNetwork:
    """The network of a named view, newly initialised from torch's global generator.

    Args:
        view: name of the view.
        settings: of all views; those of this view are used.

    Raises:
        ConfigError: if there is no such view.
    """
    if not (channels := view_named(view).channels):
        raise ConfigError(f"there is no view '{view}'", f"choose from {', '.join(VIEWS)}")
    return ViewNetwork(channels, settings.of(view))


def encode_blocks(encoder: EncoderNetwork, x_BNCKHW: Tensor) -> Tensor:
    """Return the features (B, N, D, S, S) of N blocks, L2-normalised unless the encoder is used otherwise."""
    return as_blocks(encoder, encoder(x_BNCKHW.flatten(0, 1)), x_BNCKHW)


def as_blocks(encoder: EncoderNetwork, z_FDSS: Tensor, x_BNCKHW: Tensor) -> Tensor:
    """Turn an encoder's output for the blocks of some clips into what :func:`encode_blocks` returns."""
    if encoder.unit_length:
        z_FDSS = F.normalize(z_FDSS, dim=1)
    result: Tensor = z_FDSS.unflatten(0, x_BNCKHW.shape[:2])
    return result


def aggregate_blocks(aggregator: ConvGRU, z_BNDSS: Tensor) -> Tensor:
    """Return an aggregator's state (B, D, S, S) after all N blocks."""
    return _to_maps(aggregator(_to_rows(z_BNDSS)), z_BNDSS)


def _to_rows(z_BNDSS: Tensor) -> Tensor:
    """Maps of N blocks (B, N, D, S, S) as N tables of locations (N, B S S, D)."""
    return z_BNDSS.permute(1, 0, 3, 4, 2).flatten(1, 3)


def _to_maps(rows_RD: Tensor, like_BNDSS: Tensor) -> Tensor:
    """Rows of locations (B S S, D) as maps (B, D, S, S)."""
    batch, _, _, height, width = like_BNDSS.shape
    result: Tensor = rows_RD.unflatten(0, (batch, height, width)).permute(0, 3, 1, 2)
    return result
