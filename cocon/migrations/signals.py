"""The options with which the files of tracks and sensors were read, as shards, encoders and models hold them.

Up to 0.19.0 they were ``[roles, literal, region, corrects_skeletons]``. A project that was begun before
0.14.0 lacks the last, and the results of 0.9.0 have no options at all.
"""

from collections.abc import Sequence
from typing import Any

from cocon.signals.options import ReadOptions


def upgraded_options(stored: Any) -> Any:
    """Return stored options without the two switches that kept former readers."""
    match stored:
        case [roles, bool(), *rest]:
            return [roles, *rest[:1]]
    return stored


def had_former_skeletons(stored: Sequence[Any] | None) -> bool:
    """Return whether stored options are those of a project that read skeletons as 0.13.0 did."""
    return stored is None or (isinstance(stored[1], bool) and len(stored) < 4)


def options_in_keys(options: ReadOptions) -> list[object]:
    """Return options in the form of 0.19.0, after which the kept results of archives are named."""
    return [options.roles, False, options.region, True]
