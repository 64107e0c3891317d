"""Check a backend of mask or pose against MoveNet, on a few frames that clearly show a person.

This finds wrong weights, an incompatible package or too small frames before a long extraction.

Examples:
    view-extractors check pose --manifest manifest.csv --settings '{backend: mmpose}'
    view-extractors check mask --manifest manifest.csv --settings '{backend: detectron2}'
"""

import argparse
import itertools
import math
import random
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np

from cocon.errors import AssetError, CoConError
from cocon.machine.host import environment_for_others
from cocon.shards import Shard
from cocon.text.terminal import say
from view_extractors.pipeline.run import from_manifest
from view_extractors.pose.presence import sample_frames
from view_extractors.registry import extractor_of
from view_extractors.scoring.agreement import Reference, find_references, mask_agreement, pose_agreement

HELP = "check a backend of mask or pose against MoveNet on a few frames"
_MIN_FRAMES = 4
_MAX_FRAMES = 12
#: A frame agrees from this score on. A person that was found scores about 0.9, and noise about 0.1.
_MIN_AGREEMENT = 0.7
#: This share of the frames must agree. BlazePose finds blurred ice hockey players in only a third of them.
_MIN_SHARE = 0.25
_SWITCH_OFF = "switch this check off with `--config 'jobs={extract: {check_backends: false}}'`"
_HINT = f"its weights or its installation are probably wrong; choose another backend, or {_SWITCH_OFF}"
_HINT_IF_MISSED = f"an R-CNN may need a larger frame_short_side for these videos. Otherwise {_HINT}"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``view-extractors check``."""
    parser.set_defaults(run=run)
    add = parser.add_argument
    add("view", choices=("mask", "pose"), help="the view whose backend is checked")
    add("--manifest", type=Path, required=True, help="CSV table of videos, with the columns id and path")
    add("--settings", default="{}", metavar="JSON", help="the view's settings, which name the backend")
    add("--python", default=sys.executable, help="the Python that has the backend (default: this one)")
    add("--required", action="store_true", help="fail if too few frames clearly show a person")


def run(options: argparse.Namespace) -> None:
    """Print how well the backend agrees with MoveNet, or why it was not checked.

    Raises:
        CoConError: the backend fails or disagrees with MoveNet, or the check cannot be made.
    """
    backend = extractor_of(options.view, options.settings).backend
    subject = f"the {options.view}s of {backend}"
    try:
        references = _choose_references(options.manifest)
    except AssetError as error:
        raise AssetError(
            f"{subject} were not checked, because MoveNet is not available: {error.message}",
            f"{error.hint}; or {_SWITCH_OFF}",
        ) from error
    if len(references) < _MIN_FRAMES:
        unchecked = f"{subject} were not checked, because too few frames clearly show a person"
        if options.required:
            raise CoConError(unchecked, f"`cocon data check` looks for broken videos; or {_SWITCH_OFF}")
        say(unchecked)
        return
    agreeing = require_agreement(options.view, backend, references, _extract(references, options))
    say(f"{subject} agree with MoveNet on {agreeing} of {len(references)} frames")


def require_agreement(
    view: str, backend: str, references: Sequence[Reference], results: Sequence[np.ndarray]
) -> int:
    """Return the number of frames on which a backend's results agree with MoveNet.

    Args:
        view: ``mask`` or ``pose``.
        backend: the backend's name, for the error.
        references: the frames with MoveNet's persons.
        results: for each frame, a mask (H, W) with values from 0 to 1, or keypoints (P, 17, 3).

    Raises:
        CoConError: too few frames agree, or more do with x and y exchanged.
    """
    if view == "mask":
        scores = map(mask_agreement, references, results)
        exchanged_scores = map(mask_agreement, references, [mask_HW.T for mask_HW in results])
    else:
        scores = map(pose_agreement, references, results)
        exchanged_scores = map(pose_agreement, references, [pose[..., [1, 0, 2]] for pose in results])
    agreeing = sum(score >= _MIN_AGREEMENT for score in scores)
    agreeing_if_exchanged = sum(score >= _MIN_AGREEMENT for score in exchanged_scores)
    needed = _MIN_SHARE * len(references)
    fault = (
        f"the {view}s of {backend} agree with MoveNet on only {agreeing} of {len(references)} frames "
        "that clearly show a person"
    )
    # A transposed mask may still cover a person in the middle, so the threshold alone could miss it.
    if agreeing_if_exchanged > max(agreeing, needed):
        raise CoConError(f"{fault}: x and y seem to be swapped", _HINT)
    if agreeing < needed:
        raise CoConError(fault, _HINT_IF_MISSED)
    return agreeing


def _choose_references(manifest: Path) -> list[Reference]:
    """Return up to ``_MAX_FRAMES`` frames with a person, from all over the videos of a manifest."""
    ranges = []
    for video in from_manifest(manifest).values():
        start, end = video.span or (0.0, math.inf)
        ranges.append((str(video.path), start, end))
    # Manifests are ordered by class, and the search ends early.
    random.Random(0).shuffle(ranges)
    return list(itertools.islice(find_references(sample_frames(ranges)), _MAX_FRAMES))


def _extract(references: Sequence[Reference], options: argparse.Namespace) -> list[np.ndarray]:
    """Extract the frames into a shard, with the command of a real extraction, and return what it stores."""
    names = [str(number) for number in range(len(references))]
    with tempfile.TemporaryDirectory(prefix="cocon-check-") as temporary:
        folder = Path(temporary)
        for name, reference in zip(names, references, strict=True):
            _write_still_video(folder / name, reference.frame)
        command = [options.python, "-m", "view_extractors", options.view, *(folder / name for name in names)]
        command += ["--settings", options.settings, "--output", folder / "shard.h5", "--quiet"]
        command += ["--device", options.device, "--threads", "1", "--max-failed-fraction", "0"]
        if options.batch_size:
            command += ["--batch-size", str(options.batch_size)]
        try:
            # The packages' warnings would bury the verdict, so they are shown only after a failure.
            process = subprocess.run(command, env=environment_for_others(folder), capture_output=True)
        except OSError as error:
            raise CoConError(f"{options.python} cannot be started: {error.strerror}") from error
        messages = process.stderr.decode(errors="replace")
        if status := process.returncode:
            for line in messages.splitlines():
                say(line, file=sys.stderr)
            raise CoConError(f"the backend of {options.view} failed with exit status {status}, see above")
        for line in messages.splitlines():
            if line.startswith("warning: ") and "the CPU" in line:  # its environment cannot use the GPU
                say(line, file=sys.stderr)
        shard = Shard(folder / "shard.h5")
        if options.view == "pose":
            return [shard.keypoints(name, [0])[0] for name in names]
        return [shard.read(name, [0])[0, :, :, 0] / 255 for name in names]


def _write_still_video(folder: Path, frame: np.ndarray) -> None:
    """Write an RGB frame as a folder of numbered pictures, which needs two of them to be a video."""
    folder.mkdir()
    _, png = cv2.imencode(".png", cv2.cvtColor(frame, cv2.COLOR_RGB2BGR))
    for name in ("0.png", "1.png"):
        (folder / name).write_bytes(png.tobytes())
