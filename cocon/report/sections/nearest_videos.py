"""Nearest neighbours in feature space: test videos with their nearest training videos."""

from collections.abc import Callable
from functools import cache

from cocon.report.inputs import Inputs, Missing, Values
from cocon.report.pictures import first_of_classes, shown_by, thumbnail

_QUERIES = 8
_NEIGHBOURS = 5
_HEIGHT = 120


def section(inputs: Inputs, missing: Missing) -> Values:
    """Return the neighbours of the same few queries, one per class, in every view and the ensemble."""
    protocols = {row.task.protocol for row in inputs.summary.results}
    if protocols and "retrieval" not in protocols:
        missing.append("Retrieval is not among the protocols of this evaluation.")
        return {}
    shards = shown_by(inputs.shards)
    thumbnails: list[str] = []

    @cache
    def place(video_id: str) -> int | None:
        """Return the index of a video's thumbnail, which is added once; None if it has no frames."""
        if shards is None or (row := shards.videos.get(video_id)) is None or not row.usable:
            return None
        thumbnails.append(thumbnail(shards.read(video_id, [row.frames // 2])[0], _HEIGHT))
        return len(thumbnails) - 1

    views = {}
    for view in (*inputs.ensembles[:1], *inputs.evaluated):
        with missing.on_failure(f"The retrieval of {inputs.pretraining}, {view}, has no neighbours to show"):
            views[view] = _view(inputs, view, place)
    if views and not thumbnails and inputs.has_videos:
        missing.append("There are no shards with frames, so the videos are named but not shown.")
    return {"views": views, "thumbnails": thumbnails} if views else {}


def _view(inputs: Inputs, view: str, place: Callable[[str], int | None]) -> Values:
    """Return some queries with their neighbours, and the share of right neighbours over all queries."""
    split, scores = inputs.scores(inputs.pretraining, view, "retrieval")
    ids = scores["ids"].tolist()
    labels_N = scores["classes"][scores["labels"]]
    neighbours_NK = scores["neighbours"][:, :_NEIGHBOURS]
    labels_NK = scores["classes"][scores["gallery_labels"][neighbours_NK]]
    queries = []
    for query in first_of_classes(dict(sorted(zip(ids, labels_N, strict=True))), _QUERIES):
        row = ids.index(query)
        videos = scores["gallery_ids"][neighbours_NK[row]].tolist()
        near = [
            {"id": video, "label": label, "picture": place(video), "cosine": cosine}
            for video, label, cosine in zip(videos, labels_NK[row], scores["similarity"][row], strict=False)
        ]
        queries.append({"id": query, "label": labels_N[row], "picture": place(query), "neighbours": near})
    precision = (labels_NK == labels_N[:, None]).mean()
    classes = len(set(labels_N))
    return {"split": split, "queries": queries, "precision": precision, "total": len(ids), "classes": classes}
