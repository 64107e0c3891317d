"""From stored bytes to network input, on the device of the network: flips, colours and normalisation.

The clips come cropped, from :mod:`cocon.data.clips`.
"""

import functools
import itertools
import logging
from collections.abc import Callable, Mapping

import torch
from torch import Tensor

from cocon.config.schema import Augmentation, Clip
from cocon.machine.gpu.errors import why_without_triton
from cocon.machine.host_to_device import constant, sent_together
from cocon.machine.threads import parallel_map
from cocon.registry.views import VIEWS, view_named

log = logging.getLogger(__name__)
#: A function with the signature of :func:`by_operations`, which turns stored clips into network input.
Augment = Callable[[Tensor, str, Mapping[str, Tensor], Clip], Tensor]
#: Largest difference between two implementations that counts as rounding, for values of about 1.
_TOLERANCE = 1e-3
#: Weights of red, green and blue in the luma (ITU-R BT.601).
LUMA = (0.299, 0.587, 0.114)


def to_network_input(x_u8_BTCHW: Tensor, view: str, clip: Clip) -> Tensor:
    """Convert stored frames to network input, without augmentation.

    Args:
        x_u8_BTCHW: ``uint8`` clips of one view.
        view: name of the view.
        clip: number of blocks N and frames per block K.

    Returns:
        ``float32`` (B, N, C, K, H, W).
    """
    if view_named(view).is_observed:  # see cocon.data.observed
        return x_u8_BTCHW.float().transpose(2, 3)[..., None, None]
    return normalise(unit_range(x_u8_BTCHW), view, clip)


def unit_range(x_u8_BTCHW: Tensor) -> Tensor:
    """Convert ``uint8`` to ``float32`` in [0, 1]."""
    return x_u8_BTCHW.to(torch.float32).div_(255)


def normalise(x_BTCHW: Tensor, view: str, clip: Clip) -> Tensor:
    """Standardise clips and return them as network input (B, N, C, K, H, W).

    In memory the channels come last, the fastest layout for 3D convolutions on a CPU and with half precision;
    the shape has the usual order.

    Args:
        x_BTCHW: clips with values in [0, 1]; they are overwritten.
        view: name of the view, which determines the mean and the standard deviation.
        clip: number of blocks N and frames per block K.
    """
    mean = view_named(view).mean
    std = view_named(view).std
    if any(mean):
        x_BTCHW.sub_(constant(mean, x_BTCHW.device, x_BTCHW.dtype).view(-1, 1, 1))
    if set(std) != {1.0}:
        x_BTCHW.div_(constant(std, x_BTCHW.device, x_BTCHW.dtype).view(-1, 1, 1))
    x_BTHWC = x_BTCHW.permute(0, 1, 3, 4, 2).contiguous()
    result: Tensor = x_BTHWC.unflatten(1, (clip.blocks, clip.frames_per_block)).permute(0, 1, 5, 2, 3, 4)
    return result


def mirror(x_BTCHW: Tensor, view: str) -> Tensor:
    """Mirror clips in [0, 1] horizontally: flow's u changes sign, left and right joints are swapped."""
    view_info = view_named(view)
    x_BTCHW = _reversed(x_BTCHW, view)
    for channel in view_info.negated:
        x_BTCHW[:, :, channel] = 2 * view_info.zero / 255 - x_BTCHW[:, :, channel]
    return x_BTCHW


def mirror_some(x_u8_BTCHW: Tensor, flipped_B: Tensor, view: str) -> Tensor:
    """Convert stored bytes to clips in [0, 1], some of them mirrored; see :func:`mirror`.

    On a GPU everything is computed for all clips and selected by a mask: indices would have to come from the
    host.

    Args:
        x_u8_BTCHW: ``uint8`` clips, on any device.
        flipped_B: which clips, on the same device.
        view: name of the view.
    """
    view_info = view_named(view)
    if x_u8_BTCHW.device.type == "cpu":
        x_BTCHW = unit_range(x_u8_BTCHW)
        for clip in flipped_B.nonzero().flatten().tolist():
            x_BTCHW[clip] = mirror(x_BTCHW[clip, None], view)[0]
        return x_BTCHW
    flipped_B1111 = flipped_B.view(-1, 1, 1, 1, 1)
    # Selecting bytes needs a quarter of the memory that selecting floats would.
    x_BTCHW = unit_range(torch.where(flipped_B1111, _reversed(x_u8_BTCHW, view), x_u8_BTCHW))
    for channel in view_info.negated:
        x_BTHW = x_BTCHW[:, :, channel]
        x_BTHW.copy_(torch.where(flipped_B1111[:, 0], 2 * view_info.zero / 255 - x_BTHW, x_BTHW))
    return x_BTCHW


