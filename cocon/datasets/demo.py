"""The embedded demo data set: which clips it has. :mod:`cocon.renderer.demo` makes them."""

from itertools import product
from pathlib import Path

from cocon.config.schema import FIRST_VALIDATION_SUBJECT, DemoDataset
from cocon.datasets.manifest import TEST, TRAIN, VALIDATION, Video
from cocon.datasets.published import Source

ACTIONS = ("walk", "run", "jump", "jumping_jack", "wave", "squat", "bow", "clap", "box", "kick")


def list_videos(settings: DemoDataset) -> list[Video]:
    """Return all clips of the demo, rendered or not. Each person is a group, and has only one role.

    Validation people have numbers of their own, so that the others are the same with and without them.
    """
    people = enumerate([TRAIN] * settings.train_subjects + [TEST] * settings.test_subjects, start=1)
    validated = enumerate([VALIDATION] * settings.validation_subjects, start=FIRST_VALIDATION_SUBJECT)
    videos = []
    for (subject, role), action in product([*people, *validated], ACTIONS):
        for take in range(1, settings.takes + 1):
            name = f"{action}/{action}_s{subject:02d}_t{take}"
            path = settings.root / "videos" / f"{name}.mp4"
            videos.append(Video(name, path, action, f"s{subject:02d}", {"1": role}))
    return videos


def truth_path(settings: DemoDataset, video_id: str) -> Path:
    """Return the file with a clip's true joints, masks and flow; see ``cocon.renderer.truth.Truth``."""
    return settings.root / "truth" / f"{video_id}.npz"


SOURCE = Source("the embedded demo", list_videos)
