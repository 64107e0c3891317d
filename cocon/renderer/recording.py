"""Renders the demo's recording for timelines: an unseen person performs several actions in a row."""

import logging
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from cocon.files import write_csv
from cocon.files.written import replacing
from cocon.renderer import FRAMES_PER_SECOND
from cocon.renderer.camera import Filming
from cocon.renderer.clip import Actor, ClipKey, channels_of, film, person_of, within_circle, write_video
from cocon.renderer.posture import Channels, advanced

log = logging.getLogger(__name__)

SECONDS = 5  # the length of each action, twice that of a demo clip
SIZE = 160  # px, as in the demo
_BLEND = 4  # frames on each side of a boundary in which one action fades into the next
_SUBJECT = 2001  # far from the numbers of the demo's people and of the pairs


def render_recording(root: Path, actions: Sequence[str], seed: int = 0) -> None:
    """Write ``root/recording.mp4``, and then ``root/recording.csv``: video, start and end (s), label.

    Args:
        root: a folder.
        actions: classes of the demo data set, in their order.
        seed: decides on the person, the scene and the camera.

    Raises:
        AssetError: the model of the human body cannot be downloaded.
    """
    frames = len(actions) * SECONDS * FRAMES_PER_SECOND
    key = ClipKey(seed, "recording", _SUBJECT, 1, frames, SIZE)
    body, figure = person_of(key)
    # After a walk, a camera on a tripod would have the person at the edge of the picture.
    filming = replace(Filming.random(key.of_clip("filming")), static=False)
    seconds = np.arange(frames) / FRAMES_PER_SECOND
    room = filming.room_to_move(body.height)
    motion = within_circle(body, in_a_row(key, actions), seconds, room, key.of_clip("way"))
    actor = Actor(body, figure, motion)
    pictures, _ = film(key, [actor], filming, room, actor.hips, flow_every=frames)
    video = root / "recording.mp4"
    with replacing(video):
        write_video(video, pictures)
    rows = [
        {"video": video.name, "start": number * SECONDS, "end": (number + 1) * SECONDS, "label": action}
        for number, action in enumerate(actions)
    ]
    table = video.with_suffix(".csv")
    with replacing(table):
        write_csv(table, rows, ["video", "start", "end", "label"])
    log.info("wrote %s: %s, for %d s each", video, ", ".join(actions), SECONDS)


def in_a_row(key: ClipKey, actions: Sequence[str]) -> Channels:
    """Return the postures of consecutive actions, each :data:`SECONDS` long, along one path."""
    seconds = np.arange(SECONDS * FRAMES_PER_SECOND + 2 * _BLEND) / FRAMES_PER_SECOND
    takes = [replace(key, action=action, take=number) for number, action in enumerate(actions, 1)]
    joined, *others = (channels_of(take, seconds, take.of_clip("motion")) for take in takes)
    for following in others:
        gap = joined["root"][-_BLEND, 0] - following["root"][_BLEND, 0]
        joined = {
            name: _cross_fade(joined[name], values) for name, values in advanced(following, gap).items()
        }
    return {name: values[_BLEND:-_BLEND] for name, values in joined.items()}


def _cross_fade(first_TC: np.ndarray, second_TC: np.ndarray) -> np.ndarray:
    """Concatenate two channels, and blend the end of the first into the beginning of the second."""
    overlap = 2 * _BLEND
    weight_T1 = (1 - np.cos(np.pi * (np.arange(overlap)[:, None] + 0.5) / overlap)) / 2
    both_TC = (1 - weight_T1) * first_TC[-overlap:] + weight_T1 * second_TC[:overlap]
    return np.concatenate([first_TC[:-overlap], both_TC, second_TC[overlap:]])
