"""Renders the clips of the embedded demo: in parallel, resumable, all or nothing.

Importing this module is cheap; the renderer and its compiler are loaded by the first clip.
"""

import shutil
from functools import partial
from itertools import chain
from pathlib import Path

from cocon.config.schema import DemoDataset
from cocon.datasets.demo import list_videos, truth_path
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.files import file_lock, fingerprint, write_csv
from cocon.files.written import replacing, set_aside
from cocon.machine.workers import in_processes
from cocon.text.progress import RENDERING, progress_of
from cocon.versions import STAGES


def render(settings: DemoDataset, processes: int = 1) -> None:
    """Render all clips and their truth below ``settings.root``.

    Clips are first made in a work folder next to the root, which a killed run leaves behind and the next one
    continues; they are moved to their names when all are there. A table ``videos.csv`` like that of a user's
    own folder of videos is written last.

    Args:
        settings: the demo's section of the configuration.
        processes: number of clips rendered at the same time.

    Raises:
        DatasetError: if the size cannot be encoded.
        AssetError: if the model of the human body cannot be downloaded.
    """
    if settings.size % 2:
        raise DatasetError(f"size {settings.size} is odd", "H.264 needs an even number of pixels")
    videos = list_videos(settings)
    render_settings = settings.model_dump(mode="json", include=set(settings.rendered_as()) - {"root"})
    # Unfinished work of another version of the renderer is not taken over.
    key = fingerprint([STAGES["render"], render_settings])
    work = settings.root.parent / f".{settings.root.name}-{key}"
    with file_lock(work.with_suffix(".lock")):
        pending = [video for video in videos if not _is_done(settings, work, video)]
        render_clip = partial(_render_clip, settings, work)
        # The first clip compiles the kernels, so that the workers find them cached.
        rendered = chain(map(render_clip, pending[:1]), in_processes(render_clip, pending[1:], processes))
        done_before = len(videos) - len(pending)
        for video_id in progress_of(rendered, len(videos), RENDERING, done_before=done_before):
            (work / f"{video_id}.done").touch()
        for video in videos:
            # Every clip of ours has its truth.
            if video.path.exists() and not truth_path(settings, video.id).exists():
                set_aside(video.path)
            for temporary, final in _files(settings, work, video):
                if temporary.exists():
                    final.parent.mkdir(parents=True, exist_ok=True)
                    temporary.replace(final)
        rows = [
            {"video": f"{clip.id}.mp4", "label": clip.label, "split": clip.splits["1"], "group": clip.group}
            for clip in videos
        ]
        table = settings.root / "videos.csv"
        with replacing(table):
            write_csv(table, rows, ["video", "label", "split", "group"])
        shutil.rmtree(work, ignore_errors=True)


def _files(settings: DemoDataset, work: Path, video: Video) -> list[tuple[Path, Path]]:
    """Return the temporary and the final path of each of a clip's files."""
    return [
        (work / f"{video.id}.npz", truth_path(settings, video.id)),
        (work / f"{video.id}.mp4", video.path),
    ]


def _is_done(settings: DemoDataset, work: Path, video: Video) -> bool:
    """Return whether an earlier run has finished the clip, and its files still exist."""
    marked = (work / f"{video.id}.done").exists()
    return marked and all(
        temporary.exists() or final.exists() for temporary, final in _files(settings, work, video)
    )


def _render_clip(settings: DemoDataset, work: Path, video: Video) -> str:
    """Render one clip, and return its id."""
    import cv2

    from cocon.renderer.clip import ClipKey, make_clip, write_video

    cv2.setNumThreads(1)
    subject = int(video.group.removeprefix("s"))
    take = int(video.id.rpartition("_t")[2])
    key = ClipKey(settings.seed, video.label, subject, take, settings.frames, settings.size)
    frames, truth = make_clip(key, settings.truth_flow_every)
    truth.save(work / f"{video.id}.npz")
    write_video(work / f"{video.id}.mp4", frames)
    return video.id
