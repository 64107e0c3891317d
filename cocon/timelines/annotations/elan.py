"""Reads and writes ELAN's format (.eaf, version 3.0): one file per recording, with tiers of annotations."""

import datetime
import mimetypes
import os
from collections.abc import Iterable, Sequence
from itertools import pairwise
from pathlib import Path
from urllib.parse import quote, unquote
from xml.etree import ElementTree
from xml.etree.ElementTree import SubElement

from cocon import system
from cocon.errors import DatasetError
from cocon.grouping import grouped
from cocon.own.tables.predictions import SEAL, refuse_untouched, seal_of
from cocon.text.terminal import printable
from cocon.timelines.annotations.annotation import (
    AUTHOR,
    UNWATCHED,
    Annotation,
    Context,
    Export,
    Segment,
    lanes,
)
from cocon.timelines.annotations.documents import Element, read_xml, write_xml
from cocon.timelines.annotations.tiers import POINT, SCORE, Tiers, is_remark

#: An annotation either has times of its own, or refers to one in a parent tier.
_ALIGNED = "ALIGNABLE_ANNOTATION"
_REFERRING = "REF_ANNOTATION"
_EVENT = "event"
_SCHEMA = {
    "xmlns:xsi": "http://www.w3.org/2001/XMLSchema-instance",
    "xsi:noNamespaceSchemaLocation": "http://www.mpi.nl/tools/elan/EAFv3.0.xsd",
}


def read_elan(path: Path, context: Context) -> Tiers:
    """Return the annotations of a file by tier; ``tiers.label_tiers`` labels them.

    Raises:
        DatasetError: the file is no EAF, its video is not found, or an annotation has no times.
        PredictionsError: we wrote it, and nobody has corrected it.
    """
    root = read_xml(path)
    if root.tag != "ANNOTATION_DOCUMENT":
        raise DatasetError(f"{path} is not an ELAN file: it begins with <{root.tag}>", "save it in ELAN")
    score_tiers = [tier for tier in root.below("TIER") if _has_our_scores(tier)]
    our_tiers = {tier.get("PARENT_REF") for tier in score_tiers}
    export = Tiers("ELAN", str(path), ours=root.get("AUTHOR") == AUTHOR or bool(our_tiers), own=our_tiers)
    tiers = {tier.get("TIER_ID"): tier for tier in root.below("TIER") if not _has_our_scores(tier)}
    remarks = [name for name, tier in tiers.items() if name not in our_tiers and _is_remark(tier)]
    export.choose(list(tiers), remarks, context.columns)
    video, origin = _recording(path, root, context, export)
    times = _times(path, root)
    chosen_tiers = [tiers[name] for name in export.values]
    children = [child for tier in chosen_tiers for child in tier.below(_REFERRING)]
    labelled_by_child = {child.get("ANNOTATION_REF") for child in children if _value(child)}
    as_written = []
    for tier in chosen_tiers:
        for element in tier.below(_ALIGNED, _REFERRING):
            value = _value(element)
            key = element.get("ANNOTATION_ID")
            where = f"{path}, line {element.line}"
            if not value and (element.tag == _REFERRING or key in labelled_by_child):
                continue  # a field that was not filled in, or a segment whose label stands in another tier
            if key not in times:
                raise DatasetError(f"{where}: the annotation has no times", "align it in ELAN")
            start, end = (origin + time for time in times[key])
            event = Annotation(
                video, start, end, value, where, tier.get("ANNOTATOR"), tier.get("PARTICIPANT")
            )
            export.note(tier.get("TIER_ID"), event)
            as_written.append((*times[key], value))
    seal = "".join(element.text for element in root.below("PROPERTY") if element.get("NAME") == SEAL)
    if export.ours:
        refuse_untouched(path, seal.strip(), as_written)
    return export


def _has_our_scores(tier: Element) -> bool:
    is_ours = tier.get("PARENT_REF") and tier.get("TIER_ID").endswith(f" ({SCORE})")
    return bool(is_ours) and tier.get("LINGUISTIC_TYPE_REF") == SCORE


def _is_remark(tier: Element) -> bool:
    values = set(map(_value, tier.below(_ALIGNED, _REFERRING)))
    return is_remark(tier.get("TIER_ID"), values, tier.get("LINGUISTIC_TYPE_REF"))


def _value(annotation: Element) -> str:
    return "".join(value.text for value in annotation.below("ANNOTATION_VALUE")).strip()


