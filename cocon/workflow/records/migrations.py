"""Opens the lists of pretrained clips that 0.14.0 has kept in a hidden folder."""

from pathlib import Path

from cocon.config.keys_read import Document
from cocon.datasets.known.ledger import read_notes
from cocon.workflow.records.copies import content_name, content_of_note
from cocon.workflow.records.store import read


def opened_clips(file: Path) -> Document:
    """Return the content of a file in a data set's ``pretrained_on/``; nothing if no run has stored it."""
    if stored := read(file):
        return stored
    results = file.parents[1]
    stored = read(results / f".{file.parent.name}" / file.name)
    if not stored:
        return {}
    # The names of contents then included the paths of their files.
    notes = read_notes(results)
    renamed = {
        content_name(key, note.size, note.fingerprint): content_of_note(key, note)
        for key, note in {**notes.former, **notes.videos}.items()
    }
    for name in ("trained", "listed"):
        stored[name] = [renamed.get(content, content) for content in stored[name]]
    return stored | {"trained_ids": []}
