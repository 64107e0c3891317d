"""Nearest neighbours in feature space: test videos with their nearest training videos."""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cache

from cocon.report.inputs import Inputs, PageSection
from cocon.report.pictures import shown_by, spaced, thumbnail

_QUERIES = 8
_NEIGHBOURS = 5
_HEIGHT = 120


@dataclass(frozen=True)
class Picture:
    """One video as a thumbnail; ``picture`` is an index into the page's thumbnails, or None."""

    id: str
    label: str
    picture: int | None
    similarity: float | None = None
    right: bool | None = None


@dataclass(frozen=True)
class Query:
    """A test video and its nearest training videos, best first."""

    video: Picture
    neighbours: list[Picture]


@dataclass(frozen=True)
class ViewQueries:
    """The queries of one view; ``precision`` is the share of right neighbours over all queries."""

    name: str
    split: str
    queries: list[Query]
    precision: float
    total: int


@dataclass
class NeighboursSection(PageSection):
    """One list of queries per view; every thumbnail is stored once."""

    views: list[ViewQueries] = field(default_factory=list)
    thumbnails: list[str] = field(default_factory=list)


def section(inputs: Inputs) -> NeighboursSection:
    """The same queries, one per class and evenly chosen, in every view and in the ensemble."""
    page = NeighboursSection("neighbours", "Nearest neighbours", "Neighbours")
    shown = shown_by(inputs.shards)

    @cache
    def place(video_id: str) -> int | None:
        """Index of the video's middle frame in the page's thumbnails; None when it has no frames."""
        if shown is None or (row := inputs.tables[shown].get(video_id)) is None or not row.usable:
            return None
        page.thumbnails.append(thumbnail(inputs.shards[shown].read(video_id, [row.frames // 2])[0], _HEIGHT))
        return len(page.thumbnails) - 1

    for name in inputs.views_and_ensemble:
        with page.on_failure(f"The retrieval of {inputs.pretraining}, {name}, has no neighbours to show"):
            page.views.append(_view(inputs, name, place))
    if page.views and not page.thumbnails:
        page.missing.append("There are no shards with frames, so the videos are named but not shown.")
    return page


def _view(inputs: Inputs, name: str, place: Callable[[str], int | None]) -> ViewQueries:
    split, scores = inputs.scores(inputs.pretraining, name, "retrieval")
    classes, labels_N = [str(c) for c in scores["classes"]], scores["labels"]
    gallery_labels_M, neighbours_NK = scores["gallery_labels"], scores["neighbours"][:, :_NEIGHBOURS]
    right_NK = gallery_labels_M[neighbours_NK] == labels_N[:, None]
    queries = []
    for row in choose_queries([str(i) for i in scores["ids"]], [classes[label] for label in labels_N]):
        near = []
        for index, cosine, right in zip(
            neighbours_NK[row], scores["similarity"][row], right_NK[row], strict=False
        ):
            video, label = str(scores["gallery_ids"][index]), classes[gallery_labels_M[index]]
            near.append(Picture(video, label, place(video), float(cosine), bool(right)))
        query = str(scores["ids"][row])
        queries.append(Query(Picture(query, classes[labels_N[row]], place(query)), near))
    return ViewQueries(name, split, queries, float(right_NK.mean()), len(labels_N))


def choose_queries(ids: list[str], labels: list[str], count: int = _QUERIES) -> list[int]:
    """Rows of the first video (by id) of up to ``count`` evenly spaced classes, independent of results."""
    first_of: dict[str, str] = {}
    for video_id, label in sorted(zip(ids, labels, strict=True)):
        first_of.setdefault(label, video_id)
    chosen = [first_of[label] for label in spaced(sorted(first_of), count)]
    return [ids.index(video_id) for video_id in chosen]
