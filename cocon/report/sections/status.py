"""Every video that was repaired or skipped, with view and reason."""

from collections import Counter

from cocon.registry.views import view_named
from cocon.report.inputs import Inputs, Missing, Values
from cocon.shards import nobody

_SHOWN = 2000


def section(inputs: Inputs, missing: Missing) -> Values:
    """Read the status rows of all shards; also count manifest videos that no shard has."""
    if not inputs.shards:
        missing.append("There are no shards, so the state of the videos is not known.")
        return {}
    tables = {view: shards.videos for view, shards in (inputs.shards | inputs.published).items()}
    troubles = [(view, row) for view, table in tables.items() for row in table.values() if row.status != "ok"]
    troubles.sort(key=lambda trouble: (trouble[1].usable, trouble[1].id, trouble[0]))
    shares = {view: nobody.share(table.values()) for view, table in tables.items()}
    absent = {view: sum(video not in table for video in inputs.videos) for view, table in tables.items()}
    return {
        "counts": {view: Counter(row.status for row in table.values()) for view, table in tables.items()},
        "nobody": [
            nobody.sentence(view, share, inputs.shards[view].shards[0].parameters.get("backend"))
            for view, share in shares.items()
            if share is not None
        ],
        "unextracted": {
            view: count for view, count in absent.items() if count and not view_named(view).origin
        },
        "troubles": troubles[:_SHOWN],
        "hidden": len(troubles[_SHOWN:]),
    }
