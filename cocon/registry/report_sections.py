"""The table of the report's sections; :mod:`cocon.report.sections` says what their modules do."""

from typing import NamedTuple

from cocon.registry.plugins import load_built_in

#: What a section may need: frames of videos, or also test videos that were evaluated as clips.
VIDEOS = "videos"
TEST_VIDEOS = "test videos"


class ReportSection(NamedTuple):
    """A section of the report.

    Attributes:
        anchor: its name in links.
        title: its heading.
        short_title: its name in the list of sections.
        needs: ``VIDEOS`` or ``TEST_VIDEOS`` if it is left out without them.
        leads: whether it shows a main result other than the accuracy of clips. It then stands first, and its
            module also has ``lead(inputs)``, which returns a :class:`~cocon.report.inputs.Lead` or None.
    """

    anchor: str
    title: str
    short_title: str
    needs: str = ""
    leads: bool = False


#: The sections by the name of their module.
REPORT_SECTIONS = {
    "cocon.report.sections.multi_label": ReportSection("multi-label", "Result", "Result", leads=True),
    "cocon.report.sections.accuracy": ReportSection("headline", "Result", "Result"),
    "cocon.report.sections.classes": ReportSection("by-class", "Result by class, and thresholds", "By class"),
    "cocon.report.sections.duplicates": ReportSection(
        "duplicates", "Duplicates between training and test videos", "Duplicates", needs=TEST_VIDEOS
    ),
    "cocon.report.sections.labels": ReportSection("labels", "Labels: what to do next", "Labels"),
    "cocon.report.sections.confusion": ReportSection(
        "confusion", "Confusion matrix and recall per class", "Confusion", needs=TEST_VIDEOS
    ),
    "cocon.report.sections.observed": ReportSection("observed", "Tracks and sensors", "Tracks and sensors"),
    "cocon.report.sections.sheets": ReportSection("sheets", "Extracted views", "Views", needs=VIDEOS),
    "cocon.report.sections.nearest_videos": ReportSection(
        "neighbours", "Nearest neighbours", "Neighbours", needs=TEST_VIDEOS
    ),
    "cocon.report.sections.feature_space": ReportSection(
        "space", "Feature space", "Feature space", needs=TEST_VIDEOS
    ),
    "cocon.report.sections.nearest_classes": ReportSection(
        "relations", "Class similarity", "Classes", needs=TEST_VIDEOS
    ),
    "cocon.report.sections.alignment": ReportSection(
        "alignment", "Temporal alignment", "Alignment", needs=TEST_VIDEOS
    ),
    "cocon.report.sections.curves": ReportSection("curves", "Training curves", "Training"),
    "cocon.report.sections.truth": ReportSection(
        "truth", "Views compared with the ground truth", "Ground truth"
    ),
    "cocon.report.sections.status": ReportSection(
        "status", "Decoding and missed detections", "Videos", needs=VIDEOS
    ),
    "cocon.report.sections.setup": ReportSection("setup", "Setup", "Setup"),
    "cocon.report.sections.resources": ReportSection("resources", "Time and storage", "Time"),
}


def all_sections() -> dict[str, ReportSection]:
    """Return the sections in their order on the page, including those of plugins."""
    load_built_in()
    leading = {module: section for module, section in REPORT_SECTIONS.items() if section.leads}
    return leading | REPORT_SECTIONS