def _recording(path: Path, root: Element, context: Context, export: Export) -> tuple[str, float]:
    """Return the first linked video, and the second in it at which the annotations' clock begins."""
    media = [link for link in root.below("MEDIA_DESCRIPTOR") if not link.get("MIME_TYPE").startswith("audio")]
    if not media:
        video = context.names.of_file(path, alone=context.alone)
        export.watched[video] = str(path)
        return video, 0.0
    if len(media) > 1:
        export.notes.append("of several linked videos the first is labelled")
    first = media[0]
    where = f"{path}, line {first.line}"
    relative = first.get("RELATIVE_MEDIA_URL").removeprefix("file:")
    url = first.get("MEDIA_URL")
    # ELAN writes paths as they are; other programs percent-encode them.
    beside = [os.path.abspath(path.parent / form) for form in (relative, _decoded(relative)) if form]
    existing = next(filter(os.path.exists, beside), "")
    name = existing or url or relative
    video = context.names.match(name, where) or context.names.find(existing or _decoded(name), where)
    export.watched[video] = where
    return video, _seconds(path, first, "TIME_ORIGIN") if first.get("TIME_ORIGIN") else 0.0


def _decoded(link: str) -> str:
    return unquote(link, errors="surrogateescape")


def _seconds(path: Path, element: Element, name: str) -> float:
    text = element.get(name).strip()
    if not (text.removeprefix("-").isdecimal() and len(text) < 16):
        raise DatasetError(
            f"{path}, line {element.line}: {name} '{text}' is not a whole number of milliseconds",
            "correct it",
        )
    return int(text) / 1000


def _times(path: Path, root: Element) -> dict[str, tuple[float, float]]:
    """Return the start and the end of each annotation in seconds, by its id."""
    slots = {
        slot.get("TIME_SLOT_ID"): _seconds(path, slot, "TIME_VALUE")
        for slot in root.below("TIME_SLOT")
        if slot.get("TIME_VALUE")
    }
    times: dict[str, tuple[float, float]] = {}
    for tier in root.below("TIER"):
        slot_pairs = {
            element.get("ANNOTATION_ID"): (element.get("TIME_SLOT_REF1"), element.get("TIME_SLOT_REF2"))
            for element in tier.below(_ALIGNED)
        }
        _subdivide(dict(slot_pairs.values()), slots)
        for key, (start_slot, end_slot) in slot_pairs.items():
            if start_slot in slots and end_slot in slots:
                times[key] = slots[start_slot], slots[end_slot]
    _add_referring_times(root, times)
    return times


def _add_referring_times(root: Element, times: dict[str, tuple[float, float]]) -> None:
    """Divide the time of each annotation evenly among those of one tier that refer to it."""
    children: dict[str, list[list[str]]] = {}
    for tier in root.below("TIER"):
        by_parent = grouped(tier.below(_REFERRING), lambda element: element.get("ANNOTATION_REF"))
        for parent, siblings in by_parent.items():
            children.setdefault(parent, []).append(_in_order(siblings))
    parents = list(times)
    while parents:
        parent = parents.pop()
        start, end = times[parent]
        for parts in children.pop(parent, ()):
            cuts = [start + (end - start) * number / len(parts) for number in range(len(parts))]
            times.update(zip(parts, pairwise([*cuts, end]), strict=True))
            parents += parts


def _in_order(siblings: Sequence[Element]) -> list[str]:
    """Return the ordered ids of a symbolic subdivision, in which each annotation names the one before it."""
    following = {element.get("PREVIOUS_ANNOTATION"): element.get("ANNOTATION_ID") for element in siblings}
    chain = [""]
    while chain[-1] in following:
        chain.append(following.pop(chain[-1]))
    return chain[1:] if len(chain) > len(siblings) else [element.get("ANNOTATION_ID") for element in siblings]


def _subdivide(following: dict[str, str], slots: dict[str, float]) -> None:
    """Spread the slots without a time evenly between their neighbours, as ELAN shows them."""
    for first in [slot for slot in following if slot in slots]:
        chain = [following.pop(first)]
        while chain[-1] not in slots and chain[-1] in following:
            chain.append(following.pop(chain[-1]))
        if chain[-1] in slots:
            step = (slots[chain[-1]] - slots[first]) / len(chain)
            slots |= {slot: slots[first] + number * step for number, slot in enumerate(chain[:-1], start=1)}


