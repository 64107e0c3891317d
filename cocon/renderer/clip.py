"""Renders one clip from its name and the seed: person, action, scene and camera."""

import zlib
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import numpy as np

from cocon.files import atomic_path
from cocon.renderer import FRAMES_PER_SECOND
from cocon.renderer.actions import ACTIONS, GRAVITY, Style
from cocon.renderer.body import Body
from cocon.renderer.camera import Camera, Filming
from cocon.renderer.liveliness import enliven, smooth_noise
from cocon.renderer.outfit import Figure, Looks
from cocon.renderer.painter import Surface, paint
from cocon.renderer.posture import REFERENCE_LEG, Channels, Motion, advanced, animate, mirrored
from cocon.renderer.scene import Scene
from cocon.renderer.truth import Truth, behind_others, coco_joints, flow_to_next

ARM_REACH = 0.9  # how far a stretched limb reaches from the pelvis, m


@dataclass(frozen=True)
class ClipKey:
    """Identifies a clip; nothing else decides what it shows.

    Attributes:
        seed: the data set's seed.
        action: a class of the data set.
        subject, take: the numbers of the person and of the repetition, from 1.
        frames: the number of frames.
        size: width and height, px.
    """

    seed: int
    action: str
    subject: int
    take: int
    frames: int
    size: int

    def chance(self, purpose: str, *parts: object) -> np.random.Generator:
        """Return an independent random generator for a purpose, so that its draws affect no others."""
        words = [zlib.crc32(str(part).encode()) for part in (purpose, *parts)]
        return np.random.default_rng([self.seed, *words])

    def of_clip(self, purpose: str) -> np.random.Generator:
        """Return a random generator for a purpose that differs from clip to clip."""
        return self.chance(purpose, self.action, self.subject, self.take)


def make_clip(key: ClipKey, flow_every: int) -> tuple[np.ndarray, Truth]:
    """Render a clip.

    Args:
        key: the clip to render.
        flow_every: the true flow is computed for every n-th frame.

    Returns:
        (T, H, W, 3) uint8 frames and their truth.
    """
    body, figure = person_of(key)
    filming = Filming.random(key.of_clip("filming"))
    seconds = np.arange(key.frames) / FRAMES_PER_SECOND
    room = filming.room_to_move(body.height)
    actor = Actor(body, figure, act(key, body, seconds, room))
    return film(key, [actor], filming, room, actor.hips, flow_every)


@dataclass(frozen=True)
class Actor:
    """A dressed person who moves."""

    body: Body
    figure: Figure
    motion: Motion

    @property
    def hips(self) -> np.ndarray:
        """(T, 3) position of the pelvis, m."""
        return self.motion.joints[:, self.body.template.bone("Hips")]


def person_of(key: ClipKey) -> tuple[Body, Figure]:
    """Return the body of a clip's subject, and that body in the clip's clothes."""
    rng = key.chance("person", key.subject)
    body = Body(rng)
    return body, Figure(body, Looks(rng, body.sex), key.of_clip("clothes"))


def film(
    key: ClipKey, actors: Sequence[Actor], filming: Filming, radius: float, aim: np.ndarray, flow_every: int
) -> tuple[np.ndarray, Truth]:
    """Draw a scene and cameras for a clip, and return its noisy frames and their truth.

    Args:
        key: the clip.
        actors: its persons.
        filming: its camera work.
        radius: how far from the origin the persons move, m.
        aim: (T, 3) the point that the camera looks at.
        flow_every: the true flow is computed for every n-th frame.
    """
    seconds = np.arange(key.frames) / FRAMES_PER_SECOND
    scene = Scene(key.of_clip("scene"), radius, ARM_REACH, filming.azimuth, seconds[-1])
    height = float(np.mean([actor.body.height for actor in actors]))
    cameras = filming.cameras(aim, height, key.size, seconds, key.of_clip("shake"))
    frames, truth = shoot(actors, scene, cameras, seconds, flow_every)
    return _with_sensor_noise(frames, key.of_clip("sensor")), truth


def shoot(
    actors: Sequence[Actor], scene: Scene, cameras: Sequence[Camera], seconds: np.ndarray, flow_every: int
) -> tuple[np.ndarray, Truth]:
    """Draw every frame, and record the truth.

    Args:
        actors: the persons.
        scene: where they are.
        cameras: one per frame.
        seconds: (T,) times of the frames.
        flow_every: the true flow is computed for every n-th frame.

    Returns:
        (T, H, W, 3) uint8 frames and their truth.
    """
    size = cameras[0].size
    surfaces_PT = []
    world_PTJ3 = []
    for actor in actors:
        surfaces_PT.append([Surface(actor.figure, maps) for maps in actor.motion.skinning])
        world_PTJ3.append(coco_joints(actor.body.template, actor.motion.joints, surfaces_PT[-1]))
    surfaces_TP = list(zip(*surfaces_PT, strict=True))
    world_TPJ3 = np.stack(world_PTJ3, 1)
    frames = []
    points = []
    masks = []
    hidden = []
    union = []
    flows = {}
    for t, frame in enumerate(paint(scene, cameras, surfaces_TP, seconds)):
        frames.append(frame.picture)
        points.append(cameras[t].project(world_TPJ3[t]))
        masks.append([drawn.coverage >= 0.5 for drawn in frame.persons])
        union.append(np.sum([drawn.coverage for drawn in frame.persons], axis=0) >= 0.5)
        hidden.append(behind_others(points[t], frame))
        if t % flow_every == 0 and t + 1 < len(cameras):
            steps = scene.boxes.velocities / FRAMES_PER_SECOND
            flows[t] = flow_to_next(frame, surfaces_TP[t + 1], cameras[t], cameras[t + 1], steps)
    joints_TPJ2 = np.array(points)[..., :2].astype(np.float32)
    inside_TPJ = (np.abs(joints_TPJ2 - (size - 1) / 2) < size / 2).all(-1)
    alone = len(actors) == 1
    truth = Truth(
        joints=joints_TPJ2[:, 0] if alone else joints_TPJ2,
        joints_visible=inside_TPJ[:, 0] if alone else inside_TPJ & ~np.array(hidden),
        mask=np.array(union),
        flow_index=np.array(list(flows), np.int32),
        flow=np.array(list(flows.values()), np.float32).reshape(-1, size, size, 2),
        joints_inside=None if alone else inside_TPJ,
        persons=None if alone else np.array(masks),
    )
    return np.array(frames), truth


