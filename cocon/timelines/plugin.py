"""Adds timelines to the tables of the pipeline, which knows them in no other way.

Every process imports this module, so it only names the code.
"""

from pathlib import Path

from cocon.registry.commands import COMMANDS, Command
from cocon.registry.forms import FORMS, RECORDINGS, Form
from cocon.registry.report_sections import REPORT_SECTIONS, ReportSection
from cocon.registry.rules import RULES, Rule, RunStage

FORMS[RECORDINGS] = Form(
    listing="cocon.timelines.recordings.listing:list_untrimmed",
    jobs="cocon.timelines.workflow.form_jobs:JOBS_OF_RECORDINGS",
    chooser="cocon.timelines.workflow.chooser:RecordingsChooser",
    guide="cocon.timelines.commands.run_guide:RecordingsGuide",
    roles="cocon.timelines.workflow.plan:count_recordings",
    plan="cocon.timelines.workflow.plan:RecordingsPlan",
    results="cocon.timelines.report.terminal:read_ending",
    rules=(Path(__file__).with_name("workflow") / "rules.smk",),
    rows="parts of recordings",
)

RULES["index_events"] = Rule(RunStage.VIDEOS)
RULES["instants"] = Rule(RunStage.TIMELINES)
RULES["segmentation"] = Rule(RunStage.TIMELINES)
RULES["events"] = Rule(RunStage.TIMELINES)
RULES["motifs"] = Rule(RunStage.TIMELINES)

REPORT_SECTIONS["cocon.timelines.report.motifs"] = ReportSection("motifs", "Motifs", "Motifs", leads=True)
REPORT_SECTIONS["cocon.timelines.report.timelines"] = ReportSection(
    "timelines", "Timelines", "Timelines", leads=True
)

COMMANDS["instants"] = Command("cocon.timelines.commands.instants")
COMMANDS["motifs"] = Command("cocon.timelines.commands.motifs")
COMMANDS["events"] = Command(
    "cocon.timelines.commands.events",
    slow_imports=("sklearn.model_selection",),
    followed_by=("segmentation", "model", "report"),
)
COMMANDS["segmentation"] = Command(
    "cocon.timelines.commands.segmentation",
    slow_imports=("sklearn.model_selection", "cocon.timelines.evaluation.probe"),
)
