"""The table of the commands of ``cocon``."""

from typing import NamedTuple

from cocon.registry.plugins import load_built_in
from cocon.registry.report_sections import REPORT_SECTIONS

#: The headings under which ``cocon --help`` lists commands.
DAILY_USE = "Daily use"
STUDIES = "Long runs and papers"
DATA_AND_HARDWARE = "Data and hardware"
WORKFLOW_STEPS = "The steps of the workflow"

_OF_CLASSIFIERS = ("sklearn.linear_model", "scipy.cluster.hierarchy")
#: The first optimiser imports torch._dynamo.
_OF_TRAINING = ("torch._dynamo", "numba", "cv2", "tensorboard.summary.writer.record_writer")


class Command(NamedTuple):
    """A command. Its module is only imported when it is run.

    Attributes:
        module: has ``add_arguments(parser)`` and ``run(args)``; its docstring, up to the end of its two
            examples, is the command's help.
        heading: where ``cocon --help`` lists it; "" for an internal command, which only the manual lists.
        summary: its line in that list; the workflow's steps have none.
        slow_imports: modules that it needs but does not name, which the fork server imports for it.
        followed_by: commands whose modules the fork server imports while this one runs.
    """

    module: str
    heading: str = ""
    summary: str = ""
    slow_imports: tuple[str, ...] = ()
    followed_by: tuple[str, ...] = ()


COMMANDS = {
    "run": Command("cocon.commands.run", DAILY_USE, "make a target of the workflow, such as eval_hmdb51"),
    "status": Command("cocon.commands.status", STUDIES, "show how far a run is, and its results so far"),
    "clean": Command(
        "cocon.commands.clean", STUDIES, "show what takes the disk, and free what is not needed"
    ),
    "table": Command("cocon.commands.table", STUDIES, "write a paper's table from evaluations or ablations"),
    "data": Command(
        "cocon.commands.data", DATA_AND_HARDWARE, "download a public dataset, or check a dataset"
    ),
    "download": Command(
        "cocon.commands.download", DATA_AND_HARDWARE, "download a pretrained model and verify it"
    ),
    "gpu": Command(
        "cocon.commands.gpu", DATA_AND_HARDWARE, "check that the GPU works, or say what to install"
    ),
    "plan": Command("cocon.commands.plan", DATA_AND_HARDWARE, "estimate the hours, bytes and jobs of a run"),
    "render": Command(
        "cocon.commands.render", DATA_AND_HARDWARE, "render the demo's videos, with their ground truth"
    ),
    "shards": Command(
        "cocon.commands.shards",
        DATA_AND_HARDWARE,
        "verify, describe or show the HDF5 shards of extracted views",
    ),
    "index": Command("cocon.commands.index", WORKFLOW_STEPS),
    "init": Command("cocon.commands.init", WORKFLOW_STEPS),
    "import": Command("cocon.commands.import_checkpoint", WORKFLOW_STEPS),
    "pretrain": Command("cocon.commands.pretrain", WORKFLOW_STEPS, slow_imports=_OF_TRAINING),
    "features": Command("cocon.commands.features", WORKFLOW_STEPS, slow_imports=("numba", "cv2")),
    "evaluate": Command("cocon.commands.evaluate", WORKFLOW_STEPS, slow_imports=_OF_CLASSIFIERS),
    "finetune": Command("cocon.commands.finetune", WORKFLOW_STEPS, slow_imports=_OF_TRAINING),
    "ensemble": Command("cocon.commands.ensemble", WORKFLOW_STEPS, slow_imports=_OF_CLASSIFIERS),
    "summary": Command("cocon.commands.summary", WORKFLOW_STEPS),
    "ablation": Command("cocon.commands.ablation", WORKFLOW_STEPS),
    "curves": Command(
        "cocon.commands.curves",
        STUDIES,
        "draw a paper's figure of an ablation, or of some trainings",
        slow_imports=("matplotlib.figure",),
    ),
    "audit": Command("cocon.commands.audit", WORKFLOW_STEPS, slow_imports=_OF_CLASSIFIERS),
    "report": Command(
        "cocon.commands.report",
        WORKFLOW_STEPS,
        slow_imports=("numba", "cv2", "sklearn.manifold", *REPORT_SECTIONS),
    ),
    "export": Command(
        "cocon.commands.export",
        STUDIES,
        "write encoders for other programs",
    ),
    "relations": Command("cocon.commands.relations"),
    "neighbours": Command("cocon.commands.neighbours"),
    "sizes": Command("cocon.commands.sizes"),
    "trial": Command("cocon.commands.trial"),
    "signals": Command("cocon.commands.signals"),
    "lease": Command("cocon.commands.lease"),
    "launch": Command("cocon.commands.launch"),
    "rank": Command("cocon.commands.rank"),
    "schema": Command("cocon.commands.schema"),
}


def all_commands() -> dict[str, Command]:
    """Return the commands by name, including those of plugins."""
    load_built_in()
    return COMMANDS
