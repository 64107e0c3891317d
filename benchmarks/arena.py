"""Renders recordings of a small animal in an arena, with the true times of what it does.

    python -m benchmarks.arena FOLDER    # three of five minutes, their tracks, and two tables

The camera is fixed and looks down. The animal wanders and rests, which has no rows. Its behaviours differ in
shape and motion, never in colour:

====== ================== ========================================================================
groom  frequent, 3 to 8 s the head bobs from side to side, the forepaws circle; some bouts have
                          a pause of only 0.8 to 1.5 s between them
rear   2 to 5 s           the body rises, so it looks short and its shadow long; it may groom too
jump   rare, 0.5 to 0.8 s a stretched leap
shake  a point event      the body twists to and fro for 0.3 s around that moment
peck   points in bursts   the head darts forward three to seven times, 0.2 to 0.4 s apart
freeze 3 to 10 s          nothing moves; an animal that only rests sniffs about and sways its tail
curl   4 to 9 s           the tail is bent to one side, whatever else the animal does
====== ================== ========================================================================

These are in ``events.csv``. ``tracks/`` has eight points of the animal and two fixed objects, as DeepLabCut
would write them. ``visits.csv`` says when the nose is at an object, for 0.4 s on average. The frames do
not show the objects, so only the tracks can tell.
"""

import argparse
import csv
import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise, product
from pathlib import Path
from typing import NamedTuple

import av
import cv2
import numpy as np

#: the animal's length from nose to rump, as a share of the frame's width
LENGTH = 0.06
#: how often each bout follows a stretch of background
SHARES = {"groom": 0.22, "rear": 0.22, "jump": 0.1, "shake": 0.14, "peck": 0.14, "freeze": 0.18}
SECONDS = {"groom": (3.0, 8.0), "rear": (2.0, 5.0), "jump": (0.5, 0.8), "freeze": (3.0, 10.0)}
#: how long the movement of a point event lasts
_SHAKE_SECONDS = 0.3
_PECK_SECONDS = 0.18
_OVERSAMPLING = 4  # the animal is drawn so many times larger, and reduced
PARTS = ("nose", "left_ear", "right_ear", "left_paw", "right_paw", "centre", "tail_base", "tail_tip")
OBJECTS = ("left_object", "right_object")
#: a nose that is nearer to an object visits it; in body lengths
REACH = 0.7
_SCORER = "DLC_resnet50_arenaJan1shuffle1_1000"
_COLUMNS = ("video", "start", "end", "label")


class Event(NamedTuple):
    """One occurrence of a behaviour, with times in seconds; a point event has ``start == end``."""

    start: float
    end: float
    label: str


@dataclass
class _Animal:
    """The animal's position and posture in one frame.

    Lengths are in body lengths and angles in radians. ``upright``, ``lift``, ``dart`` and ``curl`` lie
    between 0 and 1.
    """

    place: complex
    heading: float
    stride: float = 0.0
    head: float = 0.0
    paws: float | None = None
    twist: float = 0.0
    upright: float = 0.0
    lift: float = 0.0
    dart: float = 0.0
    curl: float = 0.0

    @property
    def size(self) -> float:
        """The apparent scale, which grows as the animal rises towards the camera."""
        return 1 + 0.15 * self.upright + 0.3 * self.lift

    # Places on the body: forward is real, and to its right is imaginary.
    @property
    def body(self) -> float:
        return 0.75 * (1 - 0.4 * self.upright + 0.2 * self.lift)

    @property
    def neck(self) -> float:
        return self.body / 2 - 0.16 + 0.22 * self.dart

    def on_head(self, at: complex) -> complex:
        return self.neck + at * np.exp(1j * self.head)

    def ear(self, flank: int) -> complex:
        return self.on_head(complex(0.06, 0.13 * flank))

    def paw(self, flank: int) -> complex:
        reach = 0.0 if self.paws is None else 0.14 * (1 + flank * math.cos(self.paws))
        return complex(self.neck + reach, 0.18 * flank)

    def tail(self, along: float) -> complex:
        sway = along * (0.25 * math.sin(self.stride - 5 * along) + 1.5 * self.twist)
        return complex(-along, sway) * np.exp(2.6j * self.curl * along**0.5) - 0.1 - self.body / 2

    def points(self) -> np.ndarray:
        """Return the positions x + iy of the :data:`PARTS` in the arena, in body lengths."""
        front = self.on_head(0.3), self.ear(-1), self.ear(1), self.paw(-1), self.paw(1)
        relative = np.array([*front, -0.1, self.tail(0), self.tail(0.5)])
        return self.place + relative * self.size * np.exp(1j * (self.heading + self.twist))


