import cv2
import numpy as np
import pytest

from cocon.datasets.copies import FRAMES, find_copies, signature, sketch
from cocon.datasets.digests import Digests, digest, digest_frames


def scene(ground: int, path: int, frames: int = 30) -> list[np.ndarray]:
    """A patterned square of 32 px on a faint still ground; the two numbers choose ground and movement."""
    noise = np.random.default_rng(ground).uniform(68, 188, (96, 96))
    ground_HW3 = np.dstack([cv2.GaussianBlur(noise, (0, 0), 1.5)] * 3).astype(np.uint8)
    square = np.full((32, 32, 3), (255, 165, 0), np.uint8)
    square[np.arange(32) % 8 < 3] = square[:, np.arange(32) % 8 < 3] = (0, 0, 128)
    made = []
    for t in range(frames):
        x, y = round(32 + 24 * np.sin(t / 2 + path)), path * path * 7 % 60
        made.append(ground_HW3.copy())
        made[-1][y : y + 32, x : x + 32] = square
    return made


def recoded(frame: np.ndarray) -> np.ndarray:
    return cv2.imdecode(cv2.imencode(".jpg", frame, [cv2.IMWRITE_JPEG_QUALITY, 60])[1], cv2.IMREAD_COLOR)


def copies_among(queries: dict[str, np.ndarray], gallery: dict[str, np.ndarray]) -> list[tuple[str, str]]:
    signatures = queries | gallery
    sketches = {name: sketch(signature_THW) for name, signature_THW in signatures.items()}
    found = find_copies(list(queries), list(gallery), sketches, signatures.__getitem__)
    return [(query, original) for query, original, _ in found]


CHANGES = {
    "equal": lambda frames: frames,
    "recoded": lambda frames: map(recoded, frames),
    "rescaled": lambda frames: (cv2.resize(f, (80, 64), interpolation=cv2.INTER_AREA) for f in frames),
    "darker": lambda frames: ((0.8 * frame).astype(np.uint8) for frame in frames),
    "mirrored": lambda frames: (frame[:, ::-1].copy() for frame in frames),
    "trimmed": lambda frames: frames[7:25],
}


@pytest.mark.parametrize("change", CHANGES)
def test_a_copy_is_found_among_clips_of_the_same_fixed_camera(change: str) -> None:
    gallery = {str(path): signature(scene(0, path)) for path in range(1, 8)}
    copy = {"copy": signature(CHANGES[change](scene(0, 3)))}
    assert copies_among(copy, gallery) == [("copy", "3")]


def digests_of(*videos: list[np.ndarray]) -> Digests:
    chosen = [digest_frames(len(video)) for video in videos]
    return Digests(
        [digest(np.array(video)[rows], rows.step) for video, rows in zip(videos, chosen, strict=True)]
    )


@pytest.mark.parametrize("change", CHANGES)
def test_a_digest_knows_a_copy_from_other_clips_of_its_camera(change: str) -> None:
    copy = signature(CHANGES[change](scene(0, 3)))
    others = [scene(0, path) for path in (1, 2, 4, 5, 6, 7)] + [scene(1, 3)]
    assert digests_of(scene(0, 3), *others).has_original_of(copy)
    assert not digests_of(*others).has_original_of(copy)


def test_stored_digests_stay_comparable() -> None:
    frames_THWC = np.random.RandomState(1).randint(0, 255, (8, 32, 32, 3)).astype(np.uint8)
    assert digest(frames_THWC, 2)[[0, 1, 2, -1]] == pytest.approx([2.0, 0.016, 0.026, 0.124], abs=0.002)


def test_neither_the_same_place_nor_the_same_movement_is_a_copy() -> None:
    videos = {f"{ground} {path}": signature(scene(ground, path)) for ground in (0, 1) for path in (1, 2, 3)}
    assert copies_among(videos, videos) == []


def test_still_pictures_and_single_frames_are_compared_by_their_look() -> None:
    first, second = scene(0, 1, 1), scene(1, 1, 1)
    gallery = {"same": signature(first * 9), "other": signature(second * 9)}
    assert copies_among({"one": signature(first)}, gallery) == [("one", "same")]
    assert len(signature(first * 1000)) == FRAMES


def test_the_heatmaps_of_a_pose_have_the_signature_of_all_joints_in_one_picture() -> None:
    heatmaps = np.zeros((2, 36, 36, 17), np.uint8)
    heatmaps[:, :18, :18, 0] = heatmaps[:, 18:, 18:, 16] = 200
    expected = np.kron(200 * np.eye(2), np.ones((16, 16)))
    np.testing.assert_array_equal(signature(heatmaps), [expected, expected])
