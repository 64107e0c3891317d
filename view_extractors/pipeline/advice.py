"""What a run notices about its videos that its settings ignore, and the option that takes it into account."""

from collections import defaultdict

from cocon.video import VideoReader
from cocon.video.motion import Repeats

#: 25 frames/s that are padded to 30 have a sixth
_MANY_REPEATS = 0.14
#: highest over lowest frame rate; sets of videos commonly mix 24, 25 and 30 frames/s
_MIXED_RATES = 1.3
_REFERENCE = "set reference_fps: 30 in the settings of flow (extraction.flow.reference_fps)"


class Advice:
    """Collects findings video by video."""

    def __init__(self) -> None:
        self._found: dict[tuple[str, str], list[str]] = defaultdict(list)
        self._rates: set[float] = set()

    def add(self, video_id: str, video: VideoReader, as_displayed: bool, repeats: Repeats | None) -> None:
        """Look at a decoded video; ``repeats`` were counted if its flow is that to the next frame."""
        for kind in [] if as_displayed else sorted(video.unlike_display):
            remedy = "for pictures as a player shows them, give --as-displayed (extraction.as_displayed)"
            self._found[f"{kind}, stored as coded", remedy].append(video_id)
        if repeats and video.fps:
            self._rates.add(video.fps)
        if repeats and repeats.share > _MANY_REPEATS:
            self._found["repeated frames, between which the flow is zero", _REFERENCE].append(video_id)

    def sentences(self) -> list[str]:
        """One per kind of finding."""
        found = [
            f"{ids[0]} {f'and {len(ids) - 1} more have' if ids[1:] else 'has'} {kind}; {remedy}"
            for (kind, remedy), ids in self._found.items()
        ]
        if self._rates and max(self._rates) > _MIXED_RATES * min(self._rates):
            rates = f"{min(self._rates):.4g} to {max(self._rates):.4g} frames/s"
            found.append(f"the videos have {rates}, so the same movement gives different flow; {_REFERENCE}")
        return found
