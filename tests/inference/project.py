"""Videos whose colour is their class, and the shards, random encoders and features of a project of them."""

import json
from collections.abc import Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import numpy as np

from cocon.cli import main
from cocon.config.schema import Clip, Network
from cocon.datasets.manifest import TEST, Video, read_manifest, write_manifest
from cocon.training.initialise import initial_network
from cocon.training.network_file import save_encoder

FPS = 10
#: names that spreadsheets, pages and subtitles could take for something else
CLASSES = ("<b>&red --> x", "=green", "blue ü")
CLIP = Clip(
    blocks=2,
    frames_per_block=3,
    stride=1,
    predicted_blocks=1,
    crop={"rgb": 24, "flow": 20},
    framing="persons",
)


def write_video(path: Path, colours: Sequence[int], seed: int = 0, pause: tuple[int, int] = (0, 0)) -> Path:
    """A frame of noise per entry of ``colours``, its brightest channel; ``pause``: (frame, seconds)."""
    path.parent.mkdir(parents=True, exist_ok=True)
    noise = np.random.default_rng(seed).integers(0, 90, (8, 10, 3), np.uint8).repeat(4, 0).repeat(4, 1)
    with av.open(str(path), "w") as container:
        stream: Any = container.add_stream("libvpx" if path.suffix == ".webm" else "mpeg4", rate=FPS)
        stream.height, stream.width, stream.pix_fmt = 32, 40, "yuv420p"
        for number, colour in enumerate(colours):
            picture = np.roll(noise, (colour - 1) * number, 1)
            picture[..., colour] += 150
            frame = av.VideoFrame.from_ndarray(picture, format="rgb24")
            frame.pts, frame.time_base = number + FPS * pause[1] * (number >= pause[0]), Fraction(1, FPS)
            container.mux(stream.encode(frame))
        container.mux(stream.encode(None))
    return path


def cocon(*arguments: object) -> int:
    return main([str(argument) for argument in arguments])


@dataclass(frozen=True)
class Project:
    """Six videos a class, of which two are tested; ``tiny`` is a pretrained model."""

    folder: Path

    @classmethod
    def made_in(cls, folder: Path, published: bool = True) -> "Project":
        from tests.tiny_published import tiny_model
        from view_extractors.cli import main as extract

        videos = []
        for colour, label in enumerate(CLASSES):
            for take in range(6):
                name = f"{colour}_{take}"
                path = write_video(
                    folder / "videos" / f"{name}.mp4", [colour] * (8 + take), 10 * colour + take
                )
                videos.append(Video(name, path, label, "", {"1": "test" if take > 3 else "train"}))
        write_manifest(folder / "manifest.csv", videos)
        extraction = {
            "flow": {"backend": "farneback", "short_side": 28, "bound": 3, "reference_fps": 20},
            "pose": {"short_side": 28, "movenet": {"frame_long_side": 64}},
        }
        if published:
            extraction["tiny"] = {"model": str(tiny_model(folder / "tiny"))}
        command = ["rgb", "--settings", "{short_side: 28}", "--output", folder / "shards/rgb/00000.h5"]
        for view, settings in extraction.items():
            command += ["--also", view, folder / f"shards/{view}/00000.h5"]
            command += ["--also-settings", view, json.dumps(settings)]
        command += ["--manifest", folder / "manifest.csv", "--fps", FPS, "--brighten", "--as-displayed"]
        assert extract([*map(str, command), "--threads", "1"]) == 0
        for view in ("rgb", "flow", "skeleton", *["tiny"] * published):
            options: list[object] = ["--settings", json.dumps({"clip": CLIP.model_dump(mode="json")})]
            if view in ("rgb", "flow"):
                network = initial_network(view, Network(layers=(1, 1, 1, 1), width=4, features=8), seed=0)
                save_encoder(folder / f"{view}.safetensors", network, view, CLIP, "random")
                options += ["--checkpoint", folder / f"{view}.safetensors"]
            options += ["--manifest", folder / "manifest.csv", "--shards", folder / "shards"]
            assert cocon("features", "--view", view, *options, "--output", folder / f"{view}.h5") == 0
        return cls(folder)

    @property
    def videos(self) -> list[Video]:
        return read_manifest(self.folder / "manifest.csv")

    def features(self, views: Sequence[str]) -> list[str]:
        return [f"{view}={self.folder / view}.h5" for view in views]

    def model(
        self, output: Path, views: Sequence[str], *more: object, without: Sequence[str] = (TEST,)
    ) -> Path:
        """The folder of a model that has not seen the labels of the videos of some roles."""
        manifest = output.parent / "colours" / "manifest.csv"
        write_manifest(
            manifest, [replace(v, label="") if v.splits["1"] in without else v for v in self.videos]
        )
        options = [
            "--manifest",
            manifest,
            "--shards",
            self.folder / "shards",
            "--output",
            output,
            "--encoders",
        ]
        options += [self.folder / f"{view}.safetensors" for view in views if view in ("rgb", "flow")]
        if frozen := [view for view in views if view not in ("rgb", "flow")]:
            options += ["--frozen", *frozen]
        assert cocon("model", *options, *more) == 0
        return output
