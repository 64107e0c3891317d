"""Notices properties of videos that the settings ignore, and names the option that handles each."""

from collections import defaultdict

from cocon.video import VideoReader
from cocon.video.motion import Repeats

#: A larger share of repeated frames is reported. Padding 25 frames/s to 30 repeats a sixth.
_MANY_REPEATS = 0.14
#: A larger ratio of the highest to the lowest frame rate is reported. Mixing 24, 25 and 30 is common.
_MIXED_RATES = 1.3
_SET_REFERENCE_FPS = "set reference_fps: 30 in the settings of flow (extraction.flow.reference_fps)"


class Advice:
    """Collects findings video by video."""

    def __init__(self) -> None:
        self._videos_by_finding: dict[tuple[str, str], list[str]] = defaultdict(list)
        self._rates: set[float] = set()

    def add(self, video_id: str, video: VideoReader, as_displayed: bool, repeats: Repeats | None) -> None:
        """Record the findings for a decoded video.

        Args:
            video_id: the name of the video in messages.
            video: its reader, after decoding.
            as_displayed: whether it was decoded as a player shows it.
            repeats: its repeated frames, which are only counted if flow leads to the next frame.
        """
        for kind in [] if as_displayed else sorted(video.unlike_display):
            remedy = "for frames as a player shows them, give --as-displayed (extraction.as_displayed)"
            self._videos_by_finding[f"{kind}, stored as coded", remedy].append(video_id)
        if repeats and video.fps:
            self._rates.add(video.fps)
        if repeats and repeats.share > _MANY_REPEATS:
            self._videos_by_finding[
                "repeated frames, between which the flow is zero", _SET_REFERENCE_FPS
            ].append(video_id)

    def sentences(self) -> list[str]:
        """Return one sentence per kind of finding."""
        sentences = []
        for (kind, remedy), ids in self._videos_by_finding.items():
            subject = f"{ids[0]} and {len(ids) - 1} more have" if len(ids) > 1 else f"{ids[0]} has"
            sentences.append(f"{subject} {kind}; {remedy}")
        if self._rates and max(self._rates) > _MIXED_RATES * min(self._rates):
            rates = f"{min(self._rates):.4g} to {max(self._rates):.4g} frames/s"
            sentences.append(
                f"the videos have {rates}, so the same movement gives different flow; {_SET_REFERENCE_FPS}"
            )
        return sentences