def channels_of(key: ClipKey, seconds: np.ndarray, rng: np.random.Generator) -> Channels:
    """Return the postures of a clip's action in the person's style, starting at the origin.

    Args:
        key: the clip.
        seconds: (T,) the times of its frames, from 0.
        rng: draws the tempo, the phase, small movements and mirroring.
    """
    style = Style(key.chance("style", key.subject, key.action))
    tempo = np.exp(rng.uniform(np.log(0.8), np.log(1.25)))
    warped = tempo * seconds + 0.08 * smooth_noise(rng, seconds, 1)[:, 0]
    warped = np.maximum.accumulate(warped - warped[0])
    channels = enliven(ACTIONS[key.action](style, rng, warped), rng, seconds)
    if rng.random() < 0.5:
        channels = mirrored(channels)
    return advanced(channels, -channels["root"][0, 0])


def act(key: ClipKey, body: Body, seconds: np.ndarray, radius: float) -> Motion:
    """Let a body perform a clip's action. See :func:`within_circle` for the other arguments."""
    rng = key.of_clip("motion")
    return within_circle(body, channels_of(key, seconds, rng), seconds, radius, rng)


def within_circle(
    body: Body, channels: Channels, seconds: np.ndarray, radius: float, rng: np.random.Generator
) -> Motion:
    """Let a body act out postures along a path that stays near the origin.

    Args:
        body: the person.
        channels: the postures. They are changed in place to lean into the curve.
        seconds: (T,) their times.
        radius: the largest distance from the origin, m.
        rng: draws the bend of the path.
    """
    # The path is nearly straight if it fits into the circle, and otherwise an arc.
    length = np.ptp(channels["root"][:, 0])
    side = rng.choice([-1.0, 1.0])
    slight_curvature = rng.uniform(0, 0.15)
    curvature = side * slight_curvature if length <= 2 * radius else side / (0.95 * radius)
    if len(seconds) > 1:  # lean into the curve as far as speed and gravity ask for
        lean = 0.45 * np.arctan((length / np.ptp(seconds)) ** 2 * curvature / GRAVITY)
        channels["turn"] -= [lean, 0, 0]
        channels["root"] -= [0, 0, REFERENCE_LEG * np.sin(lean)]
    motion = animate(body, channels, curvature)
    root = motion.joints[:, body.template.bone("Hips")]
    middle = (root.min(0) + root.max(0)) / 2 * [1, 0, 1]
    return motion.placed(np.eye(3), -middle)


def _with_sensor_noise(frames: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    """Add normal noise of at most two grey levels; every frame gets another part of one large pattern."""
    size = frames.shape[1]
    margin = 64
    pattern = rng.standard_normal((size + margin, size + margin, 3), dtype=np.float32) * rng.uniform(0, 2)
    noisy = np.empty_like(frames)
    for t, (x, y) in enumerate(rng.integers(0, margin, (len(frames), 2))):
        noisy[t] = np.clip(frames[t] + pattern[y : y + size, x : x + size] + 0.5, 0, 255)
    return noisy


def write_video(
    path: Path, frames: Iterable[np.ndarray], frames_per_second: int | Fraction = FRAMES_PER_SECOND
) -> None:
    """Write uint8 frames (H, W, 3) with even sides as H.264, atomically and with the same bytes every time.

    Without ``cpu-independent``, x264 sometimes gives another stream for equal pictures, even on one machine;
    with several threads it does so as well.
    """
    import av

    with (
        atomic_path(path) as temporary,
        av.open(str(temporary), "w", format="mp4", options={"fflags": "+bitexact"}) as container,
    ):
        stream = container.add_stream("libx264", rate=frames_per_second)
        stream.pix_fmt = "yuv420p"
        stream.thread_count = 1
        stream.options = {"crf": "20", "preset": "veryfast", "x264-params": "cpu-independent=1"}
        for number, picture in enumerate(frames):
            if number == 0:
                stream.height, stream.width = picture.shape[:2]
            container.mux(stream.encode(av.VideoFrame.from_ndarray(picture, format="rgb24")))
        container.mux(stream.encode())
