"""Tells users which borders were cut off the videos of shards."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

from cocon.registry.views import by_origin
from cocon.shards.format import VideoInfo
from cocon.shards.ranges import chunk_of
from cocon.shards.reader import Shard
from cocon.text.words import counted

#: So many regions are named.
_SHOWN = 3


def what_was_cut(rows: Iterable[VideoInfo]) -> str:
    """Say how many of these videos have lost borders, and what is left of them; "" if none has."""
    names_by_region = defaultdict(set)
    for row in rows:
        if any(row.borders):
            region = f"{row.source_width}x{row.source_height} px at {row.border_left},{row.border_top}"
            names_by_region[region].add(chunk_of(row.id)[0])
    if not names_by_region:
        return ""
    commonest_first = sorted(names_by_region.items(), key=lambda item: (-len(item[1]), min(item[1])))
    parts = []
    for region, names in commonest_first[:_SHOWN]:
        others = f" and {len(names) - 1:,} more" if len(names) > 1 else ""
        parts.append(f"{region} of '{min(names)}'{others}")
    if rest := sum(len(names) for _, names in commonest_first[_SHOWN:]):
        parts.append(f"other regions of {rest:,} more")
    count = sum(map(len, names_by_region.values()))
    return f"Borders were cut off {counted(count, 'video')}, which leaves {'; '.join(parts)}."


def cuts_by_camera(shards: Mapping[str, Sequence[Shard]]) -> Iterator[str]:
    """Yield :func:`what_was_cut` for each camera that has lost borders, given the shards of each view."""
    cut_views = [view for view, of_view in shards.items() if of_view[0].parameters.get("cut_borders")]
    for camera, (view, *_) in by_origin(cut_views).items():
        text = what_was_cut(row for shard in shards[view] for row in shard.videos.values())
        if text:
            yield f"{camera}: {text}" if camera else text
