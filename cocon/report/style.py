"""Colours and marks of views and pretrainings, and the style sheet of reports."""

from collections.abc import Sequence
from itertools import combinations
from pathlib import Path

from cocon.registry.pretrainings import PRESETS, RANDOM, STAGE1
from cocon.registry.views import VIEWS, View, view_named

_CIRCLE = "M-4.2 0a4.2 4.2 0 1 0 8.4 0a4.2 4.2 0 1 0-8.4 0z"
_SQUARE = "M-4-4H4V4H-4z"
#: So many that no two of our pretrainings differ by their colour alone.
_SHAPES = (
    "M0-5L5 0 0 5-5 0z",  # a diamond
    "M0-5L5 4H-5z",  # triangles that point up and down
    "M0 5L5-4H-5z",
    _CIRCLE,
    "M-1.2-5h2.4v3.8H5v2.4H1.2V5h-2.4V1.2H-5v-2.4h3.8z",  # a cross
    "M5 0L-4 5V-5z",  # triangles that point right and left
    "M-5 0L4 5V-5z",
)
_STYLES = {RANDOM: ("dot-random hollow", _CIRCLE), STAGE1: ("dot-stage1", _SQUARE)}
_SHOWN = "cocon"
#: --class-1 to --class-11 of report.css; --class-0 has the colour of _SHOWN
_CLASSES = 11


def mark_of(pretraining: str) -> tuple[str, str]:
    """Return the CSS classes and the SVG path of a pretraining's mark; a reused shape is ``hollow``."""
    if pretraining not in PRESETS:
        return _STYLES.get(pretraining, ("dot-other", _SQUARE))
    reuses, shape = divmod(list(PRESETS).index(pretraining), len(_SHAPES))
    return f"dot-{pretraining}{' hollow' * (reuses % 2)}", _SHAPES[shape]


def colour_of(pretraining: str) -> str:
    """Return the variable of ``report.css`` that holds the colour of a pretraining's line."""
    if pretraining == _SHOWN:
        return "heat"
    others = [name for name in PRESETS if name != _SHOWN]
    return f"class-{1 + others.index(pretraining) % _CLASSES}" if pretraining in others else "quiet"


def line_style(name: str, views: Sequence[str]) -> str:
    """Return the CSS class of the line of a view or of a pair such as ``rgb-flow``, or else plain ink."""
    if name in views:
        return f"view-{name}"
    for number, (one, other) in enumerate(combinations(views, 2)):
        if name in (f"{one}-{other}", f"{other}-{one}"):
            return f"pair-{number}"
    return "view-all"


def _colour(number: int) -> str:
    """Return one of the style sheet's twelve colours. Further ones have hues a golden angle apart."""
    return f"var(--class-{number})" if number <= _CLASSES else f"hsl({number * 137.5 % 360:.0f} 65% 50%)"


def _lacks_colour(name: str) -> bool:
    """Return whether a view has no colour of its own, as further cameras and most plugins' views."""
    view = view_named(name)
    return bool(view.origin) or view.colours == View.colours


def style_sheet(views: Sequence[str] = ()) -> str:
    """Return the page's CSS. The classes of :func:`line_style` colour lines, and ``dot-<name>`` marks."""
    light, dark = (
        " ".join(f"--{view.name}: {view.colours[theme]};" for view in VIEWS.values()) for theme in (0, 1)
    )
    classes = "".join(f".view-{view} {{ --series: var(--{view}); }}\n" for view in VIEWS)
    # The first four colours are those of the pictures.
    for number, view in enumerate(filter(_lacks_colour, views), 4):
        classes += f'[class~="view-{view}"] {{ --series: {_colour(number)}; }}\n'
    for number, _ in enumerate(combinations(views, 2)):
        classes += f".pair-{number} {{ --series: {_colour(number)}; }}\n"
    classes += "".join(f".dot-{name} {{ --mark: var(--{colour_of(name)}); }}\n" for name in PRESETS)
    return (
        f"{asset('report.css')}:root {{ {light} }}\n"
        f"@media (prefers-color-scheme: dark) {{ :root {{ {dark} }} }}\n{classes}"
    )


def asset(name: str) -> str:
    """Return the text of a file in ``assets``."""
    return (Path(__file__).with_name("assets") / name).read_text(encoding="utf-8")
