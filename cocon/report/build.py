"""Builds the report: one self-contained HTML file."""

import base64
import hashlib
from pathlib import Path
from types import ModuleType

import jinja2
from markupsafe import Markup

from cocon.files import atomic_path
from cocon.report.inputs import Inputs, Missing
from cocon.report.sections import (
    accuracy,
    alignment,
    confusion,
    curves,
    duplicates,
    feature_space,
    labels,
    motifs,
    nearest_classes,
    nearest_videos,
    observed,
    resources,
    setup,
    sheets,
    status,
    timelines,
    truth,
)
from cocon.report.style import asset, style_sheet
from cocon.text.terminal import duration
from cocon.text.words import counted, listed

#: in their order on the page: module, anchor, title, and title in the list of sections
_SECTIONS = (
    (timelines, "timelines", "Timelines", "Timelines"),
    (motifs, "motifs", "Motifs", "Motifs"),
    (accuracy, "headline", "Result", "Result"),
    (duplicates, "duplicates", "Duplicates between training and test videos", "Duplicates"),
    (labels, "labels", "Labels: what to do next", "Labels"),
    (confusion, "confusion", "Confusion matrix and accuracy per class", "Confusion"),
    (observed, "observed", "Tracks and sensors", "Tracks and sensors"),
    (sheets, "sheets", "Extracted views", "Views"),
    (nearest_videos, "neighbours", "Nearest neighbours", "Neighbours"),
    (feature_space, "space", "Feature space", "Feature space"),
    (nearest_classes, "relations", "Class similarity", "Classes"),
    (alignment, "alignment", "Temporal alignment", "Alignment"),
    (curves, "curves", "Training curves", "Training"),
    (truth, "truth", "Views compared with the ground truth", "Ground truth"),
    (status, "status", "Decoding and missed detections", "Videos"),
    (setup, "setup", "Setup", "Setup"),
    (resources, "resources", "Time and storage", "Time"),
)
#: these show test videos
_OF_TESTS = (duplicates, confusion, nearest_videos, feature_space, nearest_classes, alignment)
_OF_VIDEOS = (*_OF_TESTS, sheets, status)


def file_size(size: float) -> str:
    """Bytes with a decimal unit: ``512 B``, ``3.4 MB``."""
    for unit in ("B", "kB", "MB", "GB"):
        if size < 999.5:
            return f"{size:.0f} B" if unit == "B" else f"{size:.3g} {unit}"
        size /= 1000
    return f"{size:.3g} TB"


def per_cent(fraction: float) -> str:
    """A fraction as per cent with one decimal, without the sign: ``68.8``."""
    return f"{100 * fraction:.1f}"


def points(difference: float) -> str:
    """A difference of two fractions in percentage points with its sign: ``+12.5``, ``−3.0``."""
    text = per_cent(abs(difference))
    if text == "0.0":
        return text
    return ("+" if difference > 0 else "\N{MINUS SIGN}") + text


def isolated(text: str) -> str:
    """Text of users for use beside other text, where no ``<bdi>`` can stand: its direction is its own."""
    return f"\N{FIRST STRONG ISOLATE}{text}\N{POP DIRECTIONAL ISOLATE}"


_TEMPLATES = jinja2.Environment(
    loader=jinja2.PackageLoader("cocon.report", "assets"),
    autoescape=True,
    undefined=jinja2.StrictUndefined,
    trim_blocks=True,
    lstrip_blocks=True,
)
_TEMPLATES.filters.update(
    duration=duration,
    file_size=file_size,
    per_cent=per_cent,
    points=points,
    isolated=isolated,
    counted=counted,
    listed=listed,
)


def render_section(module: ModuleType, inputs: Inputs) -> Markup:
    """What a section shows, then its sentences on what is missing; empty if a data set does not have it."""
    missing, shown = Missing(), Markup()
    if module in _OF_TESTS and (inputs.summary.no_accuracy or not inputs.settings.recipe.evaluation.of_clips):
        return shown
    if module is accuracy and inputs.motifs:
        return shown
    if module in _OF_VIDEOS and not inputs.has_videos:
        return shown
    template = _TEMPLATES.get_template(f"{module.__name__.rpartition('.')[2]}.html.jinja")
    with missing.on_failure("This section cannot be shown"):
        if values := module.section(inputs, missing):
            shown = Markup(template.render(values, inputs=inputs))
    return shown + Markup().join(Markup('<p class="missing">{}</p>\n').format(text) for text in missing)


def render(inputs: Inputs) -> str:
    """The page as text.

    Its content security policy allows the one script and data URIs, and nothing else: even a file name
    that got past the escaping could neither run nor load anything.
    """
    script, sections = asset("report.js"), list(_SECTIONS)
    if inputs.events:  # the timelines are the result
        sections[2] = (accuracy, "probes", "What each view and the pretraining add", "Probes")
        if inputs.settings.recipe.evaluation.of_clips:
            sections[2] = (accuracy, "clips", "The marked ranges as clips", "Clips")
    return _TEMPLATES.get_template("report.html.jinja").render(
        inputs=inputs,
        sections=[(*names, body) for module, *names in sections if (body := render_section(module, inputs))],
        script=Markup(script),
        script_hash=base64.b64encode(hashlib.sha256(script.encode()).digest()).decode(),
        style=Markup(style_sheet(inputs.views)),
    )


def write_report(inputs: Inputs, output: Path) -> None:
    """Render and write the page atomically."""
    with atomic_path(output) as temporary:
        # A file name that is not valid UTF-8 must not make the report fail.
        temporary.write_bytes(render(inputs).encode("utf-8", "replace"))
