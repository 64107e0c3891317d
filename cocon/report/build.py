"""Builds the report: one self-contained HTML file."""

import base64
import hashlib
import importlib
import re
from functools import cache
from pathlib import Path
from types import ModuleType

import jinja2
from markupsafe import Markup, escape

from cocon.files import atomic_path
from cocon.registry.report_sections import TEST_VIDEOS, VIDEOS, ReportSection, all_sections
from cocon.report.inputs import Inputs, Missing
from cocon.report.sections import (
    accuracy,
    duplicates,
    labels,
)
from cocon.report.style import asset, style_sheet
from cocon.text.terminal import duration
from cocon.text.words import counted, listed, per_cent


def file_size(size: float) -> str:
    """Format bytes with a decimal unit: ``512 B``, ``3.4 MB``."""
    for unit in ("B", "kB", "MB", "GB"):
        if size < 999.5:
            return f"{size:.0f} B" if unit == "B" else f"{size:.3g} {unit}"
        size /= 1000
    return f"{size:.3g} TB"


def points(difference: float) -> str:
    """Format a difference of two fractions in signed percentage points: ``+12.5``, ``−3.0``."""
    text = per_cent(abs(difference))
    if text == "0.0":
        return text
    return ("+" if difference > 0 else "\N{MINUS SIGN}") + text


def isolated(text: str) -> str:
    """Isolate the writing direction of a user's text, for places where no ``<bdi>`` can stand."""
    return f"\N{FIRST STRONG ISOLATE}{text}\N{POP DIRECTIONAL ISOLATE}"


def with_code(text: str) -> Markup:
    """Escape a sentence that the terminal shows too, and set what it has between backticks as code."""
    return Markup(re.sub(r"`([^`]+)`", r"<code>\1</code>", str(escape(text))))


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
    with_code=with_code,
    counted=counted,
    listed=listed,
)


@cache
def _templates_of(package: str) -> jinja2.Environment:
    """Return the templates in a package's ``assets``, which may use the macros of the report."""
    loaders = [jinja2.PackageLoader(name, "assets") for name in (package, "cocon.report")]
    return _TEMPLATES.overlay(loader=jinja2.ChoiceLoader(loaders))


def _entry_of(module: ModuleType, inputs: Inputs) -> ReportSection | None:
    """Return a section's anchor and titles in this report, or None if it does not apply."""
    if module is accuracy and inputs.lead:
        return inputs.lead.accuracy
    entry = all_sections()[module.__name__]
    if entry.needs == VIDEOS and not inputs.has_videos:
        return None
    if module is labels and inputs.summary.public:  # there is nothing to do about official labels
        return entry._replace(title=entry.short_title)
    has_test_videos = inputs.settings.recipe.evaluation.of_clips and not inputs.summary.no_accuracy
    if module is duplicates and inputs.summary.left_out:  # they may be why there is no accuracy
        has_test_videos = True
    if entry.needs == TEST_VIDEOS and (inputs.summary.multi_label or not has_test_videos):
        return None
    return entry._replace(title=entry.title.replace("video", inputs.noun))


def render_section(module: ModuleType, inputs: Inputs) -> Markup:
    """Return a section's HTML and its sentences on what is missing; "" if it does not apply."""
    missing = Missing()
    shown = Markup()
    if not _entry_of(module, inputs):
        return shown
    package, _, name = module.__name__.rpartition(".")
    template = _templates_of(package.removesuffix(".sections")).get_template(f"{name}.html.jinja")
    with missing.on_failure("This section cannot be shown"):
        if values := module.section(inputs, missing):
            shown = Markup(template.render(values, inputs=inputs))
    paragraph = Markup('<p class="missing">{}</p>\n')
    return shown + Markup().join(paragraph.format(with_code(text)) for text in missing)


def render(inputs: Inputs) -> str:
    """Return the HTML of the whole page.

    Its content security policy allows the one script and data URIs, and nothing else: even a file name
    that got past the escaping could neither run nor load anything.
    """
    script = asset("report.js")
    sections = []
    for module in map(importlib.import_module, all_sections()):
        entry = _entry_of(module, inputs)
        if entry and (body := render_section(module, inputs)):
            sections.append((entry.anchor, entry.title, entry.short_title, body))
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