class Arena:
    """One recording. The seed decides the floor, the light, the fur and what happens when.

    ``events`` are the true behaviours, by start. ``only`` replaces the random ones; the animal wanders and
    rests between them. At a ``distance`` of 2, the animal is half as long in the frame.
    """

    def __init__(
        self,
        seconds: float,
        seed: int = 0,
        width: int = 240,
        height: int = 180,
        fps: int = 10,
        only: Sequence[Event] | None = None,
        distance: float = 1.0,
    ) -> None:
        self.distance = distance
        self.length = LENGTH * width / distance
        self.seconds = seconds
        self.seed = seed
        self.width = width
        self.height = height
        self.fps = fps
        self.events = _schedule(seconds, np.random.default_rng([seed, 0])) if only is None else list(only)

    def frames(self) -> Iterator[tuple[np.ndarray, np.ndarray]]:
        """Yield each frame, RGB uint8 (height, width, 3), with the animal's mask, bool (height, width)."""
        random = np.random.default_rng([self.seed, 1])
        floor = _floor(self.width, self.height, random)
        fur = random.uniform(45, 80) * np.array([1.1, 1.0, 0.9], np.float32)
        # windows of one field of noise are as good as new noise, and much cheaper
        noise = random.normal(0, 3, (self.height + 64, self.width + 64, 3)).astype(np.float32)
        for animal in self._moves(np.random.default_rng([self.seed, 2])):
            picture = floor.copy()
            mask = _paint(picture, animal, fur, self.length)
            top, left = random.integers(64, size=2)
            grain = noise[top : top + self.height, left : left + self.width]
            yield cv2.addWeighted(picture, random.normal(1, 0.006), grain, 1, 0, dtype=cv2.CV_8U), mask

    def write(self, path: Path) -> Path:
        """Encode the recording as H.264, a frame at a time."""
        path.parent.mkdir(parents=True, exist_ok=True)
        with av.open(f"file:{path}", "w") as output:
            stream = output.add_stream("libx264", rate=self.fps, options={"crf": "20", "preset": "veryfast"})
            stream.width = self.width
            stream.height = self.height
            stream.pix_fmt = "yuv420p"
            stream.thread_count = 1
            stream.codec_context.gop_size = 5 * self.fps
            for picture, _ in self.frames():
                output.mux(stream.encode(av.VideoFrame.from_ndarray(picture, format="rgb24")))
            output.mux(stream.encode(None))
        return path

    @cached_property
    def points(self) -> np.ndarray:
        """The true pixels x + iy of :data:`PARTS` and :data:`OBJECTS`, (frames, 10); nothing is rendered."""
        moves = self._moves(np.random.default_rng([self.seed, 2]))
        parts = np.array([animal.points() for animal in moves]) * self.length
        objects = []
        for columns in (np.linspace(0.25, 0.43, 10), np.linspace(0.57, 0.75, 10)):
            places = np.add.outer(columns * self.width, np.linspace(0.3j, 0.7j, 15) * self.height).ravel()
            reaches = abs(parts[:, :1] - places) / (REACH * self.length)
            # where the nose comes by often, and does not stay
            passes = np.diff(reaches[:: self.fps // 2 or 1] < 1, axis=0).sum(axis=0)
            objects.append(places[np.argmax(passes - 0.6 * (reaches < 1.1).sum(axis=0) / self.fps)])
        return np.hstack([parts, np.tile(objects, (len(parts), 1))])

    def visits(self) -> list[Event]:
        """Return the times at which the nose is within :data:`REACH` of an object, labelled with its name."""
        distances = abs(self.points[:, len(PARTS) :] - self.points[:, :1]) / self.length
        visited = np.where(distances.min(axis=1) < REACH, distances.argmin(axis=1), -1)
        changes = np.flatnonzero(np.diff(visited, prepend=-1, append=-1)).tolist()
        return [
            Event(round(start / self.fps, 3), round(end / self.fps, 3), OBJECTS[visited[start]])
            for start, end in pairwise(changes)
            if visited[start] >= 0
        ]

    def write_tracks(self, path: Path) -> Path:
        """Write the points as DeepLabCut's csv: they jitter, and a lost one is far off and unlikely."""
        random = np.random.default_rng([self.seed, 3])
        shape = self.points.shape
        lost = np.zeros(shape, bool)
        for frame, point in np.argwhere(random.random(shape) < 0.1 / self.fps):
            lost[frame : frame + math.ceil(random.exponential(0.2) * self.fps), point] = True
        error = np.where(lost, 2.0, 0.02) * self.length
        x = random.normal(self.points.real, error).clip(0, self.width - 1)
        y = random.normal(self.points.imag, error).clip(0, self.height - 1)
        likelihood = np.where(lost, random.beta(1, 12, shape), random.beta(20, 0.4, shape))
        columns = list(product([_SCORER], PARTS + OBJECTS, ["x", "y", "likelihood"]))
        header = zip(("scorer", "bodyparts", "coords"), *columns, strict=True)
        rows = np.dstack([x, y, likelihood]).reshape(len(x), -1).round(3).tolist()
        _write_table(path, [*header, *([frame, *row] for frame, row in enumerate(rows))])
        return path

    def _moves(self, random: np.random.Generator) -> Iterator[_Animal]:
        """Yield the animal at each frame; it is always the same object, updated in place."""
        corner = complex(1, self.height / self.width) / LENGTH * self.distance

        def random_position() -> complex:
            return complex(random.uniform(0.17, 0.83) * corner.real, random.uniform(0.2, 0.8) * corner.imag)

        animal = _Animal(random_position(), random.uniform(0, math.tau))
        goal = random_position()
        pace = 0.0
        pace_until = 0.0
        step = 1 / self.fps
        upcoming = sorted(self.events, reverse=True)
        begun = list[Event]()
        for time in np.arange(round(self.seconds * self.fps)) * step:
            while upcoming and upcoming[-1].start - _SHAKE_SECONDS <= time:
                begun.append(upcoming.pop())
            begun = [event for event in begun if time < event.end + _SHAKE_SECONDS]
            active = {event.label: event for event in begun if _shows(event, time)}
            if time >= pace_until:
                pace = random.choice([0, 1]) * random.uniform(0.8, 2.5)
                pace_until = time + random.uniform(1, 5)
            if abs(goal - animal.place) < 1.5:
                goal = random_position()

            animal.curl += (("curl" in active) - animal.curl) * min(1.0, 10 * step)
            if "freeze" in active:
                yield animal
                continue
            pecks = [abs(time - event.start) for event in begun if event.label == "peck"]
            animal.dart = max(0.0, 1 - 2 * min(pecks, default=1.0) / _PECK_SECONDS)
            speed = 0.0 if pecks or active.keys() - {"shake", "curl"} else pace
            animal.lift = 0.0
            if jump := active.get("jump"):
                speed = 3.5
                animal.lift = math.sin(math.pi * (time - jump.start) / (jump.end - jump.start))
            if speed:
                turn = math.remainder(np.angle(goal - animal.place) - animal.heading, math.tau)
                animal.heading += np.clip(turn, -4 * step, 4 * step) + random.normal(0, 0.04)
                animal.place += speed * step * max(math.cos(turn), 0.2) * np.exp(1j * animal.heading)
            animal.stride += 5 * (speed or 0.6) * step
            animal.upright += (("rear" in active) - animal.upright) * min(1.0, 6 * step)
            animal.twist = 0.55 * math.cos(math.tau * 4.5 * time) if "shake" in active else 0.0
            if "groom" in active:
                animal.paws = math.tau * 1.7 * time
                animal.head = 0.7 * math.sin(animal.paws) + random.normal(0, 0.1)
            else:  # it sniffs about, so a moving head alone is no grooming
                animal.paws = None
                animal.head += -2 * step * animal.head + random.normal(0, 0.35 * math.sqrt(step))
            yield animal


def write_recordings(
    folder: Path,
    recordings: int,
    seconds: float,
    seed: int = 0,
    width: int = 240,
    height: int = 180,
    fps: int = 10,
) -> list[tuple[str, float, float, str]]:
    """Write ``rec/arena_SEED.mp4`` for consecutive seeds, and ``events.csv``; returns its rows."""
    rows = []
    for number in range(seed, seed + recordings):
        arena = Arena(seconds, number, width, height, fps)
        video = arena.write(folder / "rec" / f"arena_{number}.mp4")
        rows += [(video.name, *event) for event in arena.events]
    _write_table(folder / "events.csv", [_COLUMNS, *rows])
    return rows


def write_tracks(
    folder: Path,
    recordings: int,
    seconds: float,
    seed: int = 0,
    width: int = 240,
    height: int = 180,
    fps: int = 10,
) -> None:
    """Write ``tracks/``, ``events.csv`` and ``visits.csv`` of the same recordings, without rendering them."""
    events = []
    visits = []
    for number in range(seed, seed + recordings):
        arena = Arena(seconds, number, width, height, fps)
        arena.write_tracks(folder / "tracks" / f"arena_{number}{_SCORER}.csv")
        events += [(f"arena_{number}.mp4", *event) for event in arena.events]
        visits += [(f"arena_{number}.mp4", *event) for event in arena.visits()]
    _write_table(folder / "events.csv", [_COLUMNS, *events])
    _write_table(folder / "visits.csv", [_COLUMNS, *visits])


def _write_table(path: Path, rows: Sequence[Sequence[object]]) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("w", newline="") as file:
        csv.writer(file, lineterminator="\n").writerows(rows)


def _schedule(seconds: float, random: np.random.Generator) -> list[Event]:
    """Draw the events of a recording: bouts one after another, and independently the tail's curls."""
    events = []
    time = 0.0
    while time < seconds:
        label = str(random.choice(list(SHARES), p=list(SHARES.values())))
        bouts = _bouts(label, time + random.uniform(1.5, 6), random)
        events += bouts
        time = max(bout.end for bout in bouts)
    time = 0.0
    while time < seconds:
        start = time + random.uniform(4, 30)
        time = start + random.uniform(4, 9)
        events.append(Event(start, time, "curl"))
    ended = (event for event in events if event.end <= seconds - _SHAKE_SECONDS)
    return sorted(Event(round(start, 2), round(end, 2), label) for start, end, label in ended)


def _bouts(label: str, start: float, random: np.random.Generator) -> list[Event]:
    """Draw an event together with those that accompany it: further pecks, or a bout of grooming."""
    if label not in SECONDS:
        count = random.integers(3, 8) if label == "peck" else 1
        times = start + random.uniform(0.2, 0.4, count).cumsum()
        return [Event(time, time, label) for time in times.tolist()]
    bouts = [Event(start, start + random.uniform(*SECONDS[label]), label)]
    if label in ("rear", "groom") and random.random() < 0.4:
        start = (start if label == "rear" else bouts[0].end) + random.uniform(0.8, 1.5)
        bouts.append(Event(start, start + random.uniform(*SECONDS["groom"]), "groom"))
    return bouts


def _shows(event: Event, time: float) -> bool:
    """Return whether an event is visible at a time; a point event is visible around its moment."""
    if event.start == event.end:
        return abs(time - event.start) <= _SHAKE_SECONDS / 2
    return event.start <= time + 1e-6 < event.end


def _floor(width: int, height: int, random: np.random.Generator) -> np.ndarray:
    """Draw unevenly lit bedding within walls, with dark stones of the animal's size; float32 RGB."""

    def texture(cells: int) -> np.ndarray:
        coarse = random.normal(size=(max(2, cells * height // width), cells)).astype(np.float32)
        return cv2.resize(coarse, (width, height), interpolation=cv2.INTER_CUBIC)

    grey = random.uniform(140, 180) + 12 * texture(4) + 7 * texture(30) + 7 * texture(100)
    floor = grey[..., None] * random.uniform(0.88, 1.08, 3).astype(np.float32)
    for _ in range(5):
        centre = random.uniform(0.1, 0.9, 2) * (width, height)
        axes = random.uniform(0.4, 1.0, 2) * LENGTH * width
        cv2.ellipse(floor, (centre, axes, random.uniform(0, 180)), [random.uniform(70, 120)] * 3, -1)
    cv2.rectangle(floor, (0, 0), (width - 1, height - 1), (95, 95, 100), max(1, width // 14))
    return cv2.GaussianBlur(floor, (0, 0), 0.6)


def _paint(picture: np.ndarray, animal: _Animal, fur: np.ndarray, length: float) -> np.ndarray:
    """Draw the animal, ``length`` pixels long, and its shadow; returns where it covers the frame."""
    side = 2 * math.ceil(1.4 * length)
    centre = animal.place * length
    left = round(centre.real) - side // 2
    top = round(centre.imag) - side // 2
    origin = (centre - complex(left, top)) * _OVERSAMPLING
    scale = length * _OVERSAMPLING * animal.size
    forward = np.exp(1j * (animal.heading + animal.twist))
    # brightness of the fur, cover, shadow
    layers = np.zeros((3, side * _OVERSAMPLING, side * _OVERSAMPLING), np.float32)

    def blob(at: complex, long: float, wide: float, shade: float, turned: float = 0.0) -> None:
        point = origin + at * forward * scale
        shape = (long * scale, wide * scale), math.degrees(np.angle(forward) + turned)
        cv2.ellipse(layers[0], ((point.real, point.imag), *shape), [shade], -1)
        cv2.ellipse(layers[1], ((point.real, point.imag), *shape), [1], -1)
        point += (0.05 + 0.14 * animal.upright + 0.25 * animal.lift) * scale * (1 + 1j)
        cv2.ellipse(layers[2], ((point.real, point.imag), *shape), [1], -1)

    for along in np.linspace(0, 0.5, 8):
        blob(animal.tail(along), 0.14, 0.12, 1.2)
    for flank in (-1, 1):
        blob(complex(-0.2 + 0.1 * flank * math.sin(animal.stride), 0.23 * flank), 0.16, 0.1, 1.7)
    blob(-0.1 + 0j, animal.body, 0.46, 1.0)
    for flank in (-1, 1):
        blob(animal.paw(flank), 0.14, 0.1, 1.7)
    blob(animal.on_head(0.14), 0.38, 0.25, 0.85, animal.head)
    for flank in (-1, 1):
        blob(animal.ear(flank), 0.12, 0.12, 1.5)

    height, width = picture.shape[:2]
    rows = slice(max(top, 0), min(top + side, height))
    columns = slice(max(left, 0), min(left + side, width))
    shade, cover, shadow = (
        cv2.resize(layer, (side, side), interpolation=cv2.INTER_AREA)[
            rows.start - top : rows.stop - top, columns.start - left : columns.stop - left, None
        ]
        for layer in layers
    )
    picture[rows, columns] = picture[rows, columns] * (1 - 0.2 * shadow) * (1 - cover) + shade * fur
    mask = np.zeros((height, width), bool)
    mask[rows, columns] = cover[..., 0] > 0.5
    return mask


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Render three recordings of an animal, and its tracks.")
    parser.add_argument("folder", type=Path)
    args = parser.parse_args()
    for write in (write_recordings, write_tracks):
        write(args.folder, recordings=3, seconds=300, fps=20)
