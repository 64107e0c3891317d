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
    nearest_classes,
    nearest_videos,
    observed,
    resources,
    setup,
    sheets,
    status,
    truth,
)
from cocon.report.style import asset, style_sheet
from cocon.text.terminal import duration
from cocon.text.words import counted, listed
from cocon.timelines.report import motifs, timelines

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
_NEED_TEST_VIDEOS = (duplicates, confusion, nearest_videos, feature_space, nearest_classes, alignment)
_NEED_VIDEOS = (*_NEED_TEST_VIDEOS, sheets, status)


def file_size(size: float) -> str:
    """Format bytes with a decimal unit: ``512 B``, ``3.4 MB``."""
    for unit in ("B", "kB", "MB", "GB"):
        if size < 999.5:
            return f"{size:.0f} B" if unit == "B" else f"{size:.3g} {unit}"
        size /= 1000
    return f"{size:.3g} TB"


def per_cent(fraction: float) -> str:
    """Format a fraction as per cent with one decimal, without the sign: ``68.8``."""
    return f"{100 * fraction:.1f}"


def points(difference: float) -> str:
    """Format a difference of two fractions in signed percentage points: ``+12.5``, ``−3.0``."""
    text = per_cent(abs(difference))
    if text == "0.0":
        return text
    return ("+" if difference > 0 else "\N{MINUS SIGN}") + text


def isolated(text: str) -> str:
    """Isolate the writing direction of a user's text, for places where no ``<bdi>`` can stand."""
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
    """Return a section's HTML and its sentences on what is missing; "" if it does not apply."""
    missing = Missing()
    shown = Markup()
    if module in _NEED_TEST_VIDEOS and (
        inputs.summary.no_accuracy or not inputs.settings.recipe.evaluation.of_clips
    ):
        return shown
    if module is accuracy and inputs.motifs:
        return shown
    if module in _NEED_VIDEOS and not inputs.has_videos:
        return shown
    template = _TEMPLATES.get_template(f"{module.__name__.rpartition('.')[2]}.html.jinja")
    with missing.on_failure("This section cannot be shown"):
        if values := module.section(inputs, missing):
            shown = Markup(template.render(values, inputs=inputs))
    return shown + Markup().join(Markup('<p class="missing">{}</p>\n').format(text) for text in missing)


def render(inputs: Inputs) -> str:
    """Return the HTML of the whole page.

    Its content security policy allows the one script and data URIs, and nothing else: even a file name
    that got past the escaping could neither run nor load anything.
    """
    script = asset("report.js")
    sections = []
    for module, *names in _SECTIONS:
        if module is accuracy and inputs.events:  # the timelines are the result, and not this section
            if inputs.settings.recipe.evaluation.of_clips:
                names = ["clips", "The marked ranges as clips", "Clips"]
            else:
                names = ["probes", "What each view and the pretraining add", "Probes"]
        if body := render_section(module, inputs):
            sections.append((*names, body))
    return _TEMPLATES.get_template("report.html.jinja").render(
        inputs=inputs,
        sections=sections,
        script=Markup(script),
        script_hash=base64.b64encode(hashlib.sha256(script.encode()).digest()).decode(),
        style=Markup(style_sheet(inputs.views)),
    )


def write_report(inputs: Inputs, output: Path) -> None:
    """Render and write the page atomically."""
    with atomic_path(output) as temporary:
        # A file name that is not valid UTF-8 must not make the report fail.
        temporary.write_bytes(render(inputs).encode("utf-8", "replace"))