def _reversed(x_BTCHW: Tensor, view: str) -> Tensor:
    """Return a copy of clips with the columns in reverse order and left and right joints swapped."""
    channel_order = view_named(view).mirrored
    if not channel_order:
        return x_BTCHW.flip(-1)
    # With the channels last in memory, as clips come, a row is one run of width * C values.
    x_BTHWC = x_BTCHW.movedim(2, -1)
    width, channels = map(int, x_BTHWC.shape[3:])  # while tracing, sizes are tensors
    indices = tuple(
        column * channels + channel for column in reversed(range(width)) for channel in channel_order
    )
    rows = x_BTHWC.reshape(-1, len(indices)).index_select(1, constant(indices, x_BTCHW.device, torch.int64))
    return rows.view(x_BTHWC.shape).movedim(-1, 2)


class Augmenter:
    """Turns stored bytes of a view into augmented network input.

    A clip is mirrored as a whole; grey and colour jitter are drawn per frame of rgb (the paper,
    section 4), or once per clip. Random numbers are drawn on the CPU, so that every device sees the same
    augmentation; those of a batch are transferred together.

    Args:
        settings: strengths and probabilities; a zero costs no time.
        clip: number of blocks and frames per block.
    """

    def __init__(self, settings: Augmentation, clip: Clip) -> None:
        self.settings = settings
        self.clip = clip

    def batch(
        self, views: Mapping[str, Tensor], device: torch.device, generator: torch.Generator
    ) -> dict[str, Tensor]:
        """Augment all views of a batch on a device, without blocking if the bytes are in pinned memory.

        Args:
            views: ``uint8`` clips (B, T, C, H, W) by view.
            device: where to compute.
            generator: source of randomness, on the CPU.

        Returns:
            By view ``float32`` (B, N, C, K, H, W), as from :func:`to_network_input`.
        """
        drawn: dict[tuple[str, str], Tensor] = {}
        for view, x in views.items():
            draws = self._draw(len(x), x.shape[1], view, generator)
            drawn |= {(view, name): values for name, values in draws.items()}
        drawn_on_device = sent_together(drawn, device)

        def augmented(view: str, x: Tensor) -> Tensor:
            draws = {
                name: values for (drawn_for, name), values in drawn_on_device.items() if drawn_for == view
            }
            x = x.to(device, non_blocking=True)
            if view_named(view).is_observed:
                return to_network_input(x * draws["kept"].view(*x.shape[:2], 1, -1), view, self.clip)
            return way_on(x.device)(x, view, draws, self.clip)

        return dict(zip(views, parallel_map(augmented, views, views.values()), strict=True))

    def _draw(self, clips: int, frames: int, view: str, generator: torch.Generator) -> dict[str, Tensor]:
        """Draw the random numbers for one view of a batch, on the CPU.

        The result has a flat float32 tensor for each kind of augmentation: flips have one value per clip,
        colour changes one per frame, and dropout one per block and measure.
        """
        settings = self.settings
        draws: dict[str, Tensor] = {}
        view_info = view_named(view)
        if view_info.is_observed:
            kept = (
                torch.rand(clips * frames * view_info.channels, generator=generator)
                >= settings.dropped_measures
            )
            return {"kept": kept / (1 - settings.dropped_measures)}
        if flip_probability := settings.flips[view_info.like]:
            draws["flipped"] = torch.rand(clips, generator=generator) < flip_probability
        if view_info.content == "photograph":
            repeats = frames if settings.steady_colours else 1
            colours = self._draw_colours(clips * frames // repeats, generator)
            draws |= {name: values.repeat_interleave(repeats) for name, values in colours.items()}
        return {name: values.float() for name, values in draws.items()}

    def _draw_colours(self, count: int, generator: torch.Generator) -> dict[str, Tensor]:
        """Draw so many changes of colour, by their kind."""
        settings = self.settings

        def random_shifts(strength: float) -> Tensor:
            return (2 * torch.rand(count, generator=generator) - 1) * strength

        def random_factors(strength: float) -> Tensor:
            return (1 + random_shifts(strength)).clamp_min(0)

        grey_F = torch.rand(count, generator=generator) < settings.grey
        draws = {"grey": grey_F}
        if grey_F.any():
            draws["channel"] = torch.randint(3, (count,), generator=generator)
        if settings.brightness:
            draws["brightness"] = random_factors(settings.brightness)
        if settings.contrast:
            draws["contrast"] = random_factors(settings.contrast)
        if not grey_F.all():  # a grey frame has neither saturation nor hue
            if settings.saturation:
                draws["saturation"] = random_factors(settings.saturation)
            if settings.hue:
                draws["hue"] = random_shifts(settings.hue)
        return draws


def by_operations(x_u8_BTCHW: Tensor, view: str, draws: Mapping[str, Tensor], clip: Clip) -> Tensor:
    """Augment clips with plain torch operations and return network input (B, N, C, K, H, W).

    :func:`cocon.data.augmentation_kernels.augment` computes the same in fused kernels.

    Args:
        x_u8_BTCHW: ``uint8`` clips of one view.
        view: name of the view.
        draws: random numbers from :class:`Augmenter`, by kind of augmentation.
        clip: number of blocks N and frames per block K.
    """
    if "flipped" in draws:
        x_BTCHW = mirror_some(x_u8_BTCHW, draws["flipped"] > 0, view)
    else:
        x_BTCHW = unit_range(x_u8_BTCHW)
    if view_named(view).content == "photograph":
        x_BTCHW = _recoloured(x_BTCHW.contiguous().flatten(0, 1), draws).view_as(x_BTCHW)
    return normalise(x_BTCHW, view, clip)


@functools.cache
def way_on(device: torch.device) -> Augment:
    """Return the function that augments clips on this device.

    A GPU uses the fused kernels if they run there and give correct results, and otherwise falls back to
    :func:`by_operations` with a warning. Other devices always use :func:`by_operations`.

    Triton comes with torch where there is a GPU, but it needs a C compiler and a GPU that it supports.
    """
    if device.type != "cuda":
        return by_operations
    try:
        from cocon.data.augmentation_kernels import augment

        check(augment, device)
    except Exception as error:
        reason = why_without_triton(error)
        log.warning("clips are augmented without fused kernels, which takes longer: %s", reason)
        return by_operations
    return augment


def check(way: Augment, device: torch.device) -> None:
    """Compare an augmenting function with :func:`by_operations`, on small clips of every view.

    Raises:
        ArithmeticError: the results differ.
    """
    clip = Clip(blocks=2, frames_per_block=2, predicted_blocks=1)
    with_flips = Augmentation(**{f"{view}_flip": 0.5 for view in VIEWS}, grey=0.5)
    generator = torch.Generator().manual_seed(0)
    # Flips are compiled into the kernels, so the kernels without flips need a check of their own.
    without_flips = Augmentation(**{f"{view}_flip": 0.0 for view in VIEWS}, grey=0.5)
    for settings, (view, view_info) in itertools.product((with_flips, without_flips), VIEWS.items()):
        x_u8 = torch.randint(256, (4, 4, view_info.channels, 9, 11), dtype=torch.uint8, generator=generator)
        drawn = Augmenter(settings, clip)._draw(4, 4, view, generator)
        draws = {name: values.to(device) for name, values in drawn.items()}
        actual = way(x_u8.to(device), view, draws, clip)
        expected = by_operations(x_u8.to(device), view, draws, clip)
        difference = float((actual - expected).abs().max())
        if not difference < _TOLERANCE:  # also true for NaN
            raise ArithmeticError(f"the view {view} is {difference:.3g} away from the correct values")


def _recoloured(x_FCHW: Tensor, draws: Mapping[str, Tensor]) -> Tensor:
    """Apply the drawn colour changes to frames in [0, 1], which may be overwritten."""
    grey_F = draws["grey"] > 0
    if "channel" in draws:
        index_F111 = draws["channel"].long().view(-1, 1, 1, 1)
        channel_F1HW = x_FCHW.gather(1, index_F111.expand(-1, 1, *x_FCHW.shape[2:]))
        x_FCHW = torch.where(grey_F.view(-1, 1, 1, 1), channel_F1HW, x_FCHW)
    if "brightness" in draws:
        x_FCHW = adjust_brightness(x_FCHW, draws["brightness"])
    if "contrast" in draws:
        x_FCHW = adjust_contrast(x_FCHW, draws["contrast"])
    chroma_draws = {name: values for name, values in draws.items() if name in ("saturation", "hue")}
    if not chroma_draws:
        return x_FCHW
    if x_FCHW.device.type != "cpu":  # grey stays grey, up to rounding
        return _saturated(x_FCHW, chroma_draws)
    coloured = (~grey_F).nonzero().squeeze(1)  # saves time on a CPU
    chroma_draws = {name: values[coloured] for name, values in chroma_draws.items()}
    x_FCHW[coloured] = _saturated(x_FCHW[coloured], chroma_draws)
    return x_FCHW


def _saturated(x_FCHW: Tensor, draws: Mapping[str, Tensor]) -> Tensor:
    """Apply the drawn changes of saturation and hue."""
    if "saturation" in draws:
        x_FCHW = adjust_saturation(x_FCHW, draws["saturation"])
    if "hue" in draws:
        x_FCHW = adjust_hue(x_FCHW, draws["hue"])
    return x_FCHW


# The four functions below take F rgb frames in [0, 1] and a strength per frame. They work in place where
# they can: the data are large, and on a CPU every pass over them counts.


def adjust_brightness(x_FCHW: Tensor, factor_F: Tensor) -> Tensor:
    """Multiply each frame by its factor, and clamp it to [0, 1]."""
    return x_FCHW.mul_(_per_frame(factor_F)).clamp_(0, 1)


def adjust_contrast(x_FCHW: Tensor, factor_F: Tensor) -> Tensor:
    """Change the contrast around the mean luma of each frame; factor 0 gives uniform grey."""
    mean_F = (x_FCHW.mean((2, 3)) * constant(LUMA, x_FCHW.device, x_FCHW.dtype)).sum(1)
    offset_F = mean_F * (1 - factor_F)
    return x_FCHW.mul_(_per_frame(factor_F)).add_(_per_frame(offset_F)).clamp_(0, 1)


def adjust_saturation(x_FCHW: Tensor, factor_F: Tensor) -> Tensor:
    """Change the saturation around the luma of each pixel; factor 0 gives a grey picture."""
    luma_FHW = torch.einsum("fchw,c->fhw", x_FCHW, constant(LUMA, x_FCHW.device, x_FCHW.dtype))
    grey_F1HW = luma_FHW.unsqueeze(1).mul_(1 - _per_frame(factor_F))
    return x_FCHW.mul_(_per_frame(factor_F)).add_(grey_F1HW).clamp_(0, 1)


def adjust_hue(x_FCHW: Tensor, shift_F: Tensor) -> Tensor:
    """Turn the hue of the HSV cone by a part of the circle; 0.5 gives the opposite colour.

    Value and saturation are unchanged. With V the largest channel, S V its distance from the smallest and the
    hue in sixths of the circle, channel n is V - S V clamp(min(k, 4 - k), 0, 1), k = (n + 6 hue) mod 6, n =
    5, 3, 1 for red, green, blue.
    """
    red, green, blue = x_FCHW.unbind(1)
    value_FHW = x_FCHW.amax(1)
    chroma_FHW = value_FHW - x_FCHW.amin(1)
    safe_FHW = chroma_FHW.clamp_min(1e-8)
    sixths_FHW = torch.where(
        value_FHW == red,
        (green - blue) / safe_FHW,
        torch.where(value_FHW == green, (blue - red) / safe_FHW + 2, (red - green) / safe_FHW + 4),
    )
    sixths_FHW += 6 * shift_F.view(-1, 1, 1)
    offset_C11 = constant((5.0, 3.0, 1.0), x_FCHW.device, x_FCHW.dtype).view(-1, 1, 1)
    k_FCHW = (sixths_FHW[:, None] + offset_C11).remainder_(6)
    share_FCHW = torch.minimum(k_FCHW, 4 - k_FCHW).clamp_(0, 1)
    return torch.addcmul(value_FHW[:, None], chroma_FHW[:, None], share_FCHW, value=-1)


def _per_frame(strength_F: Tensor) -> Tensor:
    return strength_F.view(-1, 1, 1, 1)