def write_elan(
    path: Path,
    video: Path,
    segments: Iterable[Segment],
    classes: Sequence[str] = (),
    warnings: Sequence[str] = (),
    subject: str = "",
) -> None:
    """Write the timeline of one recording for ELAN: a tier per class, and below it one with the scores.

    Args:
        path: the ``.eaf`` file.
        video: the recording, which is linked by its absolute and its relative path.
        segments: the timeline. Different labels may overlap, and background is left out.
        classes: the labels that get a tier even without an event.
        warnings: sentences about the recording, which become a property of the document.
        subject: the participant of the tiers; it tells the regions of one video apart.
    """
    now = datetime.datetime.now().astimezone().isoformat(timespec="seconds")
    root = ElementTree.Element(
        "ANNOTATION_DOCUMENT", _SCHEMA, AUTHOR=AUTHOR, DATE=now, FORMAT="3.0", VERSION="3.0"
    )
    header = SubElement(root, "HEADER", MEDIA_FILE="", TIME_UNITS="milliseconds")
    video = video.parent.resolve() / video.name
    relative = system.relative_path(video, path.parent.resolve())
    if not relative.startswith("../") and not os.path.isabs(relative):
        relative = f"./{relative}"
    mime_type = mimetypes.guess_type(video.name)[0] or ""
    SubElement(
        header,
        "MEDIA_DESCRIPTOR",
        MEDIA_URL="file:///" + _link(video.as_posix()).removeprefix("/"),
        MIME_TYPE=mime_type if mime_type.startswith("video/") else "video/*",
        RELATIVE_MEDIA_URL=_link(relative),
    )
    order = SubElement(root, "TIME_ORDER")
    slots: list[int] = []  # milliseconds
    as_written = []
    by_label = lanes(segments, classes)
    tier_names = set(by_label)
    for label, events in by_label.items():
        score_tier_name = f"{label} ({SCORE})"
        while score_tier_name in tier_names:
            score_tier_name += f" ({SCORE})"
        tier_names.add(score_tier_name)
        tier = SubElement(root, "TIER", LINGUISTIC_TYPE_REF=_EVENT, TIER_ID=label)
        if subject:
            tier.set("PARTICIPANT", printable(subject))
        scores = ElementTree.Element(
            "TIER", LINGUISTIC_TYPE_REF=SCORE, PARENT_REF=label, TIER_ID=score_tier_name
        )
        if label != UNWATCHED:
            root.append(scores)
        for start, end, score in events:
            slots += [round(start * 1000), max(round(end * 1000), round(start * 1000) + POINT)]
            as_written.append((slots[-2] / 1000, slots[-1] / 1000, label))
            count = len(slots)
            ends = {"TIME_SLOT_REF1": f"ts{count - 1}", "TIME_SLOT_REF2": f"ts{count}"}
            _annotate(tier, _ALIGNED, count - 1, ends, label)
            _annotate(scores, _REFERRING, count, {"ANNOTATION_REF": f"a{count - 1}"}, f"{score:.2f}")
    for number, time in sorted(enumerate(slots, start=1), key=lambda slot: slot[1]):
        SubElement(order, "TIME_SLOT", TIME_SLOT_ID=f"ts{number}", TIME_VALUE=str(time))
    if warnings:
        SubElement(header, "PROPERTY", NAME="warnings").text = printable("; ".join(warnings))
    SubElement(header, "PROPERTY", NAME=SEAL).text = seal_of(as_written)
    SubElement(header, "PROPERTY", NAME="lastUsedAnnotationId").text = str(len(slots))
    SubElement(root, "LINGUISTIC_TYPE", LINGUISTIC_TYPE_ID=_EVENT, TIME_ALIGNABLE="true")
    one_to_one = "Symbolic_Association"
    SubElement(
        root, "LINGUISTIC_TYPE", LINGUISTIC_TYPE_ID=SCORE, TIME_ALIGNABLE="false", CONSTRAINTS=one_to_one
    )
    SubElement(root, "CONSTRAINT", STEREOTYPE=one_to_one, DESCRIPTION="one for each annotation of the parent")
    write_xml(path, root)


def _link(path: str) -> str:
    """Return a path as a link. ELAN does not decode links, so only one that XML cannot hold is encoded."""
    return path if printable(path) == path else quote(os.fsencode(path))


def _annotate(tier: ElementTree.Element, tag: str, number: int, links: dict[str, str], value: str) -> None:
    annotation = SubElement(SubElement(tier, "ANNOTATION"), tag, {"ANNOTATION_ID": f"a{number}"} | links)
    SubElement(annotation, "ANNOTATION_VALUE").text = value
