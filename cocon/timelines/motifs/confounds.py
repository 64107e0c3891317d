"""Recognises a motif that stands for one recording or one individual, and perhaps not for a behaviour."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from posixpath import dirname

from cocon.timelines.motifs.result import Bout

#: A source is suspicious if all others together have less than this share of a motif's time, relative to
#: their share of the recorded time. So one of many sources needs two thirds of it, and one of two needs 83 %.
_LEFT_TO_OTHERS = 1 / 3
#: Other sources with less than this share of the recorded time may lack a motif by chance.
_ENOUGH_OTHERS = 0.2


def confound_warning(
    name: str, bouts: Sequence[Bout], seconds: Mapping[str, float], groups: Mapping[str, str]
) -> str:
    """Return a sentence if a motif comes mostly from one recording, group or subfolder; otherwise "".

    Args:
        name: the name of the motif.
        bouts: its occurrences.
        seconds: the duration of each recording.
        groups: the individual of each recording, as far as the table names it.
    """
    kinds = {
        "recording": {recording: recording for recording in seconds},
        "group": {recording: groups.get(recording, recording) for recording in seconds},
        "folder": {recording: dirname(recording) or recording for recording in seconds},
    }
    for kind, sources in kinds.items():
        recorded = _shares((sources[recording], length) for recording, length in seconds.items())
        in_motif = _shares((sources[bout.recording], bout.end - bout.start) for bout in bouts)
        for source, share in in_motif.items():
            others = 1 - recorded[source]
            if others >= _ENOUGH_OTHERS and 1 - share < _LEFT_TO_OTHERS * others:
                return (
                    f"{100 * share:.0f} % of {name} occurs in the {kind} '{source}': it may show that "
                    "individual or setup, and not a behaviour."
                )
    return ""


def _shares(durations: Iterable[tuple[str, float]]) -> dict[str, float]:
    """Return each source's share of the total, from pairs of a source and seconds."""
    sums: dict[str, float] = defaultdict(float)
    for source, seconds in durations:
        sums[source] += seconds
    total = sum(sums.values())
    return {source: seconds / total for source, seconds in sums.items()}
