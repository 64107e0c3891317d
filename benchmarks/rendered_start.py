"""Encoders of the recipe ``small``, trained on thousands of rendered clips with their true views.

    python -m benchmarks.rendered_start [--clips 2000] [--steps 3250]

Writes results/start/encoders/<view>.safetensors in 40 minutes of one core, and goes on after a stop.
``benchmarks.recipes`` measures them, and ``cocon pretrain --init`` starts from them.
"""

import argparse
import logging
from contextlib import ExitStack
from pathlib import Path

import cv2
import numpy as np

from benchmarks.recipes import PLAIN, preset_of
from benchmarks.varied_clips import SIZE, make_varied
from cocon.config import PROGRAM, merged
from cocon.config.load import load_config
from cocon.config.schema import Extraction
from cocon.datasets.manifest import TRAIN, Video, write_manifest
from cocon.datasets.progress import in_processes
from cocon.machine.host import available_cores
from cocon.shards import ShardWriter, VideoRecord
from cocon.shards.codecs import encode_as
from cocon.shards.format import Codec
from cocon.training.devices import world
from cocon.training.initialise import write_initial_encoders
from cocon.training.pretrain import PretrainJob, PretrainSettings, pretrain
from view_extractors.base import resize
from view_extractors.flow.base import flow_to_bytes, rescale_flow

CODECS: dict[str, Codec] = {"rgb": "jpeg", "flow": "delta", "mask": "delta", "pose": "keypoints"}
PER_SHARD = 100


def record(name: str, view: str, frames: np.ndarray, extraction: Extraction) -> VideoRecord:
    """A view of a clip as its extractor would store it."""
    size = (getattr(extraction, view).short_side,) * 2
    if view == "pose":
        return VideoRecord(name, *size, SIZE, SIZE, extraction.fps, keypoints=list(frames))
    if view == "flow":
        scaled = [flow_to_bytes(rescale_flow(x, size), extraction.flow.bound) for x in frames]
    else:
        scaled = [resize(x, size).reshape(*size, -1) for x in frames]
    coded = [encode_as(CODECS[view], x, extraction.rgb.jpeg_quality) for x in scaled]
    return VideoRecord(name, *size, SIZE, SIZE, extraction.fps, coded)


def render_shard(task: tuple[Path, int, Extraction]) -> str:
    """Write one shard of every view, unless all exist; runs in a worker process."""
    cv2.setNumThreads(1)
    folder, shard, extraction = task
    names = [str(shard * PER_SHARD + number) for number in range(PER_SHARD)]
    paths = {view: folder / view / f"{shard:05d}.h5" for view in CODECS}
    with ExitStack() as stack:
        writers = []
        for view, path in paths.items():
            if not path.exists():
                own = {"backend": "truth"} | ({"sigma": extraction.pose.sigma} if view == "pose" else {})
                writer = ShardWriter(path, view=view, video_ids=names, parameters=own, codec=CODECS[view])
                writers.append(stack.enter_context(writer))
        for name in names:
            waiting = [writer for writer in writers if name in writer.pending]
            views = make_varied(int(name)) if waiting else {}
            for writer in waiting:
                writer.add(record(name, writer.view, views[writer.view], extraction))
        for writer in writers:
            writer.finish()
    return str(shard)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--clips", type=int, default=2000, help=f"rounded up to a multiple of {PER_SHARD}")
    parser.add_argument("--steps", type=int, default=3250)
    parser.add_argument("--output", type=Path, default=Path("results/start"))
    args = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    recipe, folder = load_config(PROGRAM / "config.yaml").recipes["small"], args.output
    shards = -(-args.clips // PER_SHARD)
    tasks = [(folder / "shards", shard, recipe.extraction) for shard in range(shards)]
    for shard in in_processes(render_shard, tasks, available_cores()):
        print(f"rendered shard {shard}", flush=True)
    names = map(str, range(shards * PER_SHARD))
    write_manifest(folder / "manifest.csv", [Video(name, name, "", "", {"1": TRAIN}) for name in names])
    own = merged(
        recipe.pretraining.model_dump(exclude_unset=True),
        PLAIN,
        {"stage2": {"steps": args.steps}},
    )
    settings = PretrainSettings(clip=recipe.clip, network=recipe.network, pretraining=own)
    write_initial_encoders(list(CODECS), folder / "random", settings, seed=0)
    data = folder / "manifest.csv", folder / "shards", "1", list(CODECS)
    places = (folder / name for name in ("random", "encoders", "log.jsonl", "state"))
    with world() as process:
        pretrain(
            PretrainJob(*data, "stage2", preset_of(""), *places, settings, 0, shard_count=shards), process
        )


if __name__ == "__main__":
    main()
